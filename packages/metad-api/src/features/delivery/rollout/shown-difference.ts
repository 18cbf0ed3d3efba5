import type { Steps } from '../../../core/steps.ts';
import type { Boot } from '../../../core/view/boot-views.ts';
import { bootAt } from '../../../core/view/cloud-init.ts';
import { scopeOf } from '../../../core/view/scope.ts';
import { overlaps } from '../readers/candidates.ts';
import type { ComparedRequest } from './compared-request.ts';
import { isDocument, type Past, type PastRequest } from './past.ts';
import type { Difference, Transition } from './transition.ts';

/** The request whose response has the difference. */
interface Origin {
  readonly request: ComparedRequest;
  readonly transition: Transition;
}

type ValueDifference = Extract<Difference, { type: 'value' }>;

/** Matches the paths of the user data. Each cloud-init data source has the same bytes under a path of its own. */
const USER_DATA = /\/user[-_]data$/;

/**
 * Whether a response tells the client of one difference that a version has made to a path's content. The response may be for
 * another path, and of a later version. There are two kinds of values:
 * - A value that the version wrote must itself have been sent. If version 41 sets `/a` to 2 and version 42 sets it to
 *   3, a response with the 3 does not qualify.
 * - A value that the version only made visible may have changed since. If version 41 adds a mapping key that leads to
 *   `/a`, a response that shows this key qualifies, even if version 42 has changed `/a`.
 */
export function* showsDifference(
  past: Past,
  response: PastRequest,
  difference: Difference,
  origin: Origin,
): Steps<boolean> {
  if (difference.type !== 'value')
    return difference.type === 'frame' && overlaps(response.path, difference.path);
  const { request, transition } = origin;
  const { path, value, leaf } = difference;
  if (yield* showsByLeaf(past, response, difference, origin)) return true;
  // A cloud-init document qualifies only by its own path, except for the user data, which have several paths.
  if (isDocument(request.after, request.path) && path !== response.path) {
    const isSameUserData =
      [path, response.path].every((one) => USER_DATA.test(one)) &&
      isDocument(response.entitlement, response.path);
    return isSameUserData && (yield* past.readAsText(response)) === value;
  }
  const shown = yield* past.valueIn(response, path);
  if (shown === undefined || shown === value) return shown === value;
  if (value !== null && leaf !== null && transition.leaves.has(leaf)) return false;
  // The response has another value here, but the version has only made this value visible. So a later version may
  // change it, as long as the response still has all that the version did write.
  const [boot, laterBoot] = [bootAt(request.after, path), bootAt(response.entitlement, path)];
  if (boot !== null && laterBoot !== null) return keepsBoot(request.before.boot, boot, laterBoot);
  if ((yield* past.valueIn({ ...response, moment: transition.after }, path)) !== value) return false;
  const { access } = request.after;
  const isChangedSince = (one: string): boolean => !hasSameValueSince(past, one, response, transition);
  for (const branch of scopeOf(request.after, path).interests)
    if (access && (yield* transition.overwritten.some(access, branch, isChangedSince))) return false;
  return true;
}

/**
 * Whether the response shows the difference by its leaf of the data, under any name: the leaf's own path, or any key of
 * the mapping. If the version did not write the leaf, it must have made the leaf appear in that response, or vanish
 * from it.
 */
function* showsByLeaf(
  past: Past,
  response: PastRequest,
  { leaf, value }: ValueDifference,
  { request, transition }: Origin,
): Steps<boolean> {
  if (leaf === null || !hasSameValueSince(past, leaf, response, transition)) return false;
  const showsNow = yield* past.showsLeaf(response, leaf);
  const isWrittenByVersion = transition.leaves.has(leaf);
  if (value !== null && (isWrittenByVersion || !showsNow)) return showsNow;
  const showedBefore = yield* past.showsLeaf(
    { path: response.path, entitlement: request.before, moment: transition.before },
    leaf,
  );
  return value === null ? showedBefore && (isWrittenByVersion || !showsNow) : !showedBefore;
}

/** Whether a leaf still has, at the moment of the response, the value that it had after the transition. */
function hasSameValueSince(
  { data }: Past,
  leaf: string,
  { moment }: PastRequest,
  { after }: Transition,
): boolean {
  return !data.changedLater.has(leaf) || data.valueAt(leaf, moment) === data.valueAt(leaf, after);
}

/**
 * Whether each boot file and each fact about the host that differs between `before` and `after` is unchanged in
 * `later`.
 */
function keepsBoot(...boots: [before: Boot | undefined, after: Boot, later: Boot]): boolean {
  const [before, after, later] = boots.map((boot) => {
    const { files = [], ...facts } = boot ?? {};
    // Several owners may have a `meta-data`.
    const byName = Object.entries(Object.groupBy(files, ({ name }) => name));
    return new Map<string, unknown>([
      ...Object.entries(facts),
      ...byName.map(
        ([name, parts]) => [name, parts?.map((one) => `${one.owner} ${one.version}`).join()] as const,
      ),
    ]);
  });
  const at = (parts: typeof before, name: string): unknown => parts?.get(name) ?? '';
  const names = [...(before?.keys() ?? []), ...(after?.keys() ?? [])];
  return names.every((name) => at(before, name) === at(after, name) || at(later, name) === at(after, name));
}

import type { Steps } from '../../steps.ts';
import type { Boot } from '../../view/boot-files.ts';
import { bootAt } from '../../view/cloud-init.ts';
import { scopeOf } from '../../view/scope.ts';
import { overlaps } from '../readers/candidates.ts';
import type { ComparedRequest } from './compared-request.ts';
import { isDocument, type Past, type PastRequest } from './past.ts';
import type { Difference, Transition } from './transition.ts';

/** The request whose answer has the difference. */
interface Origin {
  readonly request: ComparedRequest;
  readonly transition: Transition;
}

type Value = Extract<Difference, { type: 'value' }>;

/** Matches the paths of the user data. Each cloud-init data source has the same bytes under a path of its own. */
const USER_DATA = /\/user[-_]data$/;

/**
 * Whether a response tells the client of a difference. The response may be for another path, and of a later version. A
 * value that the version wrote must itself have been sent. A value that the version only uncovered, as a new mapping
 * key does, may have changed since.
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
  if (isDocument(request.after, request.path) && path !== response.path) {
    const isTwin =
      [path, response.path].every((one) => USER_DATA.test(one)) &&
      isDocument(response.profile, response.path);
    return isTwin && (yield* past.readWhole(response)) === value;
  }
  const shown = yield* past.valueIn(response, path);
  if (shown === undefined || shown === value) return shown === value;
  if (value !== null && leaf !== null && transition.leaves.has(leaf)) return false;
  // The version has not written this value. A later one may change it, as long as it leaves what the version has written.
  const [boot, laterBoot] = [bootAt(request.after, path), bootAt(response.profile, path)];
  if (boot !== null && laterBoot !== null) return keepsBoot(request.before.boot, boot, laterBoot);
  if ((yield* past.valueIn({ ...response, moment: transition.after }, path)) !== value) return false;
  const { access } = request.after;
  const isChanged = (one: string): boolean => !isKept(past, one, response, transition);
  for (const branch of scopeOf(request.after, path).interests)
    if (access && (yield* transition.overwritten.some(access, branch, isChanged))) return false;
  return true;
}

/**
 * Whether the response shows the same leaf of the data under any name, and the version has made the same difference to
 * it there.
 */
function* showsByLeaf(
  past: Past,
  response: PastRequest,
  { leaf, value }: Value,
  { request, transition }: Origin,
): Steps<boolean> {
  if (leaf === null || !isKept(past, leaf, response, transition)) return false;
  const shows = yield* past.showsLeaf(response, leaf);
  const isWritten = transition.leaves.has(leaf);
  if (value !== null && (isWritten || !shows)) return shows;
  const showed = yield* past.showsLeaf(
    { path: response.path, profile: request.before, moment: transition.before },
    leaf,
  );
  return value === null ? showed && (isWritten || !shows) : !showed;
}

/** Whether a leaf still has, at the moment of the response, the value that it had after the transition. */
function isKept({ data }: Past, leaf: string, { moment }: PastRequest, { after }: Transition): boolean {
  return !data.later.has(leaf) || data.valueAt(leaf, moment) === data.valueAt(leaf, after);
}

/**
 * Whether each boot file and each fact about the host that differs between `before` and `after` is unchanged in
 * `later`.
 */
function keepsBoot(...boots: [before: Boot | undefined, after: Boot, later: Boot]): boolean {
  const [before, after, later] = boots.map((boot) => {
    const { files = [], ...facts } = boot ?? {};
    return new Map<string, unknown>([
      ...Object.entries(facts),
      ...files.map(({ name, version }) => [name, version] as const),
    ]);
  });
  const at = (parts: typeof before, name: string): unknown => parts?.get(name) ?? '';
  const names = [...(before?.keys() ?? []), ...(after?.keys() ?? [])];
  return names.every((name) => at(before, name) === at(after, name) || at(later, name) === at(after, name));
}

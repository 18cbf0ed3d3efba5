import type { Steps } from '../../steps.ts';
import type { Boot } from '../../view/boot-files.ts';
import { bootAt } from '../../view/cloud-init.ts';
import { scopeOf } from '../../view/scope.ts';
import { overlaps } from '../readers/candidates.ts';
import type { Look } from './parts.ts';
import { isDocument, type Past, type Sight } from './past.ts';
import type { Difference, Transition } from './transition.ts';

/** The request whose answer has the difference. */
interface Origin {
  readonly look: Look;
  readonly transition: Transition;
}

type Value = Extract<Difference, { type: 'value' }>;

/** Each data source has the same bytes under a path of its own. */
const USER_DATA = /\/user[-_]data$/;

/** Whether a response tells the client of a difference. It may be for another path, and of a later version. */
export function* showsDifference(
  past: Past,
  sight: Sight,
  difference: Difference,
  origin: Origin,
): Steps<boolean> {
  if (difference.type !== 'value')
    return difference.type === 'frame' && overlaps(sight.path, difference.path);
  const { look, transition } = origin;
  const { path, value, leaf } = difference;
  if (yield* showsByLeaf(past, sight, difference, origin)) return true;
  if (isDocument(look.after, look.path) && path !== sight.path) {
    const isTwin =
      [path, sight.path].every((one) => USER_DATA.test(one)) && isDocument(sight.profile, sight.path);
    return isTwin && (yield* past.readWhole(sight)) === value;
  }
  const shown = yield* past.valueIn(sight, path);
  if (shown === undefined || shown === value) return shown === value;
  if (value !== null && leaf !== null && transition.leaves.has(leaf)) return false;
  // The version has not written this value. A later one may change it, as long as it leaves what the version has written.
  const [boot, laterBoot] = [bootAt(look.after, path), bootAt(sight.profile, path)];
  if (boot !== null && laterBoot !== null) return keepsBoot(look.before.boot, boot, laterBoot);
  if ((yield* past.valueIn({ ...sight, moment: transition.after }, path)) !== value) return false;
  const { access } = look.after;
  const isChanged = (one: string): boolean => !isKept(past, one, sight, transition);
  for (const branch of scopeOf(look.after, path).interests)
    if (access && (yield* transition.overwritten.some(access, branch, isChanged))) return false;
  return true;
}

/** Whether the version has made the same difference to the same leaf of the data in this response, under any name. */
function* showsByLeaf(
  past: Past,
  sight: Sight,
  { leaf, value }: Value,
  { look, transition }: Origin,
): Steps<boolean> {
  if (leaf === null || !isKept(past, leaf, sight, transition)) return false;
  const shows = yield* past.showsLeaf(sight, leaf);
  const isWritten = transition.leaves.has(leaf);
  if (value !== null && (isWritten || !shows)) return shows;
  const showed = yield* past.showsLeaf(
    { path: sight.path, profile: look.before, moment: transition.before },
    leaf,
  );
  return value === null ? showed && (isWritten || !shows) : !showed;
}

function isKept({ data }: Past, leaf: string, { moment }: Sight, { after }: Transition): boolean {
  return !data.later.has(leaf) || data.valueAt(leaf, moment) === data.valueAt(leaf, after);
}

/** Whether each file and each fact that differs between the first two is still the same in the third. */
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

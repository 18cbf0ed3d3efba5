import type { NameRange, RecordsAtPath } from '../../apply/boundary/vm-features.ts';
import { segmentsOf } from '../../commands/path.ts';
import { isFileAtOrBelow, PROFILES, profilePathOf } from '../commands/profile.ts';

/** The boot files that an erase treats as being at or below a path. */
export function bootFilesAt(path: string): RecordsAtPath {
  return { kind: 'file', ranges: fileNamesAt(path), includes: (name) => isFileAtOrBelow(name, path) };
}

/** The names for which `isFileAtOrBelow` returns true. */
function fileNamesAt(path: string): NameRange[] {
  const [top, owner, folder = 'cloud-init', file, deeper] = segmentsOf(path);
  const between = (from: string, to = '\u{10ffff}') => ({ path: '', from, to });
  if (top === undefined) return [between('')];
  const isProfile = `/${top}` === PROFILES;
  if (isProfile && folder !== 'cloud-init') return [{ path, from: '', to: '' }];
  if ((top !== 'nodes' && !isProfile) || folder !== 'cloud-init' || deeper !== undefined) return [];
  // The files of profiles are named `/profiles/NAME/FILE`, and those of hosts `HOST/FILE`. So only the former are in
  // the range from `/` to the next character, `0`.
  if (owner === undefined) return isProfile ? [between('/', '0')] : [between('', '/'), between('0')];
  const name = (isProfile ? profilePathOf(owner) : owner) + (file === undefined ? '' : `/${file}`);
  return [{ path: name, from: `${name}/`, to: `${name}0` }];
}

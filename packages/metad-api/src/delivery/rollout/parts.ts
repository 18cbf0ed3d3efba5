import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store';
import { answerKey } from '../../read/answer-keys.ts';
import type { ClientProfile } from '../../view/client-profiles.ts';
import { belowSelf, findMapped, type MappedKey, SELF } from '../../view/mapping.ts';
import { isDocument } from './past.ts';

/** A client requests `path`. It had the profile `before`, and has `after`, maybe the same one. */
export interface Look {
  readonly path: string;
  readonly before: ClientProfile;
  readonly after: ClientProfile;
}

const FORM = { format: 'text', pretty: false } as const;

/** Equal keys mean equal answers for equal data. */
export function keysOf({ path, before, after }: Look): string[] {
  return [before, after].map((profile) => answerKey(profile, { path, form: FORM }));
}

/**
 * Splits a request into smaller ones that together show the same, so that each can be read, and sent, by itself. A part on
 * which both profiles agree has the same one twice. With one profile, the root as a part stands for all but `/self`.
 */
export function split(look: Look): Look[] {
  const { path, before, after } = look;
  if (path === ROOT) {
    const direct = before === after ? [look] : branchesOf(look);
    return direct === null ? [look] : [...split({ ...look, path: SELF }), ...direct];
  }
  const [was, is] = [before, after].map(({ mapping }) =>
    isAtOrBelow(path, SELF) ? findMapped(mapping, belowSelf(path)) : null,
  );
  // A group shows even while it is empty.
  if (was?.type !== 'group' || is?.type !== 'group' || groupsOf(was.keys) !== groupsOf(is.keys))
    return [partAt(path, look)];
  return [...new Set([...is.keys, ...was.keys].map(({ key }) => key))].map((key) => partAt(path + key, look));
}

function partAt(path: string, { before, after }: Look): Look {
  const isSame = before === after || new Set(keysOf({ path, before, after })).size === 1;
  return { path, before: isSame ? after : before, after };
}

/** Null if some of the data that the root shows have no request of their own. */
function branchesOf(look: Look): Look[] | null {
  const { before, after } = look;
  if (before.access === null || after.access === null) return null;
  const branches = new Set([...before.access.searchPaths(ROOT), ...after.access.searchPaths(ROOT)]);
  const isOwn = (path: string): boolean =>
    path !== ROOT && !isAtOrBelow(path, SELF) && !isDocument(before, path) && !isDocument(after, path);
  const hasSelf = (before.mapping === null) === (after.mapping === null);
  return hasSelf && [...branches].every(isOwn) ? [...branches].map((path) => partAt(path, look)) : null;
}

function groupsOf(keys: readonly MappedKey[]): string {
  return JSON.stringify([...new Set([ROOT, ...keys.map(({ key }) => parentOf(key))])].sort());
}

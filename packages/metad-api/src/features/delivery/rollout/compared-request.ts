import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store/internal';
import { answerKey } from '../../../core/read/answer-keys.ts';
import type { Entitlement } from '../../../core/view/entitlements.ts';
import { belowSelf, findMapped, type MappedKey, SELF } from '../../../core/view/mapping.ts';
import { BOOT_VIEWS } from '../../boot-files/boot-files.ts';
import { isDocument } from './past.ts';

/**
 * A request whose responses before and after a version are compared. The client had the entitlement (mapping, rules and boot
 * files) `before`, and has the entitlement `after`. They are the same object if the entitlement has not changed.
 */
export interface ComparedRequest {
  readonly path: string;
  readonly before: Entitlement;
  readonly after: Entitlement;
}

const FORM = { format: 'text', pretty: false } as const;

/** Returns the cache keys of the response under both entitlements. Equal keys mean equal responses for equal data. */
export function keysOf({ path, before, after }: ComparedRequest): string[] {
  return [before, after].map((entitlement) => answerKey(entitlement, { path, form: FORM }, BOOT_VIEWS));
}

/**
 * Splits a request into parts: smaller requests that together show the same data. With the mapping keys `node` and
 * `role`, the parts of `/self` are `/self/node` and `/self/role`. Each part can be compared by itself, and may have
 * been sent by itself.
 *
 * A part on which both entitlements agree gets one entitlement as `before` and `after`. If the entitlement is unchanged, the root
 * as a part stands for everything but `/self`.
 */
export function split(request: ComparedRequest): ComparedRequest[] {
  const { path, before, after } = request;
  if (path === ROOT) {
    const partsOutsideSelf = before === after ? [request] : branchesOf(request);
    return partsOutsideSelf === null
      ? [request]
      : [...split({ ...request, path: SELF }), ...partsOutsideSelf];
  }
  const [mappedBefore, mappedAfter] = [before, after].map(({ mapping }) =>
    isAtOrBelow(path, SELF) ? findMapped(mapping, belowSelf(path)) : null,
  );
  // A group is a branch of the mapping, such as `a` for the keys `a/b` and `a/c`. It shows in the response even if its
  // keys have no data, and no single key would reveal that. So a request is split only if the groups are unchanged.
  if (
    mappedBefore?.type !== 'group' ||
    mappedAfter?.type !== 'group' ||
    groupsOf(mappedBefore.keys) !== groupsOf(mappedAfter.keys)
  )
    return [partAt(path, request)];
  return [...new Set([...mappedAfter.keys, ...mappedBefore.keys].map(({ key }) => key))].map((key) =>
    partAt(path + key, request),
  );
}

function partAt(path: string, { before, after }: ComparedRequest): ComparedRequest {
  const entitlementsAgree = before === after || new Set(keysOf({ path, before, after })).size === 1;
  return { path, before: entitlementsAgree ? after : before, after };
}

/**
 * Splits a request for the root into the branches that the rules allow. Returns null if some of those data can't be
 * requested by their own path.
 */
function branchesOf(request: ComparedRequest): ComparedRequest[] | null {
  const { before, after } = request;
  if (before.access === null || after.access === null) return null;
  const branches = new Set([...before.access.searchPaths(ROOT), ...after.access.searchPaths(ROOT)]);
  const isReadableByPath = (path: string): boolean =>
    path !== ROOT && !isAtOrBelow(path, SELF) && !isDocument(before, path) && !isDocument(after, path);
  const agreeOnSelf = (before.mapping === null) === (after.mapping === null);
  return agreeOnSelf && [...branches].every(isReadableByPath)
    ? [...branches].map((path) => partAt(path, request))
    : null;
}

function groupsOf(keys: readonly MappedKey[]): string {
  return JSON.stringify([...new Set([ROOT, ...keys.map(({ key }) => parentOf(key))])].sort());
}

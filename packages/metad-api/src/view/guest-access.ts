import { isAtOrBelow } from '@metad/kv-store';
import { bootAt } from './cloud-init.ts';
import type { Entitlement } from './entitlements.ts';
import { SELF } from './mapping.ts';

/**
 * What a guest's grant is worth. With it, a guest can tell the loss of its access from a change of the data.
 * - `own`: the grant is that of the guest's host, or of its address.
 * - `range`: the guest has no host, and the grant is that of a range.
 * - `forbidden`: there is a grant, but its rules allow nothing of its mapping.
 * - `none`: no grant applies.
 */
export type GuestAccess = 'own' | 'range' | 'forbidden' | 'none';

/** Results of `allowsSomeTarget`. A mapping may have thousands of keys, and an entitlement never changes. */
const checkedEntitlements = new WeakMap<Entitlement, boolean>();

/**
 * Returns the access of a guest that asks for a canonical path. It reads no data, and does not ask whether the rules
 * allow this one path. So a forbidden path still looks like a missing one.
 */
export function guestAccessOf(entitlement: Entitlement, path: string): GuestAccess {
  const { access, mapping, boot, range } = entitlement;
  if (bootAt(entitlement, path) !== null) return 'own';
  if (access === null) return boot === undefined ? 'none' : 'forbidden';
  // A guest without a mapping has nothing at `/self`, but its rules may allow other paths.
  const isUsable =
    mapping === null ? access.allowsAnything && !isAtOrBelow(path, SELF) : allowsSomeTarget(entitlement);
  if (!isUsable) return 'forbidden';
  return range === undefined ? 'own' : 'range';
}

function allowsSomeTarget(entitlement: Entitlement): boolean {
  const { access, mapping, hasRules } = entitlement;
  if (access === null || mapping === null) return false;
  if (!hasRules) return true;
  const allows =
    checkedEntitlements.get(entitlement) ??
    mapping.some(({ targets }) => targets.some((target) => access.searchPaths(target).length > 0));
  checkedEntitlements.set(entitlement, allows);
  return allows;
}

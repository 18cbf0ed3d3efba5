import { isAtOrBelow } from '@metad/kv-store/internal';
import type { Access } from './access.ts';
import { bootAt } from './cloud-init.ts';
import type { Entitlement } from './entitlements.ts';
import { SELF } from './mapping.ts';

/**
 * Where a guest's grant (its mapping and rules) comes from, and whether it allows anything. This lets a guest
 * distinguish the loss of its access from a change of the data.
 * - `own`: the grant is that of the guest's host, or of its address.
 * - `range`: the guest has no host, and the grant is that of a range.
 * - `forbidden`: there is a grant, but its rules allow no target of its mapping.
 * - `none`: no grant applies.
 */
export type GuestAccess = 'own' | 'range' | 'forbidden' | 'none';

/**
 * Caches whether the rules allow a target of the guest's stored mapping; null if it has no stored keys. A mapping may
 * have thousands of keys, and an entitlement never changes.
 */
const checkedEntitlements = new WeakMap<Entitlement, boolean | null>();

/**
 * Returns the access of a guest that requests a canonical path. It reads no data, and does not check whether the rules
 * allow this one path. So a forbidden path still looks like a missing one.
 */
export function guestAccessOf(entitlement: Entitlement, path: string): GuestAccess {
  const { access, boot, range } = entitlement;
  if (bootAt(entitlement, path) !== null) return 'own';
  if (access === null) return boot === undefined ? 'none' : 'forbidden';
  const isUsable = allowsSomething(entitlement, access, path);
  if (!isUsable) return 'forbidden';
  return range === undefined ? 'own' : 'range';
}

/**
 * Returns false if the guest's rules lock it out. The targets of a derived key are readable without a rule. So they
 * are considered only for a request at or below that key or its branch, or for a guest without other keys. Otherwise they
 * would hide that a mistake in the rules has locked the guest out of its own data.
 */
function allowsSomething(entitlement: Entitlement, access: Access, path: string): boolean {
  const { mapping, hasRules, derived } = entitlement;
  if (!hasRules) return true;
  // Most guests may read their first key. That check costs less than an entry in `checkedEntitlements`.
  const first = mapping?.[0];
  if (first && first.key !== derived?.key && first.targets.some((one) => access.allows(one))) return true;
  const allowsSome = (paths: readonly string[]) => paths.some((one) => access.searchPaths(one).length > 0);
  const ofOwnKeys = checkedEntitlements.getOrInsertComputed(entitlement, () => {
    const own = mapping?.filter(({ key }) => key !== derived?.key) ?? [];
    return own.length === 0 ? null : own.some(({ targets }) => allowsSome(targets));
  });
  if (ofOwnKeys === true) return true;
  // A guest without keys has nothing else at `/self`, but its rules may allow other paths.
  if (ofOwnKeys === null && !isAtOrBelow(path, SELF)) return access.allowsAnything;
  if (derived === undefined) return false;
  const isConsidered =
    ofOwnKeys === null || isAtOrBelow(path, SELF + derived.key) || isAtOrBelow(path, derived.branch);
  return isConsidered && allowsSome(derived.targets);
}

/**
 * The features for VMs, shared with the other packages of this repository only. Any release may change or remove these
 * exports.
 *
 * @internal
 * @module
 */

export * from './commands/host-addresses.ts';
export * from './commands/issuer.ts';
export * from './commands/profile.ts';
export * from './commands/registry.ts';
export type { AccessPrior, EarlierAccess } from './registry/earlier-access.ts';
export * from './registry/enrollment.ts';
export { firstGrantOf, hostsToRegister } from './registry/registration.ts';
export * from './registry/registry-view.ts';
export { tenantOfNetwork } from './registry/tenant-boundary.ts';
export { replacesData } from './registry/tenant-data.ts';
export { redatedKeys } from './signing-keys/key-dates.ts';
export { type KeySet, readKeySet } from './signing-keys/key-set.ts';

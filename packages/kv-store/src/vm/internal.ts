/**
 * The features for VMs, shared with the other packages of this repository only. Any release may change or remove these
 * exports.
 *
 * @internal
 * @module
 */

export type { AccessPrior, EarlierAccess } from './access/earlier-access.ts';
export type { ClientKind } from './access/grant-texts.ts';
export type { AccessChange, HostAccess } from './access/version-effects.ts';
export * from './commands/host-addresses.ts';
export * from './commands/issuer.ts';
export * from './commands/profile.ts';
export * from './commands/registry.ts';
export * from './commands/tenants.ts';
export { replacesData } from './hosts/tenant-data.ts';
export * from './networks/enrollment.ts';
export { firstGrantOf, hostsToRegister } from './planning/registration.ts';
export * from './registry/registry-view.ts';
export { redatedKeys } from './signing-keys/key-dates.ts';
export { type KeySet, readKeySet } from './signing-keys/key-set.ts';

/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { REPAIR_AUTHOR } from './apply/command-applier.ts';
export { ERASED } from './apply/history/history-changes.ts';
export { KEPT_LIMITS } from './apply/history/kept-values.ts';
export type { AccessPrior, EarlierAccess } from './apply/hosts/earlier-access.ts';
export {
  DEFAULT_ENROLL_LIMIT,
  type EnrolledCounts,
  findEnrollmentObstacle,
  hostsWithUuid,
  mayBeEnrolledName,
  profilesOfNetwork,
  type VmFacts,
} from './apply/hosts/enrollment.ts';
export { isUnset } from './apply/hosts/network-record.ts';
export { firstGrantOf, hostsToRegister } from './apply/hosts/registration.ts';
export {
  type BootFileRow,
  INDEX_KINDS,
  lowerAscii,
  mapsSeed,
  mayHaveProfiles,
  type RecordPage,
  type RecordRow,
  type RegistryView,
} from './apply/hosts/registry-view.ts';
export { tenantOfNetwork } from './apply/hosts/tenant-boundary.ts';
export { dataPathOfCondition } from './apply/preconditions.ts';
export { readBackupPlaces } from './apply/settings/backup-records.ts';
export { redatedKeys } from './apply/settings/key-dates.ts';
export { type KeySet, readKeySet, type SettingsReader } from './apply/settings/key-set.ts';
export {
  INVITATION_USES_SETTING,
  REJOIN_SETTING,
  readInvitationUses,
  readRejoinRecord,
} from './apply/settings/rejoin-records.ts';
export * from './commands/admin.ts';
export type { ChangeKind, ConditionKind } from './commands/command.ts';
export { idempotencyKeyOf, isSlowToDecode } from './commands/command-codec.ts';
export { isAdminCommand, isRegistryCommand, mayGrowState } from './commands/command-table.ts';
export {
  ASSIGNMENTS_LEVEL,
  BACKUP_PLACES_LEVEL,
  BACKUPS_LEVEL,
  COMPARISON_LEVEL,
  CORRECTED_TIME_LEVEL,
  DIGEST_VERSIONS_LEVEL,
  ENROLLMENT_LEVEL,
  ERASES_HIDDEN_LEVEL,
  GATEWAY_FLAGS_LEVEL,
  GATEWAYS_LEVEL,
  HOLD_LEVEL,
  HOST_TEXTS_LEVEL,
  HOSTS_LEVEL,
  INVITATIONS_LEVEL,
  KEPT_SESSIONS_LEVEL,
  LOOSE_YAML_LEVEL,
  MACS_LEVEL,
  MERGE_LEVEL,
  MIN_FEATURE_LEVEL,
  NETWORK_MERGE_LEVEL,
  NEXT_GRANTS_LEVEL,
  PEER_QUERY_LEVEL,
  PROFILES_LEVEL,
  REATTACH_LEVEL,
  RENEWAL_LEVEL,
  TAGS_LEVEL,
} from './commands/feature-level.ts';
export * from './commands/issuer.ts';
export * from './commands/mac-address.ts';
export * from './commands/profile.ts';
export * from './commands/registry.ts';
export { type Tag, tagOf, withTag } from './commands/tag.ts';
export { VERSION_STEP } from './commands/version.ts';
export { WireError, WireReader } from './commands/wire-reader.ts';
export { hashState, type RowHash } from './compare/row-hash.ts';
export { RowHasher } from './compare/row-hasher.ts';
export { hasWriteOf } from './compare/same-write.ts';
export { findDifferences, type StateDifference, type StateDifferences } from './compare/state-differences.ts';
export { DAMAGED_STATE } from './damaged-state.ts';
export type { FileSpace } from './files/database-size.ts';
export {
  createDirectory,
  createSynced,
  type FilePermissions,
  removeDurably,
  renameDurably,
  syncDirectory,
  syncFileAsync,
  writeDurably,
} from './files/durable-file.ts';
export { replayDirectory } from './replay-directory.ts';
export { readSurvivor, type Survivor } from './snapshots/snapshot-manifest.ts';
export type { ClientKind } from './state/grant-texts.ts';
export { isDecodable } from './state/large-jobs.ts';
export type { Preview, PreviewOptions } from './state/preview.ts';
export type { AccessChange, HostAccess } from './state/version-effects.ts';
export type { StateCopy } from './state-copy.ts';

/**
 * Shared with the other packages of this repository only. Any release may change or remove these exports.
 *
 * @internal
 * @module
 */

export { KEPT_LIMITS } from './apply/history/kept-values.ts';
export { MIN_SKIP, SkippedVersions } from './apply/history/skipped-versions.ts';
export { isHeld, type LeaseCounts, type LeaseRows, type StoredLease } from './apply/leases/lease-rows.ts';
export { readBackupPlaces } from './apply/settings/backup-records.ts';
export * from './apply/settings/rejoin-records.ts';
export type { OwnerChanges } from './apply/tables/change.ts';
export { decodeRules } from './apply/tables/rule-table.ts';
export { REPAIR_AUTHOR } from './apply/version-jumps.ts';
export * from './commands/admin.ts';
export * from './commands/client.ts';
export { type Codec, Combinators, type Layout } from './commands/codec.ts';
export { type ChangeKind, isChangeKind, isUndo, REFUSAL_CAUSES } from './commands/command.ts';
export * from './commands/command-codec.ts';
export { isLeaseCommand, isRegistryCommand, levelOfFormat, mayGrowState } from './commands/command-table.ts';
export * from './commands/feature-level.ts';
export * from './commands/grant.ts';
export * from './commands/lease.ts';
export * from './commands/mac-address.ts';
export * from './commands/path.ts';
export { type SettingsReader, UNVERSIONED_SETTING } from './commands/state-content.ts';
export { type Tag, tagOf, withTag } from './commands/tag.ts';
export { WireError, WireReader } from './commands/wire-reader.ts';
export { digestOfSetting } from './commands/write-credential.ts';
export { hashState, type RowHash } from './compare/row-hash.ts';
export { RowHasher } from './compare/row-hasher.ts';
export { hasWriteOf } from './compare/same-write.ts';
export { findDifferences, type StateDifference, type StateDifferences } from './compare/state-differences.ts';
export { DAMAGED_STATE } from './damaged-state.ts';
export { closing } from './files/closing.ts';
export type { FileSpace } from './files/database-size.ts';
export * from './files/durable-file.ts';
export { isFull, isReadDamage, namingFile, unlessFull } from './files/store-error.ts';
export { markHandled, startWorker } from './files/worker.ts';
export type { PurgeLimits } from './log/log-writes.ts';
export * from './log/node-identity.ts';
export { readIdentity } from './log/read-identity.ts';
export { replayDirectory } from './replay-directory.ts';
export { restoreBackup } from './restore.ts';
export { buildSnapshot } from './snapshots/build-snapshot.ts';
export type { SalvageFinding } from './snapshots/salvage.ts';
export { readSurvivor, type Survivor, verifyBackup } from './snapshots/snapshot-manifest.ts';
export { MAX_CHUNK_BYTES, type SnapshotReader } from './snapshots/snapshot-reader.ts';
export type { SnapshotOffer, SnapshotReceiver } from './snapshots/snapshot-receiver.ts';
export type { SnapshotStore } from './snapshots/snapshot-store.ts';
export { isDecodable } from './state/large-jobs.ts';
export { changedOnlyLeases } from './state/lease-versions.ts';
export type { PreviewOptions } from './state/preview.ts';
export type { Preview } from './state/previewer.ts';
export { StateView } from './state/state-view.ts';
export type { StateCopy } from './state-copy.ts';
export { verifyDataDirectory } from './verify-directory.ts';

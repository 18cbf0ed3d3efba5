export type { AppliedBatch, Change } from './apply/tables/change.ts';
export { decodeRules } from './apply/tables/rule-table.ts';
export {
  type Command,
  type ContentCommand,
  isUndo,
  type Obstacle,
  type Operations,
  type Precondition,
  type UndoCommand,
  type WriteCommand,
  type WriteResult,
  writeOf,
} from './commands/command.ts';
export {
  CommandFormatError,
  decodeCommand,
  encodeCommand,
  FIRST_COMMANDS,
  isIdempotencyKey,
  stampWrite,
} from './commands/command-codec.ts';
export { FIRST_FEATURE_LEVEL, LAST_FEATURE_LEVEL, MAX_FEATURE_LEVEL } from './commands/feature-level.ts';
export { canonicalPath, isAtOrBelow, joinPath, parentOf, ROOT, segmentsOf } from './commands/path.ts';
export type { AccessMode, AccessRule, Leaf, Setting, TreeName } from './commands/state-content.ts';
export { type Version, version } from './commands/version.ts';
export { isFull, namingFile, StoreError, type StoreErrorCode, unlessFull } from './files/store-error.ts';
export { markHandled, startWorker } from './files/worker.ts';
export { type LogSize, LogStore } from './log/log-store.ts';
export type { LogBatch, PurgeLimits } from './log/log-writes.ts';
export {
  decodeProposal,
  encodeProposal,
  type FoundingProposal,
  type NodeIdentity,
  type PeerDisk,
  type PeerDisks,
} from './log/node-identity.ts';
export { readIdentity } from './log/read-identity.ts';
export { type RestorePlan, restoreBackup } from './restore.ts';
export { buildSnapshot, type SnapshotPlan } from './snapshots/build-snapshot.ts';
export { type SnapshotManifest, verifyBackup } from './snapshots/snapshot-manifest.ts';
export { MAX_CHUNK_BYTES, type SnapshotReader } from './snapshots/snapshot-reader.ts';
export type {
  ChunkOutcome,
  ReceiveOutcome,
  SnapshotOffer,
  SnapshotReceiver,
} from './snapshots/snapshot-receiver.ts';
export type { SnapshotFile, SnapshotStep, SnapshotStore } from './snapshots/snapshot-store.ts';
export type { AppliedEntries } from './state/batch-applier.ts';
export { type StateCursor, StateDatabase, type StateSource } from './state/state-database.ts';
export { StateMachine } from './state/state-machine.ts';
export { type HistoryChange, type HistoryEntry, type StateReader, StateView } from './state/state-view.ts';
export { type PersistedReady, Store, type StoreOptions, type StoreStep } from './store.ts';
export { type DirectoryReport, verifyDataDirectory } from './verify-directory.ts';

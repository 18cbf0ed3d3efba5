export type { AppliedBatch, Change } from './apply/tables/change.ts';
export {
  type Command,
  type ContentCommand,
  type Obstacle,
  type Operations,
  type Precondition,
  type ShapeConflict,
  type UndoCommand,
  type WriteCommand,
  type WriteResult,
  writeOf,
} from './commands/command.ts';
export { encodeCommand } from './commands/command-codec.ts';
export type { LeaseConflict } from './commands/lease.ts';
export type { AccessMode, AccessRule, Leaf, Setting, TreeName } from './commands/state-content.ts';
export { type Version, version } from './commands/version.ts';
export type { WriteCredential } from './commands/write-credential.ts';
export { StoreError, type StoreErrorCode } from './files/store-error.ts';
export { LogStore } from './log/log-store.ts';
export type { NodeIdentity } from './log/node-identity.ts';
export type { SnapshotManifest } from './snapshots/snapshot-manifest.ts';
export type { AppliedEntries } from './state/batch-applier.ts';
export { type StateCursor, StateDatabase, type StateSource } from './state/state-database.ts';
export { StateMachine } from './state/state-machine.ts';
export type { HistoryChange, HistoryEntry, StateReader } from './state/state-view.ts';
export { type PersistedReady, Store, type StoreOptions } from './store.ts';

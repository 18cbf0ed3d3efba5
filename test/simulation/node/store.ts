import { type AppliedBatch, type PersistedReady, type SnapshotManifest, StoreError } from '@metad/kv-store';
import { COMPARISON_LEVEL } from '@metad/kv-store/internal';
import {
  assert,
  compareLogId,
  type Entry,
  type InitialState,
  type LogId,
  type LogIndex,
  logIndex,
  type NodeId,
  voters,
} from '@metad/raft-core';
import type { NodeStore } from '../../../packages/cluster-api/src/node/consensus/node-options.ts';
import { describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';
import type { DiskOfProcess, RepairRecord } from './disk.ts';
import { VirtualLog } from './log.ts';
import { DISK_FULL, SnapshotFiles } from './snapshot-files.ts';
import { describeEntries, EMPTY_STATE, type Snapshot, type State } from './state.ts';
import { VirtualState } from './state-machine.ts';

export const INSTALL_FAILED = new StoreError('full', 'the disk is too full to install the snapshot');
const SET_ASIDE = new StoreError('damaged', 'this node has set its state aside');

/** Hears of each step before the store takes it. */
export interface StoreWatch {
  writing(ready: PersistedReady): void;
  building(snapshot: Snapshot): void;
  noting(copyOf: NodeId | null): void;
  replacing(snapshot: Snapshot): void;
  settingAside(reason: string, isOutvoted: boolean): void;
}

export interface StoreOptions extends DiskOfProcess {
  readonly self: NodeId;
  readonly watch: StoreWatch;
  readonly onWritten: (entries: readonly Entry[]) => void;
  /** Called after the state has taken an entry, or a snapshot (null). */
  readonly onApplied: (entry: Entry | null) => void;
}

/** The store of a process. It keeps the promises that kv-store's `Store` documents, and no others. */
export class VirtualStore implements NodeStore {
  readonly log: VirtualLog;
  readonly snapshots: SnapshotFiles;
  readonly damagedFile = null;
  state: VirtualState;
  damage: string | null;
  readonly #options: StoreOptions;
  #settingAside = new AbortController();
  #files = 0;

  constructor(options: StoreOptions) {
    const { process, disk, health } = options;
    this.#options = options;
    this.log = new VirtualLog(options);
    this.snapshots = new SnapshotFiles(process, disk, health);
    this.damage =
      disk.record.lastingDamage ?? (disk.flaw?.kind === 'corrupt' ? 'its state does not open' : null);
    this.state = this.#open(this.damage === null ? null : this.#positionFromLog());
    if (this.damage !== null) process.met('start with the state set aside');
  }

  get stateFile(): string {
    return this.state.file;
  }

  get canRepair(): boolean {
    const { self, disk } = this.#options;
    const { applied, membership, featureLevel } = disk.record.remembered;
    const last = disk.log.initialState(applied, membership).memberships.at(-1) ?? membership;
    return featureLevel >= COMPARISON_LEVEL && [...voters(last.membership)].some((voter) => voter !== self);
  }

  get lastRepair(): RepairRecord['lastRepair'] {
    return this.#options.disk.record.lastRepair;
  }

  get unconfirmedCopyOf(): NodeId | null {
    return this.#options.disk.record.unconfirmedCopyOf;
  }

  setUnconfirmedCopyOf(node: NodeId | null): boolean {
    this.#options.watch.noting(node);
    return node === this.unconfirmedCopyOf || this.#saveDurably({ unconfirmedCopyOf: node });
  }

  get owesRenewal(): boolean {
    return this.#options.disk.record.owesRenewal ?? false;
  }

  setOwesRenewal(owesRenewal: boolean): void {
    if (owesRenewal !== this.owesRenewal) this.#saveDurably({ owesRenewal });
  }

  setDisputed(): void {
    // The simulation keeps no replaced state.
  }

  readonly lacksRows = false;

  setLacksRows(): void {
    // The simulation has no checksums of rows.
  }

  rememberMembership(): void {
    const { disk } = this.#options;
    if (this.damage === null && disk.state.applied.index > disk.record.remembered.applied.index)
      disk.record = { ...disk.record, remembered: disk.state };
  }

  initialState(): InitialState {
    const { log } = this.#options.disk;
    const { applied, membership } = this.state;
    const initial = log.initialState(applied, applied.index === 0 ? null : membership);
    const committed = logIndex(Math.max(log.hardState.committed, applied.index));
    return { ...initial, hardState: { ...log.hardState, committed } };
  }

  write(ready: PersistedReady): AppliedBatch | null {
    const { process, disk, health, watch, onWritten } = this.#options;
    const { snapshot, entries, hardState, mustSync } = ready;
    if (mustSync && health.space === 'full') {
      process.met('log write on a full disk');
      throw snapshot === null ? DISK_FULL : INSTALL_FAILED;
    }
    if (snapshot === null && (entries[0]?.index ?? Number.POSITIVE_INFINITY) <= disk.log.last.index)
      process.met('log truncated');
    watch.writing(ready);
    disk.write({ snapshot, entries, hardState, mustSync });
    if (!mustSync) return null;
    const { term, votedFor } = disk.log.hardState;
    process.note(() => `writes ${describeEntries(entries)}, term ${term}, vote ${votedFor ?? 'none'}`);
    onWritten(entries);
    if (snapshot !== null)
      process.met(this.damage === null ? 'snapshot installed' : 'repair installed by Raft');
    const installed = snapshot && this.#replace(snapshot.last, process.time());
    process.mayCrash('a write');
    return installed;
  }

  compact(upTo: LogIndex): LogId {
    const { process, disk, health } = this.#options;
    if (this.damage !== null) return disk.log.compacted;
    if (upTo > disk.durableState.applied.index) disk.durableState = disk.state;
    const last = disk.log.logId(logIndex(Math.min(upTo, disk.durableState.applied.index)));
    if (last !== undefined && health.space !== 'full') {
      disk.compact(last);
      process.met('log compacted');
    }
    return disk.log.compacted;
  }

  async takeSnapshot(confirmedBy: readonly number[] = []): Promise<SnapshotManifest> {
    const { self, disk, watch } = this.#options;
    if (this.damage !== null) throw SET_ASIDE;
    const source = confirmedBy.length === 0 ? self : null;
    // A copy has the wrong rows in sound pages.
    const snapshot: Snapshot = {
      state: disk.state,
      flaw: disk.flaw && { ...disk.flaw, kind: 'silent', source },
      confirmedBy,
    };
    watch.building(snapshot);
    return await this.snapshots.build(snapshot, this.#settingAside.signal);
  }

  setStateAside(reason: string, { lasting }: { readonly lasting: boolean }): AppliedBatch {
    const { process, disk, health, watch } = this.#options;
    watch.settingAside(reason, lasting);
    if (lasting) this.#saveDurably({ lastingDamage: reason });
    if (this.damage === null) {
      this.#settingAside.abort(SET_ASIDE);
      this.#settingAside = new AbortController();
      this.snapshots.removeUnread();
      if (health.space === 'full') throw DISK_FULL;
      this.#use({ ...disk.state, values: {} });
    }
    this.damage = reason;
    process.mayCrash('setting the state aside');
    return this.#batch([]);
  }

  adoptRepair(last: LogId, now: number): AppliedBatch | 'full' {
    const { process, health } = this.#options;
    const logged = last.index === this.log.compacted.index ? this.log.compacted : this.log.logId(last.index);
    assert(this.damage !== null, 'only a state that is set aside is repaired');
    assert(
      logged !== undefined && compareLogId(logged, last) === 0,
      'the log has the last entry of a repair',
    );
    assert(last.index >= this.state.applied.index, 'a repair does not go back');
    if (health.space === 'full') {
      this.snapshots.dropReceived();
      return 'full';
    }
    process.met('repair adopted');
    const batch = this.#replace(last, now);
    process.mayCrash('a repair');
    return batch;
  }

  /** Makes the received snapshot the state. Any snapshot that replaces a placeholder is a repair. */
  #replace(last: LogId, now: number): AppliedBatch {
    const { process, disk, watch, onApplied } = this.#options;
    const snapshot = this.snapshots.takeReceived(last);
    watch.replacing(snapshot);
    if (this.damage !== null) {
      this.snapshots.removeUnread();
      disk.record = { ...disk.record, lastingDamage: null, lastRepair: { time: now, reason: this.damage } };
    }
    disk.state = snapshot.state;
    disk.durableState = snapshot.state;
    disk.flaw = snapshot.flaw;
    disk.sync();
    this.damage = null;
    this.#use(null);
    this.rememberMembership();
    process.note(
      () =>
        `installs the snapshot ${describeLogId(last)} with flaw ${snapshot.flaw?.id ?? 'none'}, confirmed by [${snapshot.confirmedBy}]`,
    );
    onApplied(null);
    return this.#batch([{ type: 'reset', version: this.state.version }]);
  }

  #positionFromLog(): State {
    const { log, record } = this.#options.disk;
    const { membership, featureLevel } = record.remembered;
    const applied = membership.logId.index > log.compacted.index ? membership.logId : log.compacted;
    return { ...EMPTY_STATE, applied, membership, featureLevel };
  }

  #use(placeholder: State | null): void {
    this.state.isClosed = true;
    this.state = this.#open(placeholder);
  }

  #open(placeholder: State | null): VirtualState {
    this.#files += 1;
    return new VirtualState({ ...this.#options, log: this.log, file: `state-${this.#files}`, placeholder });
  }

  #batch(changes: AppliedBatch['changes']): AppliedBatch {
    const { applied, version, file } = this.state;
    return { applied, version, changes, stateFile: file };
  }

  #saveDurably(changes: Partial<RepairRecord>): boolean {
    const { process, disk, health } = this.#options;
    if (health.space === 'full') return false;
    disk.record = { ...disk.record, ...changes };
    disk.sync();
    process.mayCrash('a note in the log');
    return true;
  }
}

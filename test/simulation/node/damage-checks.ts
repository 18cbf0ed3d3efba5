import type { PersistedReady } from '@metad/kv-store';
import { type NodeId, voters } from '@metad/raft-core';
import { describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import type { Disk } from './disk.ts';
import type { Parts } from './parts.ts';
import type { Snapshot } from './state.ts';
import type { StoreWatch, VirtualStore } from './store.ts';
import type { VirtualProcess } from './virtual-process.ts';

/** A leader whose state is set aside tries to hand over, and then steps down. */
const MAX_LEADING_TIMEOUTS = 2;

/** Knows which states really have a flaw, and checks the conclusions of the nodes against that. */
export class DamageChecks {
  /**
   * The flaws that may rightly win a comparison. No node can know better if all voters have the flaw, if an operator
   * trusts it, or if it came between a comparison and the snapshot that this has confirmed.
   */
  readonly undetectable = new Set<number>();
  /** The entries that a node has applied after it had drifted. Only their answers may be wrong. */
  readonly drifted = new Set<number>();
  /** The highest version that each node has served before it gave up its state. */
  readonly discardedVersions = new Map<NodeId, number>();
  /** The nodes that have hashed a flaw, by the index of the comparison and the id of the flaw. */
  readonly #holders = new Map<number, Map<number, Set<NodeId>>>();

  watch(id: NodeId, process: VirtualProcess, disk: Disk): DamageWatch {
    return new DamageWatch({ id, process, disk, checks: this });
  }

  hashed(id: NodeId, { state, flaw }: Disk): void {
    if (flaw === null) return;
    const index = state.applied.index + 1;
    const flaws = this.#holders.get(index) ?? new Map<number, Set<NodeId>>();
    const holders = (flaws.get(flaw.id) ?? new Set()).add(id);
    this.#holders.set(index, flaws.set(flaw.id, holders));
    if ([...voters(state.membership.membership)].every((voter) => holders.has(voter)))
      this.undetectable.add(flaw.id);
  }

  mayErr(index: number): boolean {
    return [...(this.#holders.get(index)?.keys() ?? [])].some((flaw) => this.undetectable.has(flaw));
  }
}

interface WatchOptions {
  readonly id: NodeId;
  readonly process: VirtualProcess;
  readonly disk: Disk;
  readonly checks: DamageChecks;
}

/** The checks of one process. */
export class DamageWatch implements StoreWatch {
  readonly #options: WatchOptions;
  /** The flaw that this process has hashed, by the index of the comparison. */
  readonly #hashed = new Map<number, number | null>();
  #parts: Parts | null = null;
  #store: VirtualStore | null = null;
  /** The term in which this node has set its state aside. */
  #termAtDamage = 0;

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  follow(parts: Parts, store: VirtualStore): void {
    const { process } = this.#options;
    const maxTicks = MAX_LEADING_TIMEOUTS * process.world.profile.raft.electionTimeoutTicks;
    this.#parts = parts;
    this.#store = store;
    parts.node.onState(({ role, term, caughtUp }) => {
      if (store.damage === null) return;
      this.#check(!caughtUp, 'set aside means idle', () => 'serves reads without a state');
      this.#check(
        role !== 'leader' || term <= this.#termAtDamage,
        'set aside means idle',
        () => `acts as the leader of term ${term} without a state`,
      );
    });
    let [leadingTicks, ledTerm] = [0, 0];
    process.every(TICK, () => {
      if (store.damage !== null) void this.#tryToRead(parts, store);
      const { role, term } = parts.node.status();
      leadingTicks = store.damage !== null && role === 'leader' && term === ledTerm ? leadingTicks + 1 : 0;
      ledTerm = term;
      this.#check(leadingTicks <= maxTicks, 'set aside means idle', () => 'goes on leading without a state');
    });
  }

  pinned(): void {
    const { id, process, disk, checks } = this.#options;
    if (!process.isAlive) return;
    this.#hashed.set(disk.state.applied.index + 1, disk.flaw?.id ?? null);
    checks.hashed(id, disk);
  }

  writing({ snapshot, hardState, entries }: PersistedReady): void {
    const { id, process, disk } = this.#options;
    const { log } = disk;
    const own = entries.filter(
      ({ leader, term }) => leader === id && term > this.#termAtDamage && term === log.hardState.term,
    );
    if (this.#store?.damage && own.length > 0) {
      process.met('log handed over');
      this.#check(
        own.every(({ payload }) => payload.type !== 'command'),
        'set aside means idle',
        () => 'proposes without a state',
      );
    }
    const { term, votedFor } = log.hardState;
    const keepsVote =
      hardState === null ||
      hardState.term > term ||
      (hardState.term === term && (votedFor === null || hardState.votedFor === votedFor));
    this.#check(keepsVote, 'no vote dropped', () => `forgets its term ${term}, or its vote in it`);
    // A snapshot replaces the whole log. That is only right if the log does not continue it.
    if (snapshot !== null)
      this.#check(
        log.logId(snapshot.last.index)?.term !== snapshot.last.term,
        'no entry dropped',
        () =>
          `replaces its log up to ${describeLogId(log.last)} by the snapshot ${describeLogId(snapshot.last)}`,
      );
  }

  building({ flaw, confirmedBy }: Snapshot): void {
    const { process, checks } = this.#options;
    if (!process.isAlive || flaw === null || confirmedBy.length === 0 || checks.undetectable.has(flaw.id))
      return;
    const hashed = this.#hashed.get(this.#decidedIndex);
    this.#check(
      hashed !== undefined && hashed !== flaw.id,
      'confirmed means intact',
      () => `takes a snapshot with flaw ${flaw.id} as confirmed by [${confirmedBy}]`,
    );
    checks.undetectable.add(flaw.id);
  }

  /** A copy may testify against its source. With another name in its note, it could outvote an intact node. */
  noting(copyOf: NodeId | null): void {
    const {
      id,
      disk: { flaw },
      checks,
    } = this.#options;
    if (flaw === null || flaw.source === null || checks.undetectable.has(flaw.id)) return;
    this.#check(
      copyOf === flaw.source || copyOf === id,
      'a copy names its source',
      () => `has flaw ${flaw.id} from n${flaw.source}, but notes that it is a copy of ${copyOf ?? 'none'}`,
    );
  }

  replacing({ flaw, confirmedBy }: Snapshot): void {
    const { process, disk } = this.#options;
    const isConfirmed = confirmedBy.length > 0;
    process.met(isConfirmed ? 'confirmed snapshot installed' : 'unconfirmed snapshot installed');
    if (flaw !== null) process.met('damage copied');
    // Else a crash right now would make a witness of the copy.
    this.#check(
      isConfirmed || disk.record.unconfirmedCopyOf !== null,
      'noted before installed',
      () => 'installs an unconfirmed snapshot without a note of that',
    );
  }

  settingAside(reason: string, isOutvoted: boolean): void {
    const { id, process, checks } = this.#options;
    const status = this.#parts?.node.status();
    const { version = 0 } = this.#store?.state ?? {};
    if (this.#store?.damage === null && process.isAlive)
      checks.discardedVersions.set(id, Math.max(checks.discardedVersions.get(id) ?? 0, version));
    if (this.#store?.damage === null) this.#termAtDamage = status?.term ?? 0;
    if (isOutvoted) process.met('damage found by a comparison');
    if (status?.role === 'leader') process.met('leader set its state aside');
    this.#checkDamaged(reason);
  }

  hopeless(
    reason: string,
    { isAutomatic, isFull }: { readonly isAutomatic: boolean; readonly isFull: boolean },
  ): void {
    const hasReason = !isAutomatic || isFull || this.#options.disk.record.lastRepair !== null;
    this.#check(hasReason, 'quarantine for a reason', () => `could repair itself, but says: ${reason}`);
    if (this.#store?.damage === null) this.#checkDamaged(reason);
  }

  /** The clients' reads hardly ever meet a placeholder that has the last committed entry. */
  async #tryToRead({ node }: Parts, store: VirtualStore): Promise<void> {
    const placeholder = store.state;
    const { type } = await node.readBarrier();
    this.#check(
      type !== 'ready' || store.state !== placeholder,
      'set aside means idle',
      () => 'passes a read barrier without a state',
    );
  }

  get #decidedIndex(): number {
    return this.#parts?.dataChecks.comparisons.decided?.start.index ?? 0;
  }

  #checkDamaged(reason: string): void {
    const { disk, checks } = this.#options;
    this.#check(
      disk.flaw !== null || checks.mayErr(this.#decidedIndex),
      'no false alarm',
      () => `is intact, but gives up its state, because ${reason}`,
    );
  }

  #check(holds: boolean, invariant: string, problem: () => string): void {
    const { id, process } = this.#options;
    process.world.check(holds || !process.isAlive, invariant, () => `n${id} ${problem()}`);
  }
}

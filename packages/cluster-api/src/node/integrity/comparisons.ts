import type { StateMachine, Store } from '@metad/kv-store';
import { COMPARISON_LEVEL, type RowHash, type RowHasher } from '@metad/kv-store/internal';
import type { Comparison } from '@metad/metad-api/client';
import { type LogIndex, logIndex, type NodeId, nodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { ABSENT, CORRUPT, type ComparisonFrame, type RowReport } from '../../peers/wire/comparison-frame.ts';
import { PACKAGE_VERSION } from '../../process/program.ts';
import { reasonOf } from '../../process/reason.ts';
import type { Runtime, Timer } from '../../process/runtime.ts';
import type { Node } from '../consensus/node.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import type { ComparisonPeers } from './peers.ts';
import { nameNodes, Round } from './round.ts';
import { ComparisonSchedule } from './schedule.ts';
import { ComparisonStarter } from './starter.ts';
import { isQuorum } from './verdict.ts';

const TICK_MS = 250;
/**
 * After this many ticks, a node repeats its report, and its request for a scheduled consistency check. While a caller
 * waits, the request is repeated with each tick.
 */
const REPEAT_TICKS = 16;
/** How long a caller waits for its consistency check to begin. */
const BEGIN_WAIT_MS = 10_000;
/**
 * A node that has not caught up takes part in a consistency check only within this time after the leader's `prepare`
 * frame. Otherwise it assumes that it is replaying an old entry.
 */
const PREPARED_MS = 30_000;

export interface ComparisonsOptions {
  readonly runtime: Runtime;
  readonly node: Pick<
    Node,
    'id' | 'state' | 'status' | 'propose' | 'onApplied' | 'onState' | 'isStopped' | 'fail' | 'setLacksRows'
  >;
  readonly store: Pick<
    Store,
    'stateFile' | 'unconfirmedCopyOf' | 'setUnconfirmedCopyOf' | 'setDisputed' | 'lacksRows' | 'setLacksRows'
  > & {
    readonly state: Pick<StateMachine, 'applied' | 'membership' | 'featureLevel' | 'beforeComparison'>;
  };
  readonly hasher: Pick<RowHasher, 'prepare' | 'begin' | 'stop'>;
  readonly peers: ComparisonPeers;
  /** The interval between scheduled consistency checks. With 0, checks run only on request. */
  readonly intervalMs: number;
  /** The cluster's time. */
  readonly time: () => number;
  /** Called when this node's rows differ from the correct rows. */
  readonly onOutvoted: (reason: string, round: Round) => void;
  /** Called when this node's state is corrupt and another voter's is not, but no hash has a quorum. */
  readonly onCorrupt: (reason: string, round: Round) => void;
  readonly metrics: Pick<ConsensusMetrics, 'comparisons' | 'comparisonSeconds'>;
  readonly logger: Logger;
}

/** A caller that waits for a consistency check after the entry `after`. */
interface Waiter {
  readonly after: LogIndex;
  readonly trusted: NodeId | null;
  /** Whether it waits for all members, or only for the verdict about this node. */
  readonly needsAll: boolean;
  expiresAt: number;
  readonly resolve: (round: Round | null) => void;
}

/**
 * Runs consistency checks, which compare this node's rows with those of the other nodes. A log entry determines the
 * index at which the check happens. Each node hashes its rows at that index in a worker thread, sends the hash to its
 * peers, and acts only on the verdict about itself. See `decide`.
 */
export class Comparisons {
  /** The last consistency check in which the voters have reported. */
  #last: Round | null = null;
  /** The newest consistency check in which this node takes part. */
  #round: Round | null = null;
  /** The newest consistency check that produced a verdict about this node. */
  #decided: Round | null = null;
  #ownReport: RowReport | null = null;
  /** SQLite's finding, if this node has reported `CORRUPT`. */
  #corruption: string | null = null;
  /** Whether that finding means that rows may be lost or hidden. */
  #lacksRows = false;
  /** The newest report of each peer. It may arrive before this node has applied the entry. */
  readonly #peerReports = new Map<NodeId, RowReport>();
  readonly #waiters = new Set<Waiter>();
  readonly #options: ComparisonsOptions;
  readonly #schedule: ComparisonSchedule;
  readonly #starter: ComparisonStarter;
  #preparedAt = Number.NEGATIVE_INFINITY;
  #ticker: Timer | null = null;
  #ticks = 0;

  constructor(options: ComparisonsOptions) {
    const { runtime, node, peers } = options;
    this.#options = options;
    this.#schedule = new ComparisonSchedule(options.intervalMs);
    this.#starter = new ComparisonStarter({
      node,
      prepare: () => {
        peers.broadcast({ type: 'prepare' });
        return this.#prepare();
      },
      isBusy: () => {
        const round = this.#round;
        if (round === null) return false;
        // Only this check carries the operator's decision. If the next one began early, a slow member would miss it.
        if (round.start.trusted !== null) return !this.#isComplete(round, 'members');
        return !round.isDecided && !this.#isComplete(round, 'voters');
      },
      intervalMs: options.intervalMs,
      now: () => runtime.now(),
    });
    this.#watchState();
    node.onApplied(({ stateFile, changes }) => {
      if (stateFile === undefined) return;
      this.#watchState();
      // Without changes, the new file is a rewrite of the same rows.
      if (changes.length > 0) this.#forgetRows();
    });
    node.onState(({ caughtUp, damage }, last) => {
      if (caughtUp && !last.caughtUp) this.#schedule.noteUnchecked(runtime.now());
      if (damage !== null && last.damage === null) this.#forgetRows();
    });
  }

  get last(): Comparison | null {
    return this.#last?.describe(this.#options.node.status().membership.membership) ?? null;
  }

  /** The newest consistency check that produced a verdict about this node's current rows. */
  get decided(): Round | null {
    return this.#decided;
  }

  get isOverdue(): boolean {
    return this.#schedule.isOverdue(this.#options.runtime.now());
  }

  /** False while the state is still empty, or is stored data of a level that had no consistency checks. */
  get isAvailable(): boolean {
    return this.#options.store.state.featureLevel >= COMPARISON_LEVEL;
  }

  start(): void {
    this.#setLacksRows(this.#options.store.lacksRows);
    this.#ticker = this.#options.runtime.every(TICK_MS, () => this.#tick());
  }

  async stop(): Promise<void> {
    this.#ticker?.cancel();
    this.#ticker = null;
    this.#round = null;
    for (const waiter of this.#waiters) this.#answer(waiter, null);
    await this.#options.hasher.stop();
  }

  /**
   * Compares now, and waits for all members that can report. `trusted` is the voter whose rows an operator has declared
   * to be correct. Resolves to null if no consistency check has begun in time.
   */
  compare(trusted: NodeId | null = null): Promise<Round | null> {
    return this.#waitFor({ trusted, needsAll: true });
  }

  /**
   * Compares now, and waits only for the verdict about this node. Resolves to null if no consistency check is possible
   * now. It does so at once if there is no leader, or if too few voters can append the consistency check's entry. For
   * example, a quorum may need the very voter that waits for the snapshot which this consistency check should confirm.
   */
  confirm(): Promise<Round | null> {
    const { node, peers } = this.#options;
    const { leader, membership } = node.status();
    const canCommit = isQuorum(membership.membership, (voter) => voter === node.id || peers.canAppend(voter));
    return leader !== null && canCommit
      ? this.#waitFor({ trusted: null, needsAll: false })
      : Promise.resolve(null);
  }

  /** Called when a request or a copy of the state has failed. A damaged row may be the cause, so compare soon. */
  noteDoubt(): void {
    this.#schedule.noteDoubt(this.#options.runtime.now());
  }

  receive(frame: Extract<ComparisonFrame, { type: 'request' | 'prepare' | 'report' }>, from: NodeId): void {
    if (this.#ticker === null || !this.isAvailable) return;
    if (frame.type === 'request') this.#starter.request(frame);
    else if (frame.type === 'prepare') void this.#prepare();
    else {
      this.#peerReports.set(from, frame);
      this.#round?.add(from, frame, this.#options.runtime.now());
      this.#review();
    }
  }

  #waitFor(wish: Pick<Waiter, 'trusted' | 'needsAll'>): Promise<Round | null> {
    const { runtime, node, store } = this.#options;
    if (this.#ticker === null || !this.isAvailable || node.state.damage !== null)
      return Promise.resolve(null);
    return new Promise((resolve) => {
      const expiresAt = runtime.now() + BEGIN_WAIT_MS;
      this.#waiters.add({ ...wish, after: store.state.applied.index, expiresAt, resolve });
      this.#ask();
    });
  }

  #tick(): void {
    const { runtime, node, peers } = this.#options;
    if (!this.isAvailable || node.isStopped) return;
    this.#schedule.noteAvailable(runtime.now());
    this.#ticks += 1;
    const repeats = this.#ticks % REPEAT_TICKS === 0;
    if (repeats && this.#ownReport !== null) peers.broadcast({ type: 'report', ...this.#ownReport });
    this.#reportIfMissed();
    this.#review();
    // Nothing can be committed until a voter receives its snapshot, not even the entry of a consistency check. Resolve
    // the pending calls of `confirm`, so that the snapshot is sent unconfirmed.
    if (peers.checkStall())
      for (const waiter of this.#waiters) if (!waiter.needsAll) this.#answer(waiter, null);
    if (repeats || this.#waiters.size > 0) this.#ask();
  }

  /**
   * Reports this node as absent if it skipped a consistency check because of a snapshot or a restart, so that the other
   * nodes do not wait for its hash.
   */
  #reportIfMissed(): void {
    const newest = logIndex(Math.max(0, ...[...this.#peerReports.values()].map(({ index }) => index)));
    const joined = Math.max(this.#ownReport?.index ?? 0, this.#round?.start.index ?? 0);
    if (newest > joined && newest <= this.#options.store.state.applied.index) this.#report(newest, ABSENT);
  }

  /** Asks the leader for the consistency check that a caller or the schedule needs. */
  #ask(): void {
    const { runtime, node, store, peers } = this.#options;
    const { leader, damage } = node.state;
    if (leader === null || damage !== null || (this.#round !== null && this.#round.own === undefined)) return;
    const waiter = [...this.#waiters].find((one) => !serves(this.#round, one));
    if (waiter === undefined && !this.#schedule.isDue(runtime.now())) return;
    const request = {
      after: store.state.applied.index,
      isUrgent: waiter !== undefined,
      trusted: waiter?.trusted ?? null,
    };
    if (leader === node.id) this.#starter.request(request);
    else peers.send(leader, { type: 'request', ...request });
  }

  #prepare(): Promise<void> {
    const { runtime, node, hasher } = this.#options;
    this.#preparedAt = runtime.now();
    return node.state.damage === null ? hasher.prepare() : Promise.resolve();
  }

  #watchState(): void {
    this.#options.store.state.beforeComparison = ({ index, trusted }) =>
      this.#begin(index, trusted === null ? null : nodeId(trusted));
  }

  /** Stops the hashing and drops the verdict, because this node's rows were replaced or set aside. */
  #forgetRows(): void {
    const { runtime, hasher } = this.#options;
    this.#round = null;
    this.#decided = null;
    this.#setLacksRows(false);
    this.#schedule.noteUnchecked(runtime.now());
    void hasher.stop();
    if (this.#options.node.state.damage !== null)
      for (const waiter of this.#waiters) this.#answer(waiter, null);
  }

  /** Runs right before the entry is applied. Resolves when later entries can't change what the thread reads. */
  #begin(index: LogIndex, trusted: NodeId | null): Promise<void> {
    const { runtime, node, store, hasher, time, logger } = this.#options;
    const startedAt = runtime.now();
    this.#starter.noteBegun(index, trusted);
    // A node that replays the log skips past consistency checks. It requests a new check when it has caught up.
    if (this.#ticker === null || (!node.state.caughtUp && startedAt - this.#preparedAt > PREPARED_MS)) {
      this.#report(index, ABSENT);
      return Promise.resolve();
    }
    this.#review({ isSuperseded: true });
    const { membership } = store.state.membership;
    const round = new Round({ self: node.id, index, trusted, membership, time: time(), startedAt });
    this.#round = round;
    for (const [peer, report] of this.#peerReports) round.add(peer, report, startedAt);
    for (const peer of this.#peerReports.keys())
      if (!membership.nodes.has(peer)) this.#peerReports.delete(peer);
    const { pinned, result } = hasher.begin(store.stateFile);
    result
      .catch((error: unknown) => {
        if (this.#round === round)
          logger.error(
            { reason: reasonOf(error) },
            'could not hash the data of this node, so the node is skipped in this consistency check',
          );
        return null;
      })
      .then((found) => this.#takeHash(round, found))
      .catch((error: unknown) => node.fail(error));
    return pinned;
  }

  #takeHash(round: Round, found: RowHash | null): void {
    if (this.#round !== round) return;
    const { runtime, node, metrics } = this.#options;
    const { index, startedAt } = round.start;
    this.#corruption = found?.type === 'damaged' ? found.reason : null;
    this.#lacksRows = found?.type === 'damaged' && !found.hasAllRows;
    if (found?.type === 'hashed') this.#setLacksRows(false);
    const hash = found?.type === 'hashed' ? found.hash : CORRUPT;
    round.add(node.id, this.#report(index, found === null ? ABSENT : hash), runtime.now());
    metrics.comparisonSeconds.set((runtime.now() - startedAt) / 1000);
    this.#schedule.noteHashed(startedAt);
    this.#review();
  }

  #report(index: LogIndex, hash: string): RowReport {
    const { store, peers } = this.#options;
    this.#ownReport = { index, hash, copyOf: store.unconfirmedCopyOf, release: PACKAGE_VERSION };
    peers.broadcast({ type: 'report', ...this.#ownReport });
    return this.#ownReport;
  }

  #isComplete(round: Round, of: 'voters' | 'members'): boolean {
    const { runtime, peers } = this.#options;
    return round.isComplete(of, (peer) => peers.mayReport(peer), runtime.now());
  }

  /**
   * Acts on the reports received so far. `isSuperseded` means that a newer check is starting, so no further reports
   * will be considered.
   */
  #review({ isSuperseded = false } = {}): void {
    const round = this.#round;
    const own = round?.verdict.nodes.get(this.#options.node.id);
    const isOver = (of: 'voters' | 'members') =>
      round?.own !== undefined && (isSuperseded || own === 'outvoted' || this.#isComplete(round, of));
    if (round !== null && this.#last !== round && isOver('voters')) this.#publish(round);
    const now = this.#options.runtime.now();
    for (const waiter of this.#waiters) {
      if (round !== null && serves(round, waiter)) {
        // A newer consistency check is ending this one, which has found no difference so far. A caller that needs all
        // members then waits for the newer one, because slow members may not have reported yet.
        const isCutShort =
          isSuperseded && waiter.trusted === null && ['equal', 'alone'].includes(round.verdict.result);
        const isEnough = waiter.needsAll
          ? isOver('members') && !isCutShort
          : round.isDecided || isOver('voters');
        if (isEnough) this.#answer(waiter, round);
        waiter.expiresAt = now + BEGIN_WAIT_MS;
      } else if (round !== null && !isOver('voters')) waiter.expiresAt = now + BEGIN_WAIT_MS;
      else if (now > waiter.expiresAt) this.#answer(waiter, null);
    }
    if (round?.isDecided && this.#decided !== round) this.#obey(round, own === 'agrees');
    if (round !== null && own === 'disputed' && isOver('voters')) this.#noteDispute(round);
  }

  #noteDispute(round: Round): void {
    const { store, onCorrupt } = this.#options;
    store.setDisputed(true);
    if (this.#lacksRows) this.#setLacksRows(true);
    // If the integrity check fails on all voters, the check itself may be wrong, and must not set all states aside.
    if (this.#corruption !== null && round.hasWholeVoter)
      onCorrupt(`its state database is corrupt (${this.#corruption})`, round);
  }

  /** The finding is stored, so that a restart does not serve guests from the same rows again. */
  #setLacksRows(lacksRows: boolean): void {
    const { node, store } = this.#options;
    if (lacksRows === (node.state.lacksRows ?? false)) return;
    node.setLacksRows(lacksRows);
    store.setLacksRows(lacksRows);
  }

  #answer(waiter: Waiter, round: Round | null): void {
    this.#waiters.delete(waiter);
    waiter.resolve(round);
  }

  #publish(round: Round): void {
    const { metrics, logger } = this.#options;
    const { result, nodes } = round.verdict;
    const { index, trusted } = round.start;
    this.#last = round;
    metrics.comparisons.inc({ result });
    const those = (verdict: string) =>
      nameNodes([...nodes].filter(([, one]) => one === verdict).map(([id]) => id));
    const fields = {
      index,
      result,
      ...(trusted !== null && { trusted }),
      ...(this.#corruption && { corruption: this.#corruption }),
    };
    if (result === 'disputed' && this.#corruption !== null && !round.hasWholeVoter)
      logger.error(
        fields,
        'the state database of this node is corrupt, and no voter can repair it: see "A corrupt state" (docs/operations/incidents.md)',
      );
    else if (result === 'disputed')
      logger.error(
        fields,
        `the consistency check found differences, and no majority confirms the data of ${those('disputed')}: ${DISPUTE_ADVICE}`,
      );
    else if (result === 'outvoted')
      logger.warn(
        fields,
        `the consistency check found that the data of ${those('outvoted')} is incorrect and must be repaired`,
      );
    else logger.info(fields, 'finished a consistency check');
  }

  #obey(round: Round, isRight: boolean): void {
    const { store, onOutvoted } = this.#options;
    this.#decided = round;
    if (isRight) {
      this.#schedule.noteConfirmed(round.start.startedAt);
      if (store.unconfirmedCopyOf !== null) store.setUnconfirmedCopyOf(null);
      store.setDisputed(false);
      return;
    }
    const { index } = round.start;
    const difference = `its database rows at log index ${index} differ from those of ${nameNodes(round.verdict.agreeing)}`;
    onOutvoted(
      this.#corruption === null ? difference : `its state database is corrupt (${this.#corruption})`,
      round,
    );
  }
}

export const DISPUTE_ADVICE = 'see "Nodes have different data" (docs/operations/incidents.md)';

function serves(round: Round | null, { after, trusted }: Waiter): boolean {
  return round !== null && round.start.index > after && (trusted === null || round.start.trusted === trusted);
}

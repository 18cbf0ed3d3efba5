import type { RestoreHold } from '../../../core/metadata/restore-hold.ts';
import type { Freshness } from '../../../core/read/freshness.ts';
import { type GroupCall, type GroupMessage, type GroupReply, replyOf } from '../group-call.ts';
import { Coordinator, type CoordinatorParts } from '../leader/coordinator.ts';
import { ReportQueue } from './report-queue.ts';

/** Reports are sent to the leader at this interval, and the changes of one interval share a version. */
const ROUND_MS = 150;
/** After an unexpected error, such as a damaged row, the groups rest for this long. */
const ERROR_PAUSE_MS = 5000;

export interface GroupOptions extends Pick<CoordinatorParts, 'onGroupWarning'> {
  /** Sends a call to `MetadApps.groupCall` of another node. Never rejects. Default: no other node can be reached. */
  readonly callLeader?: ((leader: number, call: GroupCall) => Promise<GroupReply>) | undefined;
}

interface ServiceParts extends GroupOptions, CoordinatorParts {
  readonly freshness: Freshness;
  readonly restoreHold: RestoreHold;
}

/** Runs this node's part of the groups: its queue of reports, and on the leader the coordinator. Idle without a group. */
export class GroupService {
  readonly #parts: ServiceParts;
  readonly #queue: ReportQueue;
  #coordinator: Coordinator | null = null;
  #stopTimer: (() => void) | null = null;
  #restsUntil = -Infinity;

  constructor(parts: ServiceParts) {
    this.#parts = { ...parts, onError: (error) => this.#fail(error, parts.onError) };
    this.#queue = new ReportQueue({ ...parts, send: (message) => this.send(message) });
  }

  /** Starts the rounds if a group exists. Call it about once a second. */
  poll(): void {
    const { feed, clock, onError } = this.#parts;
    if (this.#stopTimer !== null || !feed.isLive || clock.now() < this.#restsUntil) return;
    try {
      if (this.#hasWork) this.#stopTimer = clock.every(ROUND_MS, () => void this.#runRound().catch(onError));
    } catch (error) {
      onError(error);
    }
  }

  /** See `ReportQueue.add`. */
  report(client: string, leaseId: string, isUp: boolean): Promise<GroupReply> | null {
    this.poll();
    return this.#stopTimer === null
      ? Promise.resolve(replyOf('failed'))
      : this.#queue.add(client, leaseId, isUp);
  }

  /** Sends a message to the leader, which may be this node. */
  async send(message: GroupMessage): Promise<GroupReply> {
    const { replica, callLeader } = this.#parts;
    const { id = 0, leader } = replica.status();
    const call = { node: id, text: JSON.stringify(message) };
    if (this.#isLeader) return await this.receive(call);
    return (leader != null && (await callLeader?.(leader, call))) || replyOf('failed');
  }

  async receive(call: GroupCall): Promise<GroupReply> {
    this.poll();
    return (await this.#findCoordinator()?.receive(call)) ?? replyOf('failed');
  }

  /** Call this when the node's status changes. A leader that is elected again must not continue with its old reports. */
  followStatus(): void {
    if (!this.#isLeader) this.#resign();
  }

  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
    this.#queue.stop();
    this.#resign();
  }

  /** No time passes for the members while their reports are refused. */
  get #hasWork(): boolean {
    const { freshness, groups, restoreHold } = this.#parts;
    return freshness.findProblem() === null && groups.index.byName.size > 0 && !restoreHold.refusesGuests;
  }

  get #isLeader(): boolean {
    const { id, leader, hasLeader } = this.#parts.replica.status();
    return id === undefined ? hasLeader : leader === id;
  }

  #findCoordinator(): Coordinator | null {
    const { freshness } = this.#parts;
    const mayRun = this.#stopTimer !== null && this.#isLeader && freshness.findLostRows() === null;
    if (!mayRun || this.#coordinator?.hasEnded) this.#resign();
    if (mayRun) this.#coordinator ??= new Coordinator(this.#parts);
    return this.#coordinator;
  }

  #resign(): void {
    this.#coordinator?.end();
    this.#coordinator = null;
  }

  async #runRound(): Promise<void> {
    if (this.#hasWork) await Promise.all([this.#queue.flush(), this.#findCoordinator()?.runRound()]);
    else this.stop();
  }

  #fail(error: unknown, onError: (error: unknown) => void): void {
    this.stop();
    this.#restsUntil = this.#parts.clock.now() + ERROR_PAUSE_MS;
    if (this.#parts.feed.isLive) onError(error);
  }
}

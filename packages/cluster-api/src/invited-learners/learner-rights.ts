import type { Message, NodeId } from '@metad/raft-core';
import { refuse } from '../node/calls/problem.ts';
import type { Node } from '../node/consensus/node.ts';
import type { LinkHandlers } from '../peers/link.ts';
import type { PeerHandlers, SpeedHandlers } from '../peers/transport.ts';
import type { Call, CallOutcome } from '../peers/wire/call.ts';
import type { ComparisonFrame } from '../peers/wire/comparison-frame.ts';
import type { MemberCallHandlers } from '../peers/wire/member-call-table.ts';
import { isSnapshotRequest } from '../peers/wire/snapshot-frame.ts';
import type { Admissions } from './admissions.ts';

/** What one learner may do in addition, because its invitation grants it. */
export interface GrantedRights {
  /** Handles a write of the learner. Returns null if no invitation can allow such a write. */
  propose(command: Uint8Array): Promise<CallOutcome> | null;
  readonly memberCalls: Partial<MemberCallHandlers>;
}

export interface RightsOptions {
  readonly node: Pick<Node, 'state' | 'receive'>;
  readonly admissions: Pick<Admissions, 'release'>;
  readonly granted: GrantedRights;
  readonly speed: SpeedHandlers;
  readonly snapshot: PeerHandlers['snapshot'];
  readonly comparison: (frame: ComparisonFrame, from: NodeId) => void;
}

/**
 * A correct learner requests a read index at most once per turn of its loop. A higher rate would crowd out the reads of
 * other nodes.
 */
const MAX_READS_PER_SECOND = 10_000;

/**
 * Restricts what a voter accepts from an invited learner, which the voter does not trust. The learner may acknowledge
 * entries and snapshots, ask for read indexes, report the hash of its rows, ask for a consistency check or a repair,
 * and leave. Its invitation may grant more (`GrantedRights`). Anything else closes the link, is refused, or is ignored.
 * For example, voters ask a learner for its status, but this class has no `status` for the opposite direction.
 *
 * The link has checked the sender and the receiver of each message.
 */
export class LearnerRights implements LinkHandlers {
  /** The learner gets this voter's speed report. The learner's own report is ignored. */
  readonly speed: SpeedHandlers = {
    report: () => this.#options.speed.report(),
    pong: () => undefined,
    backlog: () => this.#options.speed.backlog(),
  };
  readonly #learner: NodeId;
  readonly #options: RightsOptions;
  #reads = { second: 0, count: 0 };

  constructor(learner: NodeId, options: RightsOptions) {
    this.#learner = learner;
    this.#options = options;
  }

  get memberCalls(): Partial<MemberCallHandlers> {
    return this.#options.granted.memberCalls;
  }

  receive(messages: readonly Message[]): string | null {
    const { node } = this.#options;
    const forbidden = messages.find(({ type }) => !ALLOWED.has(type));
    if (forbidden !== undefined) return `an invited learner may not send a ${forbidden.type}`;
    // Messages of a higher term are dropped, or the learner could depose the leader. An honest learner has a higher
    // term only if this voter is behind, and then a leader will tell this voter.
    return node.receive(
      messages.filter((message) => message.term <= node.state.term && this.#hasCapacityFor(message)),
    );
  }

  #hasCapacityFor(message: Message): boolean {
    if (message.type !== 'readIndexRequest') return true;
    const second = Math.floor(performance.now() / 1000);
    if (second !== this.#reads.second) this.#reads = { second, count: 0 };
    this.#reads.count += message.reads.length;
    return this.#reads.count <= MAX_READS_PER_SECOND;
  }

  call(call: Call): Promise<CallOutcome> {
    if (call.type === 'removeLearner' && call.node === this.#learner)
      return this.#options.admissions.release(call.node, 'left');
    const granted = call.type === 'propose' ? this.#options.granted.propose(call.command) : null;
    if (granted !== null) return granted;
    return refuse({
      type: 'forbidden',
      message: 'an invited learner may not send this type of request to the leader',
    });
  }

  snapshot(...[frame, channel]: Parameters<PeerHandlers['snapshot']>): void {
    if (isSnapshotRequest(frame)) channel.destroy('an invited learner may not send a snapshot');
    else this.#options.snapshot(frame, channel);
  }

  /**
   * Passes on the frames that a learner may send. Its request for a consistency check is never urgent, and can't
   * specify a `trusted` voter. Its report is safe to take, because only the hashes of voters decide which rows are
   * correct.
   */
  comparison(frame: ComparisonFrame): void {
    if (frame.type === 'request')
      this.#options.comparison({ ...frame, isUrgent: false, trusted: null }, this.#learner);
    if (frame.type === 'report' || frame.type === 'repair' || frame.type === 'renew')
      this.#options.comparison(frame, this.#learner);
  }

  // Digests, clock readings and disk reports decide about quarantine, the cluster's time and the refusal of writes. An
  // untrusted learner must not influence those.
  readonly digests = ignore;
  readonly clock = ignore;
  readonly disk = ignore;
}

const ALLOWED: ReadonlySet<Message['type']> = new Set([
  'appendEntriesResponse',
  'heartbeatResponse',
  'readIndexRequest',
]);

const ignore = (): void => undefined;

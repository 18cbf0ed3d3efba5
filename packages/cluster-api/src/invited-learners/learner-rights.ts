import { encodeCommand, writeOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { ReportCommand } from '@metad/kv-store/internal/vm';
import { isStoredReport, readReporter, type SigningRequest } from '@metad/metad-api/internal/vm';
import { EMPTY_MEMBERSHIP, type Message, type NodeId } from '@metad/raft-core';
import { type LeaderCalls, readCommand } from '../node/calls/leader-calls.ts';
import { refuse } from '../node/calls/problem.ts';
import type { Node } from '../node/consensus/node.ts';
import type { LinkHandlers } from '../peers/link.ts';
import type { PeerHandlers, SpeedHandlers } from '../peers/transport.ts';
import type { Call, CallOutcome } from '../peers/wire/call.ts';
import type { ComparisonFrame } from '../peers/wire/comparison-frame.ts';
import { isSnapshotRequest } from '../peers/wire/snapshot-frame.ts';
import type { TokenOutcome } from '../peers/wire/token-call.ts';
import type { Admissions } from './admissions.ts';
import { readInvitation } from './invitations.ts';
import type { ReplicatedState } from './replicated-state.ts';

export interface RightsOptions {
  readonly node: Pick<
    Node,
    'state' | 'version' | 'isStopped' | 'receive' | 'readBarrier' | 'sendCommitIndex'
  >;
  readonly state: ReplicatedState;
  readonly admissions: Pick<Admissions, 'release'>;
  readonly leaderCalls: Pick<LeaderCalls, 'executeForwarded'>;
  readonly signToken: (request: SigningRequest) => Promise<TokenOutcome>;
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
 * and leave. If its invitation allows, it may also pass on guests' reports and requests for identity tokens. Anything
 * else closes the link, is refused, or is ignored.
 *
 * Voters ask a learner for its status and about its request log, but the learner can't ask them: this class has neither
 * `status` nor `answerPeerQuery`.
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
  /**
   * The reports that are proposed and not applied yet. The state does not have them yet, so a repeat would be proposed
   * again.
   */
  readonly #openReports = new Map<string, Promise<CallOutcome>>();
  #reads = { second: 0, count: 0 };

  constructor(learner: NodeId, options: RightsOptions) {
    this.#learner = learner;
    this.#options = options;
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
    const command = call.type === 'propose' ? readCommand(call.command) : null;
    const [report] = command?.type === 'write' ? command.operations : [];
    if (report?.type === 'addReport') return this.#addReport(report);
    return refuse({
      type: 'forbidden',
      message: 'an invited learner may not send this type of request to the leader',
    });
  }

  /**
   * Checks the fields of a guest's report, and proposes them in a new command. The learner's own command could have a
   * tag, by which a node recognizes a write that it has forwarded. A forged tag would make another node mistake the
   * entry for its own write. Without a tag the learner can't find the entry in its log, and sends the report again
   * after a failover. So a report that is already stored is answered with `done` as well.
   */
  async #addReport({ address, tenure, instanceId, part, value }: GuestReport): Promise<CallOutcome> {
    const { node, state } = this.#options;
    if (!this.#may('reports'))
      return refuse({
        type: 'forbidden',
        message:
          'the invitation of this learner does not allow it to forward the SSH host keys and passwords that guests report',
      });
    if (!isStoredReport(part, value)) return refuse(NOT_DUE);
    const report = { type: 'addReport', address, tenure, instanceId, part, value } as const;
    const classify = () => state.read((view) => classifyReport(view, report));
    // A new leader, or a former one, may have applied less than the learner.
    if (classify() !== 'due' && ((await node.readBarrier()).type !== 'ready' || node.isStopped))
      return refuse({ type: 'forwardToLeader', leader: null });
    const status = classify();
    if (status === 'due') return this.#proposeOnce(report);
    if (status === 'foreign') return refuse(NOT_DUE);
    // The learner compares the stored report with that of its guest, as every node does.
    const result = { type: 'applied', version: node.version } as const;
    return { type: 'done', logId: state.applied(), result, membership: EMPTY_MEMBERSHIP };
  }

  #proposeOnce(report: GuestReport): Promise<CallOutcome> {
    const { node, leaderCalls } = this.#options;
    const name = `${report.part} ${report.address}`;
    const outcome =
      this.#openReports.get(name) ??
      leaderCalls
        .executeForwarded({ type: 'propose', command: encodeCommand(writeOf([report])) })
        .finally(() => {
          this.#openReports.delete(name);
          node.sendCommitIndex();
        });
    this.#openReports.set(name, outcome);
    return outcome;
  }

  /**
   * Signs an identity token for a guest of the learner. The right is checked again afterwards: signing passes a read
   * barrier, and only then does this voter know whether the learner was removed.
   */
  async signToken(request: SigningRequest): Promise<TokenOutcome> {
    const outcome = this.#may('tokens') ? await this.#options.signToken(request) : NO_TOKENS;
    return this.#may('tokens') ? outcome : NO_TOKENS;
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

  #may(right: 'reports' | 'tokens'): boolean {
    const { state } = this.#options;
    const id = state.membership().membership.nodes.get(this.#learner)?.invitation;
    return state.read((stored) => readInvitation(stored, id))?.[right] === true;
  }
}

const ALLOWED: ReadonlySet<Message['type']> = new Set([
  'appendEntriesResponse',
  'heartbeatResponse',
  'readIndexRequest',
]);

const ignore = (): void => undefined;

const NO_TOKENS: TokenOutcome = {
  type: 'problem',
  problem: {
    reason: 'forbidden',
    message: 'this node is not allowed to forward requests for identity tokens',
  },
};

type GuestReport = Extract<ReportCommand, { type: 'addReport' }>;

const NOT_DUE = {
  type: 'conflict',
  message: 'the guest report is invalid, or does not match the host that now has this address',
} as const;

/**
 * Classifies a report. `due`: the host has no such report yet; only due reports may get into the log. `reported`: the
 * host already has such a report. `foreign`: the report's address lease (`tenure`, new each time that a host gets the
 * address) or instance id is not that of the host which has the address now.
 */
function classifyReport(
  view: StateView,
  { address, tenure, instanceId, part }: GuestReport,
): 'due' | 'reported' | 'foreign' {
  const reporter = readReporter(view, address);
  if (reporter?.leaseId !== tenure || reporter.instanceId !== instanceId) return 'foreign';
  return view.registry().report(reporter.host)?.[part] === undefined ? 'due' : 'reported';
}

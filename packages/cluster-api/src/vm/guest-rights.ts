import { encodeCommand, writeOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { ReportCommand } from '@metad/kv-store/internal/vm';
import {
  type GroupCall,
  type GroupReply,
  isStoredReport,
  readReporter,
  type SigningRequest,
} from '@metad/metad-api/internal/vm';
import { EMPTY_MEMBERSHIP, type NodeId } from '@metad/raft-core';
import { readInvitation } from '../invited-learners/invitations.ts';
import type { GrantedRights } from '../invited-learners/learner-rights.ts';
import type { ReplicatedState } from '../invited-learners/replicated-state.ts';
import { type LeaderCalls, readCommand } from '../node/calls/leader-calls.ts';
import { refuse } from '../node/calls/problem.ts';
import type { Node } from '../node/consensus/node.ts';
import type { CallOutcome } from '../peers/wire/call.ts';
import type { TokenOutcome } from './signing/token-call.ts';

interface GuestRightsOptions {
  readonly node: Pick<Node, 'version' | 'isStopped' | 'readBarrier' | 'sendCommitIndex'>;
  readonly state: ReplicatedState;
  readonly leaderCalls: Pick<LeaderCalls, 'executeForwarded'>;
  readonly signToken: (request: SigningRequest) => Promise<TokenOutcome>;
  readonly groupCall: (call: GroupCall) => Promise<GroupReply>;
}

/**
 * Lets an invited learner pass on its guests' reports and requests for identity tokens, if its invitation allows that.
 * Voters send peer queries to a learner, but the learner can't send any: `memberCalls` has no handler for them.
 */
export class GuestRights implements GrantedRights {
  readonly memberCalls = {
    token: (request: SigningRequest) => this.#signToken(request),
    // Without the right, the call only shows that the learner runs.
    group: ({ text }: GroupCall) =>
      this.#options.groupCall({ node: this.#learner, text: this.#may('reports') ? text : '' }),
  };
  readonly #learner: NodeId;
  readonly #options: GuestRightsOptions;
  /**
   * The reports that are proposed and not applied yet. The state does not have them yet, so a repeat would be proposed
   * again.
   */
  readonly #openReports = new Map<string, Promise<CallOutcome>>();

  constructor(learner: NodeId, options: GuestRightsOptions) {
    this.#learner = learner;
    this.#options = options;
  }

  propose(bytes: Uint8Array): Promise<CallOutcome> | null {
    const command = readCommand(bytes);
    const [report] = command?.type === 'write' ? command.operations : [];
    return report?.type === 'addReport' ? this.#addReport(report) : null;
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
    return this.#openReports.getOrInsertComputed(`${report.part} ${report.address}`, (name) =>
      leaderCalls
        .executeForwarded({ type: 'propose', command: encodeCommand(writeOf([report])) })
        .finally(() => {
          this.#openReports.delete(name);
          node.sendCommitIndex();
        }),
    );
  }

  /**
   * Signs an identity token for a guest of the learner. The right is checked again afterwards: signing passes a read
   * barrier, and only then does this voter know whether the learner was removed.
   */
  async #signToken(request: SigningRequest): Promise<TokenOutcome> {
    const outcome = this.#may('tokens') ? await this.#options.signToken(request) : NO_TOKENS;
    return this.#may('tokens') ? outcome : NO_TOKENS;
  }

  #may(right: 'reports' | 'tokens'): boolean {
    const { state } = this.#options;
    const id = state.membership().membership.nodes.get(this.#learner)?.invitation;
    return state.read((stored) => readInvitation(stored, id))?.[right] === true;
  }
}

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

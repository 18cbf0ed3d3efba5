import {
  isVoter,
  type Membership,
  type NodeId,
  type NodeRecord,
  type RaftStatus,
  unreachable,
} from '@metad/raft-core';
import type { PeerIdentity, SupportedLevels } from '../../peers/handshake/peer-identity.ts';
import { replaceAdvice } from '../../peers/handshake/repair-advice.ts';
import type { IdentifyOutcome, PeerTransport } from '../../peers/transport.ts';
import type { Call, CallError, CallOutcome, LearnerProof, MemberChange } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import { readNodeAddress } from '../../user-input/address.ts';
import type { Node } from '../consensus/node.ts';
import type { TransferPolicy } from '../leadership/transfer-policy.ts';
import { describeObstacle } from '../leadership/write-quorum.ts';
import { AppliedCalls } from './applied-calls.ts';
import { ChangeOrder, type ChangeOrderOptions, type PendingChange } from './change-order.ts';
import { refuse } from './problem.ts';

const DEFAULT_MANAGE_PORT = 9611;

type Change = () => Promise<CallOutcome>;

export interface MemberCallsOptions {
  readonly runtime: Runtime;
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'identify' | 'call'>;
  readonly transferPolicy: Pick<TransferPolicy, 'findRefusal' | 'ranking' | 'transfer'>;
  readonly clusterId: () => string | null;
  /** The lowest feature level that a new node must know. */
  readonly requiredLevel: () => number;
  readonly identifyTimeoutMs: number;
  /** Time limit of a membership change, in ticks. New voters catch up in that time. */
  readonly membershipPatienceTicks: number;
  /**
   * Adds and removes invited learners (untrusted read replicas), and queues all other membership changes behind those.
   * See `Admissions`.
   */
  readonly admissions: ChangeOrderOptions['admissions'] & {
    admit(proof: LearnerProof): Promise<CallOutcome>;
    remove(learner: NodeId, change: PendingChange): Promise<CallOutcome>;
    startBetweenTurns(change: Change): Promise<CallOutcome>;
  };
  /** Adds new voters to the signed list that invited learners trust, before `change` runs. See `VoterListKeeper`. */
  readonly voterListKeeper: { announcing(added: readonly NodeId[], change: Change): Promise<CallOutcome> };
}

/** Executes the calls that change the members or the leader, or wait for the members. */
export class MemberCalls {
  readonly #options: MemberCallsOptions;
  readonly #order: ChangeOrder;
  readonly #appliedCalls: AppliedCalls;

  constructor(options: MemberCallsOptions) {
    this.#options = options;
    this.#order = new ChangeOrder(options);
    this.#appliedCalls = new AppliedCalls(options);
  }

  execute(call: Exclude<Call, { type: 'propose' }>, signal?: AbortSignal): Promise<CallOutcome> {
    if (call.type === 'admitLearner') return this.#options.admissions.admit(call);
    if ('index' in call) return this.#appliedCalls.execute(call);
    return this.#order.run(call, signal, (change) => this.#execute(call, change));
  }

  #execute(call: MemberChange, change: PendingChange): Promise<CallOutcome> {
    switch (call.type) {
      case 'addLearner':
        return this.#addLearner(call.node, readNodeAddress(call.addr) ?? call.addr, change);
      case 'removeLearner':
        return this.#options.admissions.remove(call.node, change);
      case 'changeMembership':
        return this.#setVoters(call.voters, change);
      case 'moveMembers':
        return this.#moveMembers(call.addresses, change);
      case 'transferLeader':
        return this.#transferLeader(call.to, change);
      default:
        return unreachable(call);
    }
  }

  /**
   * Adds a node, or changes the address of a member. First asks the node at the address for its identity: a wrong
   * address or the data directory of another cluster must never get into the membership.
   */
  async #addLearner(id: NodeId, addr: string, change: PendingChange): Promise<CallOutcome> {
    const { node, admissions, membershipPatienceTicks } = this.#options;
    if (node.state.leader !== node.id) return refuse({ type: 'forwardToLeader', leader: node.state.leader });
    const answer = await this.#identify(id, addr);
    if ('refusal' in answer) return refuse(answer.refusal);
    // An earlier leader may have raised the feature level. After the barrier this node knows the level.
    const barrier = await node.readBarrier();
    if (barrier.type === 'unavailable') return refuse({ type: 'unreachable', message: barrier.message });
    return admissions.startBetweenTurns(() => {
      // No `await` may come between this check and the append, or this leader might raise the level in between.
      const refusal = this.#checkLevel(id, addr, answer.levels) ?? this.#checkAddress(id, addr);
      if (refusal !== null) return refuse(refusal);
      const addition = { type: 'addLearner', node: id, record: answer.found } as const;
      return change.begin(() => node.changeMembership(addition, membershipPatienceTicks));
    });
  }

  /**
   * Records the new addresses at which the members respond, and skips the others. Refuses the call if all addresses
   * fail that check. The change is one entry, because two members may have swapped addresses.
   */
  async #moveMembers(addresses: ReadonlyMap<NodeId, string>, change: PendingChange): Promise<CallOutcome> {
    const { node, admissions, transport, identifyTimeoutMs, membershipPatienceTicks } = this.#options;
    if (node.state.leader !== node.id) return refuse({ type: 'forwardToLeader', leader: node.state.leader });
    const found = new Map<NodeId, string>();
    const refusals: CallError[] = [];
    const verify = async (id: NodeId, addr: string) => {
      const answer = await this.#identify(id, addr);
      if ('refusal' in answer) return void refusals.push(answer.refusal);
      // An outdated copy may have gone into quarantine while this node waited for a response from the old address.
      const latest = await transport.identify(addr, identifyTimeoutMs);
      if (latest.type === 'identified') found.set(id, answer.found.addr);
      else refusals.push({ type: 'unreachable', message: `node ${id} at ${addr}: ${latest.reason}` });
    };
    await Promise.all([...addresses].map(([id, addr]) => verify(id, readNodeAddress(addr) ?? addr)));
    const [refusal] = refusals;
    if (refusal !== undefined && found.size === 0) return refuse(refusal);
    return admissions.startBetweenTurns(() =>
      change.begin(() =>
        node.changeMembership({ type: 'moveNodes', addresses: found }, membershipPatienceTicks),
      ),
    );
  }

  /** Refuses a new node at the address of an existing member. The error suggests `metadctl member replace`. */
  #checkAddress(id: NodeId, addr: string): CallError | null {
    const { membership } = this.#options.node.status().membership;
    const [holder] = [...membership.nodes].find(([, record]) => record.addr === addr) ?? [];
    if (holder === undefined || membership.nodes.has(id)) return null;
    const replace = `metadctl member replace ${holder} ${id} ${addr}${isVoter(membership, holder) ? '' : ' --learner'}`;
    const message = `${addr} is already the address of node ${holder}; to put node ${id} in its place, run ${replace}`;
    return { type: 'conflict', message };
  }

  /**
   * Refuses a node whose release does not know the cluster's feature level: it would stop at the entry that raised
   * the level.
   */
  #checkLevel(id: NodeId, addr: string, { known }: SupportedLevels): CallError | null {
    const required = this.#options.requiredLevel();
    if (known >= required) return null;
    const message =
      `node ${id} at ${addr} runs an older release: it supports feature levels up to ${known}, and this cluster is at ` +
      `level ${required}; start it with the release that the members run`;
    return { type: 'conflict', message };
  }

  /**
   * Checks that the node at `addr` has the id `id`, runs only once, belongs to no other cluster, and has the data
   * directory that the membership records for it, if any.
   */
  async #identify(id: NodeId, addr: string): Promise<Identified | { refusal: CallError }> {
    const outcome = await this.#ask(addr);
    const { clusterId } = this.#options;
    // A manage port refuses the handshake, which looks like a wrong cluster token.
    if (outcome.type === 'failed' && addr.endsWith(`:${DEFAULT_MANAGE_PORT}`)) {
      const message = `node ${id} does not respond at ${addr}, which is usually a manage port: specify the port of its --listen_cluster (21001 by default), and check that the node runs`;
      return { refusal: { type: 'unreachable', message } };
    }
    if (outcome.type === 'failed') {
      const advice =
        this.#recordOf(id) === undefined
          ? `start it with --id ${id} --standby, and specify the port of its --listen_cluster`
          : 'start it, or correct the address if it is already running';
      const message = `node ${id} does not respond at ${addr} (${outcome.reason}): ${advice}`;
      return { refusal: { type: 'unreachable', message } };
    }
    const { node, cluster, instance, levels } = outcome.identity;
    if (node !== id) return conflict(`the node at ${addr} has the id ${node}, not ${id}`);
    const copyAddr = await this.#findRunningCopy(outcome.identity, addr);
    if (copyAddr !== null) {
      return conflict(
        `node ${id} is running twice, at ${copyAddr} and at ${addr}, with copies of one data directory: stop one of them first`,
      );
    }
    if (cluster !== null && cluster !== clusterId()) {
      return conflict(
        `node ${id} at ${addr} belongs to another cluster: start it with --standby (instead of initial_cluster) and a new, empty data directory (keep the old one)`,
      );
    }
    if ((this.#recordOf(id)?.instance ?? instance) !== instance) {
      return conflict(`node ${id} is already a member with a different data directory: ${replaceAdvice(id)}`);
    }
    return { found: { addr, instance }, levels };
  }

  /**
   * Returns the old address of a member if another process still runs there with the same data directory, or null. A
   * node that moves must be stopped at its old address first.
   */
  async #findRunningCopy({ node: id, instance, run }: PeerIdentity, addr: string): Promise<string | null> {
    const { transport, identifyTimeoutMs } = this.#options;
    const record = this.#recordOf(id);
    if (record === undefined || record.addr === addr || record.invitation !== undefined) return null;
    const atOldAddress = await transport.identify(record.addr, identifyTimeoutMs);
    if (atOldAddress.type === 'failed') return null;
    const { identity } = atOldAddress;
    // `instance` identifies the data directory, and `run` the process.
    return identity.instance === instance && identity.run !== run ? record.addr : null;
  }

  #recordOf(id: NodeId): NodeRecord | undefined {
    return this.#options.node.status().membership.membership.nodes.get(id);
  }

  /** Asks the node at `addr` for its identity. Retries for a while, because a new node has often just been started. */
  async #ask(addr: string): Promise<IdentifyOutcome> {
    const { runtime, node, transport, identifyTimeoutMs } = this.#options;
    const deadline = runtime.now() + identifyTimeoutMs;
    for (;;) {
      const outcome = await transport.identify(addr, identifyTimeoutMs);
      if (outcome.type === 'identified' || runtime.now() >= deadline || node.isStopped) return outcome;
      await node.until(() => false, 1);
    }
  }

  /**
   * Sets the voters, after the new ones have caught up. A voter that is far behind would delay every commit. Raft refuses a
   * new voter that is silent, so this also waits for a node that has paused, as a busy one does after its start.
   */
  async #setVoters(voters: readonly NodeId[], change: PendingChange): Promise<CallOutcome> {
    const { node, admissions } = this.#options;
    // Half of the time is for catching up, and half for the change itself.
    const halfTicks = Math.floor(this.#options.membershipPatienceTicks / 2);
    const { lastLog, membership } = node.status();
    // Raft refuses to make an invited learner a voter, so nobody needs to wait for it.
    const added = voters.filter(
      (id) => !isVoter(membership.membership, id) && this.#recordOf(id)?.invitation === undefined,
    );
    const behind = ({ peers }: RaftStatus) =>
      added.filter((id) => (peers.get(id)?.matched ?? lastLog.index) < lastLog.index);
    const areReady = (status: RaftStatus) =>
      behind(status).length === 0 && added.every((id) => status.peers.get(id)?.recentlyActive !== false);
    await node.until(
      (status) => status.role !== 'leader' || areReady(status) || change.findRefusal() !== null,
      halfTicks,
    );
    const refusal = change.findRefusal();
    if (refusal !== null) return refuse(refusal);
    const late = behind(node.status());
    if (late.length > 0) {
      const message = `${late.map((id) => `node ${id}`).join(', ')} did not catch up with the log in time, so the voters were not changed`;
      return refuse({ type: 'unreachable', message });
    }
    const outcome = await this.#options.voterListKeeper.announcing(added, () =>
      admissions.startBetweenTurns(() =>
        change.begin(() => node.changeMembership({ type: 'setVoters', voters }, halfTicks)),
      ),
    );
    if (outcome.type !== 'done' || hasExactlyVoters(voters, outcome.membership)) return outcome;
    const message =
      'a majority of the new voters stopped answering: the change was undone, and no data is lost';
    return refuse({ type: 'unreachable', message });
  }

  async #transferLeader(to: NodeId | null, change: PendingChange): Promise<CallOutcome> {
    const { node, admissions, membershipPatienceTicks } = this.#options;
    // The leader keeps its role by appending the same membership again. The target of an earlier transfer is then missing
    // an entry, and can't win an election. The entry also invalidates the conditions of delayed transfers.
    if (to === node.id)
      return admissions.startBetweenTurns(() =>
        change.begin(() =>
          node.changeMembership({ type: 'moveNodes', addresses: new Map() }, membershipPatienceTicks),
        ),
      );
    const outcome = await this.#attemptTransfer(to, change);
    // The policy now prefers another voter to the one that has failed.
    const mayRepeat = to === null && outcome === TRANSFER_TIMED_OUT && node.state.leader === node.id;
    if (!mayRepeat) return outcome;
    // The first target may still take over, so a refusal would not be definite.
    const second = await this.#attemptTransfer(to, change);
    return second.type === 'done' ? second : outcome;
  }

  /** Waits briefly for a target that can take over, because a voter may have just started. Writes continue meanwhile. */
  async #attemptTransfer(to: NodeId | null, change: PendingChange): Promise<CallOutcome> {
    const { runtime, node, transferPolicy } = this.#options;
    const reason = to === null ? 'requested' : 'named';
    const since = runtime.now();
    const candidates = () => transferPolicy.ranking().filter((voter) => voter === (to ?? voter));
    // Raft's request to start an election never expires, so it must not wait in the socket of a frozen voter.
    const findRefusal = (voter: NodeId) =>
      transferPolicy.findRefusal(voter, reason) ??
      (node.contact.hasResponded(voter, since) ? null : describeObstacle(voter, 'unreachable'));
    const isOver = ({ role }: RaftStatus) => {
      const [best] = candidates();
      return (
        role !== 'leader' || best === undefined || findRefusal(best) === null || change.findRefusal() !== null
      );
    };
    if (!isOver(node.status())) await node.until(isOver, 2 * node.status().timers.electionTimeoutTicks);
    if (node.isStopped) return refuse({ type: 'stopping' });
    if (node.state.leader !== node.id) return refuse({ type: 'forwardToLeader', leader: node.state.leader });
    const target = candidates().find((voter) => findRefusal(voter) === null);
    if (target !== undefined) return change.begin(() => this.#handOver(target));
    return refuse(
      change.findRefusal() ?? { type: 'conflict', message: noTarget(to, candidates().map(findRefusal)) },
    );
  }

  async #handOver(to: NodeId): Promise<CallOutcome> {
    const { node, transferPolicy } = this.#options;
    const outcome = await transferPolicy.transfer(to);
    switch (outcome) {
      case 'transferred': {
        const { lastLog, membership } = node.status();
        const result = { type: 'applied', version: node.version } as const;
        return { type: 'done', logId: lastLog, result, membership: membership.membership };
      }
      case 'notLeader':
        return refuse({ type: 'forwardToLeader', leader: node.state.leader });
      case 'noTarget':
        return refuse({ type: 'conflict', message: noTarget(to) });
      case 'timedOut':
        return TRANSFER_TIMED_OUT;
      case 'stopping':
        return refuse({ type: 'stopping' });
      default:
        return unreachable(outcome);
    }
  }
}

const TRANSFER_TIMED_OUT: CallOutcome = {
  type: 'unknown',
  message: 'the leadership transfer timed out before another node became leader',
};

interface Identified {
  readonly found: NodeRecord;
  readonly levels: SupportedLevels;
}

function hasExactlyVoters(voters: readonly NodeId[], { configs: [config = []] }: Membership): boolean {
  return new Set(voters).size === config.length && voters.every((node) => config.includes(node));
}

function noTarget(to: NodeId | null, refusals: readonly (string | null)[] = []): string {
  const problem = to === null ? 'no other voter can become leader' : `node ${to} can't become leader`;
  if (refusals.length > 0) return `${problem}, because ${refusals.join(', and ')}; run metadctl check health`;
  return to === null ? problem : `${problem}: it is not a voter`;
}

function conflict(message: string): { refusal: CallError } {
  return { refusal: { type: 'conflict', message } };
}

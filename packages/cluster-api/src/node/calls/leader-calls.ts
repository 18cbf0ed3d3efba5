import {
  type Command,
  CommandFormatError,
  commandForLevel,
  decodeCommand,
  stampWrite,
  type WriteCommand,
} from '@metad/kv-store';
import { tagOf } from '@metad/kv-store/internal';
import {
  assert,
  isVoter,
  type Membership,
  type NodeId,
  type NodeRecord,
  type RaftStatus,
  unreachable,
} from '@metad/raft-core';
import { readNodeAddress } from '../../base/config/address.ts';
import type { PeerIdentity, SupportedLevels } from '../../peers/handshake/peer-identity.ts';
import { NEW_DIRECTORY_ADVICE, replaceAdvice } from '../../peers/handshake/repair-advice.ts';
import type { IdentifyOutcome, PeerTransport } from '../../peers/transport.ts';
import type { Call, CallError, CallOutcome, Ticket } from '../../peers/wire/call.ts';
import type { Node } from '../consensus/node.ts';
import { isRemoval, type StateQuota } from './state-quota.ts';
import { UsedTickets } from './used-tickets.ts';

export interface LeaderCallsOptions {
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'identify'>;
  readonly clusterId: () => string | null;
  readonly maxEntryBytes: number;
  readonly quota: StateQuota;
  /** The cluster's time, for the time stamps of writes. See `ClusterClock`. */
  readonly now: () => number | null;
  /** Maximum size of the data that is kept so that deletions can be undone. */
  readonly maxUndoBytes: number;
  /** The voters whose disks have no room for that many bytes, if a quorum needs one of them. */
  readonly shortOfRoom: (bytes: number) => readonly NodeId[];
  /** The feature level of this node's state. */
  readonly currentLevel: () => number;
  /** The lowest feature level that a new node must know. */
  readonly requiredLevel: () => number;
  readonly identifyTimeoutMs: number;
  /** Time limit of a membership change, in ticks. New voters catch up in that time. */
  readonly membershipPatienceTicks: number;
}

/** Carries out calls on the leader. Any other node refuses them and names the leader. */
export class LeaderCalls {
  readonly #options: LeaderCallsOptions;
  readonly #tickets = new UsedTickets();
  /** Size of the commands that are proposed and not applied yet. */
  #openBytes = 0;

  constructor(options: LeaderCallsOptions) {
    this.#options = options;
  }

  execute(call: Call): Promise<CallOutcome> {
    const { node, membershipPatienceTicks } = this.#options;
    switch (call.type) {
      case 'propose':
        return this.#propose(call.command, call.ticket);
      case 'addLearner':
        return this.#addLearner(call.node, readNodeAddress(call.addr) ?? call.addr);
      case 'removeLearner':
        return node.changeMembership({ type: 'removeLearner', node: call.node }, membershipPatienceTicks);
      case 'changeMembership':
        return this.#setVoters(call.voters);
      case 'moveMembers':
        return this.#moveMembers(call.addresses);
      case 'transferLeader':
        return this.#transferLeader(call.to);
      default:
        return unreachable(call);
    }
  }

  /**
   * Carries out a call from another node. It refuses a command that this release can't read, because every node would
   * stop at it. It refuses a feature level too, because only the leader knows what all members support.
   */
  executeForwarded(call: Call): Promise<CallOutcome> {
    if (call.type !== 'propose') return this.execute(call);
    const { id, state } = this.#options.node;
    const command = readCommand(call.command);
    if (command === null || tagOf(call.command) !== null) {
      return refuse({ type: 'conflict', message: `node ${id} can't read this command: upgrade that node` });
    }
    if (command.type === 'setFeatureLevel') {
      return refuse({ type: 'conflict', message: 'only the leader itself raises the feature level' });
    }
    const { ticket } = call;
    if (ticket === undefined) return this.execute(call);
    if (state.leader !== id || state.term !== ticket.term)
      return refuse({ type: 'forwardToLeader', leader: state.leader });
    return this.#tickets.once(ticket, () => this.execute(call));
  }

  /** For a preview on any node: the write as this node would append it as the leader, or why it would not. */
  async admit(proposed: Uint8Array): Promise<WriteCommand | CallError> {
    const { node, currentLevel, now } = this.#options;
    const forLevel = () => commandForLevel(proposed, currentLevel());
    if (forLevel() === null) await node.until(() => forLevel() !== null, LEVEL_PATIENCE_TICKS);
    const command = forLevel();
    if (command === null) return { type: 'conflict', message: LEVEL_TOO_LOW };
    const full = this.#findLackOfRoom(command);
    if (full !== null) return full;
    stampWrite(command, { time: now() ?? 0, undoBytes: this.#undoBytes });
    const write = decodeCommand(command);
    assert(write.type === 'write', 'only writes are previewed');
    return write;
  }

  #propose(proposed: Uint8Array, ticket?: Ticket): Promise<CallOutcome> {
    const { node, maxEntryBytes, currentLevel } = this.#options;
    const command = commandForLevel(proposed, currentLevel());
    if (command === null) return this.#proposeAtHigherLevel(proposed, ticket);
    if (command.byteLength > maxEntryBytes) return refuse({ type: 'tooLarge', maxBytes: maxEntryBytes });
    // Only the leader's limit counts, not that of the node which the client has called.
    const full = node.state.leader === node.id ? this.#findLackOfRoom(command) : null;
    return full === null
      ? this.#stampAndPropose(command, ticket)
      : this.#proposeRepeat(command, full, ticket);
  }

  /** A new or restored cluster raises its level right after its first election. Its first writes wait for that. */
  async #proposeAtHigherLevel(proposed: Uint8Array, ticket?: Ticket): Promise<CallOutcome> {
    const { node, currentLevel } = this.#options;
    const level = currentLevel();
    const hasRisen = await node.until(() => currentLevel() > level, LEVEL_PATIENCE_TICKS);
    return hasRisen ? this.#propose(proposed, ticket) : refuse({ type: 'conflict', message: LEVEL_TOO_LOW });
  }

  /**
   * Returns why there is no room for the command: the state or too many disks are full. Deletions always have room.
   */
  #findLackOfRoom(command: Uint8Array): CallError | null {
    const { quota, shortOfRoom } = this.#options;
    const nodes = shortOfRoom(this.#openBytes + command.byteLength);
    const hasRoom = quota.admits(command);
    if ((hasRoom && nodes.length === 0) || isRemoval(decodeCommand(command))) return null;
    return hasRoom ? { type: 'disksFull', nodes } : { type: 'stateFull', maxBytes: quota.maxBytes };
  }

  async #stampAndPropose(command: Uint8Array, ticket?: Ticket): Promise<CallOutcome> {
    const { node, now } = this.#options;
    if (node.state.leader === node.id) {
      const time = now();
      // After its start this node needs a moment to read the clocks of a majority. The caller tries again.
      if (time === null) return refuse({ type: 'forwardToLeader', leader: null });
      stampWrite(command, { time, undoBytes: this.#undoBytes });
    }
    this.#openBytes += command.byteLength;
    const outcome = await node.propose(command, ticket);
    this.#openBytes -= command.byteLength;
    return outcome;
  }

  /** Keeps nothing for an undo while room is short, so that a deletion frees room. */
  get #undoBytes(): number {
    const { quota, shortOfRoom, maxUndoBytes, maxEntryBytes } = this.#options;
    const isFull = quota.isFull || shortOfRoom(this.#openBytes + maxEntryBytes).length > 0;
    return isFull ? 0 : maxUndoBytes;
  }

  /** There is no room for a new write. A repeated request needs none, and gets its first result again. */
  async #proposeRepeat(command: Uint8Array, error: CallError, ticket?: Ticket): Promise<CallOutcome> {
    const { node, now } = this.#options;
    const full: CallOutcome = { type: 'refused', error };
    const key = keyOf(decodeCommand(command));
    if (key === '') return full;
    if (node.hasRequest(key, now() ?? 0)) return this.#stampAndPropose(command, ticket);
    // The first request may be in the log and not applied yet.
    const isApplied = await node.appliedHere(node.status().lastLog.index);
    if (!isApplied)
      return {
        type: 'unknown',
        message: 'an earlier request with this idempotency key may still be in progress',
      };
    return node.hasRequest(key, now() ?? 0) ? this.#stampAndPropose(command, ticket) : full;
  }

  /**
   * Adds a node, or changes the address of a member. First asks the node at the address for its identity: a wrong
   * address or the data directory of another cluster must never get into the membership.
   */
  async #addLearner(id: NodeId, addr: string): Promise<CallOutcome> {
    const { node, membershipPatienceTicks } = this.#options;
    if (node.state.leader !== node.id) return refuse({ type: 'forwardToLeader', leader: node.state.leader });
    const answer = await this.#identify(id, addr);
    if ('refusal' in answer) return refuse(answer.refusal);
    // An earlier leader may have raised the feature level. After the barrier this node knows the level.
    const barrier = await node.readBarrier();
    if (barrier.type === 'unavailable') return refuse({ type: 'unreachable', message: barrier.message });
    // No `await` may come between this check and the append, or this leader might raise the level in between.
    const unfit = this.#judgeLevel(id, addr, answer.levels) ?? this.#judgeAddress(id, addr);
    if (unfit !== null) return refuse(unfit);
    const change = { type: 'addLearner', node: id, record: answer.found } as const;
    return node.changeMembership(change, membershipPatienceTicks);
  }

  /**
   * Records the new addresses of members, after checking that the members answer there. It is one entry, because two
   * members may have swapped addresses.
   */
  async #moveMembers(addresses: ReadonlyMap<NodeId, string>): Promise<CallOutcome> {
    const { node, membershipPatienceTicks } = this.#options;
    if (node.state.leader !== node.id) return refuse({ type: 'forwardToLeader', leader: node.state.leader });
    const found = new Map<NodeId, string>();
    const refusals: CallError[] = [];
    const judge = async (id: NodeId, addr: string) => {
      const answer = await this.#identify(id, addr);
      if ('refusal' in answer) refusals.push(answer.refusal);
      else found.set(id, answer.found.addr);
    };
    await Promise.all([...addresses].map(([id, addr]) => judge(id, readNodeAddress(addr) ?? addr)));
    const [refusal] = refusals;
    if (refusal !== undefined && found.size === 0) return refuse(refusal);
    return node.changeMembership({ type: 'moveNodes', addresses: found }, membershipPatienceTicks);
  }

  /** Refuses a new node at the address of a member, and names the command that does what was meant. */
  #judgeAddress(id: NodeId, addr: string): CallError | null {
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
  #judgeLevel(id: NodeId, addr: string, { known }: SupportedLevels): CallError | null {
    const required = this.#options.requiredLevel();
    if (known >= required) return null;
    const message =
      `node ${id} at ${addr} runs an older release: it knows feature levels up to ${known}, and this cluster is at ` +
      `level ${required}; start it with the release that the members run`;
    return { type: 'conflict', message };
  }

  async #identify(id: NodeId, addr: string): Promise<Identified | { refusal: CallError }> {
    const outcome = await this.#ask(addr);
    const { clusterId } = this.#options;
    if (outcome.type === 'failed') {
      const advice = this.#recordOf(id) === undefined ? `start it with --id ${id} --standby` : 'start it';
      const message = `node ${id} does not answer at ${addr} (${outcome.reason}): ${advice}`;
      return { refusal: { type: 'unreachable', message } };
    }
    const { node, cluster, instance, levels } = outcome.identity;
    if (node !== id) return conflict(`the node at ${addr} has the id ${node}, not ${id}`);
    const twin = await this.#findTwin(outcome.identity, addr);
    if (twin !== null) {
      return conflict(
        `node ${id} runs twice, at ${twin} and at ${addr}, with copies of one data directory: stop one of them first`,
      );
    }
    if (cluster !== null && cluster !== clusterId()) {
      return conflict(`node ${id} at ${addr} belongs to another cluster: ${NEW_DIRECTORY_ADVICE}`);
    }
    if ((this.#recordOf(id)?.instance ?? instance) !== instance) {
      return conflict(`node ${id} is already a member with another data directory: ${replaceAdvice(id)}`);
    }
    return { found: { addr, instance }, levels };
  }

  /**
   * Returns the old address of a member if another process still runs there with the same data directory, or null. A
   * node that moves must be stopped at its old address first.
   */
  async #findTwin({ node: id, instance, run }: PeerIdentity, addr: string): Promise<string | null> {
    const { transport, identifyTimeoutMs } = this.#options;
    const known = this.#recordOf(id);
    if (known === undefined || known.addr === addr) return null;
    const there = await transport.identify(known.addr, identifyTimeoutMs);
    if (there.type === 'failed') return null;
    const { identity } = there;
    return identity.instance === instance && identity.run !== run ? known.addr : null;
  }

  #recordOf(id: NodeId): NodeRecord | undefined {
    return this.#options.node.status().membership.membership.nodes.get(id);
  }

  /** Retries for a while, because a new node has often just been started. */
  async #ask(addr: string): Promise<IdentifyOutcome> {
    const { node, transport, identifyTimeoutMs } = this.#options;
    const deadline = performance.now() + identifyTimeoutMs;
    for (;;) {
      const outcome = await transport.identify(addr, identifyTimeoutMs);
      if (outcome.type === 'identified' || performance.now() >= deadline || node.isStopped) return outcome;
      await node.until(() => false, 1);
    }
  }

  /** Waits until new voters have caught up. A voter that is far behind would delay every commit. */
  async #setVoters(voters: readonly NodeId[]): Promise<CallOutcome> {
    const { node } = this.#options;
    const halfTicks = Math.floor(this.#options.membershipPatienceTicks / 2);
    const { lastLog, membership } = node.status();
    const added = voters.filter((id) => !isVoter(membership.membership, id));
    const behind = ({ peers }: RaftStatus) =>
      added.filter((id) => (peers.get(id)?.matched ?? lastLog.index) < lastLog.index);
    await node.until((status) => status.role !== 'leader' || behind(status).length === 0, halfTicks);
    const late = behind(node.status());
    if (late.length > 0) {
      const message = `${late.map((id) => `node ${id}`).join(', ')} can't become voters: they have not caught up with the log in time`;
      return refuse({ type: 'unreachable', message });
    }
    const outcome = await node.changeMembership({ type: 'setVoters', voters }, halfTicks);
    if (outcome.type !== 'done' || isChosen(voters, outcome.membership)) return outcome;
    const message =
      'a majority of the new voters stopped answering: the change was undone, and no data is lost';
    return refuse({ type: 'unreachable', message });
  }

  async #transferLeader(to: NodeId | null): Promise<CallOutcome> {
    const { node } = this.#options;
    const leadsAlready = to === node.id && node.state.leader === to;
    const outcome = leadsAlready ? 'transferred' : await node.transferLeadership(to);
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
        return { type: 'unknown', message: 'no other node has become leader in time' };
      case 'stopping':
        return refuse({ type: 'stopping' });
      default:
        return unreachable(outcome);
    }
  }
}

const LEVEL_PATIENCE_TICKS = 10;
const LEVEL_TOO_LOW =
  'this is possible only after all nodes are upgraded: see the feature level in metadctl status';

interface Identified {
  readonly found: NodeRecord;
  readonly levels: SupportedLevels;
}

function isChosen(voters: readonly NodeId[], { configs: [config = []] }: Membership): boolean {
  return new Set(voters).size === config.length && voters.every((node) => config.includes(node));
}

/** The idempotency key, or '' if the command has none. */
function keyOf(command: Command): string {
  return command.type === 'write' ? command.idempotencyKey : '';
}

/** null if this release can't read the command. */
function readCommand(bytes: Uint8Array): Command | null {
  try {
    return decodeCommand(bytes);
  } catch (error) {
    if (error instanceof CommandFormatError) return null;
    throw error;
  }
}

function noTarget(to: NodeId | null): string {
  return to === null
    ? 'no other voter can become leader'
    : `node ${to} can't become leader: it is not a voter`;
}

function refuse(error: CallError): Promise<CallOutcome> {
  return Promise.resolve({ type: 'refused', error });
}

function conflict(message: string): { refusal: CallError } {
  return { refusal: { type: 'conflict', message } };
}

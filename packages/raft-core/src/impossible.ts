import { type LogId, logIndex, nextIndex } from './ids.ts';
import type { Membership } from './membership.ts';
import type { AppendEntries, Message, SnapshotMeta } from './message.ts';
import type { RaftState } from './state.ts';

/** The largest plausible rise of the term. Each election adds one; a thousand elections a second would need twelve days for this. */
const MAX_TERM_JUMP = 2 ** 30;
/**
 * The largest plausible index of a snapshot. No log gets so long, and the log can grow by as much again before its
 * indexes stop being safe integers.
 */
const MAX_SNAPSHOT_INDEX = 2 ** 52;

/**
 * Returns the reason why no correct node can have sent the message, or null if the message is plausible. Processing an
 * impossible message could stop this node or exhaust the range of terms. A message that is merely late, duplicated or
 * out of order is accepted.
 */
export function findImpossible(state: RaftState, message: Message): string | null {
  const { term, role, log } = state;
  if (message.term - term > MAX_TERM_JUMP)
    return `term ${message.term} is implausibly far ahead of this node's term ${term}`;
  switch (message.type) {
    case 'appendEntries':
      return findSecondLeader(state, message) ?? findBadEntries(message);
    case 'heartbeat':
      return findSecondLeader(state, message);
    case 'installSnapshot':
      return findSecondLeader(state, message) ?? findBadSnapshot(message.snapshot, message.term);
    case 'appendEntriesResponse':
    case 'heartbeatResponse': {
      if (role.type !== 'leader' || message.term !== term || !role.peers.has(message.from)) return null;
      if (message.round > role.round)
        return `the response is for heartbeat round ${message.round}, which this leader has not started`;
      const isBeyond =
        message.type === 'appendEntriesResponse' &&
        message.result.type === 'accepted' &&
        message.result.matched > log.last.index;
      return isBeyond
        ? `the response acknowledges entries beyond this leader's last log index ${log.last.index}`
        : null;
    }
    default:
      return null;
  }
}

function findSecondLeader({ term, role }: RaftState, message: Message): string | null {
  if (message.term !== term) return null;
  const hasOther =
    role.type === 'leader' ||
    (role.type === 'follower' && role.leader !== null && role.leader !== message.from);
  return hasOther ? `the sender acts as the leader, but term ${term} has another leader` : null;
}

function findBadEntries({ previous, entries, term }: AppendEntries): string | null {
  let last: LogId = previous;
  for (const entry of entries) {
    if (entry.index !== nextIndex(last.index))
      return `the log entries are not consecutive: entry ${entry.index} follows entry ${last.index}`;
    if (entry.term < last.term) return `entry ${entry.index} has an earlier term than the entry before it`;
    if (entry.payload.type === 'membership') {
      const problem = findBadMembership(entry.payload.membership);
      if (problem !== null) return problem;
    }
    last = entry;
  }
  return last.term > term ? `entry ${last.index} has a later term than the leader that sent it` : null;
}

function findBadSnapshot({ last, membership, membershipLogId }: SnapshotMeta, term: number): string | null {
  if (last.term > term || last.index === logIndex(0))
    return 'the last entry of the snapshot has index 0, or a later term than the leader that sent it';
  if (last.index > MAX_SNAPSHOT_INDEX)
    return `the last log index of the snapshot is implausibly high: ${last.index}`;
  if (membershipLogId.index > last.index)
    return 'the membership of the snapshot comes from a log entry that the snapshot does not include';
  return findBadMembership(membership);
}

function findBadMembership({ configs, nodes }: Membership): string | null {
  const isWhole = configs.every(
    (config) =>
      config.length > 0 && new Set(config).size === config.length && config.every((node) => nodes.has(node)),
  );
  return isWhole && (configs.length === 1 || configs.length === 2)
    ? null
    : 'a membership must have one or two non-empty lists of voters, without duplicate or unknown nodes';
}

import { minIndex } from './ids.ts';
import type { Message } from './message.ts';
import type { RaftState } from './state.ts';

/*
 * A node normally sends nothing while it syncs a Ready, so the other nodes treat a disk that hangs like a crash. But if
 * every sync takes longer than the election timeout, that silence would depose every leader that needs this disk. A node
 * whose recent syncs were slow therefore keeps sending heartbeats, their responses and pre-votes during a sync. It stops
 * once the sync has taken twice as long as those recent syncs, because the disk may hang by now.
 */

/** In election timeouts: the longest sync for which the first pause after a vote allows. */
const FIRST_LIMIT_TIMEOUTS = 5;

/** These messages promise nothing about the sender's disk, except that it has the current term. */
const NEED_ONLY_THE_TERM: ReadonlySet<Message['type']> = new Set([
  'heartbeat',
  'heartbeatResponse',
  'requestPreVote',
  'requestPreVoteResponse',
  'timeoutNow',
]);

/** Removes the messages that may be sent during the current sync from the outbox, and returns them. */
export function takeMessagesDuringSync({ syncTimer, outbox, persisted, term, log }: RaftState): Message[] {
  if (!syncTimer.isSlowAsUsual || persisted.term !== term) return [];
  const mayLeave = (message: Message) => NEED_ONLY_THE_TERM.has(message.type);
  const leaving = [...outbox.early, ...outbox.messages].filter(mayLeave);
  outbox.early = outbox.early.filter((message) => !mayLeave(message));
  outbox.messages = outbox.messages.filter((message) => !mayLeave(message));
  // Followers can commit entries before the leader's own sync ends. But they take the commit index of a heartbeat as a
  // promise about the leader's disk: see disk-mark.ts.
  return leaving.map((message) =>
    message.type === 'heartbeat'
      ? { ...message, committed: minIndex(message.committed, log.persisted) }
      : message,
  );
}

/**
 * Pauses the election timer after this node has synced its vote. If this node's disk is slow, the disks of the other
 * voters may be slow too, and each voter may need two syncs to vote. Two rival candidates that timed out earlier would
 * grant each other's pre-votes, and depose the winner in every term. The random part of the pause keeps their next
 * campaigns apart.
 *
 * The disk may have recovered from two long stalls, so the pause has a limit. The limit doubles with each term without a
 * leader, until it is long enough for disks that stay slow.
 */
export function awaitSlowVoters(state: RaftState): void {
  const failedTerms = Math.max(0, state.term - state.log.last.term - 1);
  const maxTicks = FIRST_LIMIT_TIMEOUTS * state.config.electionTimeoutTicks * 2 ** failedTerms;
  const steadyTicks = Math.min(state.syncTimer.steadyTicks, maxTicks);
  state.voteWaitTicks = steadyTicks === 0 ? 0 : Math.floor(steadyTicks * (2 + 2 * state.config.random()));
}

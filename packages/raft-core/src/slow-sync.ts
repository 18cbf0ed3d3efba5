import { minIndex } from './ids.ts';
import type { Message } from './message.ts';
import type { RaftState } from './state.ts';

/*
 * A node normally sends nothing while it syncs a Ready, so the other nodes treat a disk that hangs like a crash. But if
 * every sync takes longer than the election timeout, that silence would depose every leader that needs this disk. A node
 * whose recent syncs were slow therefore keeps sending heartbeats, their responses and pre-votes during a sync. It stops
 * once the sync has taken twice as long as those recent syncs, because the disk may hang by now.
 */

/** Few enough that a node has forgotten a long stall by the time that it has caught up and won an election. */
const REMEMBERED_SYNCS = 4;
/** A single tick can fall into any sync, however short. */
const MIN_SLOW_TICKS = 2;

/** Measures this node's syncs in ticks. */
export class SyncTimer {
  readonly #recentTicks: number[] = [];
  /** The age of the current sync, or null if there is none. */
  #ticks: number | null = null;

  start(): void {
    this.#ticks = 0;
  }

  tick(): void {
    if (this.#ticks !== null) this.#ticks += 1;
  }

  finish(): void {
    if (this.#ticks === null) return;
    if (this.#recentTicks.push(this.#ticks) > REMEMBERED_SYNCS) this.#recentTicks.shift();
    this.#ticks = null;
  }

  /** Whether a sync is in progress on a disk that is known to be slow, and is not overdue. */
  get isSlowAsUsual(): boolean {
    if (this.#ticks === null) return false;
    const usualTicks = Math.max(...this.#recentTicks);
    return usualTicks >= MIN_SLOW_TICKS && this.#ticks <= 2 * usualTicks;
  }
}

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

import { assert } from './assert.ts';
import { addToIndex, type LogIndex, maxIndex, nextIndex, previousIndex } from './ids.ts';
import type { Round } from './message.ts';

/**
 * How the leader sends entries to a peer.
 *
 *     probe ──accepted──▶ replicate      probe: one append at a time, to find where the logs match
 *       ▲ ◀──rejected,───────┘           replicate: many appends in flight, within a window
 *       │    unreachable                 snapshot: no appends until the driver has sent a snapshot
 *       └─ sent, failed ── snapshot
 */
export type Flow =
  /**
   * `paused`: an append is in flight. The response to it, or to a heartbeat, allows the next one. Only the first append
   * has entries (`hasSentEntries`): on a slow link, heartbeats overtake that append, and repeating its entries would
   * saturate the link.
   */
  | { readonly type: 'probe'; paused: boolean; hasSentEntries: boolean }
  | {
      readonly type: 'replicate';
      readonly inflight: Inflight;
      /**
       * `Progress.matched` at the last heartbeat response while appends were in flight. If the value is unchanged at
       * the next heartbeat response, appends were probably lost. Null if no heartbeat was acknowledged since the first
       * of these appends.
       */
      matchedAtHeartbeat: LogIndex | null;
      /**
       * Whether to send one append even if the window is full. If earlier appends were lost, the peer rejects
       * it.
       */
      nudge: boolean;
    }
  | { readonly type: 'snapshot'; readonly last: LogIndex };

/** The leader's view of one peer. */
export class Progress {
  /**
   * The last index up to which the peer's log on disk is known to equal the leader's. Never decreases within a term,
   * unless `resetLearner` resets it.
   */
  matched: LogIndex;
  /** The next entry to send. Invariant: matched < next <= last + 1. */
  next: LogIndex;
  /** The highest commit index sent to the peer in an append. */
  committedSent: LogIndex;
  /** Ticks since the last response. Infinite before the first one. */
  silentTicks = Number.POSITIVE_INFINITY;
  /** The latest round of heartbeats that the peer has acknowledged. */
  answeredRound: Round = 0;
  flow: Flow = { type: 'probe', paused: false, hasSentEntries: false };
  /**
   * Whether a snapshot was attempted since the flow was last `replicate`. The peer then gets the log if possible, so
   * that neither failed transfers nor a stream of writes can keep it waiting for one snapshot after another.
   */
  hasTriedSnapshot = false;

  /** Starts after the leader's last entry, assuming that the logs match (paper figure 2, nextIndex). */
  constructor(next: LogIndex) {
    this.matched = 0 as LogIndex;
    this.next = next;
    this.committedSent = 0 as LogIndex;
  }

  /** Sets `next`, but never to an entry that is known to match. */
  becomeProbe(next: LogIndex, paused: boolean): void {
    this.next = maxIndex(next, nextIndex(this.matched));
    this.flow = { type: 'probe', paused, hasSentEntries: false };
  }

  becomeReplicate(limits: InflightLimits): void {
    this.next = nextIndex(this.matched);
    this.hasTriedSnapshot = false;
    this.flow = {
      type: 'replicate',
      inflight: new Inflight(limits),
      matchedAtHeartbeat: null,
      nudge: false,
    };
  }

  becomeSnapshot(last: LogIndex): void {
    this.flow = { type: 'snapshot', last };
    this.hasTriedSnapshot = true;
  }

  /** Records a new matched index. Returns false and changes nothing if it is not higher. */
  maybeMatch(matched: LogIndex): boolean {
    if (matched <= this.matched) return false;
    this.matched = matched;
    this.next = maxIndex(this.next, nextIndex(matched));
    if (this.flow.type === 'replicate') this.flow.inflight.freeTo(matched);
    return true;
  }

  /** Records that an append with the next `count` entries was sent. */
  sent(count: number, bytes: number): void {
    switch (this.flow.type) {
      case 'probe':
        this.flow.paused = true;
        this.flow.hasSentEntries ||= count > 0;
        return;
      case 'replicate':
        this.flow.nudge = false;
        if (count === 0) return;
        if (this.flow.inflight.messages === 0) this.flow.matchedAtHeartbeat = null;
        this.next = addToIndex(this.next, count);
        this.flow.inflight.add({ last: previousIndex(this.next), bytes });
        return;
      case 'snapshot':
        assert(false, 'no append may be sent to a peer that waits for a snapshot');
    }
  }
}

export interface InflightLimits {
  readonly maxMessages: number;
  readonly maxBytes: number;
}

interface Sent {
  /** The index of the last entry in the append. */
  readonly last: LogIndex;
  readonly bytes: number;
}

/** The unacknowledged appends of one peer, oldest first. */
export class Inflight {
  readonly #limits: InflightLimits;
  #sent: Sent[] = [];
  #head = 0;
  #bytes = 0;

  constructor(limits: InflightLimits) {
    this.#limits = limits;
  }

  get messages(): number {
    return this.#sent.length - this.#head;
  }

  get full(): boolean {
    return this.messages >= this.#limits.maxMessages || this.#bytes >= this.#limits.maxBytes;
  }

  add(sent: Sent): void {
    assert(!this.full, 'no append may exceed the window');
    this.#sent.push(sent);
    this.#bytes += sent.bytes;
  }

  /** Removes all appends up to `matched`. Responses to some of them may have been lost. */
  freeTo(matched: LogIndex): void {
    for (;;) {
      const oldest = this.#sent[this.#head];
      if (oldest === undefined || oldest.last > matched) break;
      this.#bytes -= oldest.bytes;
      this.#head += 1;
    }
    if (this.#head * 2 >= this.#sent.length) {
      this.#sent = this.#sent.slice(this.#head);
      this.#head = 0;
    }
  }
}

// A heartbeat that is written to a socket waits behind everything that the kernel and the network have buffered. So bulk
// frames, such as entries and snapshot chunks, wait in this queue instead. They leave it in fragments, and the peer
// confirms each fragment. Heartbeats are written between two fragments, and wait only behind the unconfirmed ones.

/** Up to this many bytes of bulk frames are written as they are between two fragments. */
export const SMALL_FRAME_BYTES = 8 * 1024;
const MIN_FRAGMENT_BYTES = 2 * 1024;
const MAX_FRAGMENT_BYTES = 128 * 1024;
/**
 * The window limits the unconfirmed bytes. The minimum window fits into the buffer of a low-bandwidth link, where a
 * lost packet would stall heartbeats.
 */
const MIN_WINDOW_BYTES = 2 * MIN_FRAGMENT_BYTES;
/** After an idle period, a high-latency link keeps a window of up to this size, because its window grows slowly. */
const DISTANT_WINDOW_BYTES = 128 * 1024;
const MIN_BURST_BYTES = 16 * 1024;
const MAX_WINDOW_BYTES = 16 * 1024 * 1024;
/**
 * The largest factor by which the window grows in one round trip. A high-latency link must keep ahead of TCP's slow
 * start.
 */
const MAX_GROWTH = 4;
/** A burst raises the window only to this share of what the line seems to carry, because other links may be growing too. */
const BURST_SHARE = 0.25;
/** The window grows until it makes the round trip longer by this time, or by a quarter if that is more. */
const TARGET_DELAY_MS = 50;
/** A window that has been mostly unused for this long is reset, because the link's bandwidth may have dropped. */
const IDLE_MS = 1000;
/**
 * A longer round trip may be caused by queuing or by a longer network path. To find out which, a link that has seen a
 * longer round trip uses the smallest window at the start of the next period. All links of a node do so at the same
 * time, because they may share one bottleneck, and each would mistake the queuing that the others cause for path
 * latency.
 */
const PERIOD_MS = 5000;
/** Each measurement leaves the line idle for two round trips. A link with a wide window is working well, and measures less often. */
const WIDE_PERIOD_MS = 6 * PERIOD_MS;
const WIDE_WINDOW_BYTES = 256 * 1024;
/**
 * A link with a large window skips a measurement if a round trip without queuing has confirmed its base latency within
 * this time.
 */
const BASE_VALID_MS = WIDE_PERIOD_MS / 2;

export interface BulkQueueOptions {
  readonly now: () => number;
  /** The peer's limit for a frame. */
  readonly maxFrameBytes: number;
  readonly write: (bytes: Uint8Array) => void;
  /** `isBacklogged`: the window is full after this fragment, and more data waits. */
  readonly writeFragment: (bytes: Uint8Array, isBacklogged: boolean) => void;
}

interface SentFragment {
  /** Includes the small frames since the previous fragment. */
  readonly bytes: number;
  /** The unconfirmed bytes right after this fragment was sent. */
  readonly bytesInFlight: number;
  readonly sentAt: number;
  /** `BulkQueue.#busyMs` when this fragment was sent. */
  readonly busyMs: number;
}

/** Sends the bulk frames of one link in order, as fast as the link allows without building up a long delay. */
export class BulkQueue {
  readonly #options: BulkQueueOptions;
  readonly #waiting: Uint8Array[] = [];
  readonly #unconfirmed: SentFragment[] = [];
  #waitingBytes = 0;
  #unconfirmedBytes = 0;
  #bytesSinceFragment = 0;
  #windowBytes = MIN_WINDOW_BYTES;
  #windowUsedAt = 0;
  /** The round trip without a queue. */
  #baseMs = Number.POSITIVE_INFINITY;
  /** The first fragment that is sent from this time on measures `#baseMs` again. */
  #measureAt = 0;
  #baseSeenAt = 0;
  /** The total time that the line has needed to transmit the confirmed fragments, without its idle time. */
  #busyMs = 0;
  #confirmedAt = 0;

  constructor(options: BulkQueueOptions) {
    this.#options = options;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Takes one encoded frame, in parts that must not change afterwards. */
  push(parts: readonly Uint8Array[]): void {
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    if (this.#waitingBytes === 0 && this.#bytesSinceFragment + bytes <= SMALL_FRAME_BYTES) {
      this.#bytesSinceFragment += bytes;
      for (const part of parts) this.#options.write(part);
      return;
    }
    if (this.#options.now() - this.#windowUsedAt > IDLE_MS) {
      const maxBytes = this.#isDistant ? DISTANT_WINDOW_BYTES : MIN_WINDOW_BYTES;
      this.#windowBytes = Math.min(this.#windowBytes, Math.max(maxBytes, 2 * this.#unconfirmedBytes));
    }
    this.#waiting.push(...parts);
    this.#waitingBytes += bytes;
    this.#send();
  }

  /** Handles the peer's confirmation of the oldest fragment. Returns false if there is no such fragment. */
  confirm(): boolean {
    const fragment = this.#unconfirmed.shift();
    if (fragment === undefined) return false;
    this.#adjustWindow(fragment);
    this.#unconfirmedBytes -= fragment.bytes;
    this.#send();
    return true;
  }

  /** Writes all waiting data regardless of the window, because the link is closing. */
  flush(): void {
    this.#sendUpTo(Number.POSITIVE_INFINITY);
  }

  get #isDistant(): boolean {
    return this.#baseMs > TARGET_DELAY_MS;
  }

  /** The window at least doubles in each round trip until a queue appears. It is then scaled to give the target delay. */
  #adjustWindow({ bytesInFlight, sentAt, busyMs }: SentFragment): void {
    const now = this.#options.now();
    const roundTripMs = now - sentAt;
    const isMeasurement = sentAt >= this.#measureAt;
    if (isMeasurement) this.#measureAt = Number.POSITIVE_INFINITY;
    this.#baseMs = isMeasurement ? roundTripMs : Math.min(this.#baseMs, roundTripMs);
    if (this.#waitingBytes > 0 || 2 * this.#unconfirmedBytes >= this.#windowBytes) this.#windowUsedAt = now;
    const targetDelayMs = Math.max(TARGET_DELAY_MS, this.#baseMs / 4);
    const hasQueue = roundTripMs > this.#baseMs + targetDelayMs / 4;
    if (!hasQueue) this.#baseSeenAt = now;
    this.#busyMs += Math.min(roundTripMs - this.#baseMs, now - this.#confirmedAt);
    this.#confirmedAt = now;
    const targetMs = this.#baseMs + targetDelayMs;
    // A burst causes a queue even on a line that is mostly idle. A short burst says too little about the line's rate.
    const isLongBurst = this.#isDistant && bytesInFlight >= MIN_BURST_BYTES;
    const burstFactor = isLongBurst
      ? Math.min(MAX_GROWTH, (BURST_SHARE * targetMs) / (this.#busyMs - busyMs))
      : 0;
    const factor = Math.max(hasQueue ? targetMs / roundTripMs : 2, burstFactor);
    if (factor < 2) {
      const periodMs = this.#windowBytes > WIDE_WINDOW_BYTES ? WIDE_PERIOD_MS : PERIOD_MS;
      this.#measureAt = Math.min(this.#measureAt, now - (now % periodMs) + periodMs);
    }
    const fittingBytes = Math.min(factor * bytesInFlight, MAX_WINDOW_BYTES);
    // If the fragment was on time, it may have been sent with less in flight than the link can carry.
    this.#windowBytes = Math.max(fittingBytes, factor < 1 ? MIN_WINDOW_BYTES : this.#windowBytes);
  }

  #send(): void {
    const now = this.#options.now();
    const maySkip =
      this.#windowBytes > WIDE_WINDOW_BYTES && this.#measureAt - this.#baseSeenAt < BASE_VALID_MS;
    // Decide only before the measurement begins, because the queue disappears during it.
    if (maySkip && now < this.#measureAt) this.#measureAt = Number.POSITIVE_INFINITY;
    this.#sendUpTo(now >= this.#measureAt ? MIN_WINDOW_BYTES : this.#windowBytes);
  }

  #sendUpTo(windowBytes: number): void {
    const { now, maxFrameBytes, writeFragment } = this.#options;
    const maxBytes = Math.floor(
      Math.min(Math.max(windowBytes / 8, MIN_FRAGMENT_BYTES), MAX_FRAGMENT_BYTES, maxFrameBytes / 2),
    );
    const isFull = () => this.#unconfirmedBytes + maxBytes > windowBytes;
    while (!isFull()) {
      const [part] = this.#waiting;
      if (part === undefined) return;
      const fragment = part.subarray(0, maxBytes);
      if (fragment.length === part.length) this.#waiting.shift();
      else this.#waiting[0] = part.subarray(maxBytes);
      const bytes = this.#bytesSinceFragment + fragment.length;
      this.#unconfirmed.push({
        bytes,
        bytesInFlight: this.#unconfirmedBytes + bytes,
        sentAt: now(),
        busyMs: this.#busyMs,
      });
      this.#bytesSinceFragment = 0;
      this.#waitingBytes -= fragment.length;
      this.#unconfirmedBytes += bytes;
      writeFragment(fragment, this.#waitingBytes > 0 && isFull());
    }
  }
}

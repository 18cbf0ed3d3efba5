import type { Answer } from './answer.ts';
import type { ApiRequest } from './api-request.ts';
import { Budget, type BudgetUse, type Share } from './budget.ts';
import type { Problem } from './problem.ts';
import { WriteQueue } from './write-queue.ts';

/**
 * The first bytes of each body and each response are not charged to a budget. The number of open requests bounds the
 * memory for these bytes, and most requests are smaller.
 */
export const FREE_BYTES = 64 * 1024;

/** The memory for large responses that are being sent, unless the node has little memory. */
export const MAX_SENT_BYTES = 256 * 1024 * 1024;

/** A client that stops reading a large response for this long is disconnected, because the response occupies memory. */
const MAX_PAUSE_MS = 60_000;
/** The limit while more than half of that memory is in use. Otherwise stalled clients could lock out all others. */
const SCARCE_PAUSE_MS = 3000;

/** The memory for the large writes that a thread has parsed, unless the node has little memory. */
export const MAX_PARSED_BYTES = 48 * 1024 * 1024;
/** How long a received body may wait until there is memory to parse it. */
const MAX_PARSE_WAIT_MS = 5000;

/** The memory of a body: a buffer that many responses may share, or the response itself if its body is a string. */
type Memory = ArrayBufferLike | Answer;

/** Memory that is being sent. */
interface Sending {
  readonly share: Share;
  readonly bytes: number;
  /** Number of clients that are receiving it. */
  receivers: number;
}

type Receiver = Pick<ApiRequest, 'claimant' | 'onDone' | 'limitPause'>;

export interface TransfersInUse {
  readonly received: BudgetUse;
  readonly sent: BudgetUse;
}

/** Limits the memory that large request bodies and large responses take, on all ports of a thread. */
export class Transfers implements TransfersInUse {
  /** Bytes of request bodies in memory. */
  readonly received: Budget;
  /** Admits the bodies in `received` to parsing, by the memory that they then take. See `parsedBytesOf`. */
  readonly parsed: WriteQueue;
  /** Bytes of responses that are being sent. */
  readonly sent: Budget;
  readonly #sending = new Map<Memory, Sending>();
  /** The clients that may still pause for `MAX_PAUSE_MS`. */
  readonly #unhurried = new Set<Receiver>();

  constructor(options: {
    readonly maxReceivedBytes: number;
    readonly maxParsedBytes?: number | undefined;
    readonly maxSentBytes?: number | undefined;
  }) {
    this.sent = new Budget({
      things: 'bytes of unsent responses',
      limit: options.maxSentBytes ?? MAX_SENT_BYTES,
    });
    this.received = new Budget({ things: 'bytes of request bodies', limit: options.maxReceivedBytes });
    this.parsed = new WriteQueue({
      capacity: options.maxParsedBytes ?? MAX_PARSED_BYTES,
      freeCost: FREE_BYTES / 4,
      maxWaitMs: MAX_PARSE_WAIT_MS,
      after(ms, action) {
        const timer = setTimeout(action, ms);
        return { cancel: () => clearTimeout(timer) };
      },
    });
  }

  /**
   * Reserves memory for a response until its client has received it. Returns a problem if there is none left, else
   * null. A buffer that many responses share is in memory once. It is charged once, to the first client, until the last
   * client has received it.
   */
  admit(answer: Answer, request: Receiver): Problem | null {
    if (answer.length <= FREE_BYTES) return null;
    const { body } = answer;
    const parts = new Set<Memory>(typeof body === 'string' ? [answer] : body.map(({ buffer }) => buffer));
    const problem = this.#charge(
      [...parts].filter((part) => !this.#sending.has(part)),
      request,
    );
    if (problem === null) this.#begin(parts, request);
    if (problem !== null || this.sent.used > this.sent.limit / 2) {
      for (const receiver of this.#unhurried) receiver.limitPause?.(SCARCE_PAUSE_MS);
      this.#unhurried.clear();
    }
    return problem;
  }

  #begin(parts: ReadonlySet<Memory>, request: Receiver): void {
    for (const part of parts) this.#countReceivers(part, 1);
    request.limitPause?.(MAX_PAUSE_MS);
    this.#unhurried.add(request);
    request.onDone(() => {
      this.#unhurried.delete(request);
      for (const part of parts) this.#countReceivers(part, -1);
    });
  }

  #charge(parts: readonly Memory[], request: Pick<ApiRequest, 'claimant'>): Problem | null {
    if (parts.length === 0) return null;
    const sizes = parts.map((part) => ('byteLength' in part ? part.byteLength : part.length));
    // A response that is larger than the entire budget can be sent while no other large response is in progress.
    let left = Math.min(
      sizes.reduce((sum, size) => sum + size),
      this.sent.limit,
    );
    const share = this.sent.take(request.claimant, left);
    if (share.type === 'problem') return share.problem;
    for (const [i, part] of parts.entries()) {
      const bytes = Math.min(sizes[i] ?? 0, left);
      left -= bytes;
      this.#sending.set(part, { share: share.value, bytes, receivers: 0 });
    }
    return null;
  }

  #countReceivers(part: Memory, change: number): void {
    const sending = this.#sending.get(part);
    if (sending === undefined) return;
    sending.receivers += change;
    if (sending.receivers > 0) return;
    this.#sending.delete(part);
    if (sending.bytes > 0) this.sent.giveBack(sending.share, sending.bytes);
  }
}

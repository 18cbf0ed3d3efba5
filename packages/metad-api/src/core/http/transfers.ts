import type { Answer } from './answer.ts';
import type { ApiRequest } from './api-request.ts';
import { Budget, type BudgetAccount, type BudgetUse, type Share } from './budget.ts';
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
const MAX_PAUSE_SECONDS = 60;
/**
 * Only this much of a pause may fall into times when that memory is scarce: more than half is in use, or a response was
 * refused. Otherwise stalled clients could lock out all others.
 */
const SCARCE_PAUSE_SECONDS = 3;

/** The memory for the large writes that a thread has parsed, unless the node has little memory. */
export const MAX_PARSED_BYTES = 48 * 1024 * 1024;
/** How long a received body may wait until there is memory to parse it. */
const MAX_PARSE_WAIT_MS = 5000;

/** The memory of a body: a buffer that many responses may share, or the response itself if its body is a string. */
type Memory = ArrayBufferLike | Answer;

/** Memory that is being sent. */
interface Sending {
  readonly bytes: number;
  /** The share of the oldest receiver. */
  share: Share;
  readonly receivers: Set<Transfer>;
}

type Receiver = Pick<ApiRequest, 'claimant' | 'onDone' | 'sentMark' | 'disconnect'>;

/** A large response on its way to one client. */
interface Transfer {
  readonly request: Receiver;
  readonly claimant: BudgetAccount;
  mark: number | undefined;
  /** The time since `mark` has changed, and the part of that time in which memory was scarce. */
  idleSeconds: number;
  scarceSeconds: number;
}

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
  readonly #transfers = new Set<Transfer>();
  #ticker: NodeJS.Timeout | undefined;
  /** Whether a response was refused in this second. */
  #hasRefused = false;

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
   * null. A buffer that many responses share is in memory once, so it is charged to only one of its present receivers.
   */
  admit(answer: Answer, request: Receiver): Problem | null {
    if (answer.length <= FREE_BYTES) return null;
    const { body } = answer;
    const { claimant } = request;
    const parts = new Set<Memory>(typeof body === 'string' ? [answer] : body.map(({ buffer }) => buffer));
    const added = [...parts].filter((part) => !this.#sending.has(part));
    // A response that is larger than the entire budget can be sent while no other large response is in progress.
    let left = Math.min(
      added.reduce((sum, part) => sum + sizeOf(part), 0),
      this.sent.limit,
    );
    const problem = this.sent.findProblem(this.sent.shareOf(claimant), left);
    this.#hasRefused ||= problem !== null && this.#transfers.size > 0;
    if (problem !== null) return problem;
    for (const part of added) {
      const bytes = Math.min(sizeOf(part), left);
      left -= bytes;
      this.#sending.set(part, { bytes, share: this.sent.charge(claimant, bytes), receivers: new Set() });
    }
    const transfer = { request, claimant, mark: request.sentMark?.(), idleSeconds: 0, scarceSeconds: 0 };
    for (const part of parts) this.#sending.get(part)?.receivers.add(transfer);
    this.#transfers.add(transfer);
    this.#ticker ??= setInterval(() => this.#disconnectStalled(), 1000).unref();
    request.onDone(() => {
      this.#transfers.delete(transfer);
      for (const part of parts) this.#release(part, transfer);
    });
    return null;
  }

  #release(part: Memory, transfer: Transfer): void {
    const sending = this.#sending.get(part);
    if (sending === undefined) return;
    const { receivers, share, bytes } = sending;
    receivers.delete(transfer);
    const [oldest] = receivers;
    if (oldest?.claimant.name === share.claimant.name) return;
    this.sent.giveBack(share, bytes);
    if (oldest === undefined) this.#sending.delete(part);
    else sending.share = this.sent.charge(oldest.claimant, bytes);
  }

  /** Runs once a second. Node's own timeouts can't tell how long memory was scarce, nor watch one HTTP/2 stream. */
  #disconnectStalled(): void {
    const isScarce = this.#hasRefused || this.sent.used > this.sent.limit / 2;
    this.#hasRefused = false;
    for (const transfer of this.#transfers) {
      const mark = transfer.request.sentMark?.();
      const hasStalled = mark === transfer.mark;
      transfer.mark = mark;
      transfer.idleSeconds = hasStalled ? transfer.idleSeconds + 1 : 0;
      transfer.scarceSeconds = hasStalled ? transfer.scarceSeconds + Number(isScarce) : 0;
      if (transfer.idleSeconds > MAX_PAUSE_SECONDS || transfer.scarceSeconds > SCARCE_PAUSE_SECONDS)
        transfer.request.disconnect?.();
    }
    if (this.#transfers.size > 0) return;
    clearInterval(this.#ticker);
    this.#ticker = undefined;
  }
}

function sizeOf(part: Memory): number {
  return 'byteLength' in part ? part.byteLength : part.length;
}

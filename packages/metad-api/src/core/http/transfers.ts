import type { Answer } from './answer.ts';
import type { ApiRequest } from './api-request.ts';
import { Budget, type BudgetAccount, type BudgetUse, type Share } from './budget.ts';
import type { Problem } from './problem.ts';

/**
 * The first bytes of each body and each response are not charged to a budget. The number of open requests bounds the
 * memory for these bytes, and most requests are smaller.
 */
export const FREE_BYTES = 64 * 1024;

const MAX_SENT_BYTES = 256 * 1024 * 1024;

/** A large response that is being sent. */
interface Sending {
  readonly share: Share;
  readonly bytes: number;
  /** Number of clients that are receiving it. */
  receivers: number;
}

export interface TransfersInUse {
  readonly received: BudgetUse;
  readonly sent: BudgetUse;
}

/** Limits the memory that large request bodies and large responses take, on all ports of a thread. */
export class Transfers implements TransfersInUse {
  /** Bytes of request bodies in memory. */
  readonly received: Budget;
  /** Bytes of responses that are being sent. */
  readonly sent = new Budget({ things: 'bytes of unsent responses', limit: MAX_SENT_BYTES });
  readonly #sending = new Map<Answer, Sending>();

  constructor(options: { readonly maxReceivedBytes: number }) {
    this.received = new Budget({ things: 'bytes of request bodies', limit: options.maxReceivedBytes });
  }

  /**
   * Reserves memory for a response until its client has received it. Returns a problem if there is none left, else
   * null. A response that many clients share is in memory once. It is charged once, to the first client, until the last
   * client has received it.
   */
  admit(answer: Answer, request: Pick<ApiRequest, 'claimant' | 'onDone'>): Problem | null {
    if (answer.length <= FREE_BYTES) return null;
    const sending = this.#sending.get(answer) ?? this.#begin(answer, request.claimant);
    if ('reason' in sending) return sending;
    sending.receivers += 1;
    request.onDone(() => {
      sending.receivers -= 1;
      if (sending.receivers > 0) return;
      this.#sending.delete(answer);
      this.sent.giveBack(sending.share, sending.bytes);
    });
    return null;
  }

  #begin(answer: Answer, account: BudgetAccount): Sending | Problem {
    // A response that is larger than the entire budget can be sent while no other large response is in progress.
    const bytes = Math.min(answer.length, MAX_SENT_BYTES);
    const share = this.sent.take(account, bytes);
    if (share.type === 'problem') return share.problem;
    const sending = { share: share.value, bytes, receivers: 0 };
    this.#sending.set(answer, sending);
    return sending;
  }
}

import { serverOf } from '../../faults/slow/observations.ts';
import { type Request, send } from '../../harness/http.ts';
import { median } from '../cells.mjs';

/** Longer than the time after which either product gives up a request. */
const TIMEOUT_MS = 10_000;

interface Sample {
  readonly sentAt: number;
  readonly ms: number;
  readonly isOk: boolean;
  readonly server: string | undefined;
}

/** Sends requests at a fixed rate, so that slow periods get as many samples as fast ones. It never retries. */
export class Sampler {
  /** In the order of the responses. */
  readonly samples: Sample[] = [];
  readonly #sent: Promise<void>[] = [];
  readonly #timer: NodeJS.Timeout;

  /** Sends the requests in turn. */
  constructor(perSecond: number, requests: readonly Request[]) {
    const next = () => requests[this.#sent.length % requests.length] as Request;
    this.#sent.push(this.#sample(next()));
    this.#timer = setInterval(() => this.#sent.push(this.#sample(next())), 1000 / perSecond).unref();
  }

  get failed(): number {
    return this.samples.filter(({ isOk }) => !isOk).length;
  }

  /** The median of the requests sent in this period. A failed request is considered infinitely slow. */
  medianMs(from: number, until: number): number | undefined {
    const sent = this.samples.filter(({ sentAt }) => from <= sentAt && sentAt < until);
    return median(sent.map(({ isOk, ms }) => (isOk ? ms : Number.POSITIVE_INFINITY)));
  }

  /** Waits for the open requests. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#sent);
  }

  async #sample(request: Request): Promise<void> {
    const sentAt = performance.now();
    const reply = await send({ ...request, timeoutMs: TIMEOUT_MS }).catch(() => undefined);
    this.samples.push({
      sentAt,
      ms: performance.now() - sentAt,
      isOk: reply?.status === 200,
      server: reply && serverOf(reply),
    });
  }
}

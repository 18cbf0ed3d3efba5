import { TextDecoder } from 'node:util';
import type { ApiRequest, BodyEnd, BodySink } from './api-request.ts';
import type { Budget, Share } from './budget.ts';
import { type Checked, CLIENT_GONE, invalidJson, ok, type Problem, refuse, tooLarge } from './problem.ts';
import { FREE_BYTES } from './transfers.ts';

/**
 * A body that is too large is still read and discarded up to this multiple of the limit. Otherwise a client that sends
 * the whole body before it reads would find its connection reset, and not see the response.
 */
const DROPPED_MULTIPLE = 8;

const WHOLE_BODIES = new TextDecoder('utf-8', { fatal: true });

export interface BodyLimits {
  /** Maximum size of one body. */
  readonly maxBytes: number;
  /** Total size of all bodies in memory. The first `FREE_BYTES` of each body are not charged. */
  readonly budget: Budget;
}

/** Reads the body of a request, which must be UTF-8. Never keeps more than the limits allow, whatever length was announced. */
export function readBody(
  request: Pick<ApiRequest, 'body' | 'claimant' | 'onDone'>,
  limits: BodyLimits,
): Promise<Checked<string>> {
  return new Promise((resolve) => {
    const { body } = request;
    const collector = new BodyCollector(request, limits, body.announced, resolve);
    const worthReading = limits.maxBytes * (body.awaitsContinue ? 1 : DROPPED_MULTIPLE);
    if (body.announced <= worthReading) body.read(collector);
    else collector.end('read');
  });
}

class BodyCollector implements BodySink {
  readonly #request: Pick<ApiRequest, 'claimant' | 'onDone'>;
  readonly #limits: BodyLimits;
  readonly #announced: number;
  readonly #resolve: (text: Checked<string>) => void;
  /** Only a body that arrives in several chunks needs a decoder of its own. */
  #decoder: TextDecoder | null = null;
  /** Null if the body is not UTF-8, or is not kept. */
  #text: string | null = '';
  #bytes = 0;
  /**
   * The share that the first chunk was charged to. It is kept, because the request's budget account (`claimant`)
   * depends on the peer address, which a closed connection no longer has.
   */
  #share: Share | null = null;
  #charged = 0;
  /** Set when the budget has refused a chunk. */
  #excess: Problem | null = null;

  constructor(
    request: Pick<ApiRequest, 'claimant' | 'onDone'>,
    limits: BodyLimits,
    announced: number,
    resolve: (text: Checked<string>) => void,
  ) {
    this.#request = request;
    this.#limits = limits;
    this.#announced = announced;
    this.#resolve = resolve;
  }

  take(chunk: Uint8Array): boolean {
    this.#bytes += chunk.byteLength;
    const isKept = !this.#isTooLarge && (this.#bytes <= FREE_BYTES || this.#charge(chunk.byteLength));
    if (isKept) this.#decode(chunk);
    else this.#text = null;
    return this.#excess === null && this.#bytes <= this.#limits.maxBytes * DROPPED_MULTIPLE;
  }

  end(how: BodyEnd): void {
    if (how === 'brokenOff') this.#resolve(refuse(CLIENT_GONE));
    else if (this.#isTooLarge)
      this.#resolve(refuse(tooLarge(`the body is larger than ${this.#limits.maxBytes} bytes`)));
    else this.#resolve(this.#excess === null ? this.#finish() : refuse(this.#excess));
  }

  #finish(): Checked<string> {
    if (this.#decoder !== null) this.#decode();
    return this.#text === null ? refuse(invalidJson('the body is not valid UTF-8')) : ok(this.#text);
  }

  /** Decodes the next chunk, or ends the text. Chunks are not kept, because each takes about a hundred bytes more. */
  #decode(chunk?: Uint8Array): void {
    if (this.#text === null) return;
    const isWhole = this.#bytes === this.#announced && this.#bytes === chunk?.byteLength;
    if (!isWhole) this.#decoder ??= new TextDecoder('utf-8', { fatal: true });
    try {
      this.#text +=
        this.#decoder?.decode(chunk, { stream: chunk !== undefined }) ?? WHOLE_BODIES.decode(chunk);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      this.#text = null;
    }
  }

  get #isTooLarge(): boolean {
    return Math.max(this.#bytes, this.#announced) > this.#limits.maxBytes;
  }

  /** Charges the bytes to the client until the response is sent, because the request keeps its text until then. */
  #charge(bytes: number): boolean {
    const { budget } = this.#limits;
    const taken = budget.take(this.#share?.claimant ?? this.#request.claimant, bytes);
    if (taken.type === 'problem') {
      this.#excess = taken.problem;
      return false;
    }
    const share = taken.value;
    if (this.#share === null) this.#request.onDone(() => budget.giveBack(share, this.#charged));
    this.#share = share;
    this.#charged += bytes;
    return true;
  }
}

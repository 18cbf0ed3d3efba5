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

/** Collects one body as text, and charges its bytes to the budget. */
class BodyCollector implements BodySink {
  readonly #request: Pick<ApiRequest, 'claimant' | 'onDone'>;
  readonly #limits: BodyLimits;
  readonly #announced: number;
  readonly #resolve: (text: Checked<string>) => void;
  #text = new BodyText();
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
    if (isKept) this.#text.add(chunk);
    else this.#text = new BodyText();
    return this.#excess === null && this.#bytes <= this.#limits.maxBytes * DROPPED_MULTIPLE;
  }

  end(how: BodyEnd): void {
    if (how === 'brokenOff') this.#resolve(refuse(CLIENT_GONE));
    else if (this.#isTooLarge)
      this.#resolve(refuse(tooLarge(`the body is larger than ${this.#limits.maxBytes} bytes`)));
    else this.#resolve(this.#excess === null ? this.#text.end() : refuse(this.#excess));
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

/** Invalid bytes are an error. By default they would be replaced, and the wrong text stored. */
const STRICT = { fatal: true } as const;
const utf8 = new TextDecoder('utf-8', STRICT);

/**
 * Decodes a body chunk by chunk. Most bodies have one chunk, which is decoded as a whole. Chunks of longer bodies are
 * decoded immediately and not kept: a client may send single bytes, and each chunk takes about a hundred bytes of
 * memory.
 */
export class BodyText {
  #firstChunk: Uint8Array | null = null;
  #decoder: TextDecoder | null = null;
  #text = '';
  #isMalformed = false;

  add(chunk: Uint8Array): void {
    if (this.#isMalformed) return;
    if (this.#decoder === null && this.#firstChunk === null) {
      this.#firstChunk = chunk;
      return;
    }
    this.#decoder ??= this.#beginPieces();
    this.#take(this.#decoder, chunk, { stream: true });
  }

  /** Returns the whole text, or a problem if it is not UTF-8. */
  end(): Checked<string> {
    if (this.#decoder !== null) this.#take(this.#decoder, undefined, { stream: false });
    else if (this.#firstChunk !== null) this.#take(utf8, this.#firstChunk, { stream: false });
    return this.#isMalformed ? refuse(invalidJson('the body is not valid UTF-8')) : ok(this.#text);
  }

  #beginPieces(): TextDecoder {
    const decoder = new TextDecoder('utf-8', STRICT);
    if (this.#firstChunk !== null) this.#take(decoder, this.#firstChunk, { stream: true });
    this.#firstChunk = null;
    return decoder;
  }

  #take(decoder: TextDecoder, chunk: Uint8Array | undefined, options: { readonly stream: boolean }): void {
    if (this.#isMalformed) return;
    try {
      this.#text += decoder.decode(chunk, options);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      this.#isMalformed = true;
      this.#text = '';
    }
  }
}

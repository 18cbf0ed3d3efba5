import type { Version } from '@metad/kv-store';
import { type Answer, type Body, fieldsOf, prepared } from '../http/answer.ts';
import { CACHE_HEADERS, tagHeaders } from '../http/headers.ts';
import { CONTENT_TYPE, type Form, type Format } from '../http/negotiate.ts';
import { frameOf } from '../render/fields.ts';
import type { Content } from './fragment.ts';

/** The headers of all responses with one version and format. */
interface VersionHeaders {
  readonly version: Version;
  readonly headers: Answer['headers'];
  readonly fields: readonly string[];
}

/** A response, and the bodies of the fragments from which it was assembled. */
interface Assembled {
  readonly bodies: readonly Body[];
  readonly tag: VersionHeaders;
  readonly answer: Answer;
}

/**
 * Turns cached fragments (pieces of rendered text that clients share) into a response: joins their bodies, and adds the
 * headers of the newest version. This code runs for every read.
 */
export class AnswerAssembler {
  readonly #tags: Partial<Record<Format, VersionHeaders>> = {};
  /**
   * Recent large responses, by the body of a large fragment in them. Clients that get the same response object share
   * its event in a stream.
   */
  #byLargeBody = new WeakMap<object, Assembled>();
  /** The last response that `whole` has built from a small body, which is a string and can't be the key of a WeakMap. */
  #lastSmall: Assembled | null = null;

  /** Returns the response that consists of one fragment. */
  whole(content: Content, { format }: Form, version: Version): Answer {
    const { status, contentType, body, length } = content;
    if (status !== 200)
      return prepared({ status, contentType, body, length, version, headers: CACHE_HEADERS });
    const tag = this.#tagOf(version, format);
    const known = typeof body === 'string' ? this.#lastSmall : this.#byLargeBody.get(body);
    if (known?.tag === tag && known.bodies[0] === body && known.answer.contentType === contentType)
      return known.answer;
    const assembled = { bodies: [body], tag, answer: tagged(content, tag) };
    if (typeof body === 'string') this.#lastSmall = assembled;
    else this.#byLargeBody.set(body, assembled);
    return assembled.answer;
  }

  /** Returns the response whose document has these rendered top-level fields. */
  joined(contents: readonly Content[], form: Form, version: Version): Answer {
    const tag = this.#tagOf(version, form.format);
    const { start, between, end, empty } = frameOf(form);
    const contentType = CONTENT_TYPE[form.format];
    const pieces: Buffer[] = [];
    let large: Body | null = null;
    let text = '';
    let total = 0;
    for (const { body, length } of contents) {
      if (length === 0) continue;
      const before = total === 0 ? start : between;
      total += before.length + length;
      if (typeof body === 'string') text += before + body;
      else {
        pieces.push(Buffer.from(text + before));
        for (const piece of body) pieces.push(piece);
        [large, text] = [body, ''];
      }
    }
    const rest = total === 0 ? empty : end;
    const length = total + rest.length;
    if (large === null) return tagged({ status: 200, contentType, body: text + rest, length }, tag);
    const known = this.#byLargeBody.get(large);
    if (known?.tag === tag && isMadeOf(known, contents)) return known.answer;
    const body = [...pieces, Buffer.from(text + rest)].filter((piece) => piece.length > 0);
    const answer = tagged({ status: 200, contentType, body, length }, tag);
    this.#byLargeBody.set(large, { bodies: contents.map((content) => content.body), tag, answer });
    return answer;
  }

  #tagOf(version: Version, format: Format): VersionHeaders {
    const known = this.#tags[format];
    if (known?.version === version) return known;
    const headers = tagHeaders(version, format);
    const tag = { version, headers, fields: fieldsOf({ version, headers }) };
    this.#tags[format] = tag;
    // Old responses would keep replaced fragments in memory.
    if (known !== undefined) this.#byLargeBody = new WeakMap();
    return tag;
  }
}

function isMadeOf({ bodies }: Assembled, contents: readonly Content[]): boolean {
  return bodies.length === contents.length && contents.every(({ body }, i) => body === bodies[i]);
}

function tagged(
  { status, contentType, body, length }: Content,
  { version, headers, fields }: VersionHeaders,
): Answer {
  return prepared({ status, contentType, body, length, version, headers }, fields);
}

import type { Version } from '@metad/kv-store';
import { type Answer, type Body, fieldsOf, prepared } from '../http/answer.ts';
import { CACHE_HEADERS, tagHeaders } from '../http/headers.ts';
import { CONTENT_TYPE, type Form, type Format } from '../http/negotiate.ts';
import { frameOf } from '../render/render.ts';
import type { Content } from './answer-cache.ts';

/** The headers of all answers with one version and format. */
interface Tag {
  readonly version: Version;
  readonly headers: Answer['headers'];
  readonly fields: readonly string[];
}

/** An answer, and the bodies from which it was made. */
interface Made {
  readonly bodies: readonly Body[];
  readonly tag: Tag;
  readonly answer: Answer;
}

/** Makes answers from cached contents. This is in the path of every read. */
export class Assembly {
  readonly #tags: Partial<Record<Format, Tag>> = {};
  /** By the body of a large part. Clients that get the same object share its budget, and its event in a stream. */
  #large = new WeakMap<object, Made>();
  #last: Made | null = null;

  whole(content: Content, { format }: Form, version: Version): Answer {
    const { status, contentType, body, length } = content;
    if (status !== 200)
      return prepared({ status, contentType, body, length, version, headers: CACHE_HEADERS });
    const tag = this.#tagOf(version, format);
    const known = typeof body === 'string' ? this.#last : this.#large.get(body);
    if (known?.tag === tag && known.bodies[0] === body && known.answer.contentType === contentType)
      return known.answer;
    const made = { bodies: [body], tag, answer: tagged(content, tag) };
    if (typeof body === 'string') this.#last = made;
    else this.#large.set(body, made);
    return made.answer;
  }

  /** A document with these members. */
  joined(members: readonly Content[], form: Form, version: Version): Answer {
    const tag = this.#tagOf(version, form.format);
    const { start, between, end, empty } = frameOf(form);
    const contentType = CONTENT_TYPE[form.format];
    const pieces: Buffer[] = [];
    let large: Body | null = null;
    let text = '';
    let total = 0;
    for (const { body, length } of members) {
      if (length === 0) continue;
      const before = total === 0 ? start : between;
      total += before.length + length;
      if (typeof body === 'string') text += before + body;
      else {
        pieces.push(Buffer.from(text + before), ...body);
        [large, text] = [body, ''];
      }
    }
    const rest = total === 0 ? empty : end;
    const length = total + rest.length;
    if (large === null) return tagged({ status: 200, contentType, body: text + rest, length }, tag);
    const known = this.#large.get(large);
    if (known?.tag === tag && isMadeOf(known, members)) return known.answer;
    const body = [...pieces, Buffer.from(text + rest)].filter((piece) => piece.length > 0);
    const answer = tagged({ status: 200, contentType, body, length }, tag);
    this.#large.set(large, { bodies: members.map((member) => member.body), tag, answer });
    return answer;
  }

  #tagOf(version: Version, format: Format): Tag {
    const known = this.#tags[format];
    if (known?.version === version) return known;
    const headers = tagHeaders(version, format);
    const tag = { version, headers, fields: fieldsOf({ version, headers }) };
    this.#tags[format] = tag;
    // Old answers would keep replaced parts in memory.
    if (known !== undefined) this.#large = new WeakMap();
    return tag;
  }
}

function isMadeOf({ bodies }: Made, members: readonly Content[]): boolean {
  return bodies.length === members.length && members.every(({ body }, i) => body === bodies[i]);
}

function tagged({ status, contentType, body, length }: Content, { version, headers, fields }: Tag): Answer {
  return prepared({ status, contentType, body, length, version, headers }, fields);
}

import type { Version } from '@metad/kv-store';
import { ERROR_HEADER, tagHeaders, VERSION_HEADER } from './headers.ts';
import { CONTENT_TYPE, type Form, type Format } from './negotiate.ts';
import { STATUS_OF } from './problem.ts';

const NOT_MODIFIED = 304;

const NO_HEADERS: Readonly<Record<string, string>> = {};

/** The body of a response. A large body is a list of buffers, which many connections can send without copying. */
export type Body = string | readonly Buffer[];

export function bytesIn(body: Body): number {
  if (typeof body === 'string') return Buffer.byteLength(body);
  let length = 0;
  for (const piece of body) length += piece.length;
  return length;
}

/** The response to a request, without the request ID. It is immutable, so many requests may share one. */
export interface Answer {
  readonly status: number;
  readonly contentType: string;
  readonly body: Body;
  /** Size of the body in bytes. */
  readonly length: number;
  /** The version of the state in the body. Null when the body shows no state. */
  readonly version: Version | null;
  readonly headers: Readonly<Record<string, string>>;
  /** For an error response: the `summary` of its problem, which the request log stores instead of the message. */
  readonly summary?: string;
  /** The prepared header fields and body, for responses that are sent often. */
  readonly wire?: WireForm;
}

/** A response whose body is produced while it is sent. */
export interface StreamedAnswer {
  readonly headers: Readonly<Record<string, string>>;
  readonly stream: ReadableStream<Uint8Array>;
}

/** A response in the form that `node:http` accepts. */
interface WireForm {
  /** Header names and values alternate. The request ID is missing. */
  readonly fields: readonly string[];
  readonly body: Body | Buffer;
}

/**
 * Prepared bodies from this size on are kept as bytes. A shorter body stays a string, because Node.js then joins it
 * with the headers, which is faster.
 */
export const MIN_SHARED_BYTES = 16 * 1024;

export function answerOf(options: {
  readonly status?: number;
  readonly form: Form;
  readonly body: Body;
  readonly version: Version | null;
  readonly headers?: Readonly<Record<string, string>>;
}): Answer {
  const { status = 200, form, body, version, headers = NO_HEADERS } = options;
  return {
    status,
    contentType: CONTENT_TYPE[form.format],
    body,
    length: bytesIn(body),
    version,
    headers,
  };
}

/** Creates the response to a successful read, with its ETag. */
export function taggedAnswer(body: Body, form: Form, version: Version): Answer {
  return answerOf({ form, body, version, headers: tagHeaders(version, form.format) });
}

/**
 * Returns a copy of the response with its `wire` form. Pass `fields` if the result of `fieldsOf` is already available.
 */
export function prepared(answer: Answer, fields = fieldsOf(answer)): Answer {
  const { status, contentType, body, length, version, headers } = answer;
  return { status, contentType, body, length, version, headers, wire: newWireForm(answer, fields) };
}

export function wireFormOf(answer: Answer): WireForm {
  return answer.wire ?? newWireForm(answer, fieldsOf(answer));
}

/** Returns all header fields except `Content-Type` and `Content-Length`. Names and values alternate. */
export function fieldsOf({ headers, version }: Pick<Answer, 'headers' | 'version'>): readonly string[] {
  const fields: string[] = [];
  for (const name in headers) fields.push(name, headers[name] ?? '');
  if (version !== null) fields.push(VERSION_HEADER, String(version));
  return fields;
}

/** A 304 must not describe the body: a cache would apply these fields to its stored response. */
function newWireForm(answer: Answer, others: readonly string[]): WireForm {
  const { status, contentType, length } = answer;
  const fields =
    status === NOT_MODIFIED
      ? others
      : ['Content-Type', contentType, 'Content-Length', `${length}`, ...others];
  const body = shareable(answer);
  return { fields, body: typeof body !== 'string' && body.length === 1 ? (body[0] ?? body) : body };
}

/** The body in the form that is cheapest to send to many clients. */
export function shareable({ body, length }: Pick<Answer, 'body' | 'length'>): Body {
  return typeof body !== 'string' || length < MIN_SHARED_BYTES ? body : [Buffer.from(body)];
}

/** Returns the same response with more header fields. Names and values alternate. */
export function withFields(answer: Answer, more: readonly string[]): Answer {
  if (more.length === 0 || answer === CONNECTION_RESET) return answer;
  const { fields, body } = wireFormOf(answer);
  return { ...answer, wire: { fields: fields.concat(more), body } };
}

/** Creates a 304 response, which has only headers, for a client that already has the current content. */
export function notModifiedAnswer(version: Version, format: Format): Answer {
  const headers = tagHeaders(version, format);
  return { status: NOT_MODIFIED, contentType: '', body: '', length: 0, version, headers };
}

/**
 * Resets the connection instead of responding. Clients such as confd switch to another node only after a connection
 * error, and treat every body as data.
 */
export const CONNECTION_RESET: Answer = {
  status: STATUS_OF.notServing,
  contentType: '',
  body: '',
  length: 0,
  version: null,
  headers: NO_HEADERS,
};

/** Whether the request has failed in a way after which the state may be unreadable. */
export function reportsFault(answer: Answer): boolean {
  return (
    answer === CONNECTION_RESET ||
    answer.status === STATUS_OF.internal ||
    answer.headers[ERROR_HEADER] === 'damaged'
  );
}

import type { Answer, Body } from '../http/answer.ts';
import { ENVELOPE_HEADER } from '../http/headers.ts';
import { CONTENT_TYPE } from '../http/negotiate.ts';
import { badOption, type Checked, ok, refuse, STATUS_OF } from '../http/problem.ts';
import type { EnvelopeNotes } from '../read/cache-notes.ts';

const NO_ENVELOPE = ok(false);
const END = '}';
const END_BYTES = Buffer.from(END);

/**
 * Reads the parameter `envelope`: whether the client wants the version in the body. Some proxies drop response headers.
 */
export function readEnvelope(query: URLSearchParams | null): Checked<boolean> {
  const text = query?.get('envelope')?.toLowerCase() ?? '';
  if (text === '' || text === 'false') return NO_ENVELOPE;
  if (text === 'true') return ok(true);
  return refuse(badOption('envelope', `expected "true" or "false", not ${JSON.stringify(text)}`));
}

/**
 * Wraps a JSON response or a 404 in `{version, stale, access, value}`, and returns other responses unchanged. The body
 * is not copied. `access` is null for a 404 that does not depend on a grant, such as that of the favicon.
 */
export function inEnvelope(answer: Answer, stale: boolean, access: EnvelopeNotes['access']): Answer {
  const { status, version, headers } = answer;
  const isMissing = status === STATUS_OF.notFound;
  if (version === null || (status !== 200 && !isMissing)) return answer;
  const start = `{"version":${version},"stale":${stale},${access ? `"access":"${access}",` : ''}"value":`;
  const [value, bytes]: [Body, number] = isMissing ? ['null', 4] : [answer.body, answer.length];
  return {
    status,
    contentType: CONTENT_TYPE.json,
    body: typeof value === 'string' ? start + value + END : [Buffer.from(start), ...value, END_BYTES],
    length: start.length + bytes + END.length,
    version,
    headers: { ...headers, [ENVELOPE_HEADER]: 'true' },
  };
}

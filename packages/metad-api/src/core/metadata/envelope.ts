import { type Answer, type Body, fieldsOf, prepared } from '../http/answer.ts';
import { staleEtagOf } from '../http/etag.ts';
import { ENVELOPE_HEADER } from '../http/headers.ts';
import { CONTENT_TYPE } from '../http/negotiate.ts';
import { STATUS_OF } from '../http/problem.ts';
import type { ClientCopy } from '../patch/client-copy.ts';
import { contentOf } from '../patch/patch-answer.ts';
import type { ReadNotes } from '../read/answer-keys.ts';

const END = '}';
const END_BYTES = Buffer.from(END);

/**
 * Wraps a JSON response or a 404 in `{version, stale, access, value}`, and returns other responses unchanged. The body
 * is not copied. `access` is null for a 404 that does not depend on a grant, such as that of the favicon. A client that has
 * requested patches has a `copy`. It also gets a `cursor`, and may get `base` and `patch` instead of `value`.
 *
 * Gateways edit `stale` in the first 64 bytes, so new fields must come after it.
 */
export function inEnvelope(
  answer: Answer,
  stale: boolean,
  { access, copy }: Pick<ReadNotes, 'access'> & { readonly copy: ClientCopy | null },
): Answer {
  const { status, version } = answer;
  const { ETag } = answer.headers;
  const headers = stale && ETag ? { ...answer.headers, ETag: staleEtagOf(ETag) } : answer.headers;
  const isMissing = status === STATUS_OF.notFound;
  if (status === 304 && stale) {
    const { wire: _, ...unprepared } = answer;
    return { ...unprepared, headers };
  }
  if (version === null || (status !== 200 && !isMissing)) return answer;
  let lastFields = '"value":';
  if (copy !== null) {
    const [base, content] = [copy.cursor, contentOf(answer)];
    const field = content === 'patch' ? `"base":"${base}","patch":` : lastFields;
    lastFields = `"cursor":"${copy.advance(version, content)}",${field}`;
  }
  const start = `{"version":${version},"stale":${stale},${access ? `"access":"${access}",` : ''}${lastFields}`;
  const [value, bytes]: [Body, number] = isMissing ? ['null', 4] : [answer.body, answer.length];
  const body = typeof value === 'string' ? start + value + END : [Buffer.from(start), ...value, END_BYTES];
  const length = start.length + bytes + END.length;
  const fields = [...fieldsOf({ headers, version }), ENVELOPE_HEADER, 'true'];
  return prepared({ status, contentType: CONTENT_TYPE.json, body, length, version, headers }, fields);
}

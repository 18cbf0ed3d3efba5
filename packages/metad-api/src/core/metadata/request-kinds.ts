import { type Answer, answerOf } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { NO_STORE, PREFLIGHT_HEADERS } from '../http/headers.ts';
import { type Checked, ok } from '../http/problem.ts';
import { PLAIN_TEXT } from '../render/error-answer.ts';

// Special kinds of requests to the metadata port, and the responses that do not show the tree.

export const PREFLIGHT = answerOf({
  form: PLAIN_TEXT,
  body: '',
  version: null,
  headers: PREFLIGHT_HEADERS,
});

/** confd sends Go's default user agent, and exactly this query. */
export function isConfdPoll(request: ApiRequest): boolean {
  return (
    request.header('user-agent') === 'Go-http-client/1.1' &&
    /\?wait=true&prev_version=\d+$/.test(request.target)
  );
}

/** The response of a route that a feature adds to the metadata port. Null if the request is not for that route. */
export type RouteResult = Checked<Answer> | Promise<Checked<Answer>> | null;

/** Converts a text into a response that no cache may store. */
export async function asSecret(result: Promise<Checked<string>>): Promise<Checked<Answer>> {
  const text = await result;
  if (text.type === 'problem') return text;
  return ok(answerOf({ form: PLAIN_TEXT, body: text.value, version: null, headers: NO_STORE }));
}

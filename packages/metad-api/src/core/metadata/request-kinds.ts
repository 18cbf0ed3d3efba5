import { answerOf } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { NO_STORE, PREFLIGHT_HEADERS } from '../http/headers.ts';
import { type Form, prefersEvents } from '../http/negotiate.ts';
import { isWait } from '../http/query-options.ts';

// Tells the kinds of requests to the metadata port apart, and has the answers to those that need no state.

export const PLAIN_TEXT: Form = { format: 'text', pretty: false };
/** The EC2 versions at `/`. Chef's Ohai takes the latest date that it knows. Every date has the same files. */
export const EC2_VERSIONS = answerOf({
  form: PLAIN_TEXT,
  body: '2009-04-04\n2016-09-02\nlatest',
  version: null,
  headers: NO_STORE,
});
export const PREFLIGHT = answerOf({
  form: PLAIN_TEXT,
  body: '',
  version: null,
  headers: PREFLIGHT_HEADERS,
});

/** Whether the request is a long poll or asks for a stream. */
export function isLongPollOrStream(request: ApiRequest, query: URLSearchParams | null): boolean {
  if (request.method !== 'GET') return false;
  return prefersEvents(request.header('accept')) || (query !== null && isWait(query));
}

/** Whether a header names a state that the client has seen. */
export function hasConditions(request: ApiRequest): boolean {
  return (
    request.header('x-metad-version') !== undefined ||
    request.header('if-none-match') !== undefined ||
    request.header('last-event-id') !== undefined
  );
}

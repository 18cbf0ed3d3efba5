import type { StatusCode } from 'hono/utils/http-status';
import { type Answer, type StreamedAnswer, wireFormOf } from '../http/answer.ts';
import { REQUEST_ID_HEADER, STALE_HEADER } from '../http/headers.ts';
import { isShedWrite, type Problem, STATUS_OF } from '../http/problem.ts';
import { warningHeaders } from '../http/warning-list.ts';
import { scheduler } from '../scheduler.ts';
import type { PortContext, Result } from './context.ts';
import { LightResponse } from './light-response.ts';
import { findStaleRefusal, isStaleRead } from './local-reads.ts';

const WITHOUT_BODY = [204, 205, 304];

/**
 * Creates the Response for a result. A problem gets the error format of the port, and a large body counts against the
 * client's budget. Return a problem for a bad request, and don't throw: an exception is a bug or a fault, and gives
 * 500.
 *
 * @example
 * app.get('/v1/things', (c) => respond(c, badRequest('expected a name')));
 */
export function respond(c: PortContext, result: Result): Response {
  if ('stream' in result) return responseOf(c, streamOf(c, result), 200, { ...result.headers });
  // The node may have become stale while the request waited.
  const admitted = findStaleRefusal(c) ?? result;
  const made = 'reason' in admitted ? render(c, admitted) : admitted;
  const excess = c.get('port').transfers.admit(made, c.get('http'));
  const answer = excess === null ? made : render(c, excess);
  const { fields, body } = wireFormOf(answer);
  const headers: Record<string, string> = {};
  for (let i = 0; i < fields.length; i += 2) headers[fields[i] ?? ''] = fields[i + 1] ?? '';
  const data = typeof body === 'string' ? body : ReadableStream.from(inPieces([body].flat()));
  return responseOf(c, WITHOUT_BODY.includes(answer.status) ? null : data, answer.status, headers);
}

/**
 * Bypasses Hono for a plain request: one that is handled only by a route from `addRoute`, without any added middleware.
 * Hono would turn the headers into `Headers`, which is slow and loses the case of their names.
 */
function responseOf(
  c: PortContext,
  body: string | ReadableStream | null,
  status: number,
  headers: Record<string, string>,
): Response {
  const warning = c.get('queryWarning');
  if (warning !== undefined) Object.assign(headers, warningHeaders([warning]));
  if (isStaleRead(c)) headers[STALE_HEADER] = 'true';
  if (!c.get('isPlain')) return c.newResponse(body, status as StatusCode, headers);
  headers[REQUEST_ID_HEADER] = c.get('exchange').requestId;
  return new LightResponse(body, { status, headers });
}

function render(c: PortContext, problem: Problem): Answer {
  c.get('exchange').isShed = isShedWrite(problem);
  return c
    .get('port')
    .problems.render(problem, { basePath: c.get('endpoint').basePath, form: c.get('form') });
}

/** Yields one piece in each task of the scheduler, so that a fast client doesn't delay the others. */
async function* inPieces(pieces: readonly Buffer[]): AsyncGenerator<Buffer> {
  for (const piece of pieces) {
    yield piece;
    await scheduler.wait('sends');
  }
}

/**
 * Forwards a stream for as long as the client keeps its rights. If the client loses a right or the stream fails, the
 * connection is closed.
 */
function streamOf(c: PortContext, { stream }: StreamedAnswer): ReadableStream<Uint8Array> {
  const { exchange, http, findWithdrawal } = c.var;
  const outgoing = c.env?.outgoing;
  const reader = stream.getReader();
  const { promise, resolve: end } = Promise.withResolvers<number>();
  c.set('streamed', promise);
  const fail = (error: unknown): void => {
    exchange.fail(error);
    end(STATUS_OF.internal);
  };
  reader.closed.then(() => end(200), fail);
  const cancel = async (): Promise<void> => void (await Promise.allSettled([reader.cancel()]));
  // A response to HEAD, or to a client that has disconnected, is never read.
  if (outgoing !== undefined || c.req.method === 'HEAD') http.onDone(() => void cancel());
  return new ReadableStream({
    cancel,
    async pull(controller) {
      // A client that reads fast would otherwise keep the thread from its timers and sockets until the stream ends.
      await scheduler.wait('sends');
      const [next] = await Promise.allSettled([reader.read()]);
      if (next.status === 'fulfilled' && findWithdrawal() === null)
        return next.value.done ? controller.close() : controller.enqueue(next.value.value);
      if (outgoing === undefined) controller.error(new Error('the response was cut off'));
      else outgoing.destroy();
      await cancel();
    },
  });
}

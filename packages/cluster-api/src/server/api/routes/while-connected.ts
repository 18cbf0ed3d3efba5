import { setImmediate } from 'node:timers/promises';
import type { Problem, Result } from '@metad/metad-api';
import type { RequestVariables } from '@metad/metad-api/internal';

const NOT_BEGUN: Problem = {
  reason: 'conflict',
  message:
    'the request was canceled, because its client has closed the connection; keep both directions open until the response arrives',
};

/**
 * Runs `action` unless the client has left. Its signal is aborted if the client leaves later. A client that has only
 * closed its sending half looks the same, so the connection stays open for the response, unlike with `onGone`.
 */
export async function whileConnected(
  http: RequestVariables['http'],
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  // A node that was frozen reads a request in one turn of the event loop, and the end of its connection in the next.
  await setImmediate();
  await setImmediate();
  const { socket } = http;
  if (socket?.readableEnded || socket?.destroyed) return NOT_BEGUN;
  const client = new AbortController();
  const abort = (): void => client.abort();
  socket?.on('end', abort).on('close', abort);
  return await action(client.signal).finally(() => socket?.off('end', abort).off('close', abort));
}

import { setImmediate } from 'node:timers/promises';
import type { Result } from '@metad/metad-api';
import { CLIENT_GONE, type RequestVariables } from '@metad/metad-api/internal';

/** Runs `action` unless the client has left. Its signal is aborted if the client leaves later. */
export async function whileConnected(
  http: RequestVariables['http'],
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  // A node that was frozen reads a request in one turn of the event loop, and the end of its connection in the next.
  await setImmediate();
  await setImmediate();
  const client = new AbortController();
  const unsubscribe = http.onGone(() => client.abort());
  return client.signal.aborted ? CLIENT_GONE : await action(client.signal).finally(unsubscribe);
}

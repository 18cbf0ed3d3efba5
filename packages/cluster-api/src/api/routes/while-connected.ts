import type { ServerResponse } from 'node:http';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { CLIENT_GONE, type PortContext, type Result } from '@metad/metad-api/internal';

/** Every response begins with these bytes. */
const PROTOCOL = 'HTTP/1.1';
/** The pause after each byte of a probe. Their sum must exceed the round trip to any client. */
const PROBE_PAUSES_MS = [1, 5, 25, 125, 500, 1];

/** Runs `action` unless the client has left. Its signal is aborted if the client leaves later. */
export async function whileConnected(
  c: PortContext,
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  // A node that was frozen reads a request in one turn of the event loop, and the end of its connection in the next.
  await setImmediate();
  await setImmediate();
  const { socket } = c.var.http;
  const check = (): Promise<void> => probe(c.env?.outgoing);
  if (socket?.readableEnded) await check();
  if (socket?.destroyed) return CLIENT_GONE;
  const client = new AbortController();
  const abort = (): void => client.abort();
  socket?.on('end', check).on('close', abort);
  return await action(client.signal).finally(() => socket?.off('end', check).off('close', abort));
}

/**
 * Closes the connection if its client has left. A client that has closed only its sending half, as `nc -N` does, looks
 * the same until it is sent something: then only a closed socket resets the connection, and the next write fails. So
 * this sends the first bytes of the response in advance, and omits them when the response is written.
 */
async function probe(outgoing: ServerResponse | undefined): Promise<void> {
  // A pipelined response has no socket while it waits for the one before it.
  const socket = outgoing?.socket;
  if (!socket) return;
  const write = socket.write.bind(socket);
  let sent = 0;
  socket.write = (head: string, ...rest: unknown[]): boolean => {
    Reflect.deleteProperty(socket, 'write');
    return Reflect.apply(write, socket, [head.slice(sent), ...rest]);
  };
  for (const ms of PROBE_PAUSES_MS) {
    if (socket.destroyed || outgoing.headersSent) return;
    write(PROTOCOL.charAt(sent++));
    await sleep(ms);
  }
}

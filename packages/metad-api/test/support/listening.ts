import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { continueOnRead } from '../../src/core/http/node-request.ts';

/** Starts a server on a free port. It stops, with its connections, when the test ends. */
export async function listening(listener: RequestListener): Promise<{ server: Server; port: number }> {
  // The ports of a node do the same.
  const server = createServer({ optimizeEmptyRequests: true }, listener);
  continueOnRead(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port }: AddressInfo = Object(server.address());
  return { server, port };
}

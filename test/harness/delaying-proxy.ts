import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll } from 'vitest';
import { send } from './http.ts';

export interface HeldRequest {
  /** Sends the request to the node, whether or not its client still waits. Resolves to the status. */
  readonly release: () => Promise<number>;
  /** Makes the client give up. */
  readonly refuse: () => void;
}

/** An HTTP proxy in front of a node's port, for the tests of one file. It can hold POST requests back. */
export function useDelayingProxy(target: () => number) {
  let hold: ((request: HeldRequest) => void) | null = null;
  const server = createServer(async (incoming, outgoing) => {
    const { method, url: path = '', headers } = incoming;
    const body = await buffer(incoming);
    const release = async () => {
      const reply = await send({ port: target(), method, path, headers, body });
      if (!outgoing.headersSent) outgoing.writeHead(reply.status, reply.headers).end(reply.text);
      return reply.status;
    };
    if (method === 'POST' && hold !== null) hold({ release, refuse: () => outgoing.writeHead(400).end() });
    else await release().catch(() => outgoing.destroy());
  });
  beforeAll(async () => void (await once(server.listen(0, '127.0.0.1'), 'listening')));
  afterAll(() => void server.close().closeAllConnections());
  return {
    get port(): number {
      return (server.address() as AddressInfo).port;
    },
    /** Holds the next `count` POST requests, and resolves when they have all arrived. */
    holdChanges(count: number): Promise<HeldRequest[]> {
      const held: HeldRequest[] = [];
      return new Promise((resolve) => {
        hold = (request) => {
          if (held.push(request) < count) return;
          hold = null;
          resolve(held);
        };
      });
    },
  };
}

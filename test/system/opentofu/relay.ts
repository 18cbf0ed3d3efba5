import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

interface Hooks {
  /** Runs before a write is passed on. */
  readonly beforeWrite?: () => Promise<unknown>;
  /** Runs when the node has answered a write. If it returns true, the client gets no answer. */
  readonly losesAnswer?: (status: number) => boolean;
}

/** A proxy for one manage port, which acts at the moments that a race would need. */
export async function relay(port: number, hooks: Hooks): Promise<{ endpoint: string } & Disposable> {
  const server = createServer(async (incoming, outgoing) => {
    const { method, url: path, headers } = incoming;
    const isWrite = method !== 'GET' && !path?.includes('-preview');
    if (isWrite) await hooks.beforeWrite?.();
    const passed = request({ host: '127.0.0.1', port, method, path, headers, agent: false }, (answer) => {
      const status = answer.statusCode ?? 0;
      if (isWrite && hooks.losesAnswer?.(status)) {
        answer.resume();
        outgoing.destroy();
      } else answer.pipe(outgoing.writeHead(status, answer.headers));
    });
    incoming.pipe(passed).on('error', () => outgoing.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}

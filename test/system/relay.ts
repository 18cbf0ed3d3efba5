import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { TcpProxy } from '../harness/tcp-proxy.ts';

// A bucket of the tests listens on a socket file. Each network namespace reaches it through its own loopback address.

export interface Relay {
  readonly url: string;
  /** The next connections that carry more than `bytes` are cut. */
  cut(count: number, bytes: number): void;
  close(): void;
}

/** In a namespace of `relayIn`. */
export const RELAY_URL = 'http://127.0.0.1:8333';

export async function relay(socket: string, port = 0): Promise<Relay> {
  let cuts = { count: 0, bytes: 0 };
  const proxy = new TcpProxy({ path: socket }, (near, connect) => {
    const far = connect();
    const end = () => [near, far].map((side) => side.destroy());
    let carried = 0;
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('error', end).pipe(to);
      from.on('data', ({ length }: Buffer) => {
        carried += length;
        if (cuts.count === 0 || carried <= cuts.bytes || near.destroyed) return;
        cuts.count -= 1;
        end();
      });
    }
  });
  await proxy.listen(port);
  return {
    url: `http://127.0.0.1:${proxy.port}`,
    cut: (count, bytes) => {
      cuts = { count, bytes };
    },
    close: () => proxy.stopListening(),
  };
}

/** Starts a relay in a named network namespace. Returns a function that ends it. */
export async function relayIn(namespace: string, socket: string): Promise<() => void> {
  const command = ['ip', 'netns', 'exec', namespace, process.execPath, import.meta.filename, socket];
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(child.stdout, 'data');
  return () => child.kill();
}

if (import.meta.main) console.log((await relay(process.argv[2] ?? '', Number(new URL(RELAY_URL).port))).url);

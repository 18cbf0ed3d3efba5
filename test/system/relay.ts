import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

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
  const server = createServer((near) => {
    const far = connect(socket);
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
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    cut: (count, bytes) => {
      cuts = { count, bytes };
    },
    close: () => server.close(),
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

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from './cluster.ts';
import { send } from './http.ts';
import { Program } from './script-process.ts';
import { waitUntil } from './wait-until.ts';

export const EXAMPLES = [
  { file: 'nginx.conf', program: 'nginx' },
  { file: 'haproxy.cfg', program: 'haproxy' },
  { file: 'haproxy-link-local.cfg', program: 'haproxy' },
] as const;
export const NETWORKS_EXAMPLE = { file: 'haproxy-networks.cfg', program: 'haproxy' } as const;
type Example = (typeof EXAMPLES)[number] | typeof NETWORKS_EXAMPLE;

export interface ExampleProxy {
  /** The port of its first listener. */
  readonly port: number;
  log(): string;
  stop(): Promise<void>;
}

/** Why this machine can't run the example; null if it can. */
export function findObstacle({ program }: Example): string | null {
  if (process.platform !== 'linux') return 'the clients need the loopback addresses of Linux';
  return spawnSync(program, ['-v']).status === 0 ? null : `${program} is not on the PATH`;
}

/** Runs a file of examples/proxies in front of the ports `nodes`. Only its addresses, namespaces and paths are replaced, before `edit`. */
export async function startProxy(
  { file, program }: Example,
  cluster: Cluster,
  nodes = cluster.ids.map((id) => cluster.node(id).ports.metadata),
  edit = (text: string) => text,
): Promise<ExampleProxy> {
  const listeners = await cluster.ports(2);
  const [port = 0] = listeners;
  const folder = cluster.scratch(program);
  let servers = 0;
  // Only root may create the default folders of nginx.
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (use) => `${use}_temp_path ${folder}/${use};`,
  );
  const text = readFileSync(new URL(`../../examples/proxies/${file}`, import.meta.url), 'utf8')
    .replace(
      /^( +server .*?)[\d.]+:\d+/gm,
      (_, start) => `${start}127.0.0.1:${nodes[servers++ % nodes.length]}`,
    )
    .replace(
      /^( +(?:listen|bind) )[\d.:]+(?: namespace \w+)?/gm,
      (_, start) => `${start}127.0.0.1:${listeners.shift()}`,
    )
    .replace(/^pid .*/m, `pid ${folder}/pid;`)
    .replace(/^http \{/m, `http { ${paths.join(' ')}`);
  const outside = text.match(/\d+(?:\.\d+){3}/g)?.find((address) => address !== '127.0.0.1');
  if (outside !== undefined) throw new Error(`${file}: ${outside} was not replaced by a loopback address`);
  writeFileSync(join(folder, file), edit(text));

  // After SIGKILL, the worker processes of nginx would keep running.
  const proxy = new Program(program, [program === 'nginx' ? '-c' : '-f', join(folder, file)], {
    killSignal: 'SIGTERM',
  });
  await waitUntil(async () => proxy.exit ?? send({ port, path: '/favicon.ico' }), `${program} to listen`);
  if (proxy.exit !== null) throw new Error(`${program} has ended: ${proxy.log}`);
  return { port, log: () => proxy.log, stop: async () => void (await proxy.end('SIGTERM')) };
}

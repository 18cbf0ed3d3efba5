import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reservePorts } from '../harness/ports.ts';
import { Program } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';

export interface Tinyproxy {
  /** `127.0.0.1:PORT`. The user is `metad`, and the password `hush`. */
  readonly host: string;
  /** The method and the target of each request so far. */
  requests(): string[];
  stop(): Promise<unknown>;
}

export async function startTinyproxy(folder: string): Promise<Tinyproxy> {
  await install('tinyproxy-bin');
  const [port] = await reservePorts(1);
  const config = join(folder, 'tinyproxy.conf');
  writeFileSync(config, `Listen 127.0.0.1\nPort ${port}\nBasicAuth metad hush\nLogLevel Info\n`);
  const proxy = new Program('setpriv', ['--pdeathsig', 'KILL', 'tinyproxy', '-d', '-c', config]);
  await waitUntil(() => proxy.log.includes('Accepting connections'), 'tinyproxy');
  return {
    host: `127.0.0.1:${port}`,
    requests: () => proxy.log.match(/(?<=Request \(file descriptor \d+\): )\S+ \S+/g) ?? [],
    stop: () => proxy.end('SIGKILL'),
  };
}

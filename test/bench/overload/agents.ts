import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { buildAgent } from '../../harness/agent.ts';
import { TcpProxy } from '../../harness/tcp-proxy.ts';
import { end, start } from '../processes.mjs';

const RESOURCE = '[template]\nprefix = "/self"\nkeys = ["/hosts"]\nsrc = "count.tmpl"\n';

export interface Agents extends AsyncDisposable {
  /** Starts the agent of a client. The result tells whether the agent has written a file for this many entries. */
  start(address: string): Promise<(entries: number) => boolean>;
}

/** Prepares metad-agent processes that each write the number of entries in `/self/hosts` to a file. */
export async function buildAgents(dir: string, port: number): Promise<Agents> {
  const program = await buildAgent();
  const [children, relays]: [ChildProcess[], TcpProxy[]] = [[], []];
  return {
    async start(address) {
      const home = join(dir, address);
      const file = join(home, 'count');
      for (const folder of ['conf.d', 'templates']) mkdirSync(join(home, folder), { recursive: true });
      writeFileSync(join(home, 'templates/count.tmpl'), '{{len (lsdir "/hosts")}}');
      writeFileSync(join(home, 'conf.d/count.toml'), `${RESOURCE}dest = "${file}"\n`);
      const relay = await startRelay(address, port);
      relays.push(relay);
      const node = `127.0.0.1:${relay.port}`;
      children.push(
        start(program, ['-watch', '-node', node, '-confdir', home, '-state-dir', join(home, 'state')]),
      );
      return (entries) => existsSync(file) && readFileSync(file, 'utf8') === String(entries);
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(children.map((child) => end(child, 'SIGKILL')));
      for (const relay of relays) relay.stopListening();
    },
  };
}

/** An agent cannot choose its source address, so it connects through a TCP relay that has the client's address. */
function startRelay(localAddress: string, port: number): Promise<TcpProxy> {
  return new TcpProxy({ port, localAddress, noDelay: true }, (agent, connect) => {
    const node = connect();
    pipeline(agent, node, agent, () => node.destroy());
  }).listen();
}

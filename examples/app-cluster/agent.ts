// Runs metad-agent as if it were on a machine of its own. member.ts and web.ts use it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';
import { MetadManageClient } from '@metad/metad-api/client';

const ROOT = join(import.meta.dirname, '../..');
const {
  MANAGE = 'http://127.0.0.1:9611,http://127.0.0.1:9612,http://127.0.0.1:9613',
  METADATA_PORTS = '8080,8081,8082',
  AGENT = join(ROOT, 'dist/metad-agent'),
  MEMBERS_DIR = join(ROOT, '.metad/members'),
} = process.env;

/** The number of this member. */
export const number = Number(process.argv[2]);
const ports = METADATA_PORTS.split(',').map(Number);
const isUpTo = (max: number) => (n: number) => Number.isInteger(n) && n >= 1 && n <= max;
if (process.argv.length !== 3 || !isUpTo(254)(number)) quit('pass the NUMBER of the member, from 1 to 254');
if (!ports.every(isUpTo(65_535))) quit('METADATA_PORTS must be port numbers, separated by commas');
if (!existsSync(AGENT)) quit(`${AGENT} does not exist. README.md shows how to build the agent.`);

export const manage = new MetadManageClient({ endpoints: MANAGE.split(','), timeoutMs: 15_000 });

const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());

export function folderOf(name: string): string {
  return resolve(MEMBERS_DIR, name);
}

/** Returns when the agent has ended. A signal to this process stops the agent. */
export async function runAgent(name: string, ip: string, flags: readonly string[]): Promise<void> {
  const cwd = folderOf(name);
  mkdirSync(cwd, { recursive: true });
  const relays = await Promise.all(ports.map((port) => relayTo(port, ip)));
  if (stop.signal.aborted) return;
  const all = ['--watch', '--state-dir', 'state', ...relays.flatMap((one) => ['--node', one]), ...flags];
  const agent = spawn(resolve(AGENT), all, { cwd, stdio: ['ignore', 'inherit', 'pipe'] });
  writeFileSync(join(cwd, 'agent.pid'), `${agent.pid}\n`);
  stop.signal.addEventListener('abort', () => agent.kill());
  createInterface(agent.stderr).on('line', (line) => console.log(`${name}: ${line}`));
  const [exitCode] = await once(agent, 'close');
  if (!stop.signal.aborted) process.exitCode = exitCode ?? 1;
}

/**
 * A node identifies a client by its source address, and all agents on this machine would have 127.0.0.1. The relay
 * connects from the member's address instead. A member on a machine of its own does not need one.
 */
async function relayTo(port: number, ip: string): Promise<string> {
  const relay = createServer((agent) => {
    // After an error, both connections are closed, and the agent tries another node.
    pipeline(agent, connect({ host: '127.0.0.1', port, localAddress: ip }), agent, () => undefined);
  });
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${(relay.address() as AddressInfo).port}`;
}

export function report(name: string, error: unknown): void {
  console.error(`${name}: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}

function quit(message: string): never {
  console.error(message);
  process.exit(2);
}

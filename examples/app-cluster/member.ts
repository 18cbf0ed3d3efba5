// One member of an application cluster. It joins, runs metad-agent until it is stopped, and leaves. README.md explains it.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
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
const HOSTS = '/clusters/db/hosts';

const number = Number(process.argv[2]);
const ports = METADATA_PORTS.split(',').map(Number);
const isUpTo = (max: number) => (n: number) => Number.isInteger(n) && n >= 1 && n <= max;
if (process.argv.length !== 3 || !isUpTo(254)(number)) quit('usage: member.ts NUMBER (from 1 to 254)', 2);
if (!ports.every(isUpTo(65_535))) quit('METADATA_PORTS must be port numbers, separated by commas', 2);
if (!existsSync(AGENT)) quit(`${AGENT} does not exist. README.md shows how to build the agent.`, 2);

const name = `db-${number}`;
const ip = `127.0.1.${number}`;
const entry = `${HOSTS}/${name}`;
const manage = new MetadManageClient({ endpoints: MANAGE.split(','), timeoutMs: 15_000 });

/** The entry and the host are one write, so the peers never list a member that cannot read its own configuration. */
async function joinCluster(): Promise<void> {
  const host = {
    addresses: [ip],
    mapping: { hosts: HOSTS, host: entry },
    rules: [
      { path: HOSTS, mode: 1 },
      { path: `${HOSTS}/*/token`, mode: 0 },
      { path: `${entry}/token`, mode: 1 },
    ],
  };
  await manage.batch({
    do: [
      { put: `/v1/data${entry}`, value: { name, ip, port: '7000', token: randomBytes(8).toString('hex') } },
      { put: `/v1/hosts/${name}`, value: host },
    ],
  });
}

async function leaveCluster(): Promise<void> {
  await manage.batch({ do: [{ delete: `/v1/hosts/${name}` }, { delete: `/v1/data${entry}` }] });
}

/** Returns when the agent has ended. */
async function runAgent(signal: AbortSignal): Promise<void> {
  const folder = join(MEMBERS_DIR, name);
  mkdirSync(folder, { recursive: true });
  const nodes = (await Promise.all(ports.map(relayTo))).flatMap((address) => ['--node', address]);
  if (signal.aborted) return;
  const flags = ['--watch', '--confdir', import.meta.dirname, '--state-dir', 'state', ...nodes];
  const agent = spawn(resolve(AGENT), flags, { cwd: folder, stdio: ['ignore', 'inherit', 'pipe'] });
  signal.addEventListener('abort', () => agent.kill());
  createInterface(agent.stderr).on('line', (line) => console.log(`${name}: ${line}`));
  const [exitCode] = await once(agent, 'close');
  if (!signal.aborted) process.exitCode = exitCode ?? 1;
}

/**
 * A node identifies a client by its source address, and all agents on this machine would have 127.0.0.1. The relay
 * connects from the member's address instead. A member on a machine of its own does not need one.
 */
async function relayTo(port: number): Promise<string> {
  const relay = createServer((agent) => {
    // After an error, both connections are closed, and the agent tries another node.
    pipeline(agent, connect({ host: '127.0.0.1', port, localAddress: ip }), agent, () => undefined);
  });
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${(relay.address() as AddressInfo).port}`;
}

function report(error: unknown): void {
  console.error(`${name}: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}

function quit(message: string, exitCode: number): never {
  console.error(message);
  process.exit(exitCode);
}

const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
try {
  await joinCluster();
  console.log(`${name} has joined as ${ip}`);
  await runAgent(stop.signal).catch(report);
  await leaveCluster();
  console.log(`${name} has left`);
} catch (error) {
  report(error);
} finally {
  manage.close();
}

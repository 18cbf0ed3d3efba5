// Measures the resident memory of one node, for docs/operations/sizing.md. Needs Linux, and `npm run setup`.
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { MetadManageClient } from '@metad/metad-api/client';
import { send } from '../harness/http.ts';
import { NodeSet } from '../harness/node-set.ts';
import { waitUntil } from '../harness/wait-until.ts';

const VALUES_PER_HOST = 20;
const VALUE_BYTES = 100;
const HOSTS_PER_WRITE = 100;
const LONG_POLLS = 10_000;
/** Fewer than the listen backlog. */
const CONNECTIONS_AT_ONCE = 250;

const nodes = new NodeSet();
const { ports } = await nodes.add(1);
const manage = new MetadManageClient({ endpoints: [`http://127.0.0.1:${ports.manage}`] });
const sockets: Socket[] = [];
let hosts = 0;

function addressOf(host: number): string {
  return `10.${host >> 16}.${(host >> 8) & 255}.${host & 255}`;
}

async function metric(name: string): Promise<number> {
  const { text } = await send({ port: ports.manage, path: '/metrics' });
  return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(text)?.[1]);
}

async function report(step: string): Promise<void> {
  const status = readFileSync(`/proc/${nodes.process(1).pid}/status`, 'utf8');
  const mib = (field: string): number =>
    Math.round(Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024);
  const state = Math.round((await metric('metad_state_bytes')) / 1024 ** 2);
  console.log(`${step}: state ${state} MiB, RSS ${mib('VmRSS')} MiB, peak RSS ${mib('VmHWM')} MiB`);
}

async function growTo(total: number): Promise<void> {
  const values = Object.fromEntries(
    Array.from({ length: VALUES_PER_HOST }, (_, index) => [`key-${index}`, 'x'.repeat(VALUE_BYTES)]),
  );
  for (; hosts < total; hosts += HOSTS_PER_WRITE) {
    const ids = Array.from({ length: HOSTS_PER_WRITE }, (_, index) => hosts + index);
    await manage.data.merge('/nodes', Object.fromEntries(ids.map((id) => [`host-${id}`, values])));
    const mappings = ids.map((id) => [addressOf(id), { node: `/nodes/host-${id}` }]);
    await manage.mapping.merge('/', Object.fromEntries(mappings));
  }
}

async function openLongPolls(): Promise<void> {
  for (let host = 0; host < LONG_POLLS; host++) {
    const socket = connect(ports.metadata, '127.0.0.1');
    const headers = `Host: metad\r\nX-Forwarded-For: ${addressOf(host)}\r\n`;
    socket.write(`GET /self?wait=true&timeout=600 HTTP/1.1\r\n${headers}\r\n`);
    if (sockets.push(socket) % CONNECTIONS_AT_ONCE !== 0) continue;
    await waitUntil(
      async () => (await metric('metad_waiters')) === sockets.length,
      `${sockets.length} long polls; they need a ulimit -n of 16,000`,
    );
  }
}

try {
  await nodes.start(1);
  await report('empty');
  for (const total of [1000, 10_000, 100_000]) {
    await growTo(total);
    await report(`${total} hosts written`);
  }
  await nodes.process(1).end('SIGTERM');
  await nodes.start(1);
  await report('restarted');
  await openLongPolls();
  await report(`${LONG_POLLS} long polls open`);
} finally {
  for (const socket of sockets) socket.destroy();
  manage.close();
  await nodes.close();
}

// Compares the presence of a group with leases in etcd, on three nodes each: node test/bench/presence.ts [GUESTS] [SERVERS] [TTL]
// Each guest renews three times in its time to live, which is 15 s by default. The figure is the CPU time of all three nodes.

import { mkdtempSync, rmSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilHighestLevel } from '../faults/feature-level.ts';
import { Cluster } from '../harness/cluster.ts';
import { CpuClock } from './cpu-clock.ts';
import { etcdVersion, startEtcd } from './etcd.mjs';

const GUESTS = Number(process.argv[2] ?? 10_000);
const SERVERS = (process.argv[3] ?? 'metad,etcd').split(',');
/** Each guest has its own connection, as far as the usual limit of open files allows. */
const CONNECTIONS = Math.min(GUESTS, 10_000);
const TTL_SECONDS = Number(process.argv[4] ?? 15);
const INTERVAL_MS = (TTL_SECONDS * 1000) / 3;
const WARM_UP_ROUNDS = 3;
const ROUNDS = 3;
const HOSTS_PER_BATCH = 500;

interface Subject {
  readonly name: string;
  readonly pids: readonly (number | undefined)[];
  /** Sends the guest's renewal. The first one also connects. */
  readonly renew: (guest: number) => void;
  readonly countPresent: () => Promise<number>;
}

let confirmed = 0;

/** A failure shows in the number of confirmed renewals. */
const ignore = () => undefined;

const addressOf = (first: number, n: number) => `${first}.${1 + (n >> 16)}.${(n >> 8) & 255}.${n & 255}`;

async function renewAll({ renew }: Subject, rounds: number): Promise<void> {
  const startedAt = performance.now();
  for (let sent = 0; sent < rounds * GUESTS; sent += 1) {
    const waitMs = startedAt + (sent * INTERVAL_MS) / GUESTS - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    renew(sent % GUESTS);
  }
}

async function measure(subject: Subject): Promise<void> {
  await renewAll(subject, WARM_UP_ROUNDS);
  const clocks = subject.pids.map((pid) => new CpuClock({ pid }));
  const cpuMs = () => clocks.reduce((sum, clock) => sum + clock.ms(), 0);
  const [before, startedAt] = [cpuMs(), performance.now()];
  confirmed = 0;
  await renewAll(subject, ROUNDS);
  const [usedMs, elapsedMs, renewals] = [cpuMs() - before, performance.now() - startedAt, confirmed];
  console.log(
    `${subject.name}: ${((usedMs / elapsedMs) * 100).toFixed(1)} % of a core, ${((usedMs / renewals) * 1000).toFixed(0)} µs per renewal,`,
    `${renewals} of ${ROUNDS * GUESTS} renewals confirmed, ${await subject.countPresent()} of ${GUESTS} guests present`,
  );
}

async function measureMetad(): Promise<void> {
  const cluster = new Cluster();
  const sockets: ReturnType<typeof connect>[] = [];
  try {
    await cluster.form(3);
    await untilHighestLevel(cluster);
    const manage = cluster.client();
    const leader = await cluster.leader();
    await manage.profiles.put('shop', {});
    for (let first = 0; first < GUESTS; first += HOSTS_PER_BATCH) {
      const puts = Array.from({ length: Math.min(HOSTS_PER_BATCH, GUESTS - first) }, (_, i) => ({
        put: `/v1/hosts/web-${first + i}`,
        value: { addresses: [addressOf(10, first + i)], profiles: ['shop'] },
      }));
      const { status, text } = await cluster.manage(leader, 'POST', '/v1/batch', { do: puts });
      if (status !== 200) throw new Error(text);
    }
    await manage.data.merge('/_metad/groups/shop', { profile: 'shop', presence: '/live', ttl: TTL_SECONDS });
    const open = (n: number) => {
      const port = cluster.node(1 + (n % 3)).ports.metadata;
      return connect({ host: '127.0.0.1', port, localAddress: addressOf(127, n), noDelay: true })
        .on('data', (bytes) => {
          confirmed += bytes.toString().split('HTTP/1.1 200').length - 1;
        })
        .on('error', (error) => console.error(error.message));
    };
    await measure({
      name: 'metad',
      pids: cluster.ids.map((id) => cluster.process(id).pid),
      renew(guest) {
        const n = guest % CONNECTIONS;
        sockets[n] ??= open(n);
        sockets[n].write(
          `PUT /group/up HTTP/1.1\r\nHost: metad\r\nContent-Length: 0\r\nX-Forwarded-For: ${addressOf(10, guest)}\r\n\r\n`,
        );
      },
      async countPresent() {
        const { status, text } = await cluster.manage(leader, 'GET', '/v1/data/live');
        return status === 200 ? text.split('present since').length - 1 : 0;
      },
    });
    manage.close();
  } finally {
    for (const socket of sockets) socket.destroy();
    await cluster.close();
  }
}

/** A gRPC message whose only field is the first, with a number. */
function grpcMessage(value: bigint): Buffer {
  const bytes = [0x08];
  for (let rest = value; rest > 0n; rest >>= 7n) bytes.push(Number(rest & 127n) | (rest > 127n ? 128 : 0));
  return Buffer.from([0, 0, 0, 0, bytes.length, ...bytes]);
}

/** As etcd's own client does, each guest renews over one gRPC stream. */
async function measureEtcd(): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'metad-bench-'));
  const etcd = await startEtcd(folder);
  const sessions: ReturnType<typeof connectHttp2>[] = [];
  const renewals: (() => void)[] = [];
  const post = async (path: string, body: object) => {
    const url = `http://127.0.0.1:${etcd.leader.client}/v3/lease/${path}`;
    return Object(await (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).json());
  };
  const grant = async (guest: number) => {
    const message = grpcMessage(BigInt((await post('grant', { TTL: TTL_SECONDS })).ID));
    const n = guest % CONNECTIONS;
    sessions[n] ??= connectHttp2(`http://127.0.0.1:${etcd.members[n % 3]?.client}`).on('error', ignore);
    const stream = sessions[n].request({
      ':method': 'POST',
      ':path': '/etcdserverpb.Lease/LeaseKeepAlive',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('data', () => (confirmed += 1)).on('error', ignore);
    renewals[guest] = () => stream.write(message);
  };
  try {
    await measure({
      name: `${etcdVersion()}`.replace(' Version:', ''),
      pids: etcd.children.map(({ pid }) => pid),
      renew(guest) {
        if (renewals[guest] !== undefined) return renewals[guest]();
        renewals[guest] = ignore;
        void grant(guest);
      },
      countPresent: async () => (await post('leases', {})).leases?.length ?? 0,
    });
  } finally {
    for (const session of sessions) session.destroy();
    await etcd.stop();
    rmSync(folder, { recursive: true });
  }
}

if (SERVERS.includes('metad')) await measureMetad();
if (SERVERS.includes('etcd') && etcdVersion() !== null) await measureEtcd();

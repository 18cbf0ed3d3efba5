import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, expect, test } from 'vitest';
import { buildProgram, missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { causeFault, type Fault } from '../causes/faults.ts';
import { addBehind, PeerNetwork } from '../causes/peer-network.ts';
import { SlowNodes } from '../causes/slow-nodes.ts';
import { untilHighestLevel } from '../feature-level.ts';
import { SHORT_LOG } from '../kill-loop.ts';
import { Totals } from '../load/totals.ts';
import { CHECKER_MODULE } from './checker.ts';

const FAULTS: readonly Fault[] = ['leader', 'cutLeader', 'pauseLeader'];
const ROUNDS = Number(process.env.LEASE_ROUNDS ?? 1);
const TTL_MS = 1000;

/** leases/main.go defines the meaning of these fields. Times are in microseconds. */
interface Operation {
  readonly kind: 'acquire' | 'renew' | 'release' | 'withdraw' | 'write' | 'read';
  readonly status: 'ok' | 'lost' | 'unknown';
  readonly call: number;
  readonly return: number;
  readonly token: number;
  readonly waiter: string;
  readonly validUntil: number;
  readonly value: string;
}

const [cluster, network] = [useCluster(), new PeerNetwork()];
afterAll(() => network.close());

const now = () => Math.round(performance.now() * 1000);

/** Sends one request to a random node. Returns null if it has no effect that the model needs to know. */
async function perform(
  kind: Operation['kind'],
  { token, waiter }: Pick<Operation, 'token' | 'waiter'>,
  random: Random,
): Promise<Operation | null> {
  const call = now();
  const value = `${token} at ${call}`;
  const request = {
    acquire: {
      method: 'POST',
      path: '/v1/leases/l',
      body: JSON.stringify({ ttl: TTL_MS / 1000, wait: 0.3 }),
    },
    renew: { method: 'PUT', path: `/v1/leases/l?token=${token}` },
    release: { method: 'DELETE', path: `/v1/leases/l?token=${token}` },
    withdraw: { method: 'DELETE', path: `/v1/leases/l?waiter=${waiter}` },
    write: { method: 'PUT', path: '/v1/data/v', body: JSON.stringify(value) },
    read: { method: 'GET', path: '/v1/data/v' },
  }[kind];
  const headers = {
    Accept: 'application/json',
    ...(kind === 'acquire' && waiter !== '' && { 'Idempotency-Key': waiter, 'X-Metad-Queue': 'stay' }),
    ...(kind === 'write' && { 'X-Metad-If-Lease': `${token}/l` }),
  };
  const { ports } = cluster.node(random.pick(cluster.ids) ?? 1);
  const reply = await send({ ...request, port: ports.manage, headers, timeoutMs: 2000 }).catch((error) =>
    error.code === 'ECONNREFUSED' ? 'refused' : null,
  );
  const common = { kind, token, waiter, value, call, return: now(), validUntil: call + TTL_MS * 1000 };
  if (reply === 'refused' || reply?.status === 503) return null;
  if (reply?.status !== 200) {
    if (kind === 'acquire' || kind === 'read') return null;
    if (reply?.status === 412) return { ...common, status: 'lost' };
    return kind === 'renew' ? null : { ...common, status: 'unknown' };
  }
  if (kind === 'read') return { ...common, status: 'ok', value: String(json(reply)) };
  if (kind !== 'acquire') return { ...common, status: 'ok' };
  const lease = json(reply) as { token: number; validFor: number };
  return { ...common, status: 'ok', token: lease.token, validUntil: call + Math.round(lease.validFor * 1e6) };
}

test(`Porcupine accepts a history of leases and fenced writes (seed ${SEED})`, {
  ...skipFor(missingGo),
  timeout: 300_000,
}, async () => {
  const checker = await buildProgram('porcupine-leases', './leases', CHECKER_MODULE);
  const check = (operations: readonly Operation[]) => {
    const file = join(cluster.scratch('porcupine'), 'history.json');
    writeFileSync(file, JSON.stringify(operations));
    return execFileSync(checker, [file], { encoding: 'utf8' }).trim();
  };
  await addBehind(cluster, network, ...SHORT_LOG);
  await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  await untilHighestLevel(cluster);
  const random = new Random(SEED);
  const history: Operation[] = [];
  let isOver = false;
  // These clients keep using a token after they have lost the lease, as a paused process would.
  // A renewal after their deadline resumes the lease. Half of them stay in the queue between requests, or withdraw.
  const runClient = async (_: unknown, client: number) => {
    const newWaiter = () => (client % 2 === 0 ? randomUUID() : '');
    for (let [token, waiter] = [0, newWaiter()]; !isOver; await sleep(random.below(40))) {
      const kinds = [
        'acquire',
        'acquire',
        'renew',
        'write',
        'write',
        'write',
        'read',
        'read',
        'release',
      ] as const;
      const kind = (token > 0 && random.pick(kinds)) || 'acquire';
      const operation = await perform(kind, { token, waiter }, random);
      if (operation !== null) history.push(operation);
      token = operation?.token ?? token;
      const withdraws = kind === 'acquire' && waiter !== '' && random.chance(0.3);
      const withdrawal = withdraws ? await perform('withdraw', { token, waiter }, random) : null;
      if (withdrawal !== null) history.push(withdrawal);
      if (withdraws || (kind === 'acquire' && (operation !== null || random.chance(0.1))))
        waiter = newWaiter();
      if (random.chance(0.02)) await sleep(TTL_MS * 1.2);
    }
  };
  const having = (kind: string, status: string) =>
    history.filter((one) => one.kind === kind && one.status === status);
  const progress = () => {
    const before = having('write', 'ok').length;
    return waitUntil(() => having('write', 'ok').length > before + 3, 'more fenced writes');
  };
  const clients = Array.from({ length: 4 }, runClient);
  const options = {
    cluster,
    network,
    slow: new SlowNodes(cluster, network),
    random,
    tally: new Totals(),
    maxFaultMs: 3000,
  };
  try {
    for (const fault of Array.from({ length: ROUNDS }, () => random.shuffled(FAULTS)).flat()) {
      await progress();
      await causeFault(fault, options);
      for (const id of cluster.ids) await cluster.ready(id);
    }
    await progress();
    await waitUntil(() => having('write', 'lost').length > 0, 'a write of a former holder');
    await waitUntil(() => having('withdraw', 'ok').length > 0, 'a withdrawal');
  } finally {
    isOver = true;
    await Promise.all(clients);
  }
  expect(check(history)).toBe('Ok');
  console.info(`${history.length} operations, ${having('acquire', 'ok').length} acquisitions`);

  const [first, second] = having('acquire', 'ok').toSorted((a, b) => a.token - b.token);
  const late = {
    ...(first as Operation),
    kind: 'write',
    call: (second?.return ?? 0) + 1,
    return: now(),
  } as const;
  expect(check([first as Operation, second as Operation, late])).toBe('Illegal');
});

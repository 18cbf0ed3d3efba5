import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../harness/cluster.ts';
import { send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import type { Address } from './oracle.ts';

const MAX_LEASE_MS = 100;
const WAYS = ['takeover', 'remove and add', 'release and bind'] as const;

/** What the writers and the guests of a test share. */
export interface Run {
  readonly cluster: Cluster;
  readonly signal: AbortSignal;
  /** Writers avoid this node. Guests don't. */
  cutOff: number | null;
  count(what: string): void;
}

/** Repeats a write until it is acknowledged. Returns the version at which it was applied. */
export async function write(run: Run, method: string, path: string, document?: object): Promise<number> {
  const request = {
    method,
    path,
    headers: { 'Idempotency-Key': randomUUID() },
    body: JSON.stringify(document),
  };
  const reply = await waitUntil(async () => {
    const ids = run.cluster.runningIds.filter((id) => id !== run.cutOff);
    const attempt = await send({
      ...request,
      port: run.cluster.node(ids[randomInt(ids.length)] ?? 0).ports.manage,
    });
    return attempt.status <= 500 && attempt;
  }, `${method} ${path}`);
  if (reply.status !== 200) throw new Error(`${method} ${path}: ${reply.status} ${reply.text}`);
  return versionOf(reply);
}

/** Gives an address one owner after another, in each of the three ways, until the run ends. */
export async function changeOwners(run: Run, { ip, network, needsToken, handovers }: Address): Promise<void> {
  const client = `${ip}@${network}`;
  const handOver = async (secret: string | null, method: string, path: string, document?: object) => {
    const sentAt = performance.now();
    const version = await write(run, method, path, document);
    handovers.push({ secret, version, sentAt, ackedAt: performance.now() });
  };
  // Two names take turns, so each name has many lives. A host that loses the address stays until its next turn.
  let [owner, other] = [`/v1/hosts/a-${network}-${ip}`, `/v1/hosts/b-${network}-${ip}`];
  for (let turn = 0; !run.signal.aborted; turn += 1) {
    const way = WAYS[turn % WAYS.length] ?? 'takeover';
    const secret = `secret-${network}-${ip}-${turn}`;
    const host = {
      addresses: [client],
      networks: [network],
      data: { secret },
      cloudInit: { 'user-data': secret },
      session: needsToken ? 'required' : null,
    };
    if (way === 'remove and add') {
      await handOver(null, 'DELETE', owner);
      await handOver(secret, 'PUT', owner, host);
    } else {
      if (way === 'takeover') await handOver(secret, 'PUT', other, { ...host, takeOver: true });
      else {
        await write(run, 'PUT', other, { ...host, addresses: [] });
        await handOver(null, 'DELETE', `${owner}/addresses/${client}`);
        await handOver(secret, 'PUT', `${other}/addresses/${client}`);
      }
      [owner, other] = [other, owner];
    }
    run.count(way);
    run.count('new owners');
    await sleep(randomInt(MAX_LEASE_MS));
  }
}

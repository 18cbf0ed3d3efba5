import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { addressOf } from '../../../examples/learner-capacity/fleet.ts';
import { BOOT_FILE, serverAt, slowNodesIn } from '../../faults/slow/observations.ts';
import { addGateways, buildFleet, GuestFleet, macOf, registerGuests } from '../../harness/guest-fleet.ts';
import type { Request } from '../../harness/http.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { etcdVersion } from '../etcd.mjs';
import { etcd, metad, type Node } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { untilCalm } from '../fleet/gateway-site.ts';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';
import { Sampler } from '../slow/sampler.ts';
import { type SlowCluster, type SlowFault, startSlowCluster } from '../slow/slow-cluster.ts';

const FAULTS: Record<string, SlowFault> = {
  'fsync-200ms': { syncMs: 200 },
  'fsync-800ms': { syncMs: 800 },
  'fsync-3s': { syncMs: 3000 },
  'delay-400ms': { link: { delayMs: 400 } },
  stopped: { isStarved: true },
};
const CASES = Object.fromEntries(
  ['leader', 'follower'].flatMap((role) =>
    Object.entries(FAULTS).map(([name, fault]) => [`${role}-${name}`, { role, fault }]),
  ),
);

const WARM_UP_MS = 3000;
/** Each median is taken over this time: just before the fault, and from `RECOVERY_MS` after it. */
const WINDOW_MS = 5000;
const RECOVERY_MS = 15_000;
const FAULT_MS = 30_000;
/** A request that takes longer has waited for the slow node, even if the relay then got its response from another node. */
const DETOUR_MS = 1000;
const HEALTH_PAUSE_MS = 1000;
const REQUESTS_PER_SECOND = 5;
/** Each reads one boot file a second. */
const GUESTS = 24;

/** Makes one of three nodes slow, and measures what the clients of the others, the guests and the operator see. */
export async function measureSlowNode({ dir, scale, only }: SuiteOptions): Promise<void> {
  console.log(
    `Median latency at the healthy nodes, before the fault and from ${(RECOVERY_MS * scale) / 1000} s after it. The goal is at most twice\n` +
      `the latency before, plus 20 ms, without a failed write. A read is a boot file, or a linearizable read of etcd.\n` +
      `${etcdVersion() ?? 'No etcd on the PATH'}.\n`,
  );
  const results = [];
  for (const [name, { role, fault }] of selected(CASES, only))
    results.push({ name, ...(await measureCase(join(dir, name), role, fault, scale)) });
  printTable(
    [
      'healthy nodes',
      'product',
      'write ms: before',
      'after',
      'failed',
      'read ms: before',
      'after',
      'failed',
      'new terms',
      'goal',
    ],
    results.flatMap(({ name, latencies }) => latencies.map((cells) => [name, ...cells])),
  );
  printTable(
    [
      'the slow node',
      'its guests before, %',
      'guests left, s',
      'failed reads of guests',
      'health reports it, s',
    ],
    results.map(({ name, reactions }) => [name, ...reactions]),
  );
}

async function measureCase(dir: string, role: string, fault: SlowFault, scale: number) {
  mkdirSync(dir, { recursive: true });
  const [tls, program] = [await writeManageCertificate(dir), await buildFleet()];
  await using other = etcdVersion() === null ? null : await startSlowCluster(etcd, join(dir, 'etcd'), fault);
  await using own = await startSlowCluster(metad, join(dir, 'metad'), fault, tls.flags);
  using relay = await startRelay(own, program, tls.ca);
  const boots: Request[] = [];
  for (let n = 0; n < GUESTS; n += 1) boots.push({ port: await relay.listen(macOf(n)), path: BOOT_FILE });

  const guests = new Sampler(GUESTS, boots);
  const ownClients = startClients('metad', own, role, {
    path: BOOT_FILE,
    headers: { 'X-Forwarded-For': addressOf(0) },
  });
  const range = { method: 'POST', path: '/v3/kv/range', body: JSON.stringify({ key: btoa('slow') }) };
  const clients = [ownClients, ...(other ? [startClients('etcd', other, role, range)] : [])];
  const slowServer = await serverAt(ownClients.slow.readPort);
  await sleep((WARM_UP_MS + WINDOW_MS) * scale);

  const faultAt = performance.now();
  const endAt = faultAt + FAULT_MS * scale;
  for (const { cluster, slow } of clients) cluster.slowDown(slow);
  const [reportedAt] = await Promise.all([
    untilReported(ownClients.slow, own.followers[1], endAt),
    sleep(FAULT_MS * scale),
  ]);
  const [latencies] = await Promise.all([
    Promise.all(clients.map((one) => stopClients(one, faultAt, scale))),
    guests.stop(),
  ]);

  const before = guests.samples.filter(({ sentAt }) => sentAt < faultAt);
  const isAtSlowNode = ({ server }: (typeof before)[number]): boolean => server === slowServer;
  const lastAt = Math.max(
    faultAt,
    ...guests.samples
      .filter((one) => isAtSlowNode(one) || !one.isOk || one.ms > DETOUR_MS)
      .map(({ sentAt }) => sentAt),
  );
  const seconds = (at: number | null): string => (at === null ? 'never' : digits((at - faultAt) / 1000, 1));
  const reactions = [
    digits((100 * before.filter(isAtSlowNode).length) / before.length, 0),
    seconds(lastAt < endAt - WINDOW_MS * scale ? lastAt : null),
    String(guests.failed),
    seconds(reportedAt),
  ];
  return { latencies, reactions };
}

async function startRelay({ nodes, leader }: SlowCluster, program: string, ca: string): Promise<GuestFleet> {
  const manage = leader.writePort;
  await registerGuests(manage, GUESTS);
  const relay = new GuestFleet(program, {
    nodes: nodes.map((node) => ({ manage: node.writePort, metadata: node.readPort })),
    keys: await addGateways(manage, 1),
    ca: readFileSync(ca, 'utf8'),
    guests: 0,
  });
  await untilCalm(relay);
  return relay;
}

function startClients(product: string, cluster: SlowCluster, role: string, read: Omit<Request, 'port'>) {
  const slow = role === 'leader' ? cluster.leader : cluster.followers[0];
  const healthy = cluster.nodes.filter((node) => node !== slow);
  const writes = new Sampler(
    REQUESTS_PER_SECOND,
    healthy.map((node) => node.write('slow')),
  );
  // With the same rate, every read would arrive together with a write.
  const reads = new Sampler(
    REQUESTS_PER_SECOND + 2,
    healthy.map((node) => ({ ...read, port: node.readPort })),
  );
  return { product, cluster, slow, writes, reads };
}

/** Returns a row of the first table. */
async function stopClients(
  { product, cluster, writes, reads }: ReturnType<typeof startClients>,
  faultAt: number,
  scale: number,
): Promise<string[]> {
  await Promise.all([writes.stop(), reads.stop()]);
  const results = [writes, reads].map((sampler) => {
    const medianFrom = (ms: number) =>
      sampler.medianMs(faultAt + ms * scale, faultAt + (ms + WINDOW_MS) * scale) ?? Number.NaN;
    return { before: medianFrom(-WINDOW_MS), after: medianFrom(RECOVERY_MS), failed: sampler.failed };
  });
  const isMet = writes.failed === 0 && results.every(({ before, after }) => after <= 2 * before + 20);
  return [
    product,
    ...results.flatMap(({ before, after, failed }) => [digits(before, 1), digits(after, 1), String(failed)]),
    String(await cluster.newTerms()),
    isMet ? 'met' : 'missed',
  ];
}

/** Returns the time at which `metadctl check health` has first reported the node as slow. */
async function untilReported(slow: Node, through: Node, endAt: number): Promise<number | null> {
  for (; performance.now() < endAt; await sleep(HEALTH_PAUSE_MS)) {
    const check = new ScriptProcess(METADCTL, [
      'check',
      'health',
      '--endpoints',
      `127.0.0.1:${through.writePort}`,
    ]);
    await check.exited;
    if (slowNodesIn(check.log).includes(Number(slow.id))) return performance.now();
  }
  return null;
}

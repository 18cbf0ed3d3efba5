import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FIRST_BOOTS } from '../../../packages/metad-api/test/support/cloud-init-requests.ts';
import { addGateways, buildFleet, GuestFleet, macOf, registerGuests } from '../../harness/guest-fleet.ts';
import { type Request, send } from '../../harness/http.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { median } from '../cells.mjs';
import { etcdVersion } from '../etcd.mjs';
import { etcd, metad } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { untilCalm } from '../fleet/gateway-site.ts';
import { digits, printTable } from '../report.mjs';
import { startSlowCluster } from '../slow/slow-cluster.ts';

const DISTANCE = { link: { delayMs: 150 } };

/** The median duration of each kind of request, in ms. */
type Costs = Map<string, number>;

/** Sends requests to a follower that is 300 ms from the other voters. A learner of etcd would refuse most of them. */
export async function measureRequests({ dir, passes }: SuiteOptions): Promise<void> {
  const byDefault = await metadCosts(join(dir, 'default'), passes, []);
  const shared = await metadCosts(join(dir, 'shared'), passes, ['--share_boot_barriers']);
  const other = etcdVersion() === null ? undefined : await etcdCosts(join(dir, 'etcd'), passes);
  printTable(
    ['at 300 ms from the leader, ms', 'metad', 'with share_boot_barriers', 'etcd'],
    [...byDefault.keys()].map((name) => [
      name,
      ...[byDefault, shared, other].map((costs) => digits(costs?.get(name), 0)),
    ]),
  );
}

async function metadCosts(dir: string, passes: number, flags: string[]): Promise<Costs> {
  mkdirSync(dir, { recursive: true });
  const [tls, program] = [await writeManageCertificate(dir), await buildFleet()];
  await using cluster = await startSlowCluster(metad, dir, DISTANCE, [...tls.flags, ...flags]);
  const [far] = cluster.followers;
  await registerGuests(far.writePort, 1);
  using relay = new GuestFleet(program, {
    nodes: [{ manage: far.writePort, metadata: far.readPort }],
    keys: await addGateways(far.writePort, 1),
    ca: readFileSync(tls.ca, 'utf8'),
    guests: 0,
    relay: { HasFixedNodes: true },
  });
  await untilCalm(relay);
  const port = await relay.listen(macOf(0));
  const read = (path: string) => bodyOf({ port, path });
  const boots = Object.entries(FIRST_BOOTS).map(([name, boot]) => [`first boot, ${name}`, () => boot(read)]);
  cluster.slowDown(far);
  return await costsOf(passes, {
    write: () => bodyOf(far.write('key')),
    'local read': () => read('/self'),
    'linearizable read': () => read('/self?consistency=linearizable'),
    'user-data': () => read('/latest/user-data'),
    ...Object.fromEntries(boots),
  });
}

async function etcdCosts(dir: string, passes: number): Promise<Costs> {
  await using cluster = await startSlowCluster(etcd, dir, DISTANCE);
  const [far] = cluster.followers;
  const read = (serializable: boolean) => {
    const body = JSON.stringify({ key: btoa('key'), serializable });
    return bodyOf({ port: far.readPort, method: 'POST', path: '/v3/kv/range', body });
  };
  cluster.slowDown(far);
  return await costsOf(passes, {
    write: () => bodyOf(far.write('key')),
    'local read': () => read(true),
    'linearizable read': () => read(false),
  });
}

async function costsOf(passes: number, requests: Record<string, () => Promise<unknown>>): Promise<Costs> {
  const costs: Costs = new Map();
  for (const [name, run] of Object.entries(requests)) {
    const durations: number[] = [];
    for (let pass = 0; pass < passes; pass++) {
      const startedAt = performance.now();
      await run();
      durations.push(performance.now() - startedAt);
    }
    costs.set(name, median(durations));
  }
  return costs;
}

async function bodyOf(request: Request): Promise<string> {
  const { status, text } = await send(request);
  // The host has no network configuration.
  const expected = request.path.endsWith('/network_data.json') ? 404 : 200;
  if (status !== expected) throw new Error(`${request.path} returned ${status}: ${text}`);
  return text;
}

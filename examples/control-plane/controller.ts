// One instance of a control plane. Only the instance that holds the lease acts. README.md explains it.

import { setTimeout as sleep } from 'node:timers/promises';
import { type HeldLease, MetadManageClient } from '@metad/metad-api/client';

const { MANAGE = 'http://127.0.0.1:9611,http://127.0.0.1:9612,http://127.0.0.1:9613', TTL_MS = '5000' } =
  process.env;
const name = process.argv[2] ?? `controller-${process.pid}`;
const manage = new MetadManageClient({ endpoints: MANAGE.split(','), author: name });

/** Makes the members apply each release that an operator requests, until the lease is lost. */
async function lead(lease: HeldLease): Promise<void> {
  const { signal } = lease;
  // The cluster refuses these writes once the lease has passed on, even if this process was frozen and has not noticed.
  const fenced = { ifLease: lease, signal };
  for await (const wanted of manage.data.watch('/control/shop/wanted', { signal })) {
    if (!wanted.found) continue;
    // The previous leader may have made this write already. Its members may still not have applied it, so wait anyway.
    const { version } = await manage.data.merge('/apps/shop', { release: wanted.value }, fenced);
    console.log(`${name} rolls out release ${wanted.value}`);
    const options = { path: '/apps/shop', applied: true, waitSeconds: 10, signal };
    let rollout = await manage.audience.rollout(version, options);
    while (!rollout.complete && !rollout.counts.failed)
      rollout = await manage.audience.rollout(version, options);
    const status = `release ${wanted.value} ${rollout.complete ? 'is applied' : 'has failed'}`;
    await manage.data.merge('/control/shop', { status }, fenced);
    console.log(`${name}: ${status}`);
  }
}

for (;;) {
  let lease: HeldLease | undefined;
  try {
    lease = await manage.leases.acquire('/control/shop', { ttlMs: Number(TTL_MS) });
    console.log(`${name} leads`);
    await lead(lease);
  } catch (error) {
    console.error(`${name}: ${error instanceof Error ? error.message : error}`);
  }
  // If the release fails too, the lease expires.
  await Promise.allSettled([lease?.release({ timeoutMs: 1000 })]);
  console.log(`${name} stands by`);
  await sleep(500);
}

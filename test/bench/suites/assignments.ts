import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AssignedNetwork } from '@metad/metad-api/client';
import { Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { median } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';

// One node and one gateway. Each new tenant has a running VM; the other networks have no devices. Times begin before the API call.
// Each tenant follows the last one at once, so it has just missed a heartbeat.

const NETWORKS = 4000;
const TENANTS_PER_PASS = 3;
const MAC = '52:54:00:00:00:01';

export async function measureAssignments({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const reason = whyNoHypervisor();
  if (reason !== null) return console.log(`${reason}\n`);
  mkdirSync(dir, { recursive: true });
  const hypervisor = await Hypervisor.start(dir, [], "--managed_bridges 'br,tn-*'");
  try {
    await hypervisor.startService('guard');
    await hypervisor.startService('run');
    const rows: string[][] = [];
    for (const count of [1, Math.ceil(NETWORKS * scale)]) {
      const tenants = Array.from({ length: passes * TENANTS_PER_PASS }, (_, i) => `t${rows.length}-${i}`);
      for (const name of tenants) {
        await hypervisor.put(`hosts/${name}`, { addresses: [], macs: [`${MAC}@${name}`], data: { name } });
        await hypervisor.run(
          `ip link add tn-${name} up type bridge; boot ${name} tn-${name} ${name} ${MAC} 10.0.0.1`,
        );
      }
      await assign(
        hypervisor,
        dir,
        Array.from({ length: count }, (_, i) => ({ network: `other-${i}`, bridge: 'br', vlan: i + 1 })),
      );
      const times = { 'the API says applied': [] as number[], 'its VM has its data': [] as number[] };
      for (const network of tenants) {
        const start = performance.now();
        await assign(hypervisor, dir, [{ network, bridge: `tn-${network}` }]);
        times['the API says applied'].push(performance.now() - start);
        await hypervisor.run(`test "$(ask ${network})" = ${network}`);
        times['its VM has its data'].push(performance.now() - start);
      }
      for (const [what, all] of Object.entries(times))
        rows.push([`beside ${count}: ${what}`, digits(median(all), 0), digits(Math.max(...all), 0)]);
    }
    printTable(['one more network', 'median ms', 'longest ms'], rows);
  } finally {
    await hypervisor.stop();
  }
}

async function assign(hypervisor: Hypervisor, dir: string, add: readonly AssignedNetwork[]): Promise<void> {
  const file = join(dir, 'change.json');
  const call = async (args: string) =>
    JSON.parse(await hypervisor.run(`curl -sS --fail-with-body -H 'Accept: application/json' ${args}`));
  writeFileSync(file, JSON.stringify({ gateways: 'all', add }));
  const { revision } = await call(`-X PATCH -d @${file} ${MANAGE}/v1/gateways`);
  await waitUntil(
    async () => (await call(`${MANAGE}/v1/gateway-status`)).gateways[0].assignment.applied >= revision,
    'the gateway',
  );
}

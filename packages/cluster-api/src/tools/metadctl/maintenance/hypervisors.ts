import type { GatewayStatus } from '@metad/metad-api/client';
import { reasonOf } from '../../../common/process/reason.ts';
import { printable, shellWord } from '../../shared/text.ts';
import { endpointOf } from '../bootstrap/node-settings.ts';
import { statusOf } from '../framework/command-error.ts';
import { votersOf } from '../setup/cluster-record.ts';
import type { KnownCluster } from './known-cluster.ts';

// What a change of the nodes means for the gateways.

type Gateway = Pick<GatewayStatus, 'name' | 'state' | 'release'>;

const MAX_NAMES = 20;

/** A node of release 0.6.0 knows only their names. */
export function listGateways(cluster: KnownCluster): Promise<readonly Gateway[]> {
  return cluster.withSession(async ({ client, signal }) => {
    try {
      return (await client.gateways.status({ signal })).gateways.filter(({ removed }) => !removed);
    } catch (error) {
      if (statusOf(error) !== 404) throw error;
      const names = new Set((await client.gateways.list({ signal })).map(({ name }) => name));
      return [...names].map((name) => ({ name, state: 'unknown' as const, release: null }));
    }
  });
}

export function namesOf(gateways: readonly Gateway[]): string {
  const more = gateways.length > MAX_NAMES ? ', and more in metadctl gateway list' : '';
  return (
    gateways
      .slice(0, MAX_NAMES)
      .map(({ name }) => printable(name))
      .join(', ') + more
  );
}

/** Prints the command that leads a gateway to the voters, and runs it for the gateway of `setup --bridge`. */
export async function tellHypervisors(introduction: string, cluster: KnownCluster): Promise<void> {
  const voters = votersOf(cluster.record);
  const endpoints = voters.map(endpointOf).join();
  for (const { address } of voters) {
    const machine = await cluster.machineAt(address);
    if (!machine.isLocal) continue;
    const use = `[ ! -e /etc/metad-gateway/gateway.yaml ] || metad-gateway use "${endpoints}"`;
    const output = await machine.run([use]).catch(reasonOf);
    if (output !== '') cluster.print(output);
  }
  cluster.print(`\n${introduction}\n  metad-gateway use ${shellWord(endpoints)}\n`);
}

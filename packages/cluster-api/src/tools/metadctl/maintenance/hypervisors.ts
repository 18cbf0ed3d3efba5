import type { GatewayStatus } from '@metad/metad-api/client';
import { printable, shellWord } from '../../shared/text.ts';
import { endpointOf } from '../bootstrap/node-settings.ts';
import { registerOwnGateway } from '../bootstrap/own-gateway.ts';
import { statusOf } from '../framework/command-error.ts';
import { votersOf } from '../setup/cluster-record.ts';
import type { KnownCluster } from './known-cluster.ts';

// What a change of the nodes means for the gateways.

type Gateway = Pick<GatewayStatus, 'name' | 'state' | 'release'>;

const MAX_NAMES = 20;

/** From a node of release 0.6.0, it gets only the names of the gateways, without their state and release. */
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

/**
 * Prints the command that points a gateway at the voters. If this machine is a voter with the gateway of
 * `setup --bridge`, it also runs the command here. `condition` continues the words "On each hypervisor".
 */
export async function tellHypervisors(condition: string, cluster: KnownCluster): Promise<void> {
  const voters = votersOf(cluster.record);
  const endpoints = voters.map(endpointOf).join();
  let others = '';
  for (const { address } of voters) {
    const machine = await cluster.machineAt(address);
    if (!machine.isLocal || !(await machine.test('[ -e /etc/metad-gateway/gateway.yaml ]'))) continue;
    const step = registerOwnGateway(cluster).then(() => machine.run([`metad-gateway use "${endpoints}"`]));
    if (await cluster.attempt(step, 'the gateway of this machine serves no VM; see metad-gateway status'))
      others = 'other ';
  }
  cluster.print(
    `\nOn each ${others}hypervisor${condition}, run now:\n  metad-gateway use ${shellWord(endpoints)}\n`,
  );
}

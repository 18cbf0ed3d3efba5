import { setTimeout as sleep } from 'node:timers/promises';
import type { GatewayStatus } from '@metad/metad-api/client';
import { printable, shellWord } from '../../../operator-shared/src/text.ts';
import { type RecordedNode, votersOf } from '../access/cluster-record.ts';
import { conflict } from '../framework/command-error.ts';
import { endpointOf } from '../setup/node-settings.ts';
import { registerOwnGateway } from '../setup/own-gateway.ts';
import type { KnownCluster } from './known-cluster.ts';

// What a change of the nodes means for the gateways.

type Gateway = Pick<GatewayStatus, 'name' | 'state' | 'release'>;

const MAX_NAMES = 20;
/** Twice the longest time between two probes of a gateway. It learns new addresses only from a node that it knows. */
const LEARN_MS = 10_000;
/** Then a gateway needs up to 5 s to fail, calls a member unreachable after 20 s, and says so with its next probe. */
const REPORT_MS = LEARN_MS + 30_000;

export function listGateways(cluster: KnownCluster): Promise<readonly Gateway[]> {
  return cluster.withSession(async ({ client, signal }) => {
    const { gateways } = await client.gateways.status({ signal });
    return gateways.filter(({ removed }) => !removed);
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

/** Throws a CommandError if a gateway reaches none of the `others`, and so would lose the cluster when `last` moves. */
export async function expectGatewaysAt(
  others: readonly RecordedNode[],
  last: RecordedNode,
  cluster: KnownCluster,
): Promise<void> {
  if (others.length === 0) return;
  const active = (await listGateways(cluster)).filter(({ state }) => ['up', 'unknown'].includes(state));
  if (active.length === 0) return;
  const waitMs = cluster.isForced ? LEARN_MS : REPORT_MS;
  cluster.print(
    `giving the gateways ${waitMs / 1000} s to reach the other voters, before node ${last.id} moves`,
  );
  await sleep(waitMs, undefined, { signal: cluster.signal });
  if (cluster.isForced) return;
  const cutOff: Gateway[] = [];
  await cluster.withSession(async ({ client, signal }) => {
    for (const gateway of active) {
      const { state, warnings } = await client.gateways.show(gateway.name, { signal });
      const isUnreachable = (node: RecordedNode) => warnings.some((text) => text.includes(endpointOf(node)));
      if (state === 'silent' || others.every(isUnreachable)) cutOff.push(gateway);
    }
  });
  if (cutOff.length > 0)
    throw conflict(
      `node ${last.id} was not moved, because these gateways cannot reach any other voter: ${namesOf(cutOff)}. ` +
        `Allow their hypervisors to connect to ${others.map(endpointOf).join(', ')}, and run this command again. To move the node anyway and leave their VMs without metadata, pass --force`,
    );
}

/** Where the operator must run `metad-gateway use`. `others` is printed if this machine's gateway is already switched. */
const INSTRUCTIONS = {
  gatewaysFollow: {
    all: 'On each hypervisor that was off, or whose gateway uses fixed_nodes, run now:',
    others: 'On each other hypervisor that was off, or whose gateway uses fixed_nodes, run now:',
  },
  gatewaysCutOff: {
    all: 'On each hypervisor, run now:',
    others: 'On each other hypervisor, run now:',
  },
  restored: {
    all: 'If all voters have new addresses, run this now on each hypervisor:',
    others: 'If all voters have new addresses, run this now on all other hypervisors:',
  },
};

/**
 * Prints the command that points a gateway at the voters. If this machine is a voter with the gateway of
 * `setup --bridge`, it also runs the command here. `isForced` skips the command's check that a node accepts the gateway.
 */
export async function tellHypervisors(
  situation: keyof typeof INSTRUCTIONS,
  cluster: KnownCluster,
  { isForced = false } = {},
): Promise<void> {
  const force = isForced ? ' --force' : '';
  const voters = votersOf(cluster.record);
  const endpoints = voters.map(endpointOf).join();
  let instruction = INSTRUCTIONS[situation].all;
  for (const { address } of voters) {
    const machine = await cluster.machineAt(address);
    if (!machine.isLocal || !(await machine.test('[ -e /etc/metad-gateway/gateway.yaml ]'))) continue;
    const step = registerOwnGateway(cluster).then(() =>
      machine.run(`metad-gateway use "$NODES"${force}`, { NODES: endpoints }),
    );
    if (
      await cluster.attempt(
        step,
        'could not switch the gateway on this machine to the new nodes, so its VMs may get no metadata; see metad-gateway status',
      )
    )
      instruction = INSTRUCTIONS[situation].others;
  }
  cluster.print(`\n${instruction}\n  metad-gateway use ${shellWord(endpoints)}${force}\n`);
}

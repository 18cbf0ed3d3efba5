import { openLearnerKey } from '../../packages/cluster-api/src/invited-learners/learner-files.ts';
import type { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import type { PeerNetwork } from './causes/peer-network.ts';

/** Starts a new node, adds it as a learner and waits until it is ready. With `network`, it gets a proxy. */
export async function startLearner(
  cluster: Cluster,
  id: number,
  {
    flags = [],
    network,
    through = 1,
  }: { readonly flags?: readonly string[]; readonly network?: PeerNetwork; readonly through?: number } = {},
): Promise<void> {
  const node = await cluster.add(id, ...flags);
  const [port = node.ports.cluster] = network ? await cluster.ports(1) : [];
  await network?.route(id, port, node.ports.cluster);
  const addr = `127.0.0.1:${port}`;
  cluster.launch(id, '--standby', '--advertise_cluster', addr);
  await cluster.listening(id);
  await waitUntil(
    async () => 'Ok' in (await cluster.addLearner(through, id, addr)),
    `node ${id} as a learner`,
  );
  await cluster.ready(id);
}

/** Invites a learner and waits until it is ready. `network` knows it by `name`. It may pass on reports and requests for tokens. */
export async function startInvited(
  cluster: Cluster,
  name: number,
  { flags, network }: { readonly flags: readonly string[]; readonly network: PeerNetwork },
): Promise<void> {
  const { invitation } = await cluster.client([1]).cluster.invite({ reports: true, tokens: true });
  const { dataDir } = await cluster.addInvited(name, invitation, ...flags);
  openLearnerKey(dataDir);
  network.alias(cluster.idOf(name), name);
  await cluster.start(name);
}

/** Leaves out invited learners, which have no cluster port and take no writes. */
export function trustedIds(cluster: Cluster, ids: readonly number[] = cluster.ids): number[] {
  return ids.filter((id) => !cluster.node(id).isInvited);
}

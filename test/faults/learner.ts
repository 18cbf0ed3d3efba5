import type { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import type { PeerNetwork } from './causes/peer-network.ts';

/** Starts a new node, adds it as a learner and waits until it is ready. With `network`, it gets a proxy. */
export async function startLearner(
  cluster: Cluster,
  id: number,
  { flags = [], network }: { readonly flags?: readonly string[]; readonly network?: PeerNetwork } = {},
): Promise<void> {
  const node = await cluster.add(id, ...flags);
  const [port = node.ports.cluster] = network ? await cluster.ports(1) : [];
  await network?.route(id, port, node.ports.cluster);
  const addr = `127.0.0.1:${port}`;
  cluster.launch(id, '--standby', '--advertise_cluster', addr);
  await cluster.listening(id);
  await waitUntil(async () => 'Ok' in (await cluster.addLearner(1, id, addr)), `node ${id} as a learner`);
  await cluster.ready(id);
}

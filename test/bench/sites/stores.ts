import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { batchesOf, hostOf, nameOf, register, send } from '../../../examples/learner-capacity/fleet.ts';
import { reservePorts } from '../../harness/ports.ts';
import { until } from '../cells.mjs';
import { startNode, statusOf } from '../cluster.mjs';
import { etcdVersion } from '../etcd.mjs';
import { etcd, metad, type Node, type Product } from '../failover/products.ts';
import { urlOf } from '../fleet/servers.ts';
import { end, start } from '../processes.mjs';
import type { SlowCluster } from '../slow/slow-cluster.ts';
import type { Line } from './line.ts';

/** Disposing of a learner removes it from its cluster. */
export interface Learner extends AsyncDisposable {
  readonly addedAt: number;
  /** The port with `/metrics`. */
  readonly managePort: number;
}

/** The steps of a join that differ between metad and etcd. */
export interface Store {
  readonly name: string;
  readonly product: Product;
  /** With these flags and `compact`, a new learner needs a snapshot even if the log has few entries. */
  readonly snapshotFlags: readonly string[];
  /** Patterns for the names of metrics. */
  readonly metrics: Readonly<Record<'applied' | 'snapshots' | 'snapshotBytes', string>>;
  putRandom(leader: Node, key: string, bytes: number): Promise<void>;
  register(leader: Node, hosts: number): Promise<void>;
  compact(leader: Node): Promise<void>;
  addLearner(cluster: SlowCluster, dir: string, line: Line): Promise<Learner>;
}

/** The sum of the matching metrics, or 0 while the node does not respond. */
export async function metricAt(port: number, pattern: string): Promise<number> {
  const text = await fetch(`${urlOf(port)}/metrics`, { signal: AbortSignal.timeout(5000) })
    .then((response) => response.text())
    .catch(() => '');
  const lines = text.matchAll(new RegExp(`^(?:${pattern}) (\\S+)`, 'gm'));
  return [...lines].reduce((sum, [, value]) => sum + Number(value), 0);
}

let nextId = 4;

export const METAD: Store = {
  name: 'metad',
  product: metad,
  snapshotFlags: ['--snapshot_keep_entries', '0'],
  metrics: {
    applied: 'metad_raft_applied_index',
    snapshots: 'metad_snapshots_total{event="(?:sent|notSent)"}',
    snapshotBytes: 'metad_snapshot_bytes',
  },
  // Values are text. Compression can only reduce Base64 to the random bytes that it encodes.
  putRandom: (leader, key, bytes) =>
    send('PUT', `${urlOf(leader.writePort)}/v1/data/${key}`, randomBytes(bytes).toString('base64')),
  register: (leader, count) => register(urlOf(leader.writePort), { from: 0, count }),
  compact: (leader) => send('POST', `${urlOf(leader.peerPort)}/snapshot`, null),
  async addLearner({ leader, nodes, proxies }, dir, line) {
    const [metadata, manage = 0, cluster = 0] = await reservePorts(3);
    const id = nextId++;
    const node = { id, metadata, manage, cluster, dir: join(dir, `node-${id}`), child: null };
    const address = `127.0.0.1:${await proxies.route(cluster)}`;
    proxies.slowDown({ id: String(id), peerPort: cluster }, nodes, line.link);
    startNode(node, ['--standby', '--advertise_cluster', address]);
    await until(async () => (await statusOf(`${urlOf(manage)}/health`)) === 200, { what: 'a new node' });
    const addedAt = performance.now();
    await send('POST', `${urlOf(leader.peerPort)}/add-learner`, [id, address]);
    return {
      addedAt,
      managePort: manage,
      async [Symbol.asyncDispose]() {
        await end(node.child, 'SIGKILL');
        await send('POST', `${urlOf(leader.peerPort)}/remove-learner`, id);
      },
    };
  },
};

const ETCD_SNAPSHOT_ENTRIES = 100;
const ETCD_HOSTS_PER_TRANSACTION = 100;

interface AddedMember {
  readonly member: { readonly ID: string };
  readonly members: readonly { readonly name?: string; readonly peerURLs: readonly string[] }[];
}

const ETCD: Store = {
  name: 'etcd',
  product: etcd,
  snapshotFlags: [`--snapshot-count=${ETCD_SNAPSHOT_ENTRIES}`, '--snapshot-catchup-entries=10'],
  metrics: {
    applied: 'etcd_server_proposals_applied_total',
    snapshots: 'etcd_network_snapshot_send_(?:success|failures)\\S*',
    snapshotBytes: 'etcd_mvcc_db_total_size_in_bytes',
  },
  putRandom: (leader, key, bytes) =>
    send('POST', `${urlOf(leader.writePort)}/v3/kv/put`, {
      key: btoa(key),
      value: randomBytes(bytes).toString('base64'),
    }),
  async register(leader, count) {
    for (const numbers of batchesOf({ from: 0, count }, ETCD_HOSTS_PER_TRANSACTION)) {
      const success = numbers.map((n) => ({
        request_put: { key: btoa(nameOf(n)), value: btoa(JSON.stringify(hostOf(n))) },
      }));
      await send('POST', `${urlOf(leader.writePort)}/v3/kv/txn`, { success });
    }
  },
  async compact(leader) {
    for (let i = 0; i <= ETCD_SNAPSHOT_ENTRIES; i++) await this.putRandom(leader, 'filler', 1);
  },
  async addLearner({ leader, nodes, proxies }, dir, line) {
    const [client = 0, peerPort = 0] = await reservePorts(2);
    const [name, advertised] = [`m${nextId++}`, urlOf(await proxies.route(peerPort))];
    const api = `${urlOf(leader.writePort)}/v3/cluster/member`;
    // etcd refuses a new member until its peers have been connected for five seconds.
    const add = async () => {
      const body = JSON.stringify({ peerURLs: [advertised], isLearner: true });
      const response = await fetch(`${api}/add`, { method: 'POST', body });
      return response.ok && response.json();
    };
    const { member, members }: AddedMember = await until(add, { everyMs: 200, what: 'a new etcd member' });
    proxies.slowDown({ id: BigInt(member.ID).toString(16), peerPort }, nodes, line.link);
    const child: ChildProcess = start('etcd', [
      ...['--name', name, '--data-dir', join(dir, name), '--log-level', 'error'],
      ...['--listen-client-urls', urlOf(client), '--advertise-client-urls', urlOf(client)],
      ...['--listen-peer-urls', urlOf(peerPort), '--initial-advertise-peer-urls', advertised],
      ...['--initial-cluster', members.map((one) => `${one.name ?? name}=${one.peerURLs[0]}`).join(',')],
      ...['--initial-cluster-state', 'existing'],
    ]);
    return {
      addedAt: performance.now(),
      managePort: client,
      async [Symbol.asyncDispose]() {
        await end(child, 'SIGKILL');
        await send('POST', `${api}/remove`, { ID: member.ID });
      },
    };
  },
};

/** metad, and etcd if it is on the PATH. */
export function stores(): Store[] {
  return etcdVersion() === null ? [METAD] : [METAD, ETCD];
}

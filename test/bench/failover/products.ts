import type { ChildProcess } from 'node:child_process';
import { until } from '../cells.mjs';
import { startCluster, startNode, statusOf } from '../cluster.mjs';
import { startEtcd } from '../etcd.mjs';
import { start } from '../processes.mjs';
import type { Peer } from './proxies.ts';

const VALUE = 'x'.repeat(100);

export interface Write {
  readonly port: number;
  readonly method: string;
  readonly path: string;
  readonly body: string;
}

interface Status {
  readonly leader: string;
  readonly term: number;
  readonly applied: string;
}

/** A node of either product. */
export interface Node extends Peer {
  readonly healthUrl: string;
  /** The manage port and the metadata port of metad. For etcd, both are the client port. */
  readonly writePort: number;
  readonly readPort: number;
  child(): ChildProcess;
  /** Starts a new process with the node's data. */
  restart(): void;
  status(): Promise<Status>;
  write(key: string): Write;
}

interface StartOptions {
  /** Returns a command that runs the node with this peer port. */
  readonly wrapper?: (peerPort: number) => string[];
  readonly flags?: readonly string[];
}

/** Starts three nodes. `advertise` maps a peer port to the port that peers connect to. */
export type Product = (
  dir: string,
  advertise?: (port: number) => Promise<number>,
  options?: StartOptions,
) => Promise<Node[]>;

type MetadProcess = { id: number; manage: number; metadata: number; cluster: number; child: ChildProcess };
type EtcdProcess = { name: string; client: number; peer: number; child: ChildProcess };

/** `script` starts the previous release instead of this one. */
export const metadOf =
  (script?: string): Product =>
  async (dir, advertise, options) => {
    const { nodes } = await startCluster(dir, { ...options, advertise, script });
    return (nodes as unknown as MetadProcess[]).map((node) => ({
      id: String(node.id),
      peerPort: node.cluster,
      writePort: node.manage,
      readPort: node.metadata,
      healthUrl: `http://127.0.0.1:${node.manage}/ready`,
      child: () => node.child,
      restart: () => startNode(node),
      status: async () => {
        const answer = await fetch(`http://127.0.0.1:${node.cluster}/metrics`);
        const { Ok } = (await answer.json()) as {
          Ok?: {
            current_leader: number | null;
            current_term: number;
            last_applied: { index: number } | null;
          };
        };
        return {
          leader: String(Ok?.current_leader),
          term: Number(Ok?.current_term),
          applied: String(Ok?.last_applied?.index),
        };
      },
      write: (key) => ({ port: node.manage, method: 'PUT', path: `/v1/data/${key}`, body: `"${VALUE}"` }),
    }));
  };

export const metad = metadOf();

export const etcd: Product = async (dir, advertise, options) => {
  const { members } = await startEtcd(dir, advertise, options?.wrapper, options?.flags);
  const nodes: Node[] = [];
  for (const member of members as EtcdProcess[]) {
    const healthUrl = `http://127.0.0.1:${member.client}/health`;
    await until(async () => (await statusOf(healthUrl)) === 200, {
      what: `a healthy ${member.name} of etcd`,
    });
    nodes.push({
      id: (await etcdStatus(member.client)).id,
      peerPort: member.peer,
      writePort: member.client,
      readPort: member.client,
      healthUrl,
      child: () => member.child,
      restart: () => {
        member.child = start(member.child.spawnfile, member.child.spawnargs.slice(1));
      },
      status: () => etcdStatus(member.client),
      write: (key) => ({
        port: member.client,
        method: 'POST',
        path: '/v3/kv/put',
        body: JSON.stringify({ key: btoa(key), value: btoa(VALUE) }),
      }),
    });
  }
  return nodes;
};

async function etcdStatus(port: number): Promise<Status & { id: string }> {
  const answer = await fetch(`http://127.0.0.1:${port}/v3/maintenance/status`, {
    method: 'POST',
    body: '{}',
  });
  const { header, leader, raftTerm, raftAppliedIndex } = (await answer.json()) as {
    header?: { member_id: string };
    leader?: string;
    raftTerm: string;
    raftAppliedIndex: string;
  };
  // Ids are decimal here, but hexadecimal in requests between peers.
  const hex = (id = '0'): string => BigInt(id).toString(16);
  return {
    id: hex(header?.member_id),
    leader: hex(leader),
    term: Number(raftTerm),
    applied: raftAppliedIndex,
  };
}

/** Waits until all nodes are healthy, follow one leader and have applied the same entries. Returns the leader. */
export function untilSettled(nodes: readonly Node[]): Promise<Node> {
  const look = async (): Promise<Node | undefined> => {
    for (const { healthUrl } of nodes) if ((await statusOf(healthUrl)) !== 200) return undefined;
    const statuses = await Promise.all(nodes.map((node) => node.status()));
    const views = new Set(statuses.map(({ leader, applied }) => `${leader} ${applied}`));
    return views.size === 1 ? nodes.find(({ id }) => id === statuses[0]?.leader) : undefined;
  };
  return until(look, { everyMs: 50, what: 'three healthy nodes that have caught up' });
}

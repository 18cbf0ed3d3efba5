import { type ManageConnectionOptions, MetadManageClient } from '@metad/metad-api/client';
import { afterAll, afterEach, expect, vi } from 'vitest';
import { json, type Reply, send, versionOf } from './http.ts';
import { NodeSet } from './node-set.ts';
import { waitUntil } from './wait-until.ts';

/** Longer than the limit of `waitUntil`, whose error message says more than a test's timeout. */
const TEST_TIMEOUT_MS = 180_000;
/** For a node that may be frozen. */
const PROBE_TIMEOUT_MS = 2_000;
const METRICS_TIMEOUT_MS = 20_000;

/**
 * Creates nodes for the tests of one file. Prints their logs if a test fails, and removes them at the end.
 */
export function useCluster(): Cluster {
  const cluster = new Cluster();
  vi.setConfig({ testTimeout: TEST_TIMEOUT_MS, hookTimeout: TEST_TIMEOUT_MS });
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') cluster.printLogs();
  });
  afterAll(() => cluster.close());
  return cluster;
}

/** Real nodes, and requests to them. Each method names the node that it asks. */
export class Cluster extends NodeSet {
  readonly #clients: MetadManageClient[] = [];
  #authorization: { Authorization?: string } = {};

  /** Sends this token with later requests to the manage and cluster ports. `client` takes its own. */
  useToken(token: string): void {
    this.#authorization = { Authorization: `Bearer ${token}` };
  }

  /** The header for the token of `useToken`, if any. */
  get authorization(): { readonly Authorization?: string } {
    return this.#authorization;
  }

  /** A client of the manage API. It tries these nodes in order until one succeeds. */
  client(
    ids: readonly number[] = this.ids,
    options: Partial<ManageConnectionOptions> = {},
  ): MetadManageClient {
    const endpoints = ids.map((id) => `http://127.0.0.1:${this.node(id).ports.manage}`);
    const client = new MetadManageClient({ endpoints, startAt: 'first', ...options });
    this.#clients.push(client);
    return client;
  }

  /** The flags with which metadctl asks this node. */
  endpoints(id: number): readonly string[] {
    return ['--endpoints', `127.0.0.1:${this.node(id).ports.manage}`];
  }

  /** Also waits for the feature level, which rises a moment after a new cluster is ready. It skips protected ports. */
  override async form(size: number, ...flags: string[]): Promise<void> {
    await super.form(size, ...flags);
    const ids = this.ids.filter((id) => id <= size);
    const settings = [...flags, ...ids.flatMap((id) => this.node(id).flags)];
    if (settings.some((word) => /^--(cluster_token|tls_|config)/.test(word))) return;
    await waitUntil(async () => {
      const nodes = await Promise.all(ids.map(async (id) => (await this.metrics(id)).Ok));
      const highest = Math.min(...nodes.map((node) => node.max_feature_level));
      return nodes.every((node) => node.feature_level >= highest);
    }, 'the feature level');
  }

  override close(): Promise<void> {
    for (const client of this.#clients) client.close();
    return super.close();
  }

  /** Waits for a leader and returns its id. If several nodes claim to lead, the newest term counts. */
  leader(ids: readonly number[] = this.runningIds): Promise<number> {
    return waitUntil(async () => {
      const settled = await Promise.allSettled(ids.map((id) => this.metrics(id, PROBE_TIMEOUT_MS)));
      const seen = settled.flatMap((result) => (result.status === 'fulfilled' ? [result.value.Ok] : []));
      const term = Math.max(...seen.map(({ current_term }) => current_term));
      return seen.find((node) => node.state === 'Leader' && node.current_term === term)?.id ?? null;
    }, `a leader among ${ids}`);
  }

  async metrics(id: number, timeoutMs = METRICS_TIMEOUT_MS): Promise<ClusterMetrics> {
    const reply = await send({
      port: this.node(id).ports.cluster,
      path: '/metrics',
      headers: this.#authorization,
      timeoutMs,
    });
    return json(reply) as ClusterMetrics;
  }

  /** Sends a JSON body to the cluster port. */
  post(id: number, path: string, body: unknown): Promise<Reply> {
    const headers = { 'Content-Type': 'application/json', ...this.#authorization };
    return send({
      port: this.node(id).ports.cluster,
      method: 'POST',
      path,
      headers,
      body: JSON.stringify(body),
    });
  }

  /** Writes one key. Throws unless the write is acknowledged. */
  async write(id: number, key: string, value: string): Promise<void> {
    const reply = await this.post(id, '/write', { Put: { key, value } });
    if (reply.status === 200 && reply.text === '"OK"') return;
    throw new Error(`node ${id} did not write ${key}: ${reply.status} ${reply.text}`);
  }

  /** Returns the value of a key by a linearizable read. */
  async read(id: number, key: string): Promise<string> {
    const answer = json(await this.post(id, '/read', key)) as { OK?: string };
    if (answer.OK === undefined) throw new Error(`node ${id} did not read ${key}: ${JSON.stringify(answer)}`);
    return answer.OK;
  }

  /** Returns all keys and values by a linearizable read. */
  async readAll(id: number): Promise<ReadonlyMap<string, string>> {
    const reply = await send({
      port: this.node(id).ports.cluster,
      path: '/read-all',
      headers: this.#authorization,
    });
    const answer = json(reply) as { OK?: readonly { k: string; v: string }[] };
    if (answer.OK === undefined)
      throw new Error(`node ${id} did not read all: ${reply.status} ${reply.text}`);
    return new Map(answer.OK.map(({ k, v }) => [k, v]));
  }

  /** Sends a request to the manage port. */
  manage(id: number, method: string, path: string, body?: unknown): Promise<Reply> {
    const text = body === undefined ? undefined : JSON.stringify(body);
    const headers = { Accept: 'application/json', ...this.#authorization };
    return send({ port: this.node(id).ports.manage, method, path, headers, body: text });
  }

  /** Reads from the metadata port as the client with this address. */
  metadata(id: number, path: string, clientIp: string, headers: Record<string, string> = {}): Promise<Reply> {
    const all = { Accept: 'application/json', 'X-Forwarded-For': clientIp, ...headers };
    return send({ port: this.node(id).ports.metadata, path, headers: all });
  }

  /** The version that this node has applied, by a local read. */
  async version(id: number): Promise<number> {
    return versionOf(await this.metadata(id, '/?consistency=local', '203.0.113.255'));
  }

  /** Waits until the nodes have applied the same log index, and returns it. */
  converged(ids: readonly number[] = this.runningIds): Promise<number> {
    return waitUntil(async () => {
      const applied = await Promise.all(
        ids.map(async (id) => (await this.metrics(id)).Ok.last_applied?.index),
      );
      return new Set(applied).size === 1 ? applied[0] : null;
    }, `nodes ${ids} at one applied index`);
  }

  async addLearner(through: number, id: number, addr = this.node(id).addr): Promise<ChangeAnswer> {
    return json(await this.post(through, '/add-learner', [id, addr])) as ChangeAnswer;
  }

  async changeMembership(through: number, voters: readonly number[]): Promise<ChangeAnswer> {
    return json(await this.post(through, '/change-membership', voters)) as ChangeAnswer;
  }
}

/** The answer to `GET /metrics` on the cluster port. Numbers above 2^53 are rounded here. */
export interface ClusterMetrics {
  readonly Ok: {
    readonly running_state: { readonly Ok: null };
    readonly id: number;
    readonly current_term: number;
    readonly vote: { readonly leader_id: LeaderId; readonly committed: boolean };
    readonly last_log_index: number | null;
    readonly last_applied: ShownLogId | null;
    readonly snapshot: ShownLogId | null;
    readonly purged: ShownLogId | null;
    readonly state: string;
    readonly current_leader: number | null;
    readonly millis_since_quorum_ack: number | null;
    readonly last_quorum_acked: number | null;
    readonly feature_level: number;
    readonly max_feature_level: number;
    readonly membership_config: { readonly log_id: ShownLogId | null; readonly membership: ShownMembership };
    readonly heartbeat?: Readonly<Record<string, number>> | null;
    readonly replication?: Readonly<Record<string, ShownLogId | null>> | null;
  };
  readonly heartbeat: Readonly<Record<string, number>> | null;
  readonly replication: Readonly<Record<string, ShownLogId | null>> | null;
}

export interface LeaderId {
  readonly term: number;
  readonly node_id: number;
}

export interface ShownLogId {
  readonly leader_id: LeaderId;
  readonly index: number;
}

export interface ShownMembership {
  readonly configs: readonly (readonly number[])[];
  readonly nodes: Readonly<Record<string, { readonly addr: string }>>;
}

/** The answer to `/add-learner` and `/change-membership`. */
export type ChangeAnswer =
  | {
      readonly Ok: {
        readonly log_id: ShownLogId;
        readonly data: { readonly value: null };
        readonly membership: ShownMembership;
      };
    }
  | { readonly Err: { readonly APIError: Readonly<Record<string, unknown>> } };

/** The data, the version and the term of a cluster. */
export interface ClusterState {
  readonly content: ReadonlyMap<string, string>;
  readonly version: number;
  readonly term: number;
}

/**
 * Waits until all running nodes have applied the same entries. Expects them to have equal state, and returns
 * it.
 */
export async function agreedState(cluster: Cluster): Promise<ClusterState> {
  const ids = cluster.runningIds;
  await cluster.converged(ids);
  const states = await Promise.all(
    ids.map(async (id) => ({
      content: await cluster.readAll(id),
      version: await cluster.version(id),
      term: (await cluster.metrics(id)).Ok.current_term,
    })),
  );
  const [first, ...others] = states;
  if (first === undefined) throw new Error('no node runs');
  for (const other of others) expect(other).toEqual(first);
  return first;
}

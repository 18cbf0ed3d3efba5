import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { Cluster } from '../../harness/cluster.ts';
import { Database } from '../../harness/sqlite.ts';
import { waitUntil } from '../../harness/wait-until.ts';

export const STATES = [
  'down',
  'hung',
  'answers only probes',
  'stops in a body',
  'wiped',
  'stale',
  'quarantined',
] as const;
export type State = (typeof STATES)[number];
export type Port = 'manage' | 'metadata';
/** The stale and the wiped node accept the manage token, but don't know the credential. */
export type Sender = 'manage token' | 'credential';

/** The address that may read `/value`. */
export const GUEST = '10.0.0.1';

const NODES = { stale: 3, quarantined: 4, wiped: 5 } as const;
const MANAGE_TOKEN = 'm'.repeat(32);
const CLUSTER_TOKEN = 'c'.repeat(32);
const PROBES: ReadonlySet<string | undefined> = new Set(['/current', '/favicon.ico']);

/**
 * A cluster with the healthy nodes 1 and 2, and an endpoint in each bad state. Only node 1 votes, so that a busy machine
 * causes no election. The stale node has `old` at `/value`, and the cluster has `new`.
 */
export class BadEndpoints {
  readonly #cluster: Cluster;
  readonly #servers: http.Server[] = [];
  readonly #ports = new Map<string, number>();
  readonly #tokens = { 'manage token': MANAGE_TOKEN, credential: '' };
  readonly #folder: string;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#folder = cluster.scratch('tokens');
  }

  async start(): Promise<void> {
    await this.#startNodes();
    await this.#spoilNodes();
    const [down = 0, hung = 0, mute = 0, manage = 0, metadata = 0] = await this.#cluster.ports(5);
    await this.#serve(hung, () => undefined);
    await this.#serve(mute, (request, response) => PROBES.has(request.url) && response.end());
    for (const [port, own] of [['manage', manage] as const, ['metadata', metadata] as const]) {
      await this.#serve(own, stoppingProxy(this.#cluster.node(1).ports[port]));
      this.#ports.set(`down ${port}`, down).set(`hung ${port}`, hung).set(`stops in a body ${port}`, own);
      this.#ports.set(`answers only probes ${port}`, mute);
      for (const [state, id] of Object.entries(NODES))
        this.#ports.set(`${state} ${port}`, this.#cluster.node(id).ports[port]);
    }
  }

  /** The URLs of healthy nodes, which are given by their ids, and of bad ones. */
  urls(list: readonly (State | number)[], port: Port = 'manage'): string[] {
    const portOf = (one: State | number) =>
      typeof one === 'number' ? this.#cluster.node(one).ports[port] : this.#ports.get(`${one} ${port}`);
    return list.map((one) => `http://127.0.0.1:${portOf(one)}`);
  }

  token(sender: Sender): string {
    return this.#tokens[sender];
  }

  tokenFile(sender: Sender): string {
    return join(this.#folder, sender);
  }

  close(): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  #writeClusterToken(id: number, token: string): string {
    const file = join(this.#folder, `cluster token ${id}`);
    writeFileSync(file, token, { mode: 0o600 });
    return file;
  }

  async #startNodes(): Promise<void> {
    const cluster = this.#cluster;
    writeFileSync(this.tokenFile('manage token'), MANAGE_TOKEN, { mode: 0o600 });
    cluster.useToken(CLUSTER_TOKEN);
    for (const id of [1, 2, ...Object.values(NODES)]) {
      const own = ['--cluster_token_file', this.#writeClusterToken(id, CLUSTER_TOKEN)];
      await cluster.add(id, ...own, '--manage_token_file', this.tokenFile('manage token'));
      cluster.launch(id, ...(id === 1 ? [] : ['--standby']));
    }
    await cluster.ready(1);
    for (const id of [2, NODES.stale, NODES.quarantined]) {
      await waitUntil(async () => 'Ok' in (await cluster.addLearner(1, id)), `node ${id} as a learner`);
      await cluster.ready(id);
    }
    await cluster.listening(NODES.wiped);
  }

  async #spoilNodes(): Promise<void> {
    const cluster = this.#cluster;
    const client = cluster.client([1], { token: MANAGE_TOKEN });
    await client.data.merge('/value', 'old');
    await client.rules.set({ [GUEST]: [{ path: '/value', mode: 1 }] });
    await cluster.converged([1, 2, NODES.stale, NODES.quarantined]);
    await Promise.all([cluster.stop(NODES.stale), cluster.stop(NODES.quarantined)]);

    // With another token it has no link to any node.
    this.#writeClusterToken(NODES.stale, 'x'.repeat(32));
    cluster.serveStale(NODES.stale);
    cluster.launch(NODES.stale, '--last_state_after', '1s');
    const db = new Database(join(cluster.node(NODES.quarantined).dataDir, 'state.db'));
    // With the checksum of its position, the node would know that the file is damaged.
    db.prepare('DROP VIEW IF EXISTS seal').run();
    db.prepare('UPDATE state SET digest = ?').run(Buffer.alloc(32, 0xee));
    db.close();
    const quarantined = cluster.launch(NODES.quarantined);
    await waitUntil(() => quarantined.log.includes('this node is quarantined'), 'the quarantine');

    await client.data.merge('/value', 'new');
    this.#tokens.credential =
      (await client.credentials.make('operator', { scopes: { admin: true } })).token ?? '';
    writeFileSync(this.tokenFile('credential'), this.#tokens.credential, { mode: 0o600 });
    await cluster.converged([1, 2]);
    await waitUntil(async () => {
      const { text, headers } = await cluster.metadata(NODES.stale, '/value', GUEST);
      expect([text, headers['x-metad-stale']]).toEqual(['"old"', 'true']);
      return true;
    }, 'the old value at the stale node');
  }

  async #serve(port: number, listener: http.RequestListener): Promise<void> {
    const server = http.createServer(listener).listen(port, '127.0.0.1');
    this.#servers.push(server);
    await once(server, 'listening');
  }
}

/** Passes each request on, so a write is applied, but sends only half of the answer. Probes pass, which is the worst case. */
function stoppingProxy(port: number): http.RequestListener {
  return (request, response) => {
    const { method, url: path, headers } = request;
    const relay = async (answer: http.IncomingMessage): Promise<void> => {
      const body = await buffer(answer);
      response.writeHead(answer.statusCode ?? 0, answer.headers);
      if (PROBES.has(path)) response.end(body);
      else response.write(body.subarray(0, body.length / 2));
    };
    const outgoing = http.request(
      { host: '127.0.0.1', port, method, path, headers, agent: false },
      (answer) => relay(answer).catch(() => response.destroy()),
    );
    request.pipe(outgoing.on('error', () => response.destroy()));
  };
}

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { macOf } from '../harness/guest-fleet.ts';
import type { Node } from '../harness/node-set.ts';
import type { OpenResponse, TestGateway } from '../harness/test-gateway.ts';

const BOOT_FILES = ['/nocloud/meta-data', '/nocloud/user-data'];
const ACCEPT_JSON = { Accept: 'application/json' };

type Headers = Readonly<Record<string, string>>;
type Ports = Node['ports'];

async function bodyOf(pending: Promise<OpenResponse>, ...statuses: number[]): Promise<string> {
  const response = await pending;
  const body = await text(response);
  if (!statuses.includes(response.statusCode ?? 0)) throw new Error(`status ${response.statusCode}: ${body}`);
  return body;
}

/**
 * The requests of a platform and its guests. No name, address or idempotency key is used twice. Half of the guests use
 * the metadata port, and the others use the gateway protocol.
 */
export class Churn implements Disposable {
  writes = 0;
  readonly #agent = new Agent({ keepAlive: true, timeout: 4000 });
  readonly #nodes: readonly Ports[];
  readonly #gateway: TestGateway;

  constructor(nodes: readonly Ports[], gateway: TestGateway) {
    this.#nodes = nodes;
    this.#gateway = gateway;
  }

  /** Writes at the node of host `n`, and returns the version. Like a platform, it retries during an election. */
  async write(n: number, method: string, path: string, body?: unknown): Promise<string> {
    const headers = { 'Idempotency-Key': randomUUID() };
    for (let retries = 3; ; retries -= 1) {
      const pending = this.#open(this.#portsOf(n).manage, path, headers, method, JSON.stringify(body));
      await bodyOf(pending, 200, ...(retries > 0 ? [503, 504] : []));
      const response = await pending;
      if (response.statusCode !== 200) continue;
      this.writes += 1;
      return String(response.headers['x-metad-version']);
    }
  }

  /**
   * Adds host `n`, boots it, and changes a value for which it waits. Returns a function that removes the host with its
   * data. Until then, the guest holds a long poll or a stream.
   */
  async launch(n: number): Promise<() => Promise<void>> {
    const name = `vm-${n}`;
    const [address, nic] = [`10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`, `${macOf(n)}@lan`];
    const isNic = n % 2 === 0;
    const { manage, metadata } = this.#portsOf(n);
    const get = (path: string, headers: Headers = ACCEPT_JSON): Promise<OpenResponse> =>
      isNic
        ? this.#gateway.open(manage, { nic, path, headers })
        : this.#open(metadata, path, { ...headers, 'X-Forwarded-For': address });
    const added = await this.write(n, 'PUT', `/v1/hosts/${name}`, {
      ...(isNic ? { macs: [nic] } : { addresses: [address] }),
      data: { name, state: 'booting' },
      cloudInit: { 'user-data': `#cloud-config\nhostname: ${name}\n` },
    });
    for (const path of BOOT_FILES) await bodyOf(get(path), 200);
    const [woken, changed] = await Promise.all([
      bodyOf(get(`/self?wait=true&prev_version=${added}`), 200),
      this.write(n, 'PUT', `/v1/data/nodes/${name}/state`, 'running'),
    ]);
    if (!woken.includes(`"${name}"`) || !woken.includes('running'))
      throw new Error(`${name} has read ${woken}`);
    const isStream = n % 5 === 0;
    const held = isStream
      ? get('/self', { Accept: 'text/event-stream' })
      : get(`/self?wait=true&timeout=600&prev_version=${changed}`);
    // The removal reports a failure of this request.
    held.catch(() => undefined);
    return async () => {
      await this.write(n, 'DELETE', `/v1/hosts/${name}?data=true`);
      if (isStream) (await held).destroy();
      else await bodyOf(held, 200, 404);
      await bodyOf(get('/self'), 404);
    };
  }

  /** Returns a function that reads the next page of the change feed at the node of host `n`. */
  changeFeed(n: number): () => Promise<void> {
    let from = '';
    return async () => {
      const page = this.#open(
        this.#portsOf(n).manage,
        `/v1/changes?wait=true&timeout=2&limit=1000${from}`,
        ACCEPT_JSON,
      );
      from = `&from=${JSON.parse(await bodyOf(page, 200)).next}`;
    };
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
    this.#gateway.hangUp();
  }

  #portsOf(n: number): Ports {
    return this.#nodes[n % this.#nodes.length] as Ports;
  }

  async #open(
    port: number,
    path: string,
    headers: Headers,
    method = 'GET',
    body?: string,
  ): Promise<IncomingMessage> {
    const outgoing = request({ host: '127.0.0.1', port, path, method, headers, agent: this.#agent });
    // Closing a stream is an error of its request too.
    outgoing.on('error', () => undefined).end(body);
    const [response] = await once(outgoing, 'response');
    return response;
  }
}

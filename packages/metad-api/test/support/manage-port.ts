import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { JSON_TYPE, TestNode, versionOf } from './test-node.ts';

const OWN_TOKEN = 'the-own-token-of-the-port';

/** The manage port of a node, as a client with one token sees it. */
export class ManagePort {
  readonly node: TestNode;
  readonly #token: string;

  constructor(node: TestNode, token: string) {
    this.node = node;
    this.#token = token;
  }

  static open(level = MIN_FEATURE_LEVEL): ManagePort {
    const node = new TestNode({ manageTokens: [OWN_TOKEN] });
    node.replica.applyAll([{ type: 'setFeatureLevel', level }]);
    return new ManagePort(node, OWN_TOKEN);
  }

  /** `line` is a method and a target. */
  async ask(line: string, body?: unknown, headers: Record<string, string> = {}) {
    const [method = '', target = ''] = line.split(' ');
    const sent = { headers: { ...JSON_TYPE, authorization: `Bearer ${this.#token}`, ...headers } };
    const response = await this.node.manage(method, target, body, sent);
    const [etag, bytes] = [response.headers.get('etag') ?? '', Buffer.from(await response.arrayBuffer())];
    return {
      status: response.status,
      headers: response.headers,
      version: versionOf(response),
      etag,
      bytes,
      text: String(bytes),
    };
  }

  async status(...request: Parameters<ManagePort['ask']>): Promise<number> {
    return (await this.ask(...request)).status;
  }

  /** Sends a request that must succeed. */
  async must(...request: Parameters<ManagePort['ask']>) {
    const reply = await this.ask(...request);
    if (reply.status !== 200) throw new Error(`${request[0]}: ${reply.status} ${reply.text}`);
    return reply;
  }

  async get<T = Record<string, unknown>>(target: string): Promise<T> {
    return JSON.parse((await this.must(`GET ${target}`)).text);
  }

  /** Returns the message of a request that must get 400 without a proposal. */
  async refusal(...request: Parameters<ManagePort['ask']>): Promise<string> {
    const before = this.node.replica.writes.length;
    const { status, text } = await this.ask(...request);
    if (status !== 400 || this.node.replica.writes.length > before)
      throw new Error(`${request[0]}: ${status} ${text}`);
    return JSON.parse(text).message;
  }

  async withScopes(scopes: object, name = 'limited'): Promise<ManagePort> {
    const { text } = await this.must(`PUT /v1/credentials/${name}`, { scopes });
    return new ManagePort(this.node, JSON.parse(text).token);
  }
}

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Signer, type SignerOptions } from '../../../packages/cluster-api/src/vm/signing/signer.ts';
import { signingUnavailable } from '../../../packages/cluster-api/src/vm/signing/token-call.ts';
import type { IdentityState } from '../../../packages/metad-api/src/client/index.ts';
import type { AuditEntry } from '../../../packages/metad-api/src/core/http/observer.ts';
import type { Replica, ReplicaStatus } from '../../../packages/metad-api/src/core/replica.ts';
import { ADDRESS, NEUTRON_SECRET, TenantNode } from '../../../packages/metad-api/test/support/tenant-node.ts';
import { JSON_TYPE, type Sent } from '../../../packages/metad-api/test/support/test-node.ts';
import { verified } from '../../harness/identity-verifier.ts';

export const ISSUER = 'https://id.example.com/metad';
export const GUEST: Sent = { client: ADDRESS };

/** The signers of several nodes in this process. They share one state, and time passes only when a test says so. */
export class LocalIssuer {
  readonly port: TenantNode;
  readonly signers = new Map<number, Signer>();
  /** Replaces parts of a node's view of the cluster. */
  readonly views = new Map<number, Partial<Replica>>();
  readonly statuses = new Map<number, Partial<ReplicaStatus>>();
  readonly log: string[] = [];
  readonly refusals: AuditEntry[] = [];
  /** The node that gets the requests of guests. */
  asked = 1;
  readonly #root = mkdtempSync(join(tmpdir(), 'metad-identity-'));
  #voters: readonly number[] = [];

  /** The host `web` has the audience `vault`. ES256 is the default here, because RSA keys take long to make. */
  static async open(voters: readonly number[] = [1], settings: object = {}): Promise<LocalIssuer> {
    const issuer = new LocalIssuer();
    issuer.setVoters(voters);
    await issuer.configure(settings);
    await issuer.port.register('web', ADDRESS, {
      identity: { audiences: ['vault'], claims: { role: 'shop' } },
    });
    await issuer.checkKeys();
    return issuer;
  }

  private constructor() {
    this.port = new TenantNode(
      { neutronSecrets: [NEUTRON_SECRET] },
      {
        signer: { sign: (order) => this.signer(this.asked).sign(order) },
        onAudit: (entry) => entry.app === 'metadata' && this.refusals.push(entry),
      },
    );
    const { replica } = this.port;
    replica.now = Date.UTC(2030, 0);
    Object.assign(replica, { clusterTime: () => replica.now });
    onTestFinished(() => rmSync(this.#root, { recursive: true }));
  }

  configure(settings: object): Promise<number> {
    return this.port.write('PUT', '/v1/identity', { issuer: ISSUER, algorithms: ['ES256'], ...settings });
  }

  setVoters(voters: readonly number[]): void {
    this.#voters = voters;
    this.port.replica.setVoters(voters);
    for (const node of voters) this.signer(node);
  }

  dataDir(node: number): string {
    return join(this.#root, String(node));
  }

  signer(node: number): Signer {
    return this.signers.get(node) ?? this.restart(node);
  }

  restart(node: number): Signer {
    const shared = this.port.replica;
    const replica: Replica = {
      state: shared.state,
      version: () => shared.version(),
      subscribe: (listener) => shared.subscribe(listener),
      propose: (write) => (this.views.get(node)?.propose ?? shared.propose.bind(shared))(write),
      readBarrier: () => this.views.get(node)?.readBarrier?.() ?? shared.readBarrier(),
      status: () => ({
        ...shared.status(),
        isVoter: this.#voters.includes(node),
        ...this.statuses.get(node),
      }),
      clusterTime: () => shared.now,
    };
    const note = (...parts: unknown[]) => this.log.push(JSON.stringify(parts));
    const signer = new Signer({
      node,
      dataDir: this.dataDir(node),
      replica,
      forward: async (to, order) =>
        (await this.signers.get(to)?.signForPeer(order)) ?? signingUnavailable('no link'),
      logger: { info: note, warn: note } as unknown as SignerOptions['logger'],
      onError: note,
    });
    this.signers.set(node, signer);
    return signer;
  }

  async checkKeys(): Promise<void> {
    for (const signer of this.signers.values()) await signer.checkKeys();
  }

  /** Lets time pass, and the nodes do what is due. */
  async pass(seconds: number): Promise<void> {
    this.port.replica.now += seconds * 1000;
    this.port.clock.advance(seconds * 1000);
    await this.checkKeys();
  }

  ask(sent: Sent = GUEST, body: unknown = { audience: 'vault' }): Promise<Response> {
    const headers = { 'content-type': 'application/json', ...sent.headers };
    return this.port.metadata('/identity/token', { method: 'POST', body, ...sent, headers });
  }

  async status(...request: Parameters<LocalIssuer['ask']>): Promise<number> {
    return (await this.ask(...request)).status;
  }

  /** Asks for a token, which must be issued. */
  async token(...request: Parameters<LocalIssuer['ask']>): Promise<string> {
    const response = await this.ask(...request);
    if (response.status !== 200) throw new Error(`${response.status} ${await response.text()}`);
    return await response.text();
  }

  async claims(token: string | Promise<string> = this.token()): Promise<Record<string, unknown> | null> {
    return verified(await token, await this.get('/.well-known/jwks.json'));
  }

  async keys(): Promise<IdentityState['keys']> {
    return (await this.get<IdentityState>('/v1/identity')).keys;
  }

  /** The node whose key signs the next token. */
  async signingNode(): Promise<number | undefined> {
    const claims = await this.claims();
    return (await this.keys()).find(({ id }) => id === claims?.kid)?.node;
  }

  async get<T = Record<string, unknown>>(path: string): Promise<T> {
    return (await (await this.port.manage('GET', path, undefined, { headers: JSON_TYPE })).json()) as T;
  }
}

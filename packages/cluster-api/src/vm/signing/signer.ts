import type { Version } from '@metad/kv-store';
import { type KeySet, readKeySet, type SigningAlgorithm, type SigningKey } from '@metad/kv-store/internal/vm';
import type { Replica } from '@metad/metad-api';
import {
  type Checked,
  clusterTimeOf,
  ok,
  refuse,
  spacedBarriers,
  unavailable,
} from '@metad/metad-api/internal';
import {
  keyLeadTimeMs,
  keysInSigningOrder,
  readTokenClaims,
  type SigningRequest,
  type TokenClaims,
  type TokenSigner,
} from '@metad/metad-api/internal/vm';
import type { Logger } from 'pino';
import { MetricRegistry } from '../../node/metrics/metric-registry.ts';
import { CryptoQueue } from './crypto-queue.ts';
import { KeyKeeper } from './key-keeper.ts';
import { OwnKeys } from './own-keys.ts';
import type { PrivateKey } from './private-key.ts';

export interface SignerOptions {
  readonly node: number;
  readonly dataDir: string;
  readonly replica: Replica;
  /** Calls `signForPeer` on another node. Never rejects. */
  readonly forward: (to: number, request: SigningRequest) => Promise<Checked<string>>;
  readonly logger: Logger;
  /** Called for a bug or a fault that occurs outside a request. */
  readonly onError: (error: unknown) => void;
}

const CHECK_INTERVAL_MS = 1000;
/** The number of voters that are tried for one token. */
const MAX_ATTEMPTS = 3;
/** For this long a voter that has failed is tried last. */
const AVOID_MS = 10_000;

// Guests read these messages, so they don't describe the cluster.
const NO_KEY = refuse(unavailable('no node can sign an identity token now; try again'));
const BUSY = refuse(unavailable('too many identity tokens are waiting to be signed; try again'));

/**
 * Signs identity tokens with this node's key, or lets another voter do that. It runs in the HTTP thread, so a flood of
 * requests never delays a heartbeat.
 */
export class Signer implements TokenSigner {
  readonly #options: SignerOptions;
  readonly #queue = new CryptoQueue();
  readonly #keys: OwnKeys;
  readonly #keeper: KeyKeeper;
  readonly #passBarrier = spacedBarriers(() => this.#options.replica.readBarrier());
  readonly #metrics = new MetricRegistry();
  readonly #signed = this.#metrics.counter(
    'metad_identity_tokens_signed_total',
    'Identity tokens that this node has signed.',
    ['algorithm'],
  );
  readonly #forwarded = this.#metrics.counter(
    'metad_identity_forwards_total',
    'Requests for identity tokens that this node has passed to a voter, by outcome: signed, refused, failed.',
    ['outcome'],
  );
  readonly #waiting = this.#metrics.gauge('metad_identity_queue', 'Identity tokens that wait to be signed.');
  readonly #ownKeys = this.#metrics.gauge('metad_identity_private_keys', 'Signing keys that this node has.');
  /** The time at which each node last failed to sign. */
  readonly #failedAt = new Map<number, number>();
  #cached: (KeySet & { readonly version: Version }) | null = null;
  /** Counts the requests, so that the other voters take turns. */
  #turn = 0;
  #loading: Promise<void> | null = null;
  #timer: NodeJS.Timeout | null = null;
  #isStopped = false;

  constructor(options: SignerOptions) {
    this.#options = options;
    this.#keys = new OwnKeys({ ...options, queue: this.#queue });
    this.#keeper = new KeyKeeper({ ...options, keys: this.#keys, keySet: () => this.#keySet() });
    // A repair replaces the rows without a new version.
    options.replica.subscribe(({ stateFile }) => {
      if (stateFile !== undefined) this.#cached = null;
    });
  }

  /** Checks the signing keys periodically until `stop` is called. */
  start(): void {
    void this.checkKeys()
      .catch(this.#options.onError)
      .then(() => {
        if (!this.#isStopped) this.#timer = setTimeout(() => this.start(), CHECK_INTERVAL_MS).unref();
      });
  }

  stop(): void {
    this.#isStopped = true;
    this.#keeper.stop();
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  async checkKeys(): Promise<void> {
    this.#loading ??= this.#keys.load();
    await this.#loading;
    await this.#keeper.check();
  }

  metricsText(): Promise<string> {
    this.#waiting.set(this.#queue.length);
    this.#ownKeys.set(this.#keys.ids.length);
    return this.#metrics.metrics();
  }

  async sign(request: SigningRequest): Promise<Checked<string>> {
    const { node: self } = this.#options;
    const voters = this.#votersFor(request.algorithm);
    if (voters[0] === self) return await this.#signHere(request);
    const claims = this.#readClaims(request);
    if (claims.type === 'problem') return claims;
    for (const [attempt, voter] of voters.slice(0, MAX_ATTEMPTS).entries()) {
      // An election can outlast the time limits of all attempts. So wait for a leader here with a read barrier, as long
      // as a voter would.
      if (attempt > 0 && (await this.#passBarrier()).type !== 'ready') break;
      const outcome = await (voter === self ? this.#signHere(request) : this.#forward(voter, request));
      if (outcome.type === 'ok' || outcome.problem.reason !== 'unavailable') return outcome;
    }
    return NO_KEY;
  }

  /**
   * Signs a token for another node. It passes a read barrier first, because the peer's state may be old, and so may
   * this node's.
   */
  async signForPeer(request: SigningRequest): Promise<Checked<string>> {
    const barrier = await this.#passBarrier();
    return barrier.type === 'ready' && !this.#isStopped ? await this.#signHere(request) : NO_KEY;
  }

  async #signHere(request: SigningRequest): Promise<Checked<string>> {
    const claims = this.#readClaims(request);
    if (claims.type === 'problem') return claims;
    const key = this.#ownKey(request.algorithm);
    if (key === null) return NO_KEY;
    if (this.#queue.isFull) return BUSY;
    const { name: host, sub, aud, jti, exp } = claims.value;
    const audit = { app: 'identity', address: request.client, host, sub, aud, jti, exp, key: key.id };
    this.#options.logger.info({ audit }, 'audit');
    const token = await this.#queue.run(() => key.sign(claims.value));
    this.#signed.inc({ algorithm: request.algorithm });
    return ok(token);
  }

  async #forward(voter: number, request: SigningRequest): Promise<Checked<string>> {
    const outcome = await this.#options.forward(voter, request);
    const hasFailed = outcome.type === 'problem' && outcome.problem.reason === 'unavailable';
    if (hasFailed) this.#failedAt.set(voter, performance.now());
    this.#forwarded.inc({ outcome: outcome.type === 'ok' ? 'signed' : hasFailed ? 'failed' : 'refused' });
    return outcome;
  }

  #readClaims(request: SigningRequest): Checked<TokenClaims> {
    const { replica } = this.#options;
    const { issuer } = this.#keySet();
    if (issuer === null) return NO_KEY;
    return replica.state.read((view) =>
      readTokenClaims(view, request, { issuer, now: clusterTimeOf(replica) }),
    );
  }

  /**
   * Returns the private key with which this node signs now, or null. Only a key that is published in the state may
   * sign.
   */
  #ownKey(algorithm: SigningAlgorithm): PrivateKey | null {
    const { node, replica } = this.#options;
    const key = this.#currentKeyOf({ node, algorithm }, clusterTimeOf(replica));
    return key === undefined ? null : this.#keys.get(key.id);
  }

  /** Returns the published key with which a node signs now. For this node, it skips keys whose private key is lost. */
  #currentKeyOf(of: Pick<SigningKey, 'node' | 'algorithm'>, now: number): SigningKey | undefined {
    const signingOrder = keysInSigningOrder(this.#keySet().keys, of, now);
    return signingOrder.find(({ id, node }) => node !== this.#options.node || this.#keys.get(id) !== null);
  }

  /**
   * The voters that can sign, the best first. A voter that has failed lately comes last. Otherwise, a voter with a very
   * new key comes after the others, because caches and copies of the key set may be missing that key. Among equals this
   * node comes first, and the others take turns.
   */
  #votersFor(algorithm: SigningAlgorithm): number[] {
    const { node: self, replica } = this.#options;
    const { issuer, keys } = this.#keySet();
    if (issuer === null) return [];
    const now = clusterTimeOf(replica);
    const nodes = [...new Set(keys.map(({ node }) => node))];
    this.#turn += 1;
    const ranked = nodes.flatMap((node, at) => {
      const key = this.#currentKeyOf({ node, algorithm }, now);
      if (key === undefined) return [];
      const hasFailed = performance.now() - (this.#failedAt.get(node) ?? -AVOID_MS) < AVOID_MS;
      const isKeyNew = now - key.published < keyLeadTimeMs(issuer) / 2;
      const position = node === self ? 0 : 1 + ((at + this.#turn) % nodes.length);
      return { node, rank: (2 * Number(hasFailed) + Number(isKeyNew)) * (nodes.length + 1) + position };
    });
    return ranked.sort((a, b) => a.rank - b.rank).map(({ node }) => node);
  }

  /**
   * Returns the issuer (the settings for identity tokens; null while they are off) and the published keys. Both are
   * cached by the state's version, because each change of them creates a new version.
   */
  #keySet(): KeySet {
    const { replica } = this.#options;
    if (this.#cached === null || this.#cached.version < replica.version())
      this.#cached = replica.state.read((view) => ({ ...readKeySet(view), version: view.version() }));
    return this.#cached;
  }
}

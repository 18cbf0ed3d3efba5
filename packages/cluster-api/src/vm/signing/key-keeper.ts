import { writeOf } from '@metad/kv-store';
import {
  type KeySet,
  keyExpiry,
  MAX_NODE_KEYS,
  redatedKeys,
  type SigningAlgorithm,
} from '@metad/kv-store/internal/vm';
import type { Replica } from '@metad/metad-api';
import { clusterTimeOf } from '@metad/metad-api/internal';
import { keyLeadTimeMs, keysInSigningOrder } from '@metad/metad-api/internal/vm';
import type { Logger } from 'pino';
import type { OwnKeys } from './own-keys.ts';

export interface KeyKeeperOptions {
  readonly node: number;
  readonly replica: Replica;
  /** The published keys of all nodes, and the issuer: the settings for identity tokens, or null while they are off. */
  readonly keySet: () => KeySet;
  readonly keys: OwnKeys;
  readonly logger: Logger;
}

interface KeyChanges {
  /** The ids of the private keys that will never sign again. */
  readonly spent: readonly string[];
  /**
   * The keys to generate. `follows` is the id of the key after which the new key signs, or empty if the new key signs
   * at once.
   */
  readonly due: readonly { readonly algorithm: SigningAlgorithm; readonly follows: string }[];
}

/**
 * Keeps the private keys with which this node signs identity tokens (JWTs) in step with the public keys in the
 * replicated state. It deletes the keys that will not sign again. On a voter, it generates a key for each algorithm,
 * and a successor before that key ends.
 *
 * A key is saved first, and then its public key is proposed. A key that is found in a file is never proposed again, so
 * a key that an operator has withdrawn stays withdrawn. Each voter has its own keys, so the voters need not coordinate.
 */
export class KeyKeeper {
  readonly #options: KeyKeeperOptions;
  #isStopped = false;

  constructor(options: KeyKeeperOptions) {
    this.#options = options;
  }

  /** Cancels a running check before it next reads the state. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Deletes, redates or publishes keys as needed. `Signer` calls it each second. Checks must not overlap. */
  async check(): Promise<void> {
    const { replica, keys } = this.#options;
    // A removed node may never apply the entry that withdraws its keys.
    if (replica.status().removal) return await this.#remove(keys.ids);
    if (!this.#hasWrongDates() && this.#findChanges() === null) return;
    // A node that is behind would not find its newest key in the state, and would delete it as withdrawn.
    if ((await replica.readBarrier()).type !== 'ready') return;
    // Correct the dates first, because wrong dates make valid keys look expired.
    if (this.#hasWrongDates()) return await this.#redate();
    const changes = this.#findChanges();
    if (changes === null) return;
    await this.#remove(changes.spent);
    for (const due of changes.due) await this.#publish(due);
  }

  #hasWrongDates(): boolean {
    const { replica, keySet } = this.#options;
    return (
      !this.#isStopped &&
      replica.status().isVoter === true &&
      redatedKeys(keySet().keys, clusterTimeOf(replica)) !== null
    );
  }

  /**
   * Proposes to fit the keys' dates to the cluster's time, after that time has jumped. The leader's time stamp decides.
   * If the leader's time is not corrected yet, nothing changes, and the next check proposes this again.
   */
  async #redate(): Promise<void> {
    const { node, replica, logger } = this.#options;
    const outcome = await replica.propose(writeOf([{ type: 'redateKeys' }], { author: `node ${node}` }));
    logger.info(
      { outcome },
      "proposed to adjust the validity dates of the signing keys, because the cluster's time has jumped",
    );
  }

  #findChanges(): KeyChanges | null {
    if (this.#isStopped) return null;
    const { node, replica, keySet, keys } = this.#options;
    const { issuer, keys: published } = keySet();
    const now = clusterTimeOf(replica);
    const ownPublished = published.filter((key) => key.node === node && keyExpiry(key) > now);
    const usable = ownPublished.filter((key) => key.signsUntil > now && keys.get(key.id) !== null);
    const spent = keys.ids.filter((id) => !usable.some((key) => key.id === id));
    const mayAdd =
      issuer !== null && replica.status().isVoter === true && ownPublished.length < MAX_NODE_KEYS;
    const due = (mayAdd ? issuer.algorithms : []).flatMap((algorithm) => {
      const signingOrder = keysInSigningOrder(usable, { node, algorithm }, now);
      const end = signingOrder.at(-1)?.signsUntil ?? now;
      // A successor must be published `keyLeadTimeMs` before it signs, so that the caches of verifiers have it.
      const lastsLongEnough = issuer !== null && end - now > keyLeadTimeMs(issuer);
      // If several keys stop signing at the same time, only the first of them is ever used.
      return lastsLongEnough
        ? []
        : { algorithm, follows: signingOrder.find((key) => key.signsUntil === end)?.id ?? '' };
    });
    return spent.length + due.length === 0 ? null : { spent, due };
  }

  async #remove(ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      await this.#options.keys.remove(id);
      this.#options.logger.info({ key: id }, 'deleted a signing key');
    }
  }

  /**
   * Generates a key and proposes its public key. After a failure the next check finds the key unpublished, deletes it,
   * and generates another.
   */
  async #publish({ algorithm, follows }: KeyChanges['due'][number]): Promise<void> {
    const { node, replica, keys, logger } = this.#options;
    const { id, publicKey } = await keys.generate(algorithm);
    if (this.#isStopped) return;
    const command = { type: 'addKey', id, node, algorithm, publicKey, follows } as const;
    const outcome = await replica.propose(writeOf([command], { author: `node ${node}` }));
    if (outcome.type === 'applied') logger.info({ key: id, algorithm }, 'published a signing key');
    else
      logger.warn(
        { key: id, outcome },
        'could not confirm that a new signing key was published; this node will try again',
      );
  }
}

import type { Setting } from '../../commands/state-content.ts';

// The issuer of identity tokens, and the public keys with which the voters sign them. Both are stored as settings. A
// change of settings creates a version, but can't be undone, so an undo never restores a key. key-set.ts applies the
// commands.

export const SIGNING_ALGORITHMS = ['RS256', 'ES256'] as const;
export type SigningAlgorithm = (typeof SIGNING_ALGORITHMS)[number];

/** The setting that has the `Issuer` as JSON. Without it, the cluster issues no identity tokens. */
export const ISSUER_SETTING = 'identity/issuer';
/** The setting of a `SigningKey` is this prefix and the key's id. */
export const SIGNING_KEY_SETTING = 'identity/key/';

// These limits must not change, because a node with other limits would produce different rows from the same log.
/** Maximum number of keys of one node in the key set, including those that no longer sign. */
export const MAX_NODE_KEYS = 64;
/** A key stays this long after its last token has expired, for verifiers whose clocks are behind. */
export const KEY_GRACE_MS = 60_000;

export interface Issuer {
  readonly url: string;
  /** The first one is the default. */
  readonly algorithms: readonly SigningAlgorithm[];
  /** How long a token is valid. */
  readonly lifetimeSeconds: number;
  /** How long a key signs. */
  readonly rotationSeconds: number;
}

/** The public half of a voter's key. Times are in milliseconds since 1970. */
export interface SigningKey {
  readonly id: string;
  readonly node: number;
  readonly algorithm: SigningAlgorithm;
  /** A JWK as JSON. The state machine does not interpret it. */
  readonly publicKey: string;
  readonly published: number;
  readonly signsUntil: number;
  /** The longest lifetime of a token that this key may have signed. */
  readonly lifetimeSeconds: number;
  /** The key's dates before `redateKeys` moved them back. */
  readonly former?: Pick<SigningKey, 'published' | 'signsUntil'>;
}

export type IssuerCommand =
  /** Null turns identity off, and withdraws all keys. */
  | { readonly type: 'setIssuer'; readonly issuer: Issuer | null }
  /**
   * Publishes a key. It signs after the key with the id `follows`, or at once if `follows` is empty. The node's other
   * keys of this algorithm stop signing now, unless they end before the new key starts. No effect unless the node is a
   * voter with fewer than `MAX_NODE_KEYS` keys, the id is new, and the issuer has the algorithm.
   */
  | ({ readonly type: 'addKey'; readonly follows: string } & Pick<
      SigningKey,
      'id' | 'node' | 'algorithm' | 'publicKey'
    >)
  /** All current keys stop signing at most `afterSeconds` after this write. Their tokens stay valid. */
  | { readonly type: 'retireKeys'; readonly afterSeconds: number }
  /** Adjusts the dates of the keys to a corrected time; see `redatedKeys`. Needs `CORRECTED_TIME_LEVEL`. */
  | { readonly type: 'redateKeys' }
  /** Removes a key from the published key set, so verifiers refuse its tokens. An empty id stands for all keys. */
  | { readonly type: 'withdrawKey'; readonly id: string };

/**
 * The time at which a key leaves the key set. It follows from the key's record alone, so the key expires even if its
 * node is down.
 */
export function keyExpiry({ signsUntil, lifetimeSeconds }: SigningKey): number {
  return signsUntil + lifetimeSeconds * 1000 + KEY_GRACE_MS;
}

/** The identity settings that a restore keeps: the issuer, but no key. The voters of the new cluster generate new keys. */
export function restoredIssuerSettings(before: readonly Setting[]): Setting[] {
  return before.filter(([name]) => name === ISSUER_SETTING);
}

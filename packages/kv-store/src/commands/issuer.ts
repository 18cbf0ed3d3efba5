import type { Setting } from './state-content.ts';

// The issuer of identity tokens, and the public keys of the voters. Both are settings, so no undo brings a key back.

export const SIGNING_ALGORITHMS = ['RS256', 'ES256'] as const;
export type SigningAlgorithm = (typeof SIGNING_ALGORITHMS)[number];

/** Its value is an `Issuer` as JSON. Without it, identity is off. */
export const ISSUER_SETTING = 'identity/issuer';
/** The setting of a `SigningKey` is this prefix and the key's id. */
export const SIGNING_KEY_SETTING = 'identity/key/';

// These limits are part of the format.
/** The keys of one node in the key set, including those that no longer sign. */
export const MAX_NODE_KEYS = 64;
/** A key stays this long after its last token has expired, for verifiers whose clocks are behind. */
export const KEY_GRACE_MS = 60_000;

export interface Issuer {
  readonly url: string;
  /** The first one is the default. */
  readonly algorithms: readonly SigningAlgorithm[];
  /** Of a token. */
  readonly lifetimeSeconds: number;
  /** How long a key signs. */
  readonly rotationSeconds: number;
}

/** The public half of a voter's key. Times are in milliseconds since 1970. */
export interface SigningKey {
  readonly id: string;
  readonly node: number;
  readonly algorithm: SigningAlgorithm;
  /** A JWK as JSON. The state does not interpret it. */
  readonly publicKey: string;
  readonly published: number;
  readonly signsUntil: number;
  /** The longest lifetime of a token that it may have signed. */
  readonly lifetimeSeconds: number;
  /** Its dates before `redateKeys` moved them back. */
  readonly former?: Pick<SigningKey, 'published' | 'signsUntil'>;
}

export type IssuerCommand =
  /** Null turns identity off, and withdraws all keys. */
  | { readonly type: 'setIssuer'; readonly issuer: Issuer | null }
  /**
   * The new key signs after the key `follows`, or at once if that is empty. The node's other keys of this algorithm stop
   * signing, unless they end before that. No effect unless the node is a voter and the issuer has the algorithm.
   */
  | ({ readonly type: 'addKey'; readonly follows: string } & Pick<
      SigningKey,
      'id' | 'node' | 'algorithm' | 'publicKey'
    >)
  /** All present keys stop signing after this time at the latest. Their tokens stay valid. */
  | { readonly type: 'retireKeys'; readonly afterSeconds: number }
  /** Fits the dates of the keys to a corrected time; see `redatedKeys`. Needs `CORRECTED_TIME_LEVEL`. */
  | { readonly type: 'redateKeys' }
  /** Removes a key from the key set. An empty id stands for all keys. */
  | { readonly type: 'withdrawKey'; readonly id: string };

/** When a key leaves the key set. */
export function keyExpiry({ signsUntil, lifetimeSeconds }: SigningKey): number {
  return signsUntil + lifetimeSeconds * 1000 + KEY_GRACE_MS;
}

/** A restored cluster keeps its issuer. Its voters make new keys. */
export function restoredIssuerSettings(before: readonly Setting[]): Setting[] {
  return before.filter(([name]) => name === ISSUER_SETTING);
}

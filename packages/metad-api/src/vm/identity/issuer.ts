import {
  type Issuer,
  type KeySet,
  keyExpiry,
  SIGNING_ALGORITHMS,
  type SigningKey,
} from '@metad/kv-store/internal/vm';
import { z } from 'zod';

// The cluster as an OpenID Connect issuer of identity tokens, the JWTs with which a guest proves its host's name to a
// verifier such as Vault. This file has the issuer's settings, its signing keys and its discovery documents.
//
// The manage port serves the documents. On the metadata port, any path may be a path of the data. There the documents
// would hide data below `/.well-known`, or such data could pose as the key set.
//
// Each request for the documents passes a read barrier. So every node that responds lists a key before that key signs, and
// no node lists a withdrawn key.

export const CONFIGURATION_PATH = '/.well-known/openid-configuration';
export const KEY_SET_PATH = '/.well-known/jwks.json';

const DAY_SECONDS = 86_400;
export const MAX_ROTATION_SECONDS = 366 * DAY_SECONDS;

const MAX_URL_LENGTH = 255;

/**
 * Returns why a text is not a valid issuer URL, or null. Verifiers compare the issuer letter by letter, so only one
 * spelling is allowed.
 */
function findUrlFault(text: string): string | null {
  if (text.length > MAX_URL_LENGTH)
    return `the URL has ${text.length} characters; the maximum is ${MAX_URL_LENGTH}`;
  if (!/^https?:\/\//i.test(text)) return 'the URL must begin with https:// or http://';
  const url = URL.parse(text);
  if (url === null) return `${JSON.stringify(text)} is not a valid URL; check its host and its port`;
  if (url.username !== '' || url.password !== '') return 'the URL must not have a user or a password';
  if (text.includes('#')) return 'the URL must not have a fragment (#)';
  if (text.includes('?')) return 'the URL must not have a query (?)';
  if (text.endsWith('/')) return 'the URL must not end with a slash';
  const normal = url.origin + url.pathname.replace(/\/+$/, '');
  return text === normal ? null : `the URL is not in its normal form; write ${normal}`;
}

/** Warns if the issuer URL has a path. That is not an error: a proxy or exported files may serve it, which a node can't check. */
export function issuerWarnings(url: string): string[] {
  const { pathname } = new URL(url);
  if (pathname === '/') return [];
  return [
    `a manage port serves only /.well-known/, but verifiers will request ${pathname}/.well-known/; serve that path with a proxy or with metadctl identity export, or use an issuer without a path`,
  ];
}

export function seconds(min: number, max: number): z.ZodInt {
  const expected = `expected ${min} to ${max} seconds`;
  return z.int(expected).min(min, expected).max(max, expected);
}

export const ALGORITHM = z.enum(SIGNING_ALGORITHMS, `expected ${SIGNING_ALGORITHMS.join(' or ')}`);

/** The schema of the issuer's settings in a write. */
export const ISSUER = z
  .strictObject({
    issuer: z
      .string('expected an https:// or http:// URL')
      .refine((text) => findUrlFault(text) === null, { error: ({ input }) => findUrlFault(String(input)) })
      .describe('The issuer\'s URL, which tokens contain in the JWT claim "iss"'),
    algorithms: z
      .array(ALGORITHM)
      .min(1)
      .max(SIGNING_ALGORITHMS.length)
      .default(['RS256'])
      .describe('The signing algorithms that a guest may request. The first one is the default'),
    lifetime: seconds(5, 3600).default(300).describe('The lifetime of a token, in seconds'),
    rotation: seconds(5, MAX_ROTATION_SECONDS)
      .default(30 * DAY_SECONDS)
      .describe('How long a signing key is used before it is replaced, in seconds'),
  })
  .refine(({ lifetime, rotation }) => rotation >= lifetime, {
    path: ['rotation'],
    error: 'must not be shorter than "lifetime"',
  });

/** The keys with which a token may still be verified at `now`. */
export function publishedKeys({ keys }: KeySet, now: number): SigningKey[] {
  return keys.filter((key) => keyExpiry(key) > now);
}

/**
 * Returns the keys of one node and algorithm that sign now or later, in the order in which they sign. Each voter has
 * keys of its own, and publishes the next one before the current one ends.
 */
export function keysInSigningOrder(
  keys: readonly SigningKey[],
  { node, algorithm }: Pick<SigningKey, 'node' | 'algorithm'>,
  now: number,
): SigningKey[] {
  return keys
    .filter((key) => key.node === node && key.algorithm === algorithm && key.signsUntil > now)
    .sort((a, b) => a.signsUntil - b.signsUntil || a.published - b.published);
}

/** How long a key should be published before it signs, so that caches and copies of the key set have it. */
export function keyLeadTimeMs({ rotationSeconds }: Pick<Issuer, 'rotationSeconds'>): number {
  return Math.min(rotationSeconds / 2, DAY_SECONDS) * 1000;
}

/** The document of OpenID Connect Discovery 1.0, section 3. */
export function openidConfiguration({ url, algorithms }: Issuer, keys: readonly SigningKey[]): object {
  return {
    issuer: url,
    jwks_uri: url + KEY_SET_PATH,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    // Tokens of an algorithm that was removed are valid until they expire.
    id_token_signing_alg_values_supported: [...new Set([...algorithms, ...keys.map((key) => key.algorithm)])],
  };
}

/** A JWK Set of RFC 7517. */
export function jwkSet(keys: readonly SigningKey[]): object {
  return {
    keys: keys.map(({ id, algorithm, publicKey }) => ({
      kid: id,
      use: 'sig',
      alg: algorithm,
      ...JSON.parse(publicKey),
    })),
  };
}

import type { SigningAlgorithm } from '@metad/kv-store/internal/vm';
import type { TokenClaims } from '@metad/metad-api/internal/vm';
import { CompactSign, calculateJwkThumbprint, exportJWK, generateKeyPair, importJWK, type JWK } from 'jose';

// The only file of a node that loads jose, the JWT library. The file is imported when the first key is needed.

/** A key with which a voter signs identity tokens. Its private key can't be read from this object. */
export interface PrivateKey {
  /** The first half of the public key's thumbprint (RFC 7638), in hexadecimal. */
  readonly id: string;
  /** A JWK as JSON. */
  readonly publicKey: string;
  sign(claims: TokenClaims): Promise<string>;
}

/** Returns the text of a new key's file: a private JWK. */
export async function generateKeyText(algorithm: SigningAlgorithm): Promise<string> {
  const { privateKey } = await generateKeyPair(algorithm, { extractable: true });
  return JSON.stringify({ ...(await exportJWK(privateKey)), alg: algorithm });
}

/** Rejects if the text is not a private key. */
export async function readKeyText(text: string): Promise<PrivateKey> {
  const jwk: JWK = JSON.parse(text);
  const { kty, n, e, crv, x, y, alg = '' } = jwk;
  if (jwk.d === undefined) throw new TypeError('the key file does not contain a private key');
  const key = await importJWK(jwk);
  const id = Buffer.from(await calculateJwkThumbprint(jwk), 'base64url').toString('hex', 0, 16);
  const header = { alg, kid: id, typ: 'JWT' };
  return {
    id,
    publicKey: JSON.stringify({ kty, n, e, crv, x, y }),
    sign: (claims) =>
      new CompactSign(Buffer.from(JSON.stringify(claims))).setProtectedHeader(header).sign(key),
  };
}

import {
  createPrivateKey,
  createPublicKey,
  hash,
  type KeyObject,
  randomBytes,
  sign,
  verify,
} from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { StoreError } from '@metad/kv-store';
import { namingFile, writeDurably } from '@metad/kv-store/internal';
import { type NodeId, nodeId } from '@metad/raft-core';
import { z } from 'zod';

// Voters and invited learners authenticate each other with Ed25519 keys. The replicated state has only the public keys.
//
// - A voter's private key is the file `node-key` in its data directory. Its public key is in the voter list.
// - A learner's private key is the file `learner-key`. Its public key is the `instance` of its membership record.
// - An invitation's private key is in the text that the operator gets. Its public key is in the stored invitation.
//
// No key depends on the certificate authority or the cluster token, so rotating those affects no learner.

/** A public key or a secret: 32 bytes in base64url. */
export const KEY = z.string().regex(/^[\w-]{43}$/);
export const SIGNATURE = z.string().regex(/^[\w-]{86}$/);

/**
 * The content of a signature. The first word names the purpose, so that a signature can't be reused for another
 * purpose. Other releases verify the same bytes, so existing statements must not change.
 */
export type Statement = readonly [purpose: string, ...fields: unknown[]];

/** An Ed25519 private key in PKCS #8 consists of these bytes, followed by the secret (RFC 8410, section 7). */
const PKCS8_START = Buffer.from('302e020100300506032b657004220420', 'hex');

/** An Ed25519 key of a node or an invitation. */
export class KeyPair {
  readonly publicKey: string;
  readonly #privateKey: KeyObject;

  constructor(secret: string) {
    const key = Buffer.concat([PKCS8_START, Buffer.from(secret, 'base64url')]);
    this.#privateKey = createPrivateKey({ key, format: 'der', type: 'pkcs8' });
    this.publicKey = createPublicKey(this.#privateKey).export({ format: 'jwk' }).x ?? '';
  }

  /**
   * Reads the key from a file. Creates the file with a new key if it is missing. Throws a StoreError, whose message
   * ends with `remedy` if the file is damaged.
   */
  static inFile(file: string, remedy: string): KeyPair {
    const secret = namingFile(file, () => {
      if (!existsSync(file)) writeDurably(file, `${newSecret()}\n`);
      return readFileSync(file, 'utf8').trim();
    });
    if (KEY.safeParse(secret).success) return new KeyPair(secret);
    throw new StoreError('damaged', `${file} is damaged: it does not contain a key; ${remedy}`);
  }

  sign(statement: Statement): string {
    return sign(null, bytesOf(statement), this.#privateKey).toString('base64url');
  }
}

export function newSecret(): string {
  return randomBytes(32).toString('base64url');
}

/** Verifies a signature. `publicKey` must match {@link KEY}. */
export function isSigned(statement: Statement, publicKey: string, signature: string): boolean {
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: publicKey }, format: 'jwk' });
  return verify(null, bytesOf(statement), key, Buffer.from(signature, 'base64url'));
}

function bytesOf(statement: Statement): Buffer {
  return Buffer.from(JSON.stringify(['metad-invitations/1', ...statement]));
}

const FIRST_LEARNER_ID = 100_000_000;

/**
 * Derives the nine-digit node id of an invited learner from its key. The learner saves its key before it dials, so it
 * knows its id from the start, and a repeated join finds the membership record of the first attempt. Nobody has to
 * assign an id, and a learner can't impersonate another learner.
 */
export function learnerIdOf(publicKey: string): NodeId {
  return nodeId(
    FIRST_LEARNER_ID + (hash('sha256', publicKey, 'buffer').readUIntBE(0, 6) % (9 * FIRST_LEARNER_ID)),
  );
}

export function invitationIdOf(publicKey: string): string {
  return hash('sha256', publicKey).slice(0, 12);
}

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
import { namingFile, StoreError } from '@metad/kv-store';
import { type NodeId, nodeId } from '@metad/raft-core';
import { z } from 'zod';
import { writeDurably } from '../../common/files/text-file.ts';

/** A public key or a secret: 32 bytes in base64url. */
export const KEY = z.string().regex(/^[\w-]{43}$/);
export const SIGNATURE = z.string().regex(/^[\w-]{86}$/);

/** What is signed. The first word names the purpose, so a signature is of no use for another. */
export type Statement = readonly [purpose: string, ...fields: unknown[]];

/** RFC 8410, section 7: an Ed25519 key in PKCS #8 is this, followed by the secret. */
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

  /** Reads the key in a file, which it makes if there is none. Throws a StoreError. */
  static inFile(file: string): KeyPair {
    const secret = namingFile(file, () => {
      if (!existsSync(file)) writeDurably(file, `${newSecret()}\n`);
      return readFileSync(file, 'utf8').trim();
    });
    if (KEY.safeParse(secret).success) return new KeyPair(secret);
    throw new StoreError('damaged', `${file} is damaged: it does not contain a key`);
  }

  sign(statement: Statement): string {
    return sign(null, bytesOf(statement), this.#privateKey).toString('base64url');
  }
}

export function newSecret(): string {
  return randomBytes(32).toString('base64url');
}

/** `publicKey` must match {@link KEY}. */
export function isSigned(statement: Statement, publicKey: string, signature: string): boolean {
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: publicKey }, format: 'jwk' });
  return verify(null, bytesOf(statement), key, Buffer.from(signature, 'base64url'));
}

function bytesOf(statement: Statement): Buffer {
  return Buffer.from(JSON.stringify(['metad-invitations/1', ...statement]));
}

const FIRST_LEARNER_ID = 100_000_000;

/** Nine digits that follow from the key. So a learner needs nobody to give it an id, and can't choose that of another. */
export function learnerIdOf(publicKey: string): NodeId {
  return nodeId(
    FIRST_LEARNER_ID + (hash('sha256', publicKey, 'buffer').readUIntBE(0, 6) % (9 * FIRST_LEARNER_ID)),
  );
}

export function invitationIdOf(publicKey: string): string {
  return hash('sha256', publicKey).slice(0, 12);
}

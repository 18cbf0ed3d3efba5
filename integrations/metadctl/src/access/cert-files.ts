import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { createDirectory, createSynced, renameDurably } from '@metad/kv-store/internal';
import type { Credentials } from '../certificates/sign.ts';
import { CommandError, failingAs } from '../framework/command-error.ts';

/** Where a certificate and its key are, as absolute paths. */
export interface CredentialFiles {
  readonly certificate: string;
  readonly key: string;
}

export function filesOf(dir: string, name: string): CredentialFiles {
  return { certificate: resolve(dir, `${name}.crt`), key: resolve(dir, `${name}.key`) };
}

/** Reads the certificate authority in a directory. Throws a CommandError unless it can sign now. */
export function readAuthority(dir: string): Credentials {
  const files = filesOf(dir, 'ca');
  for (const file of [files.certificate, files.key]) {
    if (existsSync(file)) continue;
    throw new CommandError(
      `${file} is missing: specify the directory of the certificate authority (--dir), or create one with "metadctl cert ca"`,
    );
  }
  const certificate = read(files.certificate, (pem) => new X509Certificate(pem));
  const key = read(files.key, createPrivateKey);
  if (!certificate.ca) throw new CommandError(`${files.certificate} is not a certificate authority`);
  if (!certificate.checkPrivateKey(key)) {
    throw new CommandError(`${files.key} is not the key of ${files.certificate}`);
  }
  if (key.asymmetricKeyType !== 'ec') {
    throw new CommandError(
      `${files.key} is a key for ${key.asymmetricKeyType}: only ECDSA keys are supported`,
    );
  }
  if (certificate.validToDate.getTime() < Date.now()) {
    throw new CommandError(
      `${files.certificate} expired on ${certificate.validTo}: create a new authority in another directory`,
    );
  }
  return { certificate, key };
}

function read<T>(file: string, parse: (pem: Buffer) => T): T {
  return failingAs(`cannot read ${file}`, () => parse(readFileSync(file)));
}

export interface WriteOptions {
  readonly replaces: boolean;
  /** For the error when a file exists and must not be replaced. */
  readonly advice: string;
}

/**
 * Writes a certificate and its key, each whole or not at all, and syncs them. The temporary key file is also a lock:
 * two commands at once would leave the key of one with the certificate of the other. Throws a CommandError.
 */
export function writeCredentials(
  { certificate, key }: Credentials,
  files: CredentialFiles,
  { replaces, advice }: WriteOptions,
): void {
  const parts = { certificate: `${files.certificate}.part`, key: `${files.key}.part` };
  createDirectory(dirname(files.key), 'the directory', 0o777);
  if (existsSync(parts.key)) {
    throw new CommandError(
      `${parts.key} exists: another command is writing it, or was killed; if no other command is running, remove the file`,
    );
  }
  withFileErrors(parts.key, (part) =>
    createSynced(part, String(key.export({ type: 'pkcs8', format: 'pem' })), { ignoresUmask: true }),
  );
  try {
    const existing = [files.certificate, files.key].find((file) => existsSync(file));
    if (existing !== undefined && !replaces) throw new CommandError(`${existing} exists: ${advice}`);
    rmSync(parts.certificate, { force: true });
    withFileErrors(parts.certificate, (part) =>
      createSynced(part, certificate.toString(), { mode: 0o644, ignoresUmask: true }),
    );
    withFileErrors(files.key, (file) => renameSync(parts.key, file));
    withFileErrors(files.certificate, (file) => renameDurably(parts.certificate, file));
  } finally {
    for (const part of Object.values(parts)) rmSync(part, { force: true });
  }
}

/** Turns an error of the file system into a CommandError. */
function withFileErrors(file: string, action: (file: string) => void): void {
  failingAs(`cannot write ${file}`, () => action(file));
}

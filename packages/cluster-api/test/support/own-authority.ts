import 'reflect-metadata';
import { generateKeyPairSync } from 'node:crypto';
import * as x509 from '@peculiar/x509';
import {
  type Credentials,
  signCertificate,
} from '../../../../integrations/metadctl/src/certificates/sign.ts';

// Certificates as a company's own CA issues them: with intermediates, and with mistakes.

export const DAY_MS = 86_400_000;

export interface Issued extends Credentials {
  /** Without the chain. */
  readonly pem: string;
  /** PEM texts: the certificate with its intermediates, and its key. */
  readonly files: { readonly cert: string; readonly key: string };
  readonly isRoot: boolean;
}

export interface Profile {
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[];
  readonly keyUsage?: keyof typeof x509.KeyUsageFlags;
  readonly curve?: string;
  readonly hasAddress?: boolean;
  readonly beginsInMs?: number;
  readonly endsInMs?: number;
}

export function authority(
  name: string,
  parent: Issued | null = null,
  profile: Profile = {},
): Promise<Issued> {
  const constraints = new x509.BasicConstraintsExtension(true);
  return issue(name, parent, { keyUsage: 'keyCertSign', endsInMs: 900 * DAY_MS, ...profile }, constraints);
}

/** `name` is `node:1` or `client:ops`. */
export function leaf(name: string, parent: Issued, profile: Profile = {}): Promise<Issued> {
  const names = [new x509.GeneralName('url', `urn:metad:${name}`)];
  if (profile.hasAddress ?? true) names.push(new x509.GeneralName('ip', '127.0.0.1'));
  return issue(name, parent, profile, new x509.SubjectAlternativeNameExtension(names));
}

async function issue(
  commonName: string,
  parent: Issued | null,
  profile: Profile,
  own: x509.Extension,
): Promise<Issued> {
  const { usages, keyUsage = 'digitalSignature', beginsInMs = -9 * DAY_MS, endsInMs = 90 * DAY_MS } = profile;
  const extensions = [own, new x509.KeyUsagesExtension(x509.KeyUsageFlags[keyUsage])];
  const ids = usages?.map((usage) => x509.ExtendedKeyUsage[usage]);
  if (ids) extensions.push(new x509.ExtendedKeyUsageExtension(ids));
  const { privateKey: key } = generateKeyPairSync('ec', { namedCurve: profile.curve ?? 'P-256' });
  const dates = { notBefore: new Date(Date.now() + beginsInMs), notAfter: new Date(Date.now() + endsInMs) };
  const certificate = await signCertificate(key, { commonName, extensions, ...dates }, parent);
  const pem = certificate.toString();
  const cert = parent === null || parent.isRoot ? pem : pem + parent.files.cert;
  const files = { cert, key: key.export({ type: 'pkcs8', format: 'pem' }).toString() };
  return { certificate, key, pem, files, isRoot: parent === null };
}

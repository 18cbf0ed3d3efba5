import { generateKeyPairSync } from 'node:crypto';
import * as x509 from '@peculiar/asn1-x509';
import { type Credentials, extension, signCertificate } from '../src/base/certificates/sign.ts';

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
  readonly hasAddress?: boolean;
  readonly beginsInMs?: number;
  readonly endsInMs?: number;
}

export function authority(name: string, parent: Issued | null = null, profile: Profile = {}): Issued {
  const constraints = extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true }));
  return issue(name, parent, { keyUsage: 'keyCertSign', endsInMs: 900 * DAY_MS, ...profile }, constraints);
}

/** `name` is `node:1` or `client:ops`. */
export function leaf(name: string, parent: Issued, profile: Profile = {}): Issued {
  const names = [new x509.GeneralName({ uniformResourceIdentifier: `urn:metad:${name}` })];
  if (profile.hasAddress ?? true) names.push(new x509.GeneralName({ iPAddress: '127.0.0.1' }));
  return issue(
    name,
    parent,
    profile,
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names)),
  );
}

function issue(commonName: string, parent: Issued | null, profile: Profile, own: x509.Extension): Issued {
  const { usages, keyUsage = 'digitalSignature', beginsInMs = -9 * DAY_MS, endsInMs = 90 * DAY_MS } = profile;
  const extensions = [own, extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags[keyUsage]))];
  const ids = usages?.map((usage) =>
    usage === 'serverAuth' ? x509.id_kp_serverAuth : x509.id_kp_clientAuth,
  );
  if (ids) extensions.push(extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(ids)));
  const { privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const dates = { notBefore: new Date(Date.now() + beginsInMs), notAfter: new Date(Date.now() + endsInMs) };
  const certificate = signCertificate(key, { commonName, extensions, ...dates }, parent);
  const pem = certificate.toString();
  const cert = parent === null || parent.isRoot ? pem : pem + parent.files.cert;
  const files = { cert, key: key.export({ type: 'pkcs8', format: 'pem' }).toString() };
  return { certificate, key, pem, files, isRoot: parent === null };
}

import { generateKeyPairSync } from 'node:crypto';
import { isIP } from 'node:net';
import type { NodeId } from '@metad/raft-core';
import {
  BasicConstraints,
  ExtendedKeyUsage,
  type Extension,
  GeneralName,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_keyUsage,
  id_ce_subjectAltName,
  id_kp_clientAuth,
  id_kp_serverAuth,
  KeyUsage,
  KeyUsageFlags,
  SubjectAlternativeName,
} from '@peculiar/asn1-x509';
import { clientUri, nodeUri } from './names.ts';
import { type CertificateFields, type Credentials, extension, signCertificate } from './sign.ts';

const DAY_MS = 24 * 60 * 60_000;
/** Clocks of other machines may be this late. */
const BACK_DATING_MS = 5 * 60_000;

/** Every node is reachable by these from its own machine. */
const LOCAL_ADDRESSES = ['localhost', '127.0.0.1', '::1'];

/** Makes a certificate authority, which signs members and clients but no other authority. */
export function issueAuthority(options: { readonly name: string; readonly days: number }): Credentials {
  return issue(null, options.days, {
    commonName: options.name,
    extensions: [
      extension(id_ce_basicConstraints, new BasicConstraints({ cA: true, pathLenConstraint: 0 }), CRITICAL),
      extension(id_ce_keyUsage, new KeyUsage(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign), CRITICAL),
    ],
  });
}

export interface NodeCertificateOptions {
  readonly id: NodeId;
  /** IP addresses and DNS names without ports. */
  readonly addresses: readonly string[];
  readonly days: number;
}

/** Makes the certificate of a member. A member is both server and client of the others. */
export function issueNode(authority: Credentials, options: NodeCertificateOptions): Credentials {
  const addresses = new Set([...options.addresses, ...LOCAL_ADDRESSES]);
  return issue(authority, options.days, {
    commonName: `metad node ${options.id}`,
    extensions: [
      ...usage([id_kp_serverAuth, id_kp_clientAuth]),
      alternativeNames([
        new GeneralName({ uniformResourceIdentifier: nodeUri(options.id) }),
        ...[...addresses].map((address) =>
          isIP(address) === 0
            ? new GeneralName({ dNSName: address })
            : new GeneralName({ iPAddress: address }),
        ),
      ]),
    ],
  });
}

/** Makes the certificate of a client, which can't be used by a server. */
export function issueClient(
  authority: Credentials,
  options: { readonly name: string; readonly days: number },
): Credentials {
  return issue(authority, options.days, {
    commonName: options.name,
    extensions: [
      ...usage([id_kp_clientAuth]),
      alternativeNames([new GeneralName({ uniformResourceIdentifier: clientUri(options.name) })]),
    ],
  });
}

const CRITICAL = { critical: true };

/** With a new key. No certificate outlives its authority: verifiers would refuse it from then on. */
function issue(
  authority: Credentials | null,
  days: number,
  fields: Pick<CertificateFields, 'commonName' | 'extensions'>,
): Credentials {
  const { privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const now = Date.now();
  const lastMs = authority?.certificate.validToDate.getTime() ?? Number.POSITIVE_INFINITY;
  const notBefore = new Date(now - BACK_DATING_MS);
  const notAfter = new Date(Math.min(now + days * DAY_MS, lastMs));
  return { key, certificate: signCertificate(key, { ...fields, notBefore, notAfter }, authority) };
}

function usage(purposes: string[]): Extension[] {
  return [
    extension(id_ce_keyUsage, new KeyUsage(KeyUsageFlags.digitalSignature), CRITICAL),
    extension(id_ce_extKeyUsage, new ExtendedKeyUsage(purposes)),
  ];
}

function alternativeNames(names: GeneralName[]): Extension {
  return extension(id_ce_subjectAltName, new SubjectAlternativeName(names));
}

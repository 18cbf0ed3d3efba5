// @peculiar/x509 needs this polyfill before it loads.
import 'reflect-metadata';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { clientUri, nodeUri } from '@metad/cluster-api/internal';
import type { NodeId } from '@metad/raft-core';
import * as x509 from '@peculiar/x509';
import { type CertificateFields, type Credentials, signCertificate } from './sign.ts';

const DAY_MS = 24 * 60 * 60_000;
/** A certificate is valid from this long before its creation, because the clocks of other machines may be behind. */
const BACK_DATING_MS = 5 * 60_000;

/** Every node certificate includes these names, so that clients on the same machine can verify it. */
const LOCAL_ADDRESSES = ['localhost', '127.0.0.1', '::1'];

/** Creates a certificate authority that can sign node and client certificates, but not intermediate authorities. */
export function issueAuthority(options: {
  readonly name: string;
  readonly days: number;
}): Promise<Credentials> {
  return issue(null, options, {
    commonName: options.name,
    extensions: [
      // CA:TRUE, with a path length of 0.
      new x509.BasicConstraintsExtension(true, 0, CRITICAL),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, CRITICAL),
    ],
  });
}

export interface ServerCertificateOptions {
  /** IP addresses and DNS names without ports. */
  readonly addresses: readonly string[];
  /** Default: the certificate expires together with the authority. */
  readonly days?: number | undefined;
  /** Default: a newly generated key. */
  readonly key?: KeyObject | undefined;
}

export interface NodeCertificateOptions extends ServerCertificateOptions {
  readonly id: NodeId;
}

/** Issues a node certificate. It allows both server and client authentication, because nodes connect to each other. */
export function issueNode(authority: Credentials, options: NodeCertificateOptions): Promise<Credentials> {
  return issue(authority, options, {
    commonName: `metad node ${options.id}`,
    extensions: [
      ...usageExtensions([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([
        { type: 'url', value: nodeUri(options.id) },
        ...namesOf([...options.addresses, ...LOCAL_ADDRESSES]),
      ]),
    ],
  });
}

/**
 * Issues a TLS server certificate for these addresses, for an invited learner. It has no node URI, so members don't
 * accept it as the certificate of a node.
 */
export function issueServer(authority: Credentials, options: ServerCertificateOptions): Promise<Credentials> {
  return issue(authority, options, {
    commonName: 'metad learner',
    extensions: [
      ...usageExtensions([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(namesOf(options.addresses)),
    ],
  });
}

function namesOf(addresses: readonly string[]): x509.JsonGeneralName[] {
  return [...new Set(addresses)].map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }));
}

/** Issues a client certificate. It cannot be used as a server certificate. */
export function issueClient(
  authority: Credentials,
  options: { readonly name: string; readonly days: number },
): Promise<Credentials> {
  return issue(authority, options, {
    commonName: options.name,
    extensions: [
      ...usageExtensions([x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([{ type: 'url', value: clientUri(options.name) }]),
    ],
  });
}

const CRITICAL = true;

/**
 * Issues a certificate. If `authority` is null, the certificate is self-signed. No certificate outlives its authority,
 * because verifiers refuse a certificate whose authority has expired.
 */
async function issue(
  authority: Credentials | null,
  { days = Number.POSITIVE_INFINITY, key = newKey() }: Pick<ServerCertificateOptions, 'days' | 'key'>,
  fields: Pick<CertificateFields, 'commonName' | 'extensions'>,
): Promise<Credentials> {
  const now = Date.now();
  const authorityExpiresAt = authority?.certificate.validToDate.getTime() ?? Number.POSITIVE_INFINITY;
  const notBefore = new Date(now - BACK_DATING_MS);
  const notAfter = new Date(Math.min(now + days * DAY_MS, authorityExpiresAt));
  return { key, certificate: await signCertificate(key, { ...fields, notBefore, notAfter }, authority) };
}

function newKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
}

function usageExtensions(purposes: string[]): x509.Extension[] {
  return [
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, CRITICAL),
    new x509.ExtendedKeyUsageExtension(purposes),
  ];
}

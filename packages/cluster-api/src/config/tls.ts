import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expiryOf, findChain, readCertificates } from '../certificates/chain.ts';
import { namesHost, nodeUri, urisOf } from '../certificates/names.ts';
import { quoteName, RENEW_ADVICE } from '../certificates/refusal-causes.ts';
import { reasonOf } from '../process/reason.ts';
import { parseAddress } from '../user-input/address.ts';
import { checkFileMode } from './secrets.ts';
import type { SettingsCheck } from './settings-check.ts';

export const PORT_NAMES = ['metadata', 'manage', 'cluster'] as const;
export type PortName = (typeof PORT_NAMES)[number];

/**
 * `off`: a port accepts no TLS. `only`: it accepts only TLS. `both`: it accepts connections with and without TLS.
 * `links`, only for the cluster port: nodes must use TLS, other clients can.
 */
export type TlsMode = 'off' | 'both' | 'links' | 'only';

/** A certificate with its chain, and its private key. Both are PEM texts. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
  /** The earliest expiry of any certificate in the chain up to `tls_ca`, in ms since 1970. */
  readonly expiresAt: number;
  /** The name of the certificate that expires first, if that is an authority. For messages. */
  readonly expiringAuthority?: string;
  /** The setting that names its file, for messages. */
  readonly setting: string;
}

export interface PortTls {
  readonly mode: TlsMode;
  /**
   * Null if the port has none. The cluster port can use TLS even then: nodes encrypt their links with a key that they
   * derive from the cluster token.
   */
  readonly certificate: Certificate | null;
}

export interface TlsConfig {
  readonly ports: Readonly<Record<PortName, PortTls>>;
  /** The content of `tls_ca` as a PEM text: the authorities that sign the certificates of nodes and clients. */
  readonly ca: string | null;
}

/** The settings for the certificate and the key of each port. The default is `tls_cert` and `tls_key`. */
const FILES_BY_PORT = {
  metadata: ['tls_metadata_cert', 'tls_metadata_key'],
  manage: ['tls_manage_cert', 'tls_manage_key'],
  cluster: ['tls_cert', 'tls_key'],
} as const;

/** The settings that name a file with certificates or a key. */
export const TLS_FILES = [...Object.values(FILES_BY_PORT).flat(), 'tls_ca'] as const;
type FileSetting = (typeof TLS_FILES)[number];

export function readTls(check: SettingsCheck, hasClusterToken: boolean): TlsConfig {
  const { settings, withOrigin, fail, warn } = check;
  const ca = readAuthorities(check);
  const defaultCertificate = readCertificate(check, FILES_BY_PORT.cluster, ca);
  const certificates = {
    metadata: readCertificate(check, FILES_BY_PORT.metadata, ca) ?? defaultCertificate,
    manage: readCertificate(check, FILES_BY_PORT.manage, ca) ?? defaultCertificate,
    // Nodes must verify each other, so the cluster port uses a certificate only together with `tls_ca`.
    cluster: ca === null ? null : defaultCertificate,
  };
  const modes: Record<PortName, TlsMode> = {
    metadata: settings.tls_metadata,
    manage: settings.tls_manage ?? (certificates.manage ? 'only' : 'off'),
    cluster: settings.tls_cluster ?? (certificates.cluster ? 'only' : hasClusterToken ? 'links' : 'off'),
  };
  const port = (name: PortName): PortTls => ({ mode: modes[name], certificate: certificates[name] });
  for (const name of ['metadata', 'manage'] as const) {
    if (modes[name] !== 'off' && certificates[name] === null)
      fail(`${withOrigin(`tls_${name}`)}: TLS needs a certificate; set tls_cert and tls_key`);
  }
  if (modes.cluster !== 'off' && certificates.cluster === null && !hasClusterToken)
    fail(
      `${withOrigin('tls_cluster')}: TLS needs certificates or a token; set tls_cert, tls_key and tls_ca, or cluster_token_file`,
    );
  if (modes.cluster === 'only' && certificates.cluster === null)
    fail(
      `${withOrigin('tls_cluster')}: the mode "only" needs certificates; set tls_cert, tls_key and tls_ca, or use "links"`,
    );
  if (modes.cluster !== 'off' && certificates.cluster !== null) checkNodeName(check, certificates.cluster);
  const ports = { metadata: port('metadata'), manage: port('manage'), cluster: port('cluster') };
  for (const warning of describeExpiry({ ports })) warn(warning);
  const host = parseAddress(settings.advertise_manage ?? '')?.host;
  if (host && modes.manage !== 'off' && !hasCertificateFor(host, ports.manage))
    warn(
      `${withOrigin('advertise_manage')}: the certificate of the manage port is not valid for ${host}, so gateways ` +
        'refuse this node; correct the address, or add it to the certificate',
    );
  return { ports, ca };
}

export function hasCertificateFor(host: string, { mode, certificate }: PortTls): boolean {
  return mode !== 'off' && certificate !== null && namesHost(new X509Certificate(certificate.cert), host);
}

const DAY_MS = 86_400_000;
const WARNING_DAYS = 30;

/** Returns a warning for each certificate that has expired or will expire within 30 days. */
export function describeExpiry({ ports }: Pick<TlsConfig, 'ports'>, now = Date.now()): string[] {
  const certificates = new Set(Object.values(ports).flatMap(({ certificate }) => certificate ?? []));
  return [...certificates].flatMap((certificate) => {
    const { setting, expiresAt, expiringAuthority } = certificate;
    const name = expiringAuthority === undefined ? 'the certificate' : `its authority ${expiringAuthority}`;
    const days = Math.floor((expiresAt - now) / DAY_MS);
    if (days >= WARNING_DAYS) return [];
    if (days >= 0) return [`${setting}: ${name} expires in ${days} days; ${expiryAdvice(certificate)}`];
    const date = new Date(expiresAt).toISOString().slice(0, 10);
    return [`${setting}: ${name} expired on ${date}; ${expiryAdvice(certificate)}`];
  });
}

export function expiryAdvice({ setting, expiringAuthority }: Certificate): string {
  if (expiringAuthority !== undefined) return 'rotate the CA';
  return setting.startsWith('tls_cert') ? `${RENEW_ADVICE}, or replace the file` : 'replace it';
}

/**
 * Repeats the warnings of `describeExpiry` once a day, because nobody reads the log of a start that was months ago.
 * Returns a function that stops the timer.
 */
export function warnOfExpiryDaily(tls: () => TlsConfig, warn: (message: string) => void): () => void {
  const timer = setInterval(() => {
    for (const message of describeExpiry(tls())) warn(message);
  }, DAY_MS);
  timer.unref();
  return () => clearInterval(timer);
}

function readCertificate(
  check: SettingsCheck,
  [certName, keyName]: readonly [FileSetting, FileSetting],
  ca: string | null,
): Certificate | null {
  const { settings, withOrigin, fail } = check;
  const certFile = settings[certName];
  const keyFile = settings[keyName];
  if (certFile === null && keyFile === null) return null;
  if (certFile === null || keyFile === null) {
    const [given, missing] = keyFile === null ? [certName, keyName] : [keyName, certName];
    fail(`${withOrigin(given)}: has no effect without ${missing}; set both`);
    return null;
  }
  const cert = readPem(check, certName, certFile, (pem) => new X509Certificate(pem));
  const key = readPem(check, keyName, keyFile, createPrivateKey);
  if (cert === null || key === null) return null;
  if (!cert.parsed.checkPrivateKey(key.parsed)) {
    const isLaterInFile = readCertificates(cert.pem).certificates.some((one) =>
      one.checkPrivateKey(key.parsed),
    );
    if (isLaterInFile)
      fail(
        `${withOrigin(certName)}: wrong order of certificates in the file; put the certificate that matches ${keyName} first, then its chain`,
      );
    else fail(`${withOrigin(keyName)}: ${keyFile} is not the private key of ${withOrigin(certName)}`);
  } else {
    const problem = findTlsProblem({ cert: cert.pem, key: key.pem });
    if (problem !== null) fail(`${withOrigin(certName)}: TLS can't use ${certFile}: ${problem}`);
  }
  checkFileMode(check, withOrigin(keyName), keyFile);
  return { cert: cert.pem, key: key.pem, setting: withOrigin(certName), ...readExpiry(cert, ca) };
}

function readExpiry(
  { pem, parsed: leaf }: { readonly pem: string; readonly parsed: X509Certificate },
  ca: string | null,
): Pick<Certificate, 'expiresAt' | 'expiringAuthority'> {
  const trusted = readCertificates(ca ?? '').certificates;
  const chain = findChain(leaf, { trusted, intermediates: readCertificates(pem).certificates }) ?? [leaf];
  const expiresAt = expiryOf(chain);
  // If a certificate expires together with its authority, a new certificate alone would not help.
  const firstToExpire = chain.findLast(({ validToDate }) => validToDate.getTime() === expiresAt);
  return firstToExpire === leaf
    ? { expiresAt }
    : { expiresAt, expiringAuthority: quoteName(firstToExpire?.subject) };
}

/**
 * Returns why TLS can't load the certificate and its key, or null. TLS refuses more than `X509Certificate` does: a
 * partly written chain, and weak keys. Without this check, such a file would crash a running node that reloads it.
 */
function findTlsProblem(files: Pick<Certificate, 'cert' | 'key'>): string | null {
  try {
    process.getBuiltinModule('node:tls').createSecureContext(files);
    return null;
  } catch (error) {
    return reasonOf(error);
  }
}

function readAuthorities(check: SettingsCheck): string | null {
  const file = check.settings.tls_ca;
  return file === null
    ? null
    : (readPem(check, 'tls_ca', file, (pem) => new X509Certificate(pem))?.pem ?? null);
}

/** Checks that the certificate identifies this node. Other nodes would refuse it otherwise. */
function checkNodeName({ settings, withOrigin, fail }: SettingsCheck, { cert }: Certificate): void {
  const expected = nodeUri(settings.id);
  const uris = urisOf(new X509Certificate(cert).subjectAltName ?? '');
  if (uris.includes(expected)) return;
  fail(
    `${withOrigin('tls_cert')}: expected a certificate with the URI ${expected}, which identifies this node, ` +
      `but its subjectAltName has ${uris.join(', ') || 'no URI'}; create one with metadctl cert node --id ${settings.id}`,
  );
}

function readPem<T>(
  { withOrigin, fail }: SettingsCheck,
  name: FileSetting,
  file: string,
  parse: (pem: string) => T,
): { readonly pem: string; readonly parsed: T } | null {
  let pem: string | null = null;
  try {
    pem = readFileSync(file, 'utf8');
    return { pem, parsed: parse(pem) };
  } catch (error) {
    const problem = pem === null ? 'cannot read the file' : 'expected a PEM file';
    fail(`${withOrigin(name)}: ${problem}: ${reasonOf(error)}`);
    return null;
  }
}

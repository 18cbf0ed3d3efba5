import { createHash, createPublicKey, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import {
  AlgorithmIdentifier,
  AttributeTypeAndValue,
  AttributeValue,
  AuthorityKeyIdentifier,
  Certificate,
  Extension,
  Extensions,
  id_ce_authorityKeyIdentifier,
  id_ce_subjectKeyIdentifier,
  KeyIdentifier,
  Name,
  RelativeDistinguishedName,
  SubjectKeyIdentifier,
  SubjectPublicKeyInfo,
  TBSCertificate,
  Validity,
  Version,
} from '@peculiar/asn1-x509';

/** A certificate and its private key. */
export interface Credentials {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

export interface CertificateFields {
  readonly commonName: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** In addition to the key identifiers, which every certificate has. */
  readonly extensions: readonly Extension[];
}

const COMMON_NAME = '2.5.4.3';
const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2';
const SERIAL_BYTES = 16;

/** Makes the certificate of `key`, signed by `authority`, or by `key` itself if that is null. Keys must be ECDSA. */
export function signCertificate(
  key: KeyObject,
  fields: CertificateFields,
  authority: Credentials | null,
): X509Certificate {
  const subject = nameOf(fields.commonName);
  const publicKey = publicKeyInfo(key);
  const keyId = keyIdentifier(publicKey);
  const issuer = authority === null ? { name: subject, keyId } : issuerOf(authority.certificate);
  const algorithm = new AlgorithmIdentifier({ algorithm: ECDSA_WITH_SHA256 });
  const tbsCertificate = new TBSCertificate({
    version: Version.v3,
    serialNumber: randomSerial(),
    signature: algorithm,
    issuer: issuer.name,
    validity: new Validity({ notBefore: fields.notBefore, notAfter: fields.notAfter }),
    subject,
    subjectPublicKeyInfo: publicKey,
    extensions: new Extensions([
      ...fields.extensions,
      extension(id_ce_subjectKeyIdentifier, new SubjectKeyIdentifier(keyId)),
      extension(
        id_ce_authorityKeyIdentifier,
        new AuthorityKeyIdentifier({ keyIdentifier: new KeyIdentifier(issuer.keyId) }),
      ),
    ]),
  });
  const signed = Buffer.from(AsnConvert.serialize(tbsCertificate));
  const signature = sign('sha256', signed, authority?.key ?? key);
  const certificate = new Certificate({
    tbsCertificate,
    signatureAlgorithm: algorithm,
    signatureValue: bytesOf(signature),
  });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate)));
}

export function extension(
  id: string,
  value: object,
  options: { critical: boolean } | null = null,
): Extension {
  return new Extension({
    extnID: id,
    critical: options?.critical ?? false,
    extnValue: new OctetString(AsnConvert.serialize(value)),
  });
}

/** The issuer as its own certificate names it, whoever made that: verifiers compare both byte by byte. */
function issuerOf({ raw }: X509Certificate): { readonly name: Name; readonly keyId: ArrayBuffer } {
  const { subject, subjectPublicKeyInfo, extensions } = AsnConvert.parse(raw, Certificate).tbsCertificate;
  const keyId = extensions?.find(({ extnID }) => extnID === id_ce_subjectKeyIdentifier)?.extnValue;
  return {
    name: subject,
    keyId: keyId ? AsnConvert.parse(keyId, SubjectKeyIdentifier).buffer : keyIdentifier(subjectPublicKeyInfo),
  };
}

function nameOf(commonName: string): Name {
  const value = new AttributeValue({ utf8String: commonName });
  return new Name([new RelativeDistinguishedName([new AttributeTypeAndValue({ type: COMMON_NAME, value })])]);
}

function publicKeyInfo(key: KeyObject): SubjectPublicKeyInfo {
  const der = createPublicKey(key).export({ type: 'spki', format: 'der' });
  return AsnConvert.parse(der, SubjectPublicKeyInfo);
}

/** RFC 7093, section 2, method 1. */
function keyIdentifier({ subjectPublicKey }: SubjectPublicKeyInfo): ArrayBuffer {
  return bytesOf(createHash('sha256').update(Buffer.from(subjectPublicKey)).digest().subarray(0, 20));
}

/** The 1 in front keeps the number positive, and its encoding the shortest. */
function randomSerial(): ArrayBuffer {
  return bytesOf(Buffer.concat([Buffer.of(1), randomBytes(SERIAL_BYTES)]));
}

/** A copy: a small Buffer is a part of a larger ArrayBuffer. */
function bytesOf(buffer: Buffer): ArrayBuffer {
  return new Uint8Array(buffer).buffer;
}

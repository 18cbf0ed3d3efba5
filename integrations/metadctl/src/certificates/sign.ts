// @peculiar/x509 needs this polyfill before it loads.
import 'reflect-metadata';
import { createPublicKey, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import * as x509 from '@peculiar/x509';

// An issuer's Authority Information Access stays unparsed: the library throws on an otherName in it.
x509.ExtensionFactory.register('1.3.6.1.5.5.7.1.1', x509.Extension);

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
  readonly extensions: readonly x509.Extension[];
}

/**
 * Creates a certificate for `key`, signed by `authority`, or by `key` itself if `authority` is null. Keys must be
 * ECDSA.
 */
export async function signCertificate(
  key: KeyObject,
  { commonName, notBefore, notAfter, extensions }: CertificateFields,
  authority: Credentials | null,
): Promise<X509Certificate> {
  // In a plain string, the library would interpret quotes, backslashes and a leading #.
  const subject = new x509.Name([{ CN: [{ utf8String: commonName }] }]);
  const publicKey = new x509.PublicKey(createPublicKey(key).export({ type: 'spki', format: 'der' }));
  // Verifiers compare the issuer's name and key id with the authority's own certificate. Another tool may have made
  // that certificate, so both values are copied from it.
  const issuer = authority && new x509.X509Certificate(authority.certificate.raw);
  const issuerKeyId = issuer?.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const { signingKey, provider } = signerOf(authority?.key ?? key);
  const fields = {
    // The leading 01 keeps the number positive and its length fixed.
    serialNumber: `01${randomBytes(16).toString('hex')}`,
    issuer: issuer?.subjectName ?? subject,
    subject,
    notBefore,
    notAfter,
    publicKey,
    signingKey,
    extensions: [
      ...extensions,
      new x509.SubjectKeyIdentifierExtension(await keyIdOf(publicKey)),
      new x509.AuthorityKeyIdentifierExtension(
        issuerKeyId ?? (await keyIdOf(issuer?.publicKey ?? publicKey)),
      ),
    ],
  };
  const { rawData } = await x509.X509CertificateGenerator.create(fields, provider);
  return new X509Certificate(Buffer.from(rawData));
}

/** Returns a key identifier: the first 160 bits of the SHA-256 of the key (RFC 7093, section 2, method 1). */
async function keyIdOf(key: x509.PublicKey): Promise<string> {
  return Buffer.from(await key.getKeyIdentifier('SHA-256')).toString('hex', 0, 20);
}

/** Signs with node:crypto. The default provider, WebCrypto, refuses authorities on Brainpool curves or secp256k1. */
function signerOf(key: KeyObject): { readonly signingKey: CryptoKey; readonly provider: Crypto } {
  const namedCurve = key.asymmetricKeyDetails?.namedCurve ?? '';
  const subtle = {
    sign(_algorithm: unknown, _key: unknown, bytes: ArrayBuffer): Uint8Array {
      const signature = sign('sha256', Buffer.from(bytes), { key, dsaEncoding: 'ieee-p1363' });
      x509.AsnEcSignatureFormatter.namedCurveSize.set(namedCurve, signature.length / 2);
      return new Uint8Array(signature);
    },
  };
  const algorithm = { name: 'ECDSA', namedCurve };
  return { signingKey: { algorithm } as unknown as CryptoKey, provider: { subtle } as unknown as Crypto };
}

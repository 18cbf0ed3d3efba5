import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { NodeId } from '@metad/raft-core';

/** Whether a certificate is valid for an IP address or a host name. */
export function namesHost(certificate: X509Certificate, host: string): boolean {
  const address = host.replace(/%.*/, '');
  return (isIP(address) ? certificate.checkIP(address) : certificate.checkHost(host)) !== undefined;
}

/** The URI in a node certificate. Peers verify the URI, because an address does not prove which node listens there. */
export function nodeUri(id: NodeId): string {
  return `urn:metad:node:${id}`;
}

/** Whether the URI identifies a node, regardless of the node's id. */
function isNodeUri(uri: string): boolean {
  return uri.startsWith('urn:metad:node:');
}

/**
 * Returns what is wrong with the alternative names in the certificate of a node, or null. `node` is null if any node
 * will do.
 */
export function findNodeNameProblem(alternativeNames: string, node: NodeId | null): string | null {
  const uris = urisOf(alternativeNames);
  if (node === null ? uris.some(isNodeUri) : uris.includes(nodeUri(node))) return null;
  const expected = node === null ? 'a node' : nodeUri(node);
  return `the certificate identifies ${uris.join(', ') || 'no node'}, not ${expected}`;
}

/** The URI in the certificate of a client. `name` must pass `isClientName`. */
export function clientUri(name: string): string {
  return `urn:metad:client:${name}`;
}

/** Returns the name in the certificate of a client. Null for any other certificate, such as that of a node. */
export function clientNameIn(alternativeNames: string): string | null {
  const prefix = clientUri('');
  const uri = urisOf(alternativeNames).find((candidate) => candidate.startsWith(prefix));
  return uri === undefined ? null : uri.slice(prefix.length);
}

export const CLIENT_NAME_FORM =
  '1 to 64 letters, digits, dots, hyphens and underscores, the first a letter or digit';

/**
 * Whether the text is a valid client name. It must work in a URI without escapes, as a common name (64 characters at
 * most), and as a file name.
 */
export function isClientName(text: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(text);
}

/** The URIs among the alternative names of a certificate, which Node.js gives as one text. */
export function urisOf(alternativeNames: string): string[] {
  // Node.js quotes a name that contains a comma, because it could otherwise look like several names. The URIs that
  // metad uses never contain a comma.
  const unquoted = alternativeNames.replace(/"(?:[^"\\]|\\.)*"/g, '');
  return unquoted.split(', ').flatMap((name) => (name.startsWith('URI:') ? name.slice('URI:'.length) : []));
}

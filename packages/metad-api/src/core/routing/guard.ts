import { hash, timingSafeEqual } from 'node:crypto';
import { isIP } from 'node:net';
import {
  ADMIN,
  allows,
  type Identity,
  SCOPES,
  settingOfCertificate,
  settingOfToken,
  TOKEN_PREFIX,
} from '../credentials/credential.ts';
import type { ApiRequest } from '../http/api-request.ts';
import type { Problem } from '../http/problem.ts';

type GuardedRequest = Pick<ApiRequest, 'header' | 'socket' | 'target'>;

/** Finds out who sends a request to the manage or the cluster port. Returns a problem if the port refuses the sender. */
export type Guard = (request: GuardedRequest) => Identity | SenderRefusal;

export interface SenderRefusal extends Problem {
  /** Set if the request has a token or a certificate whose credential this node may not have applied yet. */
  readonly mayBeNew?: boolean;
}

export interface GuardOptions {
  readonly port: 'manage' | 'cluster';
  /**
   * Returns the port's own tokens. Each allows everything, without a leader and without the state. There are two tokens
   * during a rotation, and none on an open port.
   */
  readonly tokens: () => readonly string[];
  /** Whether the name in a `Host` header, in lower case, is accepted. Not called for IP addresses and `localhost`. */
  readonly isOwnName: (name: string) => boolean;
  /** Returns the owner of the credential in this setting of the state, or null. See `storedCredentials`. */
  readonly findCredential?: (setting: string) => Identity | null;
  /** Whether the state has any credential. If so, a port without a token of its own is not open to everybody. */
  readonly hasCredentials?: () => boolean;
  /** Returns a problem while the state can't identify senders, else null. The guard returns it instead of a 401. */
  readonly findOutage?: () => Problem | null;
  /** Returns the name in the verified certificate of the client, or null. */
  readonly certificateOf?: ((request: GuardedRequest) => string | null) | undefined;
}

/**
 * Identifies the sender of each request: by the port's own token, by the token of a credential, or by a client
 * certificate. Without a token and without credentials, a port is open.
 *
 * It also protects a port against Web pages in an operator's browser, which can reach ports that outsiders can't:
 *
 * - The browser sends the origin of the page. A foreign origin is refused.
 * - With DNS rebinding, an attacker's host name resolves to this node. Then the origin matches, or is missing for a
 *   GET. But the `Host` header contains the attacker's name, which is refused.
 * - A valid token proves that no such page sent the request. A certificate doesn't: the browser presents it for every
 *   page.
 */
export function createGuard({
  port,
  tokens,
  isOwnName,
  findCredential = () => null,
  hasCredentials = () => false,
  findOutage = () => null,
  certificateOf = () => null,
}: GuardOptions): Guard {
  const unauthorized: Problem = {
    reason: 'unauthorized',
    message: `the ${port} token is missing, wrong, expired or revoked; send it as "Authorization: Bearer TOKEN"`,
    headers: { 'WWW-Authenticate': 'Bearer' },
  };
  const isOwnToken = createTokenCheck();
  // The last `Host` that was an IP address or `localhost`. Most requests repeat it, and skip the check.
  let lastLocalHost: string | undefined;
  return (request) => {
    const host = request.header('host');
    const origin = request.header('origin');
    if (origin !== undefined && (URL.parse(origin)?.host ?? null) !== host?.toLowerCase()) {
      const message = `requests from Web pages of another origin (${origin}) are refused`;
      return { reason: 'forbidden', message };
    }
    const portTokens = tokens();
    const given = bearerIn(request.header('authorization'));
    if (isOwnToken(given, portTokens)) return ADMIN;
    const tokenOwner = given === '' ? null : findCredential(settingOfToken(given));
    if (tokenOwner !== null) return tokenOwner;
    const mayBeNew = given.startsWith(TOKEN_PREFIX);
    if (host !== undefined && host !== lastLocalHost) {
      const name = nameIn(host);
      if (isLocal(name)) lastLocalHost = host;
      else if (!isOwnName(name)) return { ...unknownHost(name, port), mayBeNew };
    }
    const certificate = certificateOf(request);
    const certificateOwner = certificate === null ? null : findCredential(settingOfCertificate(certificate));
    if (certificateOwner !== null) return certificateOwner;
    // A node replaces a damaged state by an empty one. The empty state has no credentials, but the port must not become
    // open.
    const outage = findOutage();
    if (outage !== null) return outage;
    if (portTokens.length === 0 && !hasCredentials()) return ADMIN;
    return mayBeNew || certificate !== null ? { ...unauthorized, mayBeNew: true } : unauthorized;
  };
}

function unknownHost(name: string, port: string): Problem {
  const message =
    `the host name ${JSON.stringify(name)} does not belong to this node; use the node's IP address, ` +
    `start the node with --allowed_hosts ${name || 'NAME'}, or set a ${port} token and send it`;
  return { reason: 'forbidden', message };
}

function isLocal(name: string): boolean {
  return isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost');
}

/** Returns the name or address in a `Host` header: in lower case, without port, brackets and final dot. */
function nameIn(host: string): string {
  const name = host.toLowerCase().replace(/:\d*$/, '');
  return name.startsWith('[') && name.endsWith(']') ? name.slice(1, -1) : name.replace(/\.$/, '');
}

/** Returns the token in an `Authorization` header, or the empty string. */
function bearerIn(authorization: string | undefined): string {
  return authorization === undefined ? '' : (/^Bearer +(\S+) *$/i.exec(authorization)?.[1] ?? '');
}

/** Compares digests, so that the time taken reveals neither the content nor the length of a token. */
function createTokenCheck(): (given: string, tokens: readonly string[]) => boolean {
  let expected: { readonly tokens: readonly string[]; readonly digests: readonly Buffer[] } | null = null;
  return (given, tokens) => {
    if (tokens.length === 0) return false;
    if (expected?.tokens !== tokens) expected = { tokens, digests: tokens.map(digest) };
    const found = digest(given);
    return expected.digests.some((one) => timingSafeEqual(found, one));
  };
}

function digest(text: string): Buffer {
  return Buffer.from(hash('sha256', text), 'latin1');
}

const NARROWED: Problem = {
  reason: 'forbidden',
  message:
    'the credential has lost a scope since this request began; send the request again to have it checked against the remaining scopes',
};

/**
 * Returns a problem if the sender has lost a right during a request. `first` is the identity that the guard found at
 * the start, and `now` is the guard's current result.
 */
export function withdrawalBetween(first: Identity, now: Identity | Problem): Problem | null {
  if ('reason' in now) return now;
  const keepsAllScopes =
    now === first ||
    SCOPES.every((scope) => (first.scopes[scope] ?? []).every((path) => allows(now, scope, path)));
  return keepsAllScopes ? null : NARROWED;
}

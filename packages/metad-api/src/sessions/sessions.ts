import type { Version } from '@metad/kv-store';
import { type Answer, answerOf } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { type ClientIp, createForwardCheck } from '../http/ip-address.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../http/problem.ts';
import type { MetadSettings } from '../settings.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { type Mode, NO_POLICY, readPolicy, type SessionPolicy, stampOf } from './policy.ts';
import { expiryOf, isValidToken, keyOf, makeToken, newKey } from './token.ts';

/** `PUT` makes a token here. `GET` reads data, like everywhere. */
export const TOKEN_PATH = '/latest/api/token';

/** Each header also has the name that clients of Amazon EC2 send. */
const TOKEN_HEADERS = ['x-metad-token', 'x-aws-ec2-metadata-token'];
const EC2_TTL_HEADER = 'X-aws-ec2-metadata-token-ttl-seconds';
const TTL_HEADERS = ['X-Metad-Token-TTL-Seconds', EC2_TTL_HEADER];
const MAX_TTL_SECONDS = 6 * 60 * 60;

const CHALLENGE = 'Metad-Token realm="metadata"';
const ADVICE = `get one with PUT ${TOKEN_PATH} and send it as X-Metad-Token`;

export const TOKEN_NEEDED: Problem = {
  reason: 'unauthorized',
  message: `the session token is missing, has expired or belongs to another client; ${ADVICE}`,
  headers: { 'WWW-Authenticate': CHALLENGE },
};
/** For a request that was admitted. As in Digest authentication, `stale` says that a retry with a new token will work. */
export const PASS_ENDED: Problem = {
  reason: 'unauthorized',
  message: `this request needs a new session token; ${ADVICE}`,
  headers: { 'WWW-Authenticate': `${CHALLENGE}, stale=true` },
};
const INVALID_TTL = badRequest(
  `${TTL_HEADERS[0]}: expected the lifetime of the token, from 1 to ${MAX_TTL_SECONDS} seconds`,
);
const FORWARDED: Problem = {
  reason: 'forbidden',
  message:
    'a forwarded request gets no session token; ask without a proxy, or start the nodes with --xff and name the proxy in --trusted_proxies',
};

type TokenRequest = Pick<ApiRequest, 'peerAddress' | 'header'>;

/** The right of an admitted request to its answer. It ends when a new request like it would be refused. */
export interface Pass {
  readonly request: TokenRequest;
  readonly client: string | null;
  /** The policy under which `expiresAt` was found. */
  policy: SessionPolicy;
  /** In ms since 1970. `Infinity` if the client needs no token. */
  expiresAt: number;
}

const NEVER = Number.POSITIVE_INFINITY;

/** The reads without a valid token, by mode. */
export type ReadsWithoutToken = Readonly<Record<Exclude<Mode, 'off'>, number>>;

/**
 * Session tokens of the metadata port. A web application that can be tricked into sending a GET can't get a token, because
 * that takes a PUT with a header. Nothing is stored for a token: any node checks it with the key in the replicated state.
 */
export class Sessions {
  readonly clientsWithoutToken = new RecentClients();
  readonly #feed: ChangeFeed;
  readonly #clientIp: ClientIp;
  readonly #isFromClient: ReturnType<typeof createForwardCheck>;
  readonly #counts = { reported: 0, required: 0 };
  #policy = NO_POLICY;
  #stamp = '';
  /** The version up to which `#policy` is known to be current. */
  #readAt: Version | null = null;

  constructor(parts: {
    readonly feed: ChangeFeed;
    readonly clientIp: ClientIp;
    readonly settings: MetadSettings;
  }) {
    this.#feed = parts.feed;
    this.#clientIp = parts.clientIp;
    this.#isFromClient = createForwardCheck(parts.settings);
    parts.feed.listen((changes) => {
      // A replaced state may have another policy at the same version.
      if (changes.some((change) => change.type === 'reset')) this.#readAt = null;
    });
  }

  /** This is in the path of every read, so it reads the state only once per version. */
  get policy(): SessionPolicy {
    if (this.#readAt === null || this.#readAt < this.#feed.version) this.#refresh();
    return this.#policy;
  }

  get readsWithoutToken(): ReadsWithoutToken {
    return this.#counts;
  }

  /** Judges a new read, and counts it if it has no valid token. Null: it must be refused. */
  admit(request: TokenRequest, client: string | null): Pass | null {
    const pass = { request, client, policy: this.policy, expiresAt: NEVER };
    const mode = modeOf(pass);
    if (mode === 'off') return pass;
    const expiresAt = tokenExpiry(pass);
    if (expiresAt === 0) {
      this.#counts[mode] += 1;
      if (client !== null) this.clientsWithoutToken.add(client);
    }
    if (mode === 'required') pass.expiresAt = expiresAt;
    return pass.expiresAt === 0 ? null : pass;
  }

  /** Whether an admitted request may still get data. Verifies its token again only after a change of the policy. */
  honors(pass: Pass): boolean {
    const { policy } = this;
    if (pass.policy !== policy) {
      pass.policy = policy;
      pass.expiresAt = modeOf(pass) === 'required' ? tokenExpiry(pass) : NEVER;
    }
    return pass.expiresAt === NEVER || Date.now() < pass.expiresAt;
  }

  /** Answers a request for a token. Null: sessions were never set up, and the client can do without one. */
  issue(request: TokenRequest): Checked<Answer> | null {
    const name = TTL_HEADERS.find((header) => request.header(header.toLowerCase()) !== undefined);
    // cloud-init gives up if EC2 refuses it a token. No read needs one before sessions are set up, so any key will do.
    const key = this.policy.key ?? (name === EC2_TTL_HEADER ? keyOf(newKey()) : null);
    if (key === null) return null;
    const ttl = name === undefined ? '' : (request.header(name.toLowerCase()) ?? '');
    const seconds = /^\d{1,5}$/.test(ttl) ? Number(ttl) : 0;
    if (name === undefined || seconds < 1 || seconds > MAX_TTL_SECONDS) return refuse(INVALID_TTL);
    const forwardedFor = request.header('x-forwarded-for');
    const client = this.#clientIp(request.peerAddress, forwardedFor);
    if (client === null || !this.#isFromClient(request.peerAddress, forwardedFor)) return refuse(FORWARDED);
    const body = makeToken(key, { client, expiresAt: Date.now() + seconds * 1000 });
    const headers = { [name]: String(seconds), 'Cache-Control': 'no-store' };
    return ok(answerOf({ form: { format: 'text', pretty: false }, body, version: null, headers }));
  }

  #refresh(): void {
    this.#feed.read((view, version) => {
      const stamp = stampOf(view);
      if (stamp !== this.#stamp) this.#policy = readPolicy(view);
      this.#stamp = stamp;
      this.#readAt = version;
    });
  }
}

function modeOf({ policy: { standard, clients }, client }: Pass): Mode {
  return client === null || clients.size === 0 ? standard : (clients.get(client) ?? standard);
}

/** When the token of the request expires, in ms since 1970; 0 without a valid token. */
function tokenExpiry({ policy: { key }, request, client }: Pass): number {
  if (client === null || key === null) return 0;
  const now = Date.now();
  for (const name of TOKEN_HEADERS) {
    const token = request.header(name);
    if (token !== undefined && isValidToken(token, key, { client, now })) return expiryOf(token);
  }
  return 0;
}

const MAX_RECENT_CLIENTS = 10_000;

interface SeenClient {
  readonly client: string;
  readonly requests: number;
  /** In ms since 1970. */
  readonly lastSeen: number;
}

/** The clients that this node has seen last. It forgets the others. */
class RecentClients {
  /** The one that was seen last is the last one. */
  readonly #clients = new Map<string, SeenClient>();

  add(client: string): void {
    const requests = (this.#clients.get(client)?.requests ?? 0) + 1;
    this.#clients.delete(client);
    this.#clients.set(client, { client, requests, lastSeen: Date.now() });
    if (this.#clients.size <= MAX_RECENT_CLIENTS) return;
    for (const oldest of this.#clients.keys()) {
      this.#clients.delete(oldest);
      break;
    }
  }

  /** The one that was seen last comes first. */
  list(): SeenClient[] {
    return [...this.#clients.values()].reverse();
  }
}

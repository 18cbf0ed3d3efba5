import { version } from '@metad/kv-store';
import { type Answer, answerOf } from '../../core/http/answer.ts';
import type { Sender } from '../../core/http/api-request.ts';
import { badOption, type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import type { PendingResponse } from '../../core/metadata/pending-response.ts';
import { NEVER, type Permit, type TokenCheck } from '../../core/metadata/permits.ts';
import type { RouteResult } from '../../core/metadata/request-kinds.ts';
import type { Freshness } from '../../core/read/freshness.ts';
import type { Caller } from '../../core/view/caller.ts';
import type { Client } from '../../core/view/client.ts';
import type { Clients } from '../../core/view/clients.ts';
import { hasSessionModes, type Owner } from '../../core/view/owners.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import type { Callers } from '../callers/callers.ts';
import type { Networks } from '../networks/networks.ts';
import {
  findMode,
  type Mode,
  NO_POLICY,
  type RecordModes,
  readPolicy,
  type SessionPolicy,
  stampOf,
} from './policy.ts';
import { expiryOf, isValidToken, keyOf, makeToken, newKey } from './token.ts';

/** `PUT` creates a session token here. `GET` reads data, like everywhere. */
export const TOKEN_PATH = '/latest/api/token';

/** Each header also has the name that clients of Amazon EC2 send. */
export const EC2_TOKEN_HEADER = 'x-aws-ec2-metadata-token';
const TOKEN_HEADER = 'x-metad-token';
export const TOKEN_HEADERS = [TOKEN_HEADER, EC2_TOKEN_HEADER];
export const EC2_TTL_HEADER = 'X-aws-ec2-metadata-token-ttl-seconds';
const TTL_HEADERS = ['X-Metad-Token-TTL-Seconds', EC2_TTL_HEADER] as const;
const MAX_TTL_SECONDS = 6 * 60 * 60;
/**
 * A token with more time left is refused: it was created while the cluster's time was ahead. The margin allows for
 * differences between the nodes' estimates of that time.
 */
const MAX_LEFT_MS = (MAX_TTL_SECONDS + 600) * 1000;

const CHALLENGE = 'Metad-Token realm="metadata"';
/** The messages with this advice must fit the 160 characters that the request log keeps. */
const ADVICE = `get one via PUT ${TOKEN_PATH} (header ${TTL_HEADERS[0]}: 60) and send it as X-Metad-Token`;

export const TOKEN_NEEDED: Problem = {
  reason: 'unauthorized',
  message: `the session token is missing, expired or another client's; ${ADVICE}`,
  headers: { 'WWW-Authenticate': CHALLENGE },
};
/**
 * For an admitted request whose token is no longer valid. As in Digest authentication, `stale` says that a retry with a
 * new token will work.
 */
const PERMIT_ENDED: Problem = {
  reason: 'unauthorized',
  message: `this request needs a new session token; ${ADVICE}`,
  headers: { 'WWW-Authenticate': `${CHALLENGE}, stale=true` },
};
const INVALID_TTL = badOption(
  TTL_HEADERS[0],
  `expected the lifetime of the token, from 1 to ${MAX_TTL_SECONDS} seconds`,
);
const FORWARDED: Problem = {
  reason: 'forbidden',
  message:
    'a forwarded request gets no session token; send it without a proxy, or start the nodes with --xff and list the proxy in --trusted_proxies',
};

/** No setting of the nodes helps here: a gateway trusts no proxy in a guest. */
const FORWARDED_BY_GUEST: Problem = {
  reason: 'forbidden',
  message: 'a forwarded request gets no session token; send it without a proxy',
};

interface SessionParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly callers: Callers;
  readonly networks: Networks;
  readonly clients: Clients;
  /** The cluster's time, so that a node with a wrong clock checks the expiry of tokens like the others. */
  readonly now: () => number;
}

/** The reads without a valid token, by mode. */
export type ReadsWithoutToken = Readonly<Record<Exclude<Mode, 'off'>, number>>;

/**
 * Session tokens of the metadata port, like those of EC2's IMDSv2. A web application that can be tricked into sending a
 * GET can't get a token, because that takes a PUT with a header. Nothing is stored for a token: any node checks it with
 * the key in the replicated state.
 *
 * `admit` checks each read. A client's `Mode` says whether it needs a token. The modes are read
 * from the state once per version, and a client with the mode `off` costs nothing more.
 */
export class Sessions implements TokenCheck {
  readonly expired = PERMIT_ENDED;
  readonly clientsWithoutToken = new RecentClients();
  readonly #feed: ChangeFeed;
  readonly #parts: SessionParts;
  readonly #counts = { reported: 0, required: 0 };
  readonly #recordModes: RecordModes<Client> = {
    ofHost: (client) => (this.#hasHostModes ? client.owner()?.session : undefined),
    ofNetwork: (name) => this.#parts.networks.get(name)?.session,
  };
  #policy = NO_POLICY;
  #stamp = '';
  /** While no host has a mode, a plain read needs no look-up of its host. */
  #hasHostModes = false;
  /** The version up to which `#policy` is known to be current. */
  #readAt = version(0);
  #mustRead = true;

  constructor(parts: SessionParts) {
    this.#feed = parts.feed;
    this.#parts = parts;
    // A replaced state may have another policy at the same version.
    parts.feed.onReset(() => {
      this.#mustRead = true;
    });
  }

  get policy(): SessionPolicy {
    this.#refresh();
    return this.#policy;
  }

  get readsWithoutToken(): ReadsWithoutToken {
    return this.#counts;
  }

  /** Returns the mode that `admit` applies to this client. */
  modeOf(client: string): Mode {
    this.#refresh();
    return this.#modeOf(this.#parts.clients.of(client));
  }

  /** Checks a new read, and counts it if it has no valid token. */
  admit(permit: Permit): Problem | null {
    this.#refresh();
    const { request, caller } = permit;
    const { client } = caller;
    const mode = this.#modeOf(permit.client, caller.via);
    if (mode === 'off') return null;
    const expiresAt =
      mode === 'required'
        ? this.#verify(permit)
        : this.#tokenExpiry(request, client && subjectOf(client, permit.client.owner()));
    if (expiresAt === 0) {
      this.#counts[mode] += 1;
      if (client !== null) this.clientsWithoutToken.add(client);
    }
    // 0 means no valid token. Only the mode `required` stores that in the permit, so `reported` lets the read pass.
    return permit.expiresAt === 0 ? TOKEN_NEEDED : null;
  }

  /** Verifies the token again if the mode or the key is new. */
  recheck(permit: Permit): void {
    this.#refresh();
    if (this.#modeOf(permit.client, permit.caller.via) !== 'required') permit.expiresAt = NEVER;
    else if (permit.expiresAt === NEVER || permit.key !== this.#policy.key) this.#verify(permit);
  }

  route({ request, path }: PendingResponse, caller: Caller): RouteResult {
    if (request.method !== 'PUT' || path !== TOKEN_PATH) return null;
    // A node without the newest state may not know yet that tokens are enabled.
    const problem = this.#parts.freshness.findProblem();
    return problem === null ? this.#issue(request, caller) : refuse(problem);
  }

  /**
   * Handles a request for a token. Null if the request must be refused like any other PUT: it came through Neutron's proxy,
   * or sessions were never set up and it is not in EC2's form.
   */
  #issue(request: Sender, caller: Caller): Checked<Answer> | null {
    // Neutron's proxy would drop the token.
    if (caller.via === 'neutron') return null;
    const name = TTL_HEADERS.find((header) => request.header(header.toLowerCase()) !== undefined);
    // cloud-init gives up if EC2 refuses it a token. No read needs one before sessions are set up, so any key will do.
    const key = this.policy.key ?? (name === EC2_TTL_HEADER ? keyOf(newKey()) : null);
    if (key === null) return null;
    const ttl = name === undefined ? '' : (request.header(name.toLowerCase()) ?? '');
    const seconds = /^\d{1,5}$/.test(ttl) ? Number(ttl) : 0;
    if (name === undefined || seconds < 1 || seconds > MAX_TTL_SECONDS) return refuse(INVALID_TTL);
    const { client } = caller;
    if (client === null || !this.#parts.callers.isFromClientItself(request, caller))
      return refuse(caller.via === 'gateway' ? FORWARDED_BY_GUEST : FORWARDED);
    const subject = subjectOf(client, this.#parts.clients.of(client).owner());
    const body = makeToken(key, { client: subject, expiresAt: this.#parts.now() + seconds * 1000 });
    const headers = { [name]: String(seconds), 'Cache-Control': 'no-store' };
    return ok(answerOf({ form: { format: 'text', pretty: false }, body, version: null, headers }));
  }

  /**
   * Verifies the token of the request, and makes the permit expire with it. Returns that time, or 0 without a valid
   * token.
   */
  #verify(permit: Permit): number {
    const { client } = permit.caller;
    permit.followOwner();
    // The subject is set only once, so a long poll with a token from before the registration of a host goes on.
    permit.subject ??= client && subjectOf(client, permit.owner ?? null);
    permit.key = this.#policy.key;
    permit.expiresAt = this.#tokenExpiry(permit.request, permit.subject);
    return permit.expiresAt;
  }

  /** When the token of the request expires, in ms since 1970; 0 without a valid token. */
  #tokenExpiry(request: Sender, subject: string | null): number {
    const { key } = this.#policy;
    if (subject === null || key === null) return 0;
    const now = this.#parts.now();
    for (const name of TOKEN_HEADERS) {
      const token = request.header(name);
      if (token === undefined || !isValidToken(token, key, { client: subject, now })) continue;
      const expiresAt = expiryOf(token);
      if (expiresAt - now <= MAX_LEFT_MS) return expiresAt;
    }
    return 0;
  }

  #modeOf(client: Client, via?: Caller['via']): Mode {
    // An unknown instance sees nothing, and can't send a token.
    if (client.name === null) return via === 'neutron' ? 'off' : this.#policy.standard;
    return findMode(this.#policy, this.#recordModes, client.name, client);
  }

  /** Brings the policy up to date. This is in the path of every read, so it reads the state only once per version. */
  #refresh(): void {
    if (!this.#mustRead && this.#readAt >= this.#feed.version) return;
    this.#feed.read((view, version) => {
      const stamp = stampOf(view);
      if (stamp !== this.#stamp) this.#policy = readPolicy(view);
      this.#stamp = stamp;
      this.#hasHostModes = this.#parts.clients.isInUse(view, hasSessionModes);
      this.#readAt = version;
      this.#mustRead = false;
    });
  }
}

export function hasToken(request: Sender): boolean {
  return (request.header(TOKEN_HEADER) ?? request.header(EC2_TOKEN_HEADER)) !== undefined;
}

/**
 * Returns the text for which a client's tokens are signed: the client and the id of its address lease. So a token is
 * useless to the next owner of the address. If the address has no host, or was bound by a mapping (`bindsTokens` is
 * false), the text is the client alone.
 */
function subjectOf(client: string, owner: Owner | null): string {
  return owner?.bindsTokens ? `${client} ${owner.leaseId}` : client;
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
  /** In the order in which the clients were last seen, oldest first. */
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

  /** Returns the clients, the most recent first. */
  list(): SeenClient[] {
    return [...this.#clients.values()].reverse();
  }
}

import { type Binding, ISSUER_SETTING, type Issuer } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { ApiRequest } from '../../../core/http/api-request.ts';
import {
  badRequest,
  type Checked,
  methodNotAllowed,
  type Problem,
  REASSIGNED,
  refuse,
  tooManyRequests,
} from '../../../core/http/problem.ts';
import { readBody } from '../../../core/http/read-body.ts';
import type { Transfers } from '../../../core/http/transfers.ts';
import type { PendingResponse } from '../../../core/metadata/pending-response.ts';
import { Permit } from '../../../core/metadata/permits.ts';
import { asSecret, type RouteResult } from '../../../core/metadata/request-kinds.ts';
import type { Freshness } from '../../../core/read/freshness.ts';
import { spacedBarriers } from '../../../core/read/spaced-barriers.ts';
import { checkDocument } from '../../../core/routing/invalid.ts';
import { parseAtOnce } from '../../../core/routing/json-body.ts';
import type { Caller } from '../../../core/view/caller.ts';
import type { Clients } from '../../../core/view/clients.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { Callers } from '../../callers/callers.ts';
import { RateLimiter } from '../../callers/rate-limiter.ts';
import type { Sessions } from '../../sessions/sessions.ts';
import { AUDIENCE } from '../host-identity.ts';
import { ALGORITHM } from '../issuer.ts';
import { IDENTITY_PATH, NO_IDENTITY, type TokenSigner } from '../token-claims.ts';

const MAX_BODY_BYTES = 1024;
const RATE_LIMIT = { burst: 30, intervalMs: 500 };

const BODY = z.strictObject(
  { audience: AUDIENCE, algorithm: ALGORITHM.optional() },
  { error: ({ code }) => (code === 'invalid_type' ? 'expected {"audience": "…"}' : undefined) },
);

const OFF: Problem = {
  ...methodNotAllowed('GET, HEAD'),
  message:
    'identity is off, so the cluster issues no identity tokens; an admin can run metadctl identity setup',
};
const RELAYED: Problem = {
  reason: 'forbidden',
  message:
    'an identity token must be requested by the machine itself, not by a web page or through an unknown proxy',
};
const NOT_JSON = badRequest('expected the header Content-Type: application/json');
const TOO_OFTEN = tooManyRequests(
  `too many requests: a host may request ${RATE_LIMIT.burst} identity tokens at once, then ${1000 / RATE_LIMIT.intervalMs} per second; reuse a token until it expires`,
);

interface TokenParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly callers: Callers;
  readonly clients: Clients;
  readonly sessions: Sessions;
  readonly transfers: Transfers;
  readonly clock: Clock;
  readonly signer: TokenSigner | undefined;
}

/**
 * Serves `POST /identity/token`, with which a guest gets a JWT that identifies its host. It notes the address lease
 * (`Binding.tenure`) when the request arrives, passes a read barrier, and identifies the caller again. A different
 * lease means that the address has changed hands meanwhile. Then the node's `TokenSigner` signs the token: this package
 * has no private key.
 */
export class IdentityTokens {
  readonly #parts: TokenParts;
  readonly #rateLimiter: RateLimiter;
  readonly #passBarrier: () => Promise<Problem | null>;

  constructor(parts: TokenParts) {
    this.#parts = parts;
    this.#rateLimiter = new RateLimiter(parts.clock, RATE_LIMIT);
    this.#passBarrier = spacedBarriers(() => parts.freshness.passBarrier());
  }

  route(response: PendingResponse, caller: Caller): RouteResult {
    if (response.request.method !== 'POST' || response.path !== IDENTITY_PATH) return null;
    response.countAs(IDENTITY_PATH, { auditsDenial: true });
    return asSecret(this.#issue(response.request, caller));
  }

  /** Returns a JWT for the host that had the caller's address when the request arrived, if it still has it. */
  async #issue(request: ApiRequest, caller: Caller): Promise<Checked<string>> {
    const { callers, feed, sessions, signer } = this.#parts;
    const bindingAtArrival = this.#bindingOf(caller);
    const body = await this.#readRequest(request, caller);
    if (body.type === 'problem') return body;
    const barrierProblem = await this.#passBarrier();
    if (barrierProblem !== null) return refuse(barrierProblem);
    const stored = feed.read((view) => view.setting(ISSUER_SETTING));
    if (stored === undefined || signer === undefined) return refuse(OFF);
    // The barrier may have applied changes to proxies, instance ids, address owners and session modes.
    const callerNow = callers.identify(request);
    const { client } = callerNow;
    const binding = this.#bindingOf(callerNow);
    if (client !== caller.client || binding?.tenure !== bindingAtArrival?.tenure) return refuse(REASSIGNED);
    const refusal = sessions.admit(
      new Permit(request, callerNow, this.#parts.clients.of(client), feed.version),
    );
    if (refusal !== null) return refuse(refusal);
    if (client === null || binding === undefined) return refuse(NO_IDENTITY);
    const { algorithms }: Issuer = JSON.parse(stored);
    const { audience, algorithm = algorithms[0] } = body.value;
    if (algorithm === undefined || !algorithms.includes(algorithm))
      return refuse(badRequest(`"algorithm": this cluster signs only with ${algorithms.join(' and ')}`));
    if (!this.#rateLimiter.allows(binding.host)) return refuse(TOO_OFTEN);
    return await signer.sign({ client, tenure: binding.tenure, audience, algorithm });
  }

  #bindingOf({ client }: Caller): Binding | undefined {
    return client === null ? undefined : this.#parts.feed.read((view) => view.registry().binding(client));
  }

  async #readRequest(request: ApiRequest, caller: Caller): Promise<Checked<z.output<typeof BODY>>> {
    const { callers, transfers } = this.#parts;
    // These checks need the guest's headers, all of which Neutron's proxy drops.
    if (caller.via !== 'neutron') {
      if (!callers.isFromClientItself(request, caller) || request.header('origin') !== undefined)
        return refuse(RELAYED);
      // A form in a browser can't send this content type.
      if (!/^application\/json\s*(?:;|$)/i.test(request.header('content-type') ?? ''))
        return refuse(NOT_JSON);
    }
    const body = await readBody(request, { maxBytes: MAX_BODY_BYTES, budget: transfers.received });
    if (body.type === 'problem')
      return body.problem.reason === 'tooLarge' ? refuse(badRequest(body.problem.message)) : body;
    const document = parseAtOnce(body.value);
    return document.type === 'ok' ? checkDocument(document.value, BODY) : document;
  }
}

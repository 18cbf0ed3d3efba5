import type { NoAnswer, NodeAnswer, Outgoing } from './exchange.ts';
import { finalKind } from './metad-error.ts';

/** Sends one request to a node. */
type Send = (outgoing: Outgoing) => Promise<NodeAnswer | NoAnswer>;

/** The longest lifetime that a node allows. */
const LIFETIME_SECONDS = 21_600;
/** A token is renewed after 90% of its lifetime. */
const RENEWAL_MS = LIFETIME_SECONDS * 900;
/** How long to send requests without a token when the nodes give out none. */
const PAUSE_MS = 60_000;
const TIME_LIMIT_MS = 5000;

/** The session token of a client. All nodes accept it. */
export class Session {
  #token: string | null = null;
  #renewAtMs = Number.NEGATIVE_INFINITY;

  /** Sends a request with a token, and gets one first if necessary. */
  async ask(outgoing: Outgoing, send: Send): Promise<NodeAnswer | NoAnswer> {
    const isRenewalDue = performance.now() >= this.#renewAtMs;
    const failure = isRenewalDue ? await this.#renew(outgoing, send) : null;
    if (failure !== null) return failure;
    for (let isNewToken = isRenewalDue; ; isNewToken = true) {
      const answer = await send(this.#withToken(outgoing));
      if (answer.type === 'failed' || answer.status !== 401) return answer;
      // The refusal of a new token is final. The exception is `stale=true`: the node had accepted the token, and the session key
      // changed during the long poll.
      if (isNewToken && !answer.headers['www-authenticate']?.includes('stale=true')) return answer;
      const failed = await this.#renew(outgoing, send);
      if (failed !== null) return failed;
    }
  }

  /** Gets a new token. Returns null, or the failure if the node can't respond at all. The client then needs another node. */
  async #renew({ timeLimitMs }: Outgoing, send: Send): Promise<NodeAnswer | NoAnswer | null> {
    const result = await send({
      method: 'PUT',
      target: '/latest/api/token',
      headers: { 'x-metad-token-ttl-seconds': String(LIFETIME_SECONDS) },
      timeLimitMs: Math.min(timeLimitMs, TIME_LIMIT_MS),
    });
    if (result.type === 'failed') return result;
    const isIssued = result.status === 200;
    if (!isIssued && finalKind(result.status) === null) return result;
    this.#token = isIssued ? result.text : null;
    this.#renewAtMs = performance.now() + (isIssued ? RENEWAL_MS : PAUSE_MS);
    return null;
  }

  #withToken(outgoing: Outgoing): Outgoing {
    if (this.#token === null) return outgoing;
    return { ...outgoing, headers: { ...outgoing.headers, 'x-metad-token': this.#token } };
  }
}

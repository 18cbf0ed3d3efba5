import { type AttemptResult, classifyProblem, documentOf, done, unusable } from '../answer.ts';
import { type CallOptions, call } from '../call.ts';
import { jsonOf } from '../checks.ts';
import type { Connection } from '../connection.ts';
import type { NodeAnswer } from '../exchange.ts';
import { isRecord } from '../guards.ts';
import { MetadError } from '../metad-error.ts';
import { backdatingSeconds } from './backdating.ts';
import type { SigningAlgorithm } from './managed-identity.ts';

export interface IdentityTokenOptions extends CallOptions {
  /** The signing algorithm. Default: the first algorithm that the cluster allows. */
  readonly algorithm?: SigningAlgorithm | undefined;
}

export interface IdentityToken {
  /** A JWT. */
  readonly token: string;
  readonly expires: Date;
}

interface CachedToken extends IdentityToken {
  readonly lifetimeMs: number;
  /**
   * When the token was requested, by this machine's wall clock, which may differ from the cluster's. A monotonic clock would
   * stand still while the machine is suspended.
   */
  readonly askedAt: number;
  /** The token is renewed when less than this is left of its lifetime. */
  renewalMs: number;
}

/** Caches an identity token (a JWT that identifies this host) for each audience, and renews it after half of its lifetime. */
export class IdentityTokens {
  readonly #connection: Connection;
  readonly #attemptTimeoutMs: number;
  /** By the body of the request. */
  readonly #tokens = new Map<string, CachedToken>();
  /** By the time limit and the body. */
  readonly #renewals = new Map<string, Promise<CachedToken>>();

  constructor(connection: Connection, attemptTimeoutMs: number) {
    this.#connection = connection;
    this.#attemptTimeoutMs = attemptTimeoutMs;
  }

  async get(
    audience: string,
    { algorithm, signal, timeoutMs }: IdentityTokenOptions & { readonly timeoutMs: number },
  ): Promise<IdentityToken> {
    signal?.throwIfAborted();
    const body = jsonOf({ audience, algorithm });
    let kept = this.#tokens.get(body);
    if (kept === undefined || leftMs(kept) < kept.renewalMs) {
      // Callers share a renewal, so the signal of one must not cancel it.
      const key = `${timeoutMs} ${body}`;
      const renewal =
        this.#renewals.get(key) ?? this.#renew(body, timeoutMs).finally(() => this.#renewals.delete(key));
      this.#renewals.set(key, renewal);
      kept = await unlessAborted(renewal, signal);
    }
    return { token: kept.token, expires: kept.expires };
  }

  async #renew(body: string, timeoutMs: number): Promise<CachedToken> {
    const old = this.#tokens.get(body);
    // While the old token is usable, give up in time to return it with a tenth of its lifetime left.
    const usableMs = old === undefined ? 0 : leftMs(old) - old.lifetimeMs / 10;
    const askedAt = Date.now();
    const headers = { 'content-type': 'application/json' };
    try {
      const fetched = await call(this.#connection, {
        outgoing: {
          method: 'POST',
          target: '/identity/token',
          headers,
          body,
          timeLimitMs: this.#attemptTimeoutMs,
        },
        isWrite: false,
        timeoutMs: usableMs > 0 ? Math.min(timeoutMs, usableMs) : timeoutMs,
        signal: undefined,
        classify: (answer) => classifyToken(answer, askedAt),
      });
      this.#tokens.set(body, fetched);
      return fetched;
    } catch (error) {
      const isOutage = error instanceof MetadError && error.kind === 'unavailable';
      if (isOutage && old !== undefined && leftMs(old) > 0) {
        // Otherwise each use during the outage would wait for the whole time limit.
        old.renewalMs = leftMs(old) / 2;
        return old;
      }
      this.#tokens.delete(body);
      throw error;
    }
  }
}

/** The remaining lifetime of a token. 0 if the clock was set back, because its age is then unknown. */
function leftMs({ askedAt, lifetimeMs }: CachedToken): number {
  const age = Date.now() - askedAt;
  return age < 0 ? 0 : lifetimeMs - age;
}

function classifyToken(answer: NodeAnswer, askedAt: number): AttemptResult<CachedToken> {
  if (answer.status !== 200) return classifyProblem(answer);
  const token = answer.text;
  const payload = /^[\w-]+\.([\w-]+)\.[\w-]+$/.exec(token)?.[1] ?? '';
  const claims = documentOf({ text: Buffer.from(payload, 'base64url').toString() });
  if (!isRecord(claims) || typeof claims.exp !== 'number' || typeof claims.iat !== 'number')
    return unusable('sent a body that is not a JWT');
  const seconds = claims.exp - claims.iat;
  // Subtract the backdating, and one more second, because `iat` is rounded down to whole seconds.
  const lifetimeMs = (seconds - backdatingSeconds(seconds) - 1) * 1000;
  return done({
    token,
    expires: new Date(claims.exp * 1000),
    lifetimeMs,
    askedAt,
    renewalMs: lifetimeMs / 2,
  });
}

function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason);
    signal?.addEventListener('abort', abort);
    void work.then(resolve, reject).finally(() => signal?.removeEventListener('abort', abort));
  });
}

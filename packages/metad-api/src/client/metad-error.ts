import type { ProblemDetails } from './problem-details.ts';

export type MetadErrorKind =
  /** A condition of the write does not hold. Nothing was changed. */
  | 'preconditionFailed'
  /** The idempotency key was used before, for a different request. */
  | 'keyReused'
  /** The node does not know this resource. A path without content is not an error: it has `found: false`. */
  | 'notFound'
  /** The request is malformed or too large. Repeating it does not help. */
  | 'invalid'
  /** No node completed the call within its time limit. The write was definitely not applied. */
  | 'unavailable'
  /** The write may have been applied, or may still be. Repeat it with the same idempotency key: it is applied once. */
  | 'unknownOutcome'
  /** The token is missing or wrong, or the node refuses this client. */
  | 'forbidden'
  /** The state has reached its maximum size. Only deletions are accepted. */
  | 'stateFull'
  /** The requested version is older than the history. */
  | 'gone';

/** The error of a failed call. `kind` says what to do. */
export class MetadError extends Error {
  override readonly name = 'MetadError';
  readonly kind: MetadErrorKind;
  /** The HTTP status of the last response. Null when there was no response. */
  readonly status: number | null;
  /** The version of the node that responded. Null when the response had none. */
  readonly version: number | null;
  /**
   * Whether an earlier attempt of this write may have been applied, or may still be, although the last one was refused.
   * A slow node may continue with an earlier attempt later.
   */
  readonly mayHaveApplied: boolean;
  /**
   * The parts of the message, if it has a position, a subject or a remedy. Programs should read these instead of
   * `message`, whose wording may change.
   */
  readonly details: ProblemDetails | null;

  constructor(
    kind: MetadErrorKind,
    message: string,
    more: {
      readonly status?: number | null;
      readonly version?: number | null;
      readonly mayHaveApplied?: boolean;
      readonly details?: ProblemDetails | null;
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, more.cause === undefined ? undefined : { cause: more.cause });
    this.kind = kind;
    this.status = more.status ?? null;
    this.version = more.version ?? null;
    this.mayHaveApplied = more.mayHaveApplied ?? false;
    this.details = more.details ?? null;
  }
}

/** The kind of error for a final status. Null when another attempt may succeed. */
export function finalKind(status: number): MetadErrorKind | null {
  switch (status) {
    case 401:
    case 403:
      return 'forbidden';
    case 404:
      return 'notFound';
    case 410:
      return 'gone';
    case 412:
      return 'preconditionFailed';
    case 422:
      return 'keyReused';
    case 507:
      return 'stateFull';
    case 408:
    case 429:
      return null;
    default:
      return status >= 400 && status < 500 ? 'invalid' : null;
  }
}

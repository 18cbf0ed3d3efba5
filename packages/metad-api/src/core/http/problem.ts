import { StoreError } from '@metad/kv-store';
import type { ProblemDetails, Remedy } from '../../client/problem-details.ts';

/**
 * All reasons to refuse a request, on all ports, and their HTTP statuses. Malformed requests are the exception: they
 * reach no app, and cluster-api's `api/ports/refusals.ts` has their statuses.
 */
export const STATUS_OF = {
  badRequest: 400,
  emptyMembership: 400,

  unauthorized: 401,
  forbidden: 403,
  notFound: 404,
  learnerNotFound: 404,
  methodNotAllowed: 405,
  conflict: 409,
  inProgress: 409,
  noLongerKept: 410,
  preconditionFailed: 412,
  tooLarge: 413,
  pathTooLong: 414,
  keyReused: 422,
  tooManyRequests: 429,
  /** Never sent: the client has disconnected. It is for metrics only. */
  clientGone: 499,
  internal: 500,
  /** The request has read a damaged part of this node's state. */
  damaged: 503,
  noLeader: 503,
  /** This node does not have the complete state, so it would return 404 for data that exists. */
  notServing: 503,
  overloaded: 503,
  stopping: 503,
  unavailable: 503,
  unreachable: 503,
  unknownOutcome: 504,
  /** A disk has too little free space. */
  noRoom: 507,
  stateFull: 507,
} as const;

export type Reason = keyof typeof STATUS_OF;

/** The reason why a request is refused. It is returned, never thrown. */
export interface Problem {
  readonly reason: Reason;
  /** Says what is wrong and what to do. */
  readonly message: string;
  /** A short text that the request log stores instead of `message`, if the message quotes the request. */
  readonly summary?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Overrides the `Retry-After` that follows from the reason. */
  readonly retryAfterSeconds?: number;
  /**
   * Machine-readable details. The manage port sends them if they have a `cause`. The cluster port defines its own
   * fields.
   */
  readonly details?: Partial<ProblemDetails> & Readonly<Record<string, Detail>>;
}

export type MessageWithDetails = Pick<Problem, 'message' | 'details'>;

type Detail = null | number | string | { readonly [name: string]: Detail };

/** For paths that are missing, forbidden or not mapped. A client must not be able to tell these cases apart. */
export const NOT_FOUND: Problem = { reason: 'notFound', message: 'Not found' };

export const CLIENT_GONE: Problem = { reason: 'clientGone', message: 'The connection was closed' };

export const STOPPING = unavailable('this node is stopping');

/** For a bug or a fault. The details go to the log, not to the client. */
export const INTERNAL_ERROR: Problem = { reason: 'internal', message: 'Internal error' };

export const DAMAGED: Problem = {
  reason: 'damaged',
  message: "this node's copy of the data is damaged; send the request to another node",
};

/** The problem for an exception in a request that is safe to repeat. A 503 sends the client to another node. */
export function problemOfError(error: unknown): Problem {
  return error instanceof StoreError && error.code === 'damaged' ? DAMAGED : INTERNAL_ERROR;
}

const RETRY_AFTER_SECONDS = 1;
/** `Retry-After` for a full disk. It is longer, because an operator must first free space. */
const RETRY_AFTER_DISK_FULL_SECONDS = 30;

/** Messages are truncated to this length, because they may quote a request of several megabytes. */
const MAX_MESSAGE_CHARACTERS = 4096;

export function badRequest(text: string): Problem {
  const isLong = text.length > MAX_MESSAGE_CHARACTERS;
  const message = isLong ? `${text.slice(0, MAX_MESSAGE_CHARACTERS).toWellFormed()}...` : text;
  return { reason: 'badRequest', message };
}

/** Adds details to a problem or a warning. The message is unchanged, and is also the default of `details.cause`. */
export function detailed<T extends MessageWithDetails>(
  original: T,
  more: Partial<ProblemDetails>,
): T & MessageWithDetails {
  return { ...original, details: { cause: original.message, ...original.details, ...more } };
}

/**
 * Appends advice to the message. `remedy` lets other interfaces, such as `metadctl`, give the advice in their own
 * terms.
 */
export function advised<T extends MessageWithDetails>(
  original: T,
  advice: string,
  remedy: Remedy,
): T & MessageWithDetails {
  return { ...detailed(original, { advice, remedy }), message: `${original.message}; ${advice}` };
}

/** Starts the message with the position of an item of a batch: `do[3]: `. */
export function atItem(list: 'if' | 'do', index: number, problem: Problem): Problem {
  return {
    ...detailed(problem, { position: { list, index } }),
    message: `${list}[${index}]: ${problem.message}`,
  };
}

/** The problem for an invalid query parameter or header on the metadata port. */
export function badOption(name: string, cause: string): Problem {
  return { ...badRequest(`${name}: ${cause}`), summary: `invalid ${name}` };
}

export function notReached(version: number): Problem {
  const summary = 'this node has not reached the requested version yet';
  return { ...unavailable(`this node has not reached version ${version} yet`), summary };
}

export function badParameter(parameter: string, cause: string): Problem {
  return { ...detailed(badRequest(cause), { parameter }), ...badRequest(`${parameter}: ${cause}`) };
}

export function invalidJson(reason: string): Problem {
  return badRequest(`invalid json: ${reason}`);
}

export function tooLarge(message: string): Problem {
  return { reason: 'tooLarge', message };
}

/** The request was definitely not executed. The client may try again soon, here or at another node. */
export function unavailable(message: string): Problem {
  return { reason: 'unavailable', message };
}

/**
 * The problem for a request whose address was reassigned to another host while the request was open. The status is not
 * 404, because on a lagging node the sender may be the new owner, and would conclude that its own data is missing.
 */
export const REASSIGNED: Problem = unavailable(
  "the client's address was released or reassigned during the request; try again",
);

/** This client has exceeded its share of a resource. Other clients are still served. */
export function tooManyRequests(message: string): Problem {
  return { reason: 'tooManyRequests', message };
}

/** The problem for a write that is refused because of overload. The metrics and the log report these writes. */
export function shedWrite(cause: string, reason: Reason = 'overloaded'): Problem {
  return advised<Problem>(
    { reason, message: `${cause}, so nothing was written` },
    'try again later',
    'retryLater',
  );
}

export function isShedWrite({ details }: Problem): boolean {
  return details?.remedy === 'retryLater';
}

/** The write may have been applied, or may be applied later. */
export function unknownOutcome(message: string): Problem {
  return {
    reason: 'unknownOutcome',
    message: `the outcome is unknown: ${message}; the write may still take effect`,
  };
}

export function methodNotAllowed(allowed: string): Problem {
  return { reason: 'methodNotAllowed', message: 'Method not allowed', headers: { Allow: allowed } };
}

/** The headers of the response to a refused request. */
export function headersOf(problem: Problem): Readonly<Record<string, string>> {
  const { reason, headers = {}, retryAfterSeconds: seconds = retryAfterSeconds(reason) } = problem;
  return seconds === null ? headers : { ...headers, 'Retry-After': String(seconds) };
}

/** Null when repeating the request does not help. */
function retryAfterSeconds(reason: Reason): number | null {
  const status = STATUS_OF[reason];
  if (reason === 'noRoom') return RETRY_AFTER_DISK_FULL_SECONDS;
  return status === 503 || status === 429 ? RETRY_AFTER_SECONDS : null;
}

/** The result of a function that may refuse a request. */
export type Checked<T> = { readonly type: 'ok'; readonly value: T } | Refused;

export interface Refused {
  readonly type: 'problem';
  readonly problem: Problem;
}

export function ok<T>(value: T): Checked<T> {
  return { type: 'ok', value };
}

export function refuse(problem: Problem): Refused {
  return { type: 'problem', problem };
}

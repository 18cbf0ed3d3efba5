import { toBase64 } from '#platform';
import type { NoAnswer, NodeAnswer } from './exchange.ts';
import { isRecord, isString, isStrings } from './guards.ts';
import { finalKind, MetadError } from './metad-error.ts';
import { type ProblemBody, type ProblemDetails, readDetails, type Warned } from './problem-details.ts';

/** The content of a path: one value, or a tree of values by name. */
export type MetadataValue = string | MetadataTree;

export interface MetadataTree {
  readonly [name: string]: MetadataValue;
}

/**
 * The content of a path at a version. `found` is false when the path is missing, or hidden from this client. `isStale`
 * is set when no current node has responded: the content is from a node that has not recently confirmed that it has
 * every write, and may be outdated.
 */
export type MetadataState =
  | { readonly found: true; readonly value: MetadataValue; readonly version: number; readonly isStale?: true }
  | { readonly found: false; readonly version: number; readonly isStale?: true };

/** Deeper than any path that a node accepts. */
const MAX_DEPTH = 1000;

/** Checks that a document consists of strings and of objects of strings, as every metadata response does. */
export function isMetadataValue(document: unknown): document is MetadataValue {
  return isTree(document, 0, isString);
}

/** Like `isMetadataValue`, but also accepts null, with which a patch removes a name. */
export function isMetadataPatch(document: unknown): boolean {
  return isTree(document, 0, (leaf) => leaf === null || isString(leaf));
}

/**
 * Like `isMetadataValue`, but also accepts a list of paths that a mapping key merges. It stays an array, so that a
 * program can write back what it has read.
 */
export function isManagedValue(document: unknown): document is MetadataValue {
  return isTree(document, 0, (leaf) => isString(leaf) || isStrings(leaf));
}

function isTree(document: unknown, depth: number, isLeaf: (document: unknown) => boolean): boolean {
  if (isLeaf(document)) return true;
  return (
    isRecord(document) &&
    depth < MAX_DEPTH &&
    Object.values(document).every((child) => isTree(child, depth + 1, isLeaf))
  );
}

/** What one attempt at one node means for the call: it is done, it is refused for good, or it may be retried. */
export type AttemptResult<T> =
  | { readonly type: 'done'; readonly value: T }
  /** Final: every other attempt would be refused too. */
  | { readonly type: 'refused'; readonly error: MetadError }
  /** Another attempt may succeed. With `isPermanent`, it can succeed only at another endpoint. */
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly mayHaveApplied: boolean;
      readonly isPermanent?: true;
    };

export function done<T>(value: T): AttemptResult<T> {
  return { type: 'done', value };
}

/** The result for a response that does not come from metad, is incomplete, or is too old. The call retries. */
export function unusable<T>(reason: string): AttemptResult<T> {
  return { type: 'failed', reason, mayHaveApplied: true };
}

/**
 * The result for a read that got no complete response. A response that is too large is a permanent failure of that node,
 * because a retry would get the same response.
 */
export function unanswered<T>({ reason, isTooLarge }: NoAnswer): AttemptResult<T> {
  return { type: 'failed', reason, mayHaveApplied: false, ...(isTooLarge && { isPermanent: true }) };
}

/** The result for the response of a node that has not yet reached a version which the client has seen. */
export function tooOld<T>(version: number, minVersion: number): AttemptResult<T> {
  return unusable(
    `the node is behind, at version ${version}, while the client has already seen version ${minVersion}`,
  );
}

/** Reads the version of a response; null if it has none. */
export function versionOf({ headers }: NodeAnswer): number | null {
  const header = headers['x-metad-version'];
  const version = typeof header === 'string' && /^\d{1,16}$/.test(header) ? Number(header) : null;
  return version !== null && Number.isSafeInteger(version) ? version : null;
}

/** Whether the node has marked its response as stale, because it is disconnected from the leader. */
export function isStale(result: NodeAnswer | NoAnswer): boolean {
  return result.type === 'answer' && result.headers['x-metad-stale'] !== undefined;
}

/** For the manage client: refuses a response of the metadata port, whose 404 would look like missing data. */
export function refuseMetadataPort({ headers }: NodeAnswer): AttemptResult<never> | null {
  if (headers['x-metad-port'] !== 'metadata') return null;
  const message =
    'one of the configured endpoints is a metadata port; use the manage port of that node (9611 by default)';
  return { type: 'refused', error: new MetadError('invalid', message) };
}

/** Classifies a response with an error status as a final refusal, or as a failure that may be retried. */
export function classifyProblem<T>(answer: NodeAnswer): AttemptResult<T> {
  const { status } = answer;
  const message = messageOf(answer) ?? `returned status ${status}`;
  // Another change of the members is in progress, and will end soon.
  const isBusy = status === 409 && answer.headers['retry-after'] !== undefined;
  const kind = finalKind(status);
  if (kind !== null && !isBusy) {
    const details = problemDetailsOf(answer);
    return {
      type: 'refused',
      error: new MetadError(kind, message, { status, version: versionOf(answer), details }),
    };
  }
  // No other status promises that the node has done nothing.
  const mayHaveApplied = !isBusy && status !== 503 && status !== 429;
  return { type: 'failed', reason: `returned status ${status}: ${message}`, mayHaveApplied };
}

export function problemDetailsOf(answer: NodeAnswer): ProblemDetails | null {
  const body: { readonly [name in keyof ProblemBody]?: unknown } = Object(documentOf(answer));
  return readDetails(body.details);
}

/** Returns the details of each warning. `sent` is the list of details that came with the warnings. */
export function warningDetailsOf(warnings: readonly string[], sent: unknown): Pick<Warned, 'warningDetails'> {
  const warningDetails = warnings.map((_, i) => readDetails(Object(sent)[i]));
  return warningDetails.some((one) => one !== null) ? { warningDetails } : {};
}

/** Parses the body of a response. Returns undefined if it is not JSON, so the response does not come from a node. */
export function documentOf({ text }: Pick<NodeAnswer, 'text'>): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/**
 * Returns the content of a response that is a boot file, or undefined for any other response. A node sends a boot file
 * unchanged, even if the client has requested JSON.
 */
export function bootFileOf({
  headers,
  text,
  bytes = new Uint8Array(),
}: NodeAnswer): MetadataValue | undefined {
  const type = headers['content-type'];
  if (type === 'application/octet-stream') return { base64: toBase64(bytes) };
  return type === 'text/plain; charset=utf-8' ? text : undefined;
}

function messageOf(answer: NodeAnswer): string | null {
  const document = documentOf(answer);
  // Errors of the metadata port are plain text, and those of the cluster port have the field `err`. Text without this
  // header may be the page of a proxy.
  if (answer.headers['x-metad-error'] !== undefined)
    return Object(document).err?.code === 404
      ? 'one of the configured endpoints is a cluster port; use the manage port of that node (9611 by default)'
      : answer.text.trim();
  return isRecord(document) && isString(document.message) ? document.message : null;
}

/** Returns the caller's mistake, if one explains why a read of the metadata API got a response without a version. */
function mistakeShownBy(answer: NodeAnswer): string | null {
  const { status, headers } = answer;
  if (status === 414 || status === 431)
    return `returned status ${status}: the path or the headers are too long`;
  if (headers['x-metad-requestid'] === undefined || (status >= 400 && finalKind(status) === null))
    return null;
  // The errors of a metadata port have this header too, but they are plain text.
  const isOtherPort = headers['x-metad-error'] === undefined || documentOf(answer) !== undefined;
  if (isOtherPort) return 'this is not a metadata port; use the address in --listen of that node';
  return status === 400 ? messageOf(answer) : null;
}

/**
 * Classifies the response to a read of the metadata API. A response without a version does not come from metad: the 404 of
 * a proxy does not mean that the path is missing. A response older than `minVersion` fails, so that a client's reads are
 * monotonic.
 */
export function classifyState(
  answer: NodeAnswer,
  minVersion: number,
  isValue = isMetadataValue,
): AttemptResult<MetadataState> {
  const { status } = answer;
  const version = versionOf(answer);
  const mistake = version === null ? mistakeShownBy(answer) : null;
  if (mistake !== null) return { type: 'failed', reason: mistake, mayHaveApplied: false, isPermanent: true };
  if (version === null)
    return unusable(
      `returned status ${status} without an X-Metad-Version header, so it may not be a metad node`,
    );
  if (status !== 200 && status !== 404) return classifyProblem(answer);
  if (version < minVersion) return tooOld(version, minVersion);
  const mark = isStale(answer) ? ({ isStale: true } as const) : {};
  if (status === 404) return done({ found: false, version, ...mark });
  const value = bootFileOf(answer) ?? documentOf(answer);
  if (!isValue(value)) return unusable('sent a body that is not a tree of strings');
  return done({ found: true, value, version, ...mark });
}

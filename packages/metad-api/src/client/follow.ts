import {
  type AttemptResult,
  classifyProblem,
  documentOf,
  done,
  refuseMetadataPort,
  unanswered,
  unusable,
} from './answer.ts';
import { Attempts, READ_PATIENCE_MS } from './attempts.ts';
import { check, checkOptions, FLAG, FUNCTION, TEXT, VERSION } from './checks.ts';
import { type Attempt, type Connection, isIdleClose } from './connection.ts';
import { type ChangePage, type HistoryTree, isChangePage } from './documents.ts';
import { targetOf } from './exchange.ts';
import { MetadError } from './metad-error.ts';
import { pause, type RingNode } from './node-ring.ts';
import { placeOf, type WatchOptions } from './watch.ts';

export interface FollowOptions extends Pick<WatchOptions, 'signal' | 'onFailure'> {
  /**
   * Resumes after this version. Pass the `version` of the last event that you have handled. If you omit `from`, the
   * first event has the type `list`, which tells you to read the current state before you process further events.
   */
  readonly from?: number | undefined;
  /**
   * The kind of object that `path` refers to, such as `data`, `mapping`, `rule` or `host`. The default is `data`,
   * except that the path `/` covers every kind by default.
   */
  readonly tree?: HistoryTree | undefined;
  /**
   * If true, a credential that may read only part of the path receives the changes in that part, instead of an error.
   */
  readonly partial?: boolean | undefined;
}

/** To resume later, store the `version` of each event after handling it. */
export type FollowEvent =
  /** The changes up to this version are unknown, so read the present state. Later events may repeat a part of it. */
  | { readonly type: 'list'; readonly version: number }
  | ({ readonly type: 'change' } & ChangePage['changes'][number])
  /** Only other things have changed up to this version. Storing it keeps the stored version from expiring. */
  | { readonly type: 'progress'; readonly version: number };

const WAIT_SECONDS = 20;
/** The time for a node to reach its quorum and read a page, besides the wait. */
const ATTEMPT_MS = 20_000;

/** See `MetadManageClient.follow`. */
export async function* follow(
  connection: Connection,
  path: string,
  given: FollowOptions,
): AsyncGenerator<FollowEvent, void, undefined> {
  const options = checkOptions(given, { from: VERSION, partial: FLAG, onFailure: FUNCTION });
  const isEnded = () => connection.signals(options.signal).some(({ aborted }) => aborted);
  for (let { from } = options; !isEnded();) {
    const newest = connection.version;
    const page = await readPage(connection, path, { ...options, from }).catch((error: unknown) => {
      if (isEnded() || (error instanceof MetadError && error.details?.remedy === 'listAnew')) return null;
      throw error;
    });
    if (page !== null) {
      // That read was linearizable, so a lower version means another cluster. The caller must be able to list it.
      if (from === undefined) connection.beginAnew(newest, page.next);
      connection.noteVersion(page.next);
      for (const event of eventsOf(page, from)) if (!isEnded()) yield event;
    }
    from = page?.next;
  }
}

function* eventsOf({ changes, next }: ChangePage, from: number | undefined): Generator<FollowEvent, void> {
  if (from === undefined) return yield { type: 'list', version: next };
  for (const entry of changes) yield { ...entry, type: 'change' };
  if (next > (changes.at(-1)?.version ?? from)) yield { type: 'progress', version: next };
}

/** Tries one node after another, without a deadline. */
async function readPage(connection: Connection, path: string, options: FollowOptions): Promise<ChangePage> {
  const { from, tree, partial, signal, onFailure } = options;
  const wait = from !== undefined && { from, wait: 'true', timeout: WAIT_SECONDS };
  const outgoing = {
    method: 'GET',
    target: targetOf('/v1/changes', '/', {
      path: check('the path', path, TEXT),
      tree,
      partial: partial ? 'true' : undefined,
      ...wait,
    }),
    headers: { accept: 'application/json' },
    timeLimitMs: WAIT_SECONDS * 1000 + ATTEMPT_MS,
  };
  const limits = { deadlineMs: Number.POSITIVE_INFINITY, patienceMs: READ_PATIENCE_MS };
  const hopeless = new Set<RingNode>();
  for (let failures = 1; ; failures += 1) {
    await connection.resolveNames();
    const attempt = await new Attempts(connection, { outgoing, signal, ...limits }).send();
    const outcome = classify(attempt);
    if (outcome.type === 'done') return outcome.value;
    if (outcome.type === 'refused') throw outcome.error;
    if (outcome.isPermanent) connection.giveUp(attempt.node, outcome.reason, hopeless);
    if (isIdleClose(attempt)) continue;
    connection.moveOn(attempt);
    const retryMs = Math.round(connection.pauseMs(failures));
    onFailure?.({ ...placeOf(attempt.node), reason: outcome.reason, retryMs });
    await pause(retryMs, connection.signals(signal));
  }
}

function classify({ result }: Attempt): AttemptResult<ChangePage> {
  if (result.type === 'failed') return unanswered(result);
  if (result.status !== 200) return refuseMetadataPort(result) ?? classifyProblem(result);
  const document = documentOf(result);
  return isChangePage(document) ? done(document) : unusable('sent a body that is not a page of changes');
}

import type { PeerQueryOutcome, Replica } from '../../core/replica.ts';
import { nextTurn } from '../../core/scheduler.ts';
import { type PeerQuery, writeQuery } from './peer-query.ts';

/** The way to all members of the cluster, including this node. */
export interface Members {
  readonly replica: Pick<Replica, 'status' | 'survey'>;
  /** Handles a query that this node sends to itself. */
  readonly answer: (query: string) => Promise<string>;
}

/** Why a member has not given a complete response. */
export interface QueryFailure {
  /** Completes the sentence "the node did not respond: …". */
  readonly reason: string;
  /** The member has had no link with this node for at least so long, if that is known. */
  readonly awayMs?: number;
}

export const MALFORMED_ANSWER: QueryFailure = { reason: 'its response is malformed' };
export const ANSWER_TOO_LONG: QueryFailure = { reason: 'its response is too long' };

/** The cursor of the next page, which is null after the last one; or the reason to give up on the member. */
export type PageResult = { readonly next: number | null } | QueryFailure;

/** What `queryPages` requests, and what becomes of the pages. */
export interface PagedQuery {
  /** An invited learner is not trusted, and may send pages without end. */
  readonly maxPages: number;
  /** The clock for `askedAt`. */
  now(): number;
  /** Returns the query for the page at a cursor. The first cursor is 0. */
  queryAt(cursor: number): PeerQuery;
  /** Checks and keeps one page. `askedAt` is the time at which its query was sent. */
  takePage(text: string, askedAt: number): PageResult;
}

/** No further page is requested from a member after this time. */
const PAGING_TIMEOUT_MS = 10_000;

/** The id of a node whose replica has none. */
const STANDALONE_ID = 0;

/** Returns the ids of this node and of all other members, in ascending order. */
export function memberIds({ replica }: Members): number[] {
  const { id = STANDALONE_ID, members = [] } = replica.status();
  return [...new Set([id, ...members])].sort((a, b) => a - b);
}

/** Queries one member for page after page. Returns null once its response is complete, or else why it is not. */
export async function queryPages(
  members: Members,
  node: number,
  paged: PagedQuery,
): Promise<QueryFailure | null> {
  const deadline = performance.now() + PAGING_TIMEOUT_MS;
  for (let cursor = 0, pages = 0; pages < paged.maxPages && performance.now() < deadline; pages += 1) {
    const askedAt = paged.now();
    const outcome = await queryMember(members, node, writeQuery(paged.queryAt(cursor)));
    if (outcome.type === 'silent') return outcome;
    const result = paged.takePage(outcome.text, askedAt);
    if ('reason' in result) return result;
    if (result.next === null) return null;
    cursor = result.next;
    await nextTurn();
  }
  return ANSWER_TOO_LONG;
}

async function queryMember(
  { replica, answer }: Members,
  node: number,
  query: string,
): Promise<PeerQueryOutcome> {
  if (node === (replica.status().id ?? STANDALONE_ID)) return { type: 'answered', text: await answer(query) };
  return (
    (await replica.survey?.(node, query)) ?? {
      type: 'silent',
      reason: 'this node cannot query other members',
    }
  );
}

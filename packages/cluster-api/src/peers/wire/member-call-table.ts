import { GROUP_CALL } from '../../vm/group-call.ts';
import { PEER_QUERY_CALL } from '../../vm/peer-query-call.ts';
import { TOKEN_CALL } from '../../vm/signing/token-call.ts';
import { INTEGER } from './codec.ts';
import type { MemberCall } from './member-call.ts';

// The kinds of member calls, and their frames. Each kind has its own ids.

const TABLE = { token: TOKEN_CALL, peerQuery: PEER_QUERY_CALL, group: GROUP_CALL };

/** These frames share their range of numbers with the other frames in frame.ts. */
export const MEMBER_CALL_FRAMES = {
  tokenCall: [8, { id: INTEGER, request: TOKEN_CALL.request }],
  tokenAnswer: [9, { id: INTEGER, outcome: TOKEN_CALL.outcome }],
  peerQueryCall: [12, { id: INTEGER, request: PEER_QUERY_CALL.request }],
  peerQueryAnswer: [13, { id: INTEGER, outcome: PEER_QUERY_CALL.outcome }],
  groupCall: [18, { id: INTEGER, request: GROUP_CALL.request }],
  groupAnswer: [19, { id: INTEGER, outcome: GROUP_CALL.outcome }],
} as const;

export type CallKind = keyof typeof TABLE;
export type RequestOf<Kind extends CallKind> = ReturnType<(typeof TABLE)[Kind]['request']['read']>;
export type OutcomeOf<Kind extends CallKind> = ReturnType<(typeof TABLE)[Kind]['unanswered']>;

export const MEMBER_CALLS = TABLE as {
  readonly [Kind in CallKind]: MemberCall<RequestOf<Kind>, OutcomeOf<Kind>>;
};

/** The handlers never reject. */
export type MemberCallHandlers = {
  readonly [Kind in CallKind]: (request: RequestOf<Kind>) => Promise<OutcomeOf<Kind>>;
};

export type MemberCallFrame = {
  [Kind in CallKind]:
    | { readonly type: `${Kind}Call`; readonly id: number; readonly request: RequestOf<Kind> }
    | { readonly type: `${Kind}Answer`; readonly id: number; readonly outcome: OutcomeOf<Kind> };
}[CallKind];

export function kindOf({ type }: MemberCallFrame): CallKind {
  return type.replace(/(Call|Answer)$/, '') as CallKind;
}

export function perKind<T>(create: (kind: CallKind) => T): Record<CallKind, T> {
  const kinds = Object.keys(TABLE) as CallKind[];
  return Object.fromEntries(kinds.map((kind) => [kind, create(kind)])) as Record<CallKind, T>;
}

import type { Claim } from '../../client/claim.ts';
import type { Answer } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import type { Checked } from '../http/problem.ts';
import type { ReadNotes } from '../read/answer-keys.ts';
import type { Caller } from '../view/caller.ts';
import type { Client } from '../view/client.ts';

/** Why a feature refuses a caller: a code, with parameters that only the feature and the recorder know. */
export interface RefusalReason {
  readonly cause: string;
}

/** A long poll or a stream that is open. */
export interface OpenRequest {
  /** The client has been sent every change at the requested path up to this version. 0: unknown. */
  readonly sentVersion: number;
  /** Whether none of the changes that were published after `sentVersion` is visible at the requested path. */
  readonly isCurrent: boolean;
  /** The claim with which the request began. */
  readonly claim?: Claim | null;
}

/** A request to the metadata port, with everything that is known about it so far. */
export interface ObservedRequest extends OpenRequest, Readonly<ReadNotes> {
  readonly request: ApiRequest;
  readonly requestId: string;
  readonly caller: Caller | null;
  readonly client: Client;
  /** The canonical path. Null if the target is invalid. */
  readonly path: string | null;
  /** The guest's statement in this request that it has applied an earlier response, or has failed to apply it. */
  readonly claim: Claim | null;
  /** If set, this is recorded as the reason for any error. */
  readonly refusalReason?: RefusalReason | null;
  /** Belongs to the recorder. The core never reads it. */
  entry: object | null | undefined;
}

/** Observes the requests of the metadata port. Implemented by `vm/request-log`. */
export interface RequestRecorder {
  readonly readClaim: (query: URLSearchParams | null) => Checked<Claim | null>;
  /** Called after a response was sent. */
  noteAnswer(request: ObservedRequest, answer: Answer, isWithdrawn: boolean): void;
  /** Called when a request stays open. A long poll ends with `noteAnswer`, and a stream with `release`. */
  hold(request: ObservedRequest, kind: 'wait' | 'stream'): void;
  /** Called before each event of a stream. */
  noteProgress(request: ObservedRequest): void;
  release(request: ObservedRequest): void;
}

import type { Operations, Precondition, Version, WriteCommand } from '@metad/kv-store';
import type { Preview } from '@metad/kv-store/internal';
import type { Identity } from '../../credentials/credential.ts';
import type { Warning } from '../../http/warning-list.ts';
import type { Document } from '../../render/document.ts';
import type { RequestVariables } from '../../routing/context.ts';

/** A write that a route has built from its request, for `propose` to check and replicate. */
export interface WritePlan {
  readonly operations: Operations;
  readonly preconditions?: readonly Precondition[];
  /** Overrides the `Idempotency-Key` header. */
  readonly idempotencyKey?: string;
  /**
   * For operations that are computed from the state, the time or random numbers, and so differ between attempts: the
   * result of `requestKeyOf`. It overrides the header, and a write that has used it is treated as an earlier attempt.
   */
  readonly requestKey?: string;
  /**
   * The field of the body that lists the preconditions, for error messages. If absent, the preconditions come from the
   * headers.
   */
  readonly listedAs?: 'if';
  /** For each operation, the index of the batch item that produced it. */
  readonly items?: readonly number[];
  /** The body of the response, in place of the usual confirmation. */
  readonly document?: Document;
  /** Warnings about input that is valid, but probably a mistake. */
  readonly warnings?: readonly string[];
  /** If true, rules and mapping targets are stored even if they look misspelled or overridden. */
  readonly isLiteral?: boolean;
  /** If true, the write may let a machine read a host or a profile of another tenant. */
  readonly exposes?: boolean;
  /** If true, the response describes what the write would do, and nothing is written. */
  readonly isPreview?: boolean;
}

export type WriteRequest = Pick<
  RequestVariables,
  'http' | 'search' | 'identity' | 'form' | 'exchange' | 'findWithdrawal'
>;

/** A write that its sender is allowed to make. */
export interface WriteToReview {
  readonly plan: WritePlan;
  readonly operations: Operations;
  /** The warnings that the route has found. */
  readonly warnings: readonly string[];
  readonly identity: Identity;
  readonly mayReadRules: boolean;
}

export interface ReviewedWrite {
  /** The operations to propose. The review may have added some. */
  readonly operations: Operations;
  /** Returns the warnings, after the write was applied or previewed. Null: it has not changed who can read what. */
  readonly review: (outcome: AppliedWrite | PreviewedWrite | null) => Promise<readonly Warning[]>;
}

export type AppliedWrite = { readonly type: 'applied'; readonly version: Version } & Pick<
  WriteCommand,
  'author' | 'operations'
>;
type PreviewedWrite = { readonly type: 'previewed' } & Preview;

/** A write that has passed the checks of this node. */
export interface CheckedWrite {
  readonly command: WriteCommand;
  readonly plan: WritePlan;
  readonly request: WriteRequest;
  readonly review: ReviewedWrite['review'];
  readonly mayReadRules: boolean;
}

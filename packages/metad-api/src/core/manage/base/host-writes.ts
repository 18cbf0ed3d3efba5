import type {
  ContentCommand,
  HistoryChange,
  Operations,
  Precondition,
  Version,
  WriteResult,
} from '@metad/kv-store';
import type { Grant, StateView } from '@metad/kv-store/internal';
import type { Need } from '../../credentials/permission.ts';
import type { Checked, Problem } from '../../http/problem.ts';
import type { ReviewedWrite, WriteToReview } from './write-plan.ts';

/** The kinds of changes that belong to features: all but those of data, mappings and rules. */
export type FeatureKind = Exclude<HistoryChange['kind'], 'data' | 'mapping' | 'rules'>;

export function isFeatureKind(kind: HistoryChange['kind']): kind is FeatureKind {
  return kind !== 'data' && kind !== 'mapping' && kind !== 'rules';
}

export type GrantOwner = readonly [kind: 'client' | 'host' | 'range', name: string];

/** The mappings and rules that an owner has: those of some clients, and those in its record. */
export interface StoredGrants {
  readonly clients: readonly string[];
  readonly grants: readonly Grant[];
}

/**
 * What a write needs to know about hosts and the other records for VMs. Implemented by `vm/write-review`. Without it, only
 * an admin may change a record or undo a version.
 */
export interface HostWrites {
  /** Returns the permissions for a command that is not about data, mappings, rules or leases. The sender needs them all. */
  needsOf(view: StateView, command: ContentCommand): Need[];
  /** Whether a credential's write with this command must be checked after a read barrier. */
  needsNewestState(command: Operations[number]): boolean;
  /** Like `needsOf`, for the records that the undo of a version restores. `changes` is null if the history has no list. */
  needsOfUndo(view: StateView, version: Version, changes: readonly HistoryChange[] | null): Iterable<Need>;
  /** Leaves out the parts of operations that would need the scope `admin`, but change nothing. */
  withoutUnchanged(view: StateView, operations: readonly ContentCommand[]): ContentCommand[];
  storedGrantsOf(view: StateView, owner: GrantOwner, operations: Operations): StoredGrants;
  /** Checks a write that changes more than data. */
  review(write: WriteToReview): Promise<Checked<ReviewedWrite>>;
  describeConflict(
    conflict: Extract<WriteResult, { type: 'hostConflict' }>['conflict'],
    sender: { readonly isUndoing: boolean; readonly mayRead: boolean },
  ): Problem;
  /** Returns the branch of the data that a condition on the data of a record covers. */
  dataPathOf(condition: Precondition): string | null;
}

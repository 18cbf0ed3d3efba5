import { type ContentCommand, encodeCommand, writeOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { LogId, StoredMembership } from '@metad/raft-core';
import type { Call, CallOutcome } from '../peers/wire/call.ts';

/** The state of this node, for the code that manages invited learners in the consensus thread. */
export interface ReplicatedState {
  read<T>(reader: (view: StateView) => T): T;
  /** The last membership that the state of `read` has applied. */
  membership(): StoredMembership;
  /** The last entry that the state of `read` has applied. */
  applied(): LogId;
  /** The cluster's time. */
  now(): number;
  /** Sends a call to the leader, which may be this node. */
  execute(call: Call): Promise<CallOutcome>;
}

export function write(
  state: ReplicatedState,
  operations: readonly ContentCommand[],
  author: string,
  idempotencyKey = '',
): Promise<CallOutcome> {
  return state.execute({
    type: 'propose',
    command: encodeCommand(writeOf(operations, { author, idempotencyKey })),
  });
}

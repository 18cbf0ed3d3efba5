import { assert } from './assert.ts';
import type { Entry, Payload } from './entry.ts';
import type { LogIndex, Term } from './ids.ts';
import { type Membership, voters } from './membership.ts';
import type { HardState } from './ready.ts';

/**
 * Returns the log and the hard state that form a new cluster: an entry with the membership, then one for each command. Every
 * initial voter persists the same values before it starts. The entries are committed from the start, because all initial voters
 * have them. They belong to term 1, in which every vote is already cast, so no leader can write other entries there.
 */
export function bootstrapLog(
  membership: Membership,
  commands: readonly Uint8Array[] = [],
): {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
} {
  const [first] = [...voters(membership)].sort((a, b) => a - b);
  assert(first !== undefined, 'a new cluster needs at least one voter');
  const term = 1 as Term;
  const payloads: readonly Payload[] = [
    { type: 'membership', membership },
    ...commands.map((data) => ({ type: 'command', data }) as const),
  ];
  const entries = payloads.map((payload, i) => ({
    term,
    leader: first,
    index: (i + 1) as LogIndex,
    payload,
  }));
  return { hardState: { term, votedFor: first, committed: payloads.length as LogIndex }, entries };
}

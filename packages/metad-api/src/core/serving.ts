import type { ReplicaStatus } from './replica.ts';

/** Whether a node serves reads. `lastKnown`: it serves the state from before its start, because it cannot catch up. */
export type Serving =
  | { readonly state: 'caughtUp' | 'lastKnown'; readonly reason?: undefined }
  | {
      readonly state: 'unavailable';
      readonly reason: 'quarantined' | 'damaged' | 'removed' | 'catchingUp';
      /** The cause and the remedy, for operators. */
      readonly detail?: string | undefined;
    };

/** The consensus thread has `isRemoved` in place of `removal`. */
type ServingFacts = Pick<
  ReplicaStatus,
  'caughtUp' | 'showsLastState' | 'quarantine' | 'damage' | 'removal' | 'waitsFor'
> & {
  readonly isRemoved?: boolean;
};

const CAUGHT_UP: Serving = { state: 'caughtUp' };
const LAST_KNOWN: Serving = { state: 'lastKnown' };

/** Decides whether a node serves. Refusals, probes, metrics and the status all derive from this. It runs for every read. */
export function servingOf(facts: ServingFacts): Serving {
  const { quarantine, damage, removal, waitsFor } = facts;
  const state = 'unavailable';
  if (quarantine) return { state, reason: 'quarantined', detail: `this node is ${quarantine}` };
  if (damage)
    return { state, reason: 'damaged', detail: `this node is waiting for a repair, because ${damage}` };
  if (removal || facts.isRemoved) return { state, reason: 'removed', detail: removal ?? undefined };
  if (facts.caughtUp) return CAUGHT_UP;
  if (facts.showsLastState) return LAST_KNOWN;
  return { state, reason: 'catchingUp', detail: waitsFor ?? undefined };
}

/** The messages for the clients of a node that does not serve. */
export const NOT_SERVING = {
  quarantined: 'this node is quarantined and serves no requests: ask another one',
  damaged: 'the state of this node is damaged and being repaired: ask another one',
  removed: 'this node was removed from its cluster: ask another one',
  catchingUp: 'this node has not caught up yet',
} as const;

/** The message for the operator of a node with `ReplicaStatus.lacksRows`. */
export const LACKS_ROWS =
  'this node refuses guests, because its state database is corrupt and rows may be missing; follow "A corrupt state" in docs/operations/incidents.md';

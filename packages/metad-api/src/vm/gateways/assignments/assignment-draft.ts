import {
  type AssignedNetwork,
  type AssignmentChange,
  MAX_SEGMENTS,
  segmentName,
  specOf,
} from '../../../client/vm/gateway-assignments.ts';
import {
  type Assignee,
  type Assignments,
  explainAlias,
  maskOf,
  type Segment,
  segmentId,
  UNASSIGNED,
} from '../../records/assignments.ts';
import { formatList } from '../status/gateway-problems.ts';

const MAX_REMOVED_GATEWAYS = 4000;

/** The next revision of the assignments, while a request changes it. A returned text is a conflict, and spoils the draft. */
export class AssignmentDraft {
  readonly revision: number;
  readonly assignees: Map<string, Assignee>;
  readonly segments: Map<string, Segment>;
  readonly #before: Assignments;
  /** The gateways that the request is for. */
  #targets = 0n;
  /** The gateways that get the new revision. */
  #changed = 0n;

  /** `appliedBy` returns the revision that a gateway has confirmed. */
  constructor(before: Assignments, gateways: readonly string[], appliedBy: (gateway: string) => number) {
    this.#before = before;
    this.revision = before.revision + 1;
    this.assignees = new Map(before.assignees);
    this.segments = withConfirmations(before, appliedBy);
    const used = new Set([...before.assignees.values()].map(({ slot }) => slot));
    let free = 0;
    for (const name of gateways) {
      while (used.has(free)) free += 1;
      const assignee = { slot: free, ...(this.assignees.get(name) ?? UNASSIGNED) };
      used.add(assignee.slot);
      this.assignees.set(name, assignee);
      this.#targets |= maskOf(assignee);
    }
  }

  /** Takes everything from the gateways that have no key. They can read nothing, so they need not confirm that. */
  dropRemoved(hasKey: (gateway: string) => boolean): void {
    const removed = [...this.assignees].filter(([name, { slot }]) => slot !== undefined && !hasKey(name));
    if (removed.length === 0) return;
    const mask = removed.reduce((all, [, one]) => all | maskOf(one), 0n);
    this.#changed |= mask;
    for (const [name] of removed) this.assignees.set(name, { ...UNASSIGNED, revision: this.revision });
    for (const [id, one] of this.segments)
      this.segments.set(id, { ...one, holders: one.holders & ~mask, leavers: one.leavers & ~mask });
    const newestFirst = [...this.assignees]
      .filter(([name]) => !hasKey(name))
      .sort(([, a], [, b]) => b.revision - a.revision);
    for (const [name] of newestFirst.slice(MAX_REMOVED_GATEWAYS)) this.assignees.delete(name);
  }

  set(gateway: string, wanted: Pick<AssignmentChange, 'prefer'> & Pick<Assignee, 'replaces'>): void {
    const old = this.assignees.get(gateway) ?? UNASSIGNED;
    const { prefer = old.prefer, replaces = old.replaces } = wanted;
    if (prefer.join() === old.prefer.join() && replaces === old.replaces) return;
    this.#changed |= maskOf(old);
    this.assignees.set(gateway, { ...old, prefer, replaces });
  }

  withdraw(isMeant: (segment: Segment) => boolean): void {
    for (const [id, segment] of this.segments)
      if (isMeant(segment)) this.segments.set(id, this.#without(segment, this.#targets));
  }

  add(wanted: AssignedNetwork, { force }: Pick<AssignmentChange, 'force'>): string | null {
    const id = segmentId(wanted);
    let segment = this.segments.get(id) ?? { ...wanted, holders: 0n, leavers: 0n, withdrawn: 0 };
    const isHandover = segment.network !== wanted.network;
    // Without a handover, the segment may still get another spelling, which all its gateways must share.
    if (isHandover || segmentName(segment) !== segmentName(wanted)) {
      const old = specOf(segment);
      const alias = explainAlias(segment, wanted);
      const start = `${segmentName(wanted)} is not free for ${wanted.network}:`;
      if (segment.holders && !force)
        return `${this.#list(`${start} ${old} is assigned to`, segment.holders)}; ${alias ?? 'withdraw that assignment first, or use force'}`;
      const advice =
        segment.withdrawn === this.revision
          ? 'withdraw the old network in a separate request and wait until the gateways confirm the withdrawal, or use force'
          : 'wait for the confirmation, or use force if a gateway is down, is not installed, or still has its assignment from before a restore';
      if (segment.leavers && isHandover && !force)
        return `${this.#list(`${start} the withdrawal of ${old} is not confirmed by`, segment.leavers)}; ${alias ?? advice}`;
      const handover = isHandover ? this.revision : segment.handover;
      segment = { ...this.#without(segment, segment.holders), ...wanted, vlan: wanted.vlan, handover };
      this.#changed |= this.#targets;
    }
    this.segments.set(id, {
      ...segment,
      holders: segment.holders | this.#targets,
      leavers: segment.leavers & ~this.#targets,
    });
    return null;
  }

  /** Forgets the segments that were withdrawn first, if there are too many. */
  trim({ force }: Pick<AssignmentChange, 'force'>): string | null {
    const excess = this.segments.size - MAX_SEGMENTS;
    if (excess <= 0) return null;
    const unused = [...this.segments].filter(([, { holders, leavers }]) => !holders && (force || !leavers));
    if (unused.length < excess)
      return `a cluster assigns at most ${MAX_SEGMENTS} bridges and VLANs; withdraw some, and wait for the gateways to confirm the withdrawal`;
    for (const [id] of unused.sort(([, a], [, b]) => a.withdrawn - b.withdrawn).slice(0, excess))
      this.segments.delete(id);
    return null;
  }

  /** Gives the new revision to the gateways whose assignment has changed. Returns whether there are any. */
  finish(): boolean {
    for (const id of new Set([...this.#before.segments.keys(), ...this.segments.keys()]))
      this.#changed |=
        (this.segments.get(id)?.holders ?? 0n) ^ (this.#before.segments.get(id)?.holders ?? 0n);
    for (const [name, one] of this.assignees) {
      if (this.#changed & maskOf(one)) this.assignees.set(name, { ...one, revision: this.revision });
      else if (one.revision === 0) this.assignees.delete(name);
    }
    return this.#changed !== 0n;
  }

  #without(segment: Segment, gateways: bigint): Segment {
    const { holders, leavers } = segment;
    const losers = holders & gateways;
    return losers
      ? { ...segment, holders: holders ^ losers, leavers: leavers | losers, withdrawn: this.revision }
      : segment;
  }

  #list(start: string, gateways: bigint): string {
    return formatList(
      start,
      [...this.assignees].flatMap(([name, one]) => (gateways & maskOf(one) ? name : [])),
    );
  }
}

/** Returns the segments without the leavers that have confirmed their withdrawal. */
function withConfirmations(
  { assignees, segments }: Assignments,
  appliedBy: (gateway: string) => number,
): Map<string, Segment> {
  const behind = [...assignees]
    .map(([name, one]) => ({ mask: maskOf(one), revision: one.revision, applied: appliedBy(name) }))
    .filter(({ mask, applied, revision }) => mask && applied < revision);
  const confirmed = new Map(segments);
  const open = [...segments].filter(([, { leavers }]) => leavers);
  for (const [withdrawn, group] of Map.groupBy(open, ([, one]) => one.withdrawn)) {
    const unaware = behind.reduce((all, { mask, applied }) => (applied < withdrawn ? all | mask : all), 0n);
    for (const [id, one] of group) confirmed.set(id, { ...one, leavers: one.leavers & unaware });
  }
  return confirmed;
}

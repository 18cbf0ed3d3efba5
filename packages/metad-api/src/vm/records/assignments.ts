import { isDeepStrictEqual } from 'node:util';
import type { Precondition, Setting } from '@metad/kv-store';
import type { SettingsReader } from '@metad/kv-store/internal';
import { type AssignedNetwork, segmentName } from '../../client/vm/gateway-assignments.ts';

// Stores what the cluster assigns to its gateways: networks on segments (bridges or VLANs), and preferred nodes.
//
// Most segments are on most gateways. So each gateway has a slot, and a set of gateways is a bit mask of slots. That
// keeps 4,000 segments on 300 gateways below 1 MB.

const PREFIX = 'gateway/assignment/';
const REVISION = `${PREFIX}revision`;
const SEGMENTS = `${PREFIX}segment/`;
const ASSIGNEES = `${PREFIX}gateway/`;

/** A bridge or VLAN. The record is kept after a withdrawal, so that a handover to another network can be detected. */
export interface Segment extends AssignedNetwork {
  /** The gateways to which the segment is assigned, as a bit mask: see `maskOf`. */
  readonly holders: bigint;
  /** The gateways that have lost it, and may not know that yet. */
  readonly leavers: bigint;
  /** The revision of the last withdrawal. */
  readonly withdrawn: number;
  /** The revision at which it passed from another network to this one. */
  readonly handover?: number | undefined;
}

/** A gateway that has had an assignment. */
export interface Assignee {
  /**
   * The first change after the gateway's removal frees its slot. The revision stays, so that it drops its networks if it is
   * added again.
   */
  readonly slot?: number;
  readonly revision: number;
  readonly prefer: readonly string[];
  /** The id of the cluster whose assignment it may give up. */
  readonly replaces?: string | undefined;
}

export const UNASSIGNED: Assignee = { revision: 0, prefer: [] };

/** Returns the bit that stands for a gateway in `holders` and `leavers`, or 0 if the gateway has no slot. */
export function maskOf({ slot }: Assignee = UNASSIGNED): bigint {
  return slot === undefined ? 0n : 1n << BigInt(slot);
}

/** Equal for names that may mean one segment. Proxmox calls VLAN 20 of `br` `brv20`, and VLAN 1 is the untagged one. */
export function segmentId({ bridge, vlan }: Omit<AssignedNetwork, 'network'>): string {
  return (vlan === undefined ? bridge : `${bridge}v${vlan}`).replace(/(?<=.)(v1)+$/, '');
}

/** Returns advice if two names have the same `segmentId`, but may be meant as unrelated bridges. */
export function explainAlias(one: AssignedNetwork, other: AssignedNetwork): string | null {
  if (one.bridge === other.bridge) return null;
  const { bridge } = one.bridge.length > other.bridge.length ? one : other;
  return `${bridge} is treated as ${withVlanTag(bridge)}, because Proxmox gives that name to the bridge of this VLAN, and VLAN 1 is the untagged one. If ${bridge} is an unrelated bridge, give it a name that does not end in "v" and a number. If it is the VLAN's bridge, use the same spelling in both assignments`;
}

/** Turns Proxmox's name for the bridge of a VLAN, such as `vmbr1v20`, into `vmbr1:20`. Other names stay as they are. */
export function withVlanTag(bridge: string): string {
  return bridge.replace(/(?<=.)v([1-9]\d{0,3})$/, ':$1');
}

export function revisionIn(view: SettingsReader): number {
  return Number(view.setting(REVISION) ?? 0);
}

/** The assignments of all gateways at one revision. */
export class Assignments {
  readonly revision: number;
  readonly assignees = new Map<string, Assignee>();
  /** By `segmentId`. */
  readonly segments = new Map<string, Segment>();
  readonly byName = new Map<string, Segment>();
  readonly byNetwork: ReadonlyMap<string, readonly Segment[]>;
  #lastHandover = 0;

  constructor(view: SettingsReader) {
    this.revision = revisionIn(view);
    for (const [name, text] of view.settings(ASSIGNEES))
      this.assignees.set(name.slice(ASSIGNEES.length), JSON.parse(text));
    for (const [name, text] of view.settings(SEGMENTS)) {
      const segment = JSON.parse(text);
      segment.holders = BigInt(segment.holders);
      segment.leavers = BigInt(segment.leavers);
      this.segments.set(name.slice(SEGMENTS.length), segment);
      this.byName.set(segmentName(segment), segment);
      this.#lastHandover = Math.max(this.#lastHandover, segment.handover ?? 0);
    }
    this.byNetwork = Map.groupBy(this.segments.values(), ({ network }) => network);
  }

  /**
   * The revision that a gateway is sent. Every gateway learns of a handover, even without the segment. Otherwise it could
   * not tell that a tap is newer than the handover when it gets the segment later.
   */
  revisionOf(gateway: string): number {
    return Math.max(this.assignees.get(gateway)?.revision ?? 0, this.#lastHandover);
  }

  networksOf(gateway: string): (AssignedNetwork & Pick<Segment, 'handover'>)[] {
    const mask = maskOf(this.assignees.get(gateway));
    return [...this.segments.values()]
      .filter(({ holders }) => holders & mask)
      .map(({ network, bridge, vlan, handover }) => ({
        network,
        bridge,
        ...(vlan && { vlan }),
        ...(handover && { handover }),
      }));
  }
}

/** Every write of assignments needs this condition, because it is computed from the stored ones. */
export function unchangedAssignments({ revision }: Assignments): Precondition {
  return {
    type: 'equals',
    tree: 'setting',
    path: `/${REVISION}`,
    value: revision > 0 ? String(revision) : '',
  };
}

/** Returns the settings that turn the stored assignments into the next ones. */
export function storedAssignments(
  before: Assignments,
  after: Pick<Assignments, 'revision' | 'assignees' | 'segments'>,
): Setting[] {
  return [
    [REVISION, String(after.revision)],
    ...changedSettings(ASSIGNEES, before.assignees, after.assignees),
    ...changedSettings(SEGMENTS, before.segments, after.segments),
  ];
}

function* changedSettings<Item>(
  prefix: string,
  before: ReadonlyMap<string, Item>,
  after: ReadonlyMap<string, Item>,
): Iterable<Setting> {
  const masksInHex = (_: string, value: unknown) =>
    typeof value === 'bigint' ? `0x${value.toString(16)}` : value;
  for (const name of before.keys()) if (!after.has(name)) yield [prefix + name, ''];
  for (const [name, item] of after)
    if (!isDeepStrictEqual(item, before.get(name))) yield [prefix + name, JSON.stringify(item, masksInHex)];
}

/** An admin's acceptance was for the cluster that created the backup, so a restore drops it. */
export function restoredAssignments(before: readonly Setting[]): Setting[] {
  return before
    .filter(([name]) => name.startsWith(PREFIX))
    .map(([name, text]) => [
      name,
      name.startsWith(ASSIGNEES) ? JSON.stringify({ ...JSON.parse(text), replaces: undefined }) : text,
    ]);
}

import type { DriveState } from '../../../client/vm/delivery-vms.ts';
import { Groups } from '../../../core/compact-set.ts';
import { addressOf } from '../../../core/http/client-name.ts';
import { MAX_ITEMS_PER_VM } from '../../records/gateways.ts';
import type { KnownVm } from '../../records/tenant-rule.ts';
import type { GatewayReport, ListedVm } from './gateway-report.ts';

/** A VM that a hypervisor has. Unless it runs, it has no `nics`. */
export interface SeenVm extends Readonly<ListedVm>, Pick<KnownVm, 'otherMacs' | 'home' | 'markOf'> {
  /** The gateway, and when it last confirmed its list. See `GatewayEndpoint`. */
  readonly source: {
    readonly name: string;
    readonly confirmedAt: number;
    readonly isUntrusted?: boolean;
    readonly presentSince?: ReadonlyMap<string, number>;
  };
  /** The present one of its `uuids`, or ''. */
  readonly uuid: string;
  /** Its served NICs, as clients. */
  readonly nics: readonly string[];
  /** Present if the hypervisor has said that these NICs belong to one VM. */
  readonly key?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  readonly drive?: DriveState | undefined;
}

/** Finds the VMs that have one of these UUIDs, MAC addresses or fingerprints. */
export interface VmLookup {
  find(marks: readonly string[]): SeenVm[];
}

/** More than one VM has a NIC during a migration, or if one is a copy. */
export function vmsWithNic(vms: VmLookup, nic: string): SeenVm[] {
  return vms.find([addressOf(nic)]).filter(({ nics }) => nics.includes(nic));
}

export function runningVmsOf(source: SeenVm['source'], { served }: GatewayReport): SeenVm[] {
  // Without a key, the UUID and the name are close enough for an explanation.
  const groups = Map.groupBy(served, ([nic, { key, uuid, name }]) =>
    key ? `${key} ${uuid}` : `${uuid || nic} ${name}`,
  );
  const markOf = (nic: string) => served.get(nic)?.mark;
  return [...groups.values()].map((rows) => {
    const { name = '', uuid = '', key, proof = '', tags, drive, otherMacs, home } = rows[0]?.[1] ?? {};
    const nics = rows.slice(0, MAX_ITEMS_PER_VM).map(([nic]) => nic);
    const listed = { name, proof, uuids: uuid ? [uuid] : [], macs: nics.map(addressOf), transient: false };
    return {
      ...listed,
      source,
      uuid,
      nics,
      key,
      drive,
      otherMacs,
      home,
      markOf,
      tags: tags?.split(',', MAX_ITEMS_PER_VM),
    };
  });
}

/** The VMs of some gateways. */
export class VmIndex implements VmLookup {
  readonly #bySource = new Map<SeenVm['source'], readonly SeenVm[]>();
  readonly #byMark = new Groups<string, SeenVm>();
  readonly #isRecent: (time: number) => boolean;

  constructor(isRecent: (time: number) => boolean = () => true) {
    this.#isRecent = isRecent;
  }

  set(source: SeenVm['source'], report: GatewayReport | null, listed = report?.body.stopped ?? []): void {
    for (const vm of this.#bySource.get(source) ?? [])
      for (const mark of marksOf(vm)) this.#byMark.delete(mark, vm);
    const vms = [
      ...(report ? runningVmsOf(source, report) : []),
      ...listed.map((vm) => ({ ...vm, source, uuid: vm.uuids[0] ?? '', nics: [] })),
    ];
    for (const vm of vms) for (const mark of marksOf(vm)) this.#byMark.add(mark, vm);
    if (vms.length === 0) this.#bySource.delete(source);
    else this.#bySource.set(source, vms);
  }

  find(marks: readonly string[]): SeenVm[] {
    const found = new Set(marks.flatMap((mark) => [...this.#byMark.get(mark)]));
    return [...found].filter(({ source }) => this.#isRecent(source.confirmedAt));
  }

  *all(): Iterable<SeenVm> {
    for (const [{ confirmedAt }, vms] of this.#bySource) if (this.#isRecent(confirmedAt)) yield* vms;
  }
}

function marksOf({ uuids, macs, proof }: SeenVm): Set<string> {
  return new Set([...uuids, ...macs, ...(proof ? [proof] : [])]);
}

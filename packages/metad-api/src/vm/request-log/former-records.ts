import type { Version } from '@metad/kv-store';
import { KEPT_LIMITS, type StateView } from '@metad/kv-store/internal';
import type { HostRecord } from '@metad/kv-store/internal/vm';
import { dataPathOf, hostNamedBy } from '@metad/kv-store/internal/vm/host-model';
import type { ClientRecord } from './client-record.ts';

/** The reads that a machine made from an address that it has lost. */
interface FormerRecord {
  /** See `machineOf`. */
  readonly machine: string;
  readonly record: ClientRecord;
  /** The version of the state when the record was added. */
  readonly version: number;
}

/**
 * A span of versions, after `after` and up to `version`, in which addresses may have changed their owner without
 * leaving a `FormerRecord`. If a host was changed in this span, it may have lost an address and the reads from it. So a
 * rollout calls that host unknown.
 */
export interface Untracked {
  readonly after: number;
  readonly version: number;
}

export const MAX_FORMER_PATHS = 8;
const MAX_PER_MACHINE = 4;
const RECORDS_PER_TIDY = 8;
const HOST_ID_PREFIX = 'h-';

/**
 * Returns the key under which the former reads of a host are kept: its id, or `/nodes/NAME`. For an address without a
 * host, the key is the address.
 */
export function machineOf(name: string, host: Pick<HostRecord, 'id' | 'isRegistered'>): string {
  // A host that is not registered exists only while some mapping has the key `node` with the target `/nodes/NAME`. It
  // gets a new id each time it comes back, so its id would not find its earlier reads.
  return host.isRegistered ? host.id : dataPathOf(name);
}

/**
 * Returns, by address, the machine that had the address before `version`. It covers only the hosts that this version
 * has changed. Returns null if the history does not list the changes of the version.
 */
export function machinesBefore(
  view: StateView,
  version: Version,
): ReadonlyMap<string, { readonly machine: string; readonly isRegistered: boolean }> | null {
  const priors = view.versions().listed(version);
  if (priors === null) return null;
  const machines = new Map<string, { readonly machine: string; readonly isRegistered: boolean }>();
  for (const [kind, name, before] of priors) {
    const host: HostRecord | null = kind === 'host' ? JSON.parse(before ?? 'null') : null;
    if (host?.isRegistered)
      for (const client of host.addresses) machines.set(client, { machine: host.id, isRegistered: true });
    const client = kind === 'mapping' ? /^\/([^/]+)\/node$/.exec(name)?.[1] : undefined;
    const mappedHost = client === undefined || machines.has(client) ? null : hostNamedBy(before ?? '');
    if (client && mappedHost) machines.set(client, { machine: dataPathOf(mappedHost), isRegistered: false });
  }
  return machines;
}

/**
 * The reads that machines made from addresses that they have lost, by machine. For example, web-1 reads version 41 from
 * 10.0.0.5, and then moves to 10.0.0.6. It still has that response, so a rollout of version 41 needs the read, although
 * the log's record for 10.0.0.5 may soon belong to another host.
 */
export class FormerRecords {
  untracked: Untracked | null = null;
  readonly #maxRecords: number;
  readonly #all = new Set<FormerRecord>();
  readonly #byMachine = new Map<string, readonly FormerRecord[]>();
  #sweep = this.#all.values();

  constructor(maxRecords: number) {
    this.#maxRecords = maxRecords;
  }

  of(machine: string): ClientRecord[] {
    return this.#byMachine.get(machine)?.map(({ record }) => record) ?? [];
  }

  /** Copies the reads of the present owner of an address. Returns false if the quota of former records is used up. */
  maybeAdd(machine: string, from: ClientRecord, now: number, version: number): boolean {
    const record = from.copyOfReads(MAX_FORMER_PATHS, now);
    if (record.size === 0 && record.forgotten === null) return true;
    const [oldest, ...others] = this.#byMachine.get(machine) ?? [];
    if (oldest !== undefined && others.length + 1 === MAX_PER_MACHINE) {
      this.#delete(oldest);
      record.inherit(
        oldest.record,
        others.map((one) => one.record),
      );
    }
    if (this.#all.size >= this.#maxRecords) return false;
    const former = { machine, record, version };
    this.#all.add(former);
    this.#byMachine.set(machine, [...(this.#byMachine.get(machine) ?? []), former]);
    return true;
  }

  noteUntracked({ after, version }: Untracked): void {
    this.untracked = { after: Math.min(after, this.untracked?.after ?? after), version };
  }

  /**
   * Checks a few records, and drops the expired ones whose machine no longer exists. A record expires if its reads are from
   * before `time`, or if the undo data no longer cover its version. Until then, an undo may bring the host back.
   */
  tidy(view: StateView, time: number): void {
    const skipped = view.skippedVersions();
    const hasExpired = ({ version, record }: FormerRecord) =>
      skipped.distance(version, view.version()) > KEPT_LIMITS.maxVersions || record.isSilentSince(time);
    for (let count = 0; count < RECORDS_PER_TIDY; count += 1) {
      const { done, value: former } = this.#sweep.next();
      if (done) this.#sweep = this.#all.values();
      else if (hasExpired(former) && !exists(view, former.machine)) this.#delete(former);
    }
  }

  #delete(former: FormerRecord): void {
    this.#all.delete(former);
    const others = this.#byMachine.get(former.machine)?.filter((one) => one !== former) ?? [];
    if (others.length === 0) this.#byMachine.delete(former.machine);
    else this.#byMachine.set(former.machine, others);
  }
}

function exists(view: StateView, machine: string): boolean {
  if (machine.startsWith(HOST_ID_PREFIX))
    return view.registry().hostsBy('id', machine, { limit: 1 }).length > 0;
  const name = hostNamedBy(machine);
  return name === null ? view.grants().has(machine) : view.registry().row('host', name) !== undefined;
}

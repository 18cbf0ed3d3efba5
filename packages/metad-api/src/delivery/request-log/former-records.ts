import type { StateView, Version } from '@metad/kv-store';
import type { HostRecord } from '@metad/kv-store/internal';
import { dataPathOf, hostNamedBy } from '@metad/kv-store/internal/host-model';
import type { ClientRecord } from './client-record.ts';

/** The reads that a machine made from an address that it has lost. */
interface FormerRecord {
  /** See `machineOf`. */
  readonly machine: string;
  readonly record: ClientRecord;
}

/** After the version `after` and up to `version`, addresses may have changed hands without leaving a `FormerRecord`. */
export interface Untracked {
  readonly after: number;
  readonly version: number;
}

export const MAX_FORMER_PATHS = 8;
const MAX_PER_MACHINE = 4;
const HOST_ID = 'h-';

/** The name under which the former reads of a host are kept. Those of an address without a host have its name. */
export function machineOf(name: string, host: Pick<HostRecord, 'id' | 'isRegistered'>): string {
  // A host that exists only by its mappings gets a new id each time.
  return host.isRegistered ? host.id : dataPathOf(name);
}

/** The machine that had each address before a version, if the version has changed that host. Null if the history lacks that. */
export function machinesBefore(
  view: StateView,
  version: Version,
): ReadonlyMap<string, { readonly machine: string; readonly isRegistered: boolean }> | null {
  const priors = view.effects().listed(version);
  if (priors === null) return null;
  const machines = new Map<string, { readonly machine: string; readonly isRegistered: boolean }>();
  for (const [kind, name, before] of priors) {
    const host: HostRecord | null = kind === 'host' ? JSON.parse(before ?? 'null') : null;
    if (host?.isRegistered)
      for (const client of host.addresses) machines.set(client, { machine: host.id, isRegistered: true });
    const client = kind === 'mapping' ? /^\/([^/]+)\/node$/.exec(name)?.[1] : undefined;
    const named = client === undefined || machines.has(client) ? null : hostNamedBy(before ?? '');
    if (client && named) machines.set(client, { machine: dataPathOf(named), isRegistered: false });
  }
  return machines;
}

/** A machine keeps the answers that it got when it loses its address. So a rollout still needs its reads. */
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

  /** Copies the reads of the record's present owner. Returns false if there is no room. */
  maybeAdd(machine: string, from: ClientRecord): boolean {
    const record = from.copyOfReads(MAX_FORMER_PATHS);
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
    const former = { machine, record };
    this.#all.add(former);
    this.#byMachine.set(machine, [...(this.#byMachine.get(machine) ?? []), former]);
    return true;
  }

  noteUntracked({ after, version }: Untracked): void {
    this.untracked = { after: Math.min(after, this.untracked?.after ?? after), version };
  }

  /** Looks at two records, and drops those from before `time` whose host does not exist. An undo may bring a host back. */
  tidy(view: StateView, time: number): void {
    for (let count = 0; count < 2; count += 1) {
      const { done, value: former } = this.#sweep.next();
      if (done) this.#sweep = this.#all.values();
      else if (former.record.isSilentSince(time) && !exists(view, former.machine)) this.#delete(former);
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
  if (machine.startsWith(HOST_ID)) return view.registry().hostsBy('id', machine, { limit: 1 }).length > 0;
  const name = hostNamedBy(machine);
  return name === null ? view.grants().has(machine) : view.registry().row('host', name) !== undefined;
}

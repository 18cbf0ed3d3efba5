import type { ClientRows } from '../../apply/tables/client-rows.ts';
import { decodeRules } from '../../apply/tables/rule-table.ts';
import { clientAt } from '../../commands/client.ts';
import type { ChangeKind } from '../../commands/command.ts';
import type { Grant } from '../../commands/grant.ts';
import type { HostGrants } from '../commands/host-model.ts';
import type { HostRecord } from '../commands/registry.ts';
import type { RegistryView } from '../registry/registry-view.ts';

/**
 * The old value of a row that decides access: any row except data and boot files. `before` is null if there was no row.
 */
export type AccessPrior = readonly [kind: ChangeKind, name: string, before: string | null];

/**
 * Reads mappings, rules and records as they were at an earlier version, by laying old values (`priors`) over the
 * current rows. Without old values it reads the current state.
 */
export class EarlierAccess {
  readonly #rows: ClientRows;
  readonly #registry: RegistryView;
  /** By client: the old values of its mapping keys. Null means that the key did not exist. */
  readonly #keys = new Map<string, [key: string, value: string | null][]>();
  /** By `KIND NAME`: the old values of rules and records. Null means that the row did not exist. */
  readonly #others = new Map<string, string | null>();

  constructor(rows: ClientRows, registry: RegistryView, priors: Iterable<AccessPrior> = []) {
    this.#rows = rows;
    this.#registry = registry;
    for (const [kind, name, before] of priors) {
      if (kind !== 'mapping') {
        this.#others.set(`${kind} ${name}`, before);
        continue;
      }
      const client = clientAt(name);
      this.#keys.getOrInsert(client, []).push([name.slice(client.length + 1), before]);
    }
  }

  record(kind: 'host' | 'session' | 'range' | 'network', name: string): string | null {
    const before = this.#others.get(`${kind} ${name}`);
    return before === undefined ? (this.#registry.row(kind, name)?.value ?? null) : before;
  }

  host(name: string): HostRecord | null {
    return JSON.parse(this.record('host', name) ?? 'null');
  }

  /** The client's mapping with its rules. */
  grant(client: string): Grant {
    const present = this.#rows.grant(client);
    const mapping = new Map(present.mapping);
    for (const [key, value] of this.#keys.get(client) ?? []) {
      if (value === null) mapping.delete(key);
      else mapping.set(key, value);
    }
    const rules = this.#others.get(`rules ${client}`);
    if (rules === undefined) return { mapping: [...mapping], rules: present.rules };
    return { mapping: [...mapping], rules: rules === null ? null : decodeRules(rules) };
  }

  grantsOf({ addresses, parked, next = [] }: HostRecord): HostGrants {
    return { addresses: addresses.map((address) => [address, this.grant(address)]), parked, next };
  }
}

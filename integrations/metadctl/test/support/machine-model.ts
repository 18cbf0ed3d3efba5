import type { ClusterRecord, RecordedNode } from '../../src/access/cluster-record.ts';
import {
  addressesIn,
  addressesNamedBy,
  isRelated,
  type NodeFacts,
  type Survey,
} from '../../src/cluster/plans/facts.ts';
import { BLANK } from '../../src/cluster/read-machine.ts';

// Machines as they really are, and the part of that truth which a survey sees.

export const ADDRESSES = ['m1', 'm2', 'm3', 'm4', 'm5', 'm6', 'm7'];

export interface Data {
  readonly cluster: string;
  readonly version: number;
  /** Each acknowledged write has a number of its own. */
  readonly writes: readonly number[];
  readonly voters: readonly string[];
}

export class ModelMachine {
  data: Data | null = null;
  staged: Data | null = null;
  successor: NodeFacts['successor'] = null;
  /** The data that restores have set aside, by the new cluster. */
  aside = new Map<string, Data | null>();
  runs = false;
  hasSsh = true;
  hasOpenPort = true;
  /** Whether its node answers a request from its own machine. */
  tellsStatus = true;
  /** Only machines on the same side have links. */
  side = 0;
  readonly address: string;

  constructor(address: string) {
    this.address = address;
  }

  start(): void {
    this.runs = this.successor === null;
  }
}

/** A copy of the key directory. */
export interface Keys {
  record: ClusterRecord;
  oldToken: 'manage' | 'cluster' | null;
  /** The hosts in the contexts of its operator. */
  contextHosts?: readonly string[];
}

export function nodeOf(address: string): RecordedNode {
  return { id: ADDRESSES.indexOf(address) + 1, address };
}

export class World {
  readonly machines = ADDRESSES.map((address) => new ModelMachine(address));
  #writes = 0;

  constructor(voters: readonly string[]) {
    for (const address of voters)
      Object.assign(this.at(address), {
        runs: true,
        data: { cluster: 'c0', version: 0, writes: [], voters },
      });
  }

  at(address: string): ModelMachine {
    return this.machines[ADDRESSES.indexOf(address)] as ModelMachine;
  }

  /** The machine itself, and those that it has links with. */
  groupOf({ runs, data, side }: ModelMachine): ModelMachine[] {
    return this.machines.filter(
      (one) => runs && one.runs && one.side === side && data && one.data?.cluster === data.cluster,
    );
  }

  isInQuorum(machine: ModelMachine): boolean {
    const { voters = [] } = machine.data ?? {};
    return 2 * this.groupOf(machine).filter(({ address }) => voters.includes(address)).length > voters.length;
  }

  write(machine: ModelMachine): void {
    if (!this.isInQuorum(machine)) return;
    const group = this.groupOf(machine);
    const newest = group.flatMap(({ data }) => data ?? []).reduce((a, b) => (b.version > a.version ? b : a));
    const data = { ...newest, version: newest.version + 1, writes: [...newest.writes, ++this.#writes] };
    for (const one of group) one.data = data;
  }

  answersPort({ runs, hasOpenPort }: ModelMachine, keys: Keys): boolean {
    return runs && hasOpenPort && keys.oldToken !== 'manage';
  }

  /** The machines that an operator could find from these addresses and the keys, and ask in some way. It does not use the code under test. */
  reachable(start: readonly string[], keys: Keys): ModelMachine[] {
    // Any address in the record counts, whatever its field, except in the copy for `--abandon`.
    const written =
      JSON.stringify(keys, (name, value) => (name === 'before' ? undefined : value)).match(/m\d/g) ?? [];
    const [known, reached] = [new Set([...start, ...written]), [] as ModelMachine[]];
    for (const address of known) {
      const machine = this.at(address);
      if (!machine.hasSsh && !this.answersPort(machine, keys)) continue;
      reached.push(machine);
      for (const one of [...(machine.data?.voters ?? []), ...(machine.successor?.voters ?? [])])
        known.add(one);
    }
    return reached;
  }

  survey(named: readonly string[], keys: Keys): Survey {
    const start = [...addressesIn(keys.record, keys.contextHosts ?? []), ...named];
    const [addresses, nodes, unreached] = [new Set(start), [] as NodeFacts[], new Map<string, string>()];
    for (const address of addresses) {
      if (!this.at(address).hasSsh) unreached.set(address, `${address}: no route`);
      const node = this.#factsOf(this.at(address), keys);
      if (node === null) continue;
      nodes.push(node);
      if (isRelated(node, [keys.record.cluster]))
        for (const one of addressesNamedBy(node)) addresses.add(one);
    }
    return { keys: 'pki', addresses: [...addresses], nodes, unreached };
  }

  #factsOf(machine: ModelMachine, keys: Keys): NodeFacts | null {
    const { address, data, runs, successor, staged, hasSsh, tellsStatus } = machine;
    const answers = this.answersPort(machine, keys);
    const members = data?.voters.map(nodeOf) ?? [];
    const told = {
      ...BLANK,
      ...nodeOf(address),
      runs,
      links:
        answers || (runs && tellsStatus) ? this.groupOf(machine).map((one) => nodeOf(one.address).id) : null,
      data: data && { ...data, unapplied: 0, members, configs: [members.map(({ id }) => id)] },
    };
    if (!hasSsh) return answers ? told : null;
    if (data === null && staged === null && machine.aside.size === 0) return null;
    return {
      ...told,
      machine: address,
      hasToken: keys.oldToken !== 'cluster',
      isBarred: successor !== null,
      successor,
      staged: staged === null ? [] : [staged.cluster],
      portFault: runs && tellsStatus && !answers ? 'no answer' : null,
    };
  }
}

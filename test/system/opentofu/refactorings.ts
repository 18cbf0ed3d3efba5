import type { Random } from '@metad/raft-core/simulation';
import { addressOf, collide, type Kind, networkOf, type Resource } from './model.ts';

/** Few keys, so that they often collide. */
const KEYS: Record<Kind, readonly string[]> = {
  data: ['/a', '/a/a', '/a/b', '/a/b/c', '/b', '/b/c', '/c d%', '/e', '/nodes/h1', '/nodes/h2/a'],
  host: ['h1', 'h2', 'h3', 'h4', 'h5'],
  range: ['10.8.0.0/24', '10.8.0.0/24@default', '10.8.0.0/24@red', '10.8.1.0/24', 'fd00:8::/64'],
  network: ['red', 'blue', 'green', 'gray'],
};
const INVALID_KEYS: Record<Kind, readonly string[]> = {
  data: ['/a/', `/${'x'.repeat(2049)}`, '/x'.repeat(63)],
  host: ['h1 ', '10.0.0.1', '-', 'h'.repeat(254)],
  range: ['10.8.0.0/24@Red', '::ffff:10.8.0.0/120', '10.8.0.1/24'],
  network: ['Red', '-red', 'n'.repeat(64)],
};
const NETWORKS = ['default', 'red', 'blue'];

/** One edit of a configuration, with the commands around its apply. */
export class Step {
  readonly names: string[] = [];
  readonly resources: Resource[];
  /** These are in the cluster, but in no configuration. */
  readonly others: Resource[];
  readonly blocks: string[] = [];
  readonly options: string[] = [];
  /** Resources for `tofu state rm`. */
  readonly forgotten: string[] = [];
  /** Resources for `tofu taint`. */
  readonly tainted: string[] = [];
  /** The names of hosts that may get another id. */
  readonly replacedHosts: string[] = [];
  /** Null if the edit may succeed or fail. */
  outcome: 'applied' | 'refused' | 'failed' | null = null;
  readonly random: Random;
  readonly nextNumber: () => number;
  readonly #taken = new Set<Resource>();
  readonly #before: readonly Resource[];

  constructor(before: Pick<Step, 'resources' | 'others'>, random: Random, nextNumber: () => number) {
    this.resources = structuredClone(before.resources);
    this.others = structuredClone(before.others);
    this.#before = [...before.resources, ...before.others];
    this.random = random;
    this.nextNumber = nextNumber;
  }

  /** Picks a resource that this step has not edited yet. */
  take(fits: (one: Resource) => boolean = () => true, from = this.resources): Resource | undefined {
    const one = this.random.pick(from.filter((each) => !this.#taken.has(each) && fits(each)));
    if (one !== undefined) this.#taken.add(one);
    return one;
  }

  add(one: Resource, to = this.resources): Resource {
    this.#taken.add(one);
    to.push(one);
    return one;
  }

  drop(one: Resource, from = this.resources): void {
    from.splice(from.indexOf(one), 1);
  }

  /** Whether nothing but the resource itself had its places before this step. */
  isFree(one: Resource): boolean {
    return this.#before.every((other) => other.label === one.label || !collide(one, other));
  }

  /** The key of another resource of this kind, in the configuration or outside it. */
  takenKey({ kind, label }: Resource): string | undefined {
    return this.random.pick(this.#before.filter((other) => other.kind === kind && other.label !== label))
      ?.key;
  }

  invent(kind = this.random.pick(['data', 'data', 'host', 'host', 'range', 'network'] as const)): Resource {
    const content = this.nextNumber();
    const one: Resource = { kind: kind ?? 'data', label: `r${content}`, key: '', content };
    one.key = this.random.pick(KEYS[one.kind]) ?? '';
    one.createsFirst = this.random.chance(0.4);
    if (kind === 'host') {
      if (this.random.chance(0.6)) one.data = this.nextNumber();
      this.connect(one);
    }
    return one;
  }

  connect(host: Resource): void {
    const fresh = this.random.subset(NETWORKS, 0.3).map((network) => this.newAddress(network));
    const addresses = [...this.random.subset(host.addresses ?? [], 0.6), ...fresh];
    host.addresses = this.random.chance(0.4) ? undefined : addresses;
    host.networks = this.random.subset(NETWORKS, 0.6);
  }

  newAddress(network: string): string {
    const number = this.nextNumber();
    return `10.0.${number >> 8}.${number & 255}${network === 'default' ? '' : `@${network}`}`;
  }

  /** Returns the resource's earlier address. */
  relabel(one: Resource): string {
    const from = addressOf(one);
    Object.assign(one, { label: `r${this.nextNumber()}`, isLate: false });
    return from;
  }

  rekey(one: Resource, key: string): void {
    Object.assign(one, { key, isLate: false });
    if (one.kind === 'host') this.replacedHosts.push(key);
  }

  import(one: Resource): void {
    const id = one.kind === 'host' && one.data === undefined ? `${one.key}/without-data` : one.key;
    this.blocks.push(`import {\nto = ${addressOf(one)}\nid = "${id}"\n}\n`);
  }

  /** Lets the state forget a resource, or else leaves its removal in the plan. */
  maybeForget(address: string): Outcome {
    if (this.random.chance(0.4)) return 'refused';
    this.blocks.push(`removed {\nfrom = ${address}\nlifecycle { destroy = false }\n}\n`);
    return 'applied';
  }
}

/** Undefined if the refactoring does not fit the configuration. */
type Outcome = Step['outcome'] | undefined;

const isHost = ({ kind }: Resource): boolean => kind === 'host';
const withOne =
  (edit: (step: Step, one: Resource) => Outcome, fits?: (one: Resource) => boolean) =>
  (step: Step): Outcome => {
    const one = step.take(fits);
    return one && edit(step, one);
  };
/** With create_before_destroy, a new host meets the addresses of the old one. */
const canReplace = (one: Resource): boolean => !(one.createsFirst && one.addresses?.length);

const REFACTORINGS: Record<string, (step: Step) => Outcome> = {
  'a new resource': (step) => (step.isFree(step.add(step.invent())) ? 'applied' : null),
  'a removal': withOne((step, one) => {
    step.drop(one);
    return 'applied';
  }),
  'other content': withOne((step, one) => {
    one.content = step.nextNumber();
    one.createsFirst = step.random.chance(0.5);
    return 'applied';
  }),
  'a new label': withOne((step, one) => {
    step.relabel(one);
    return 'refused';
  }),
  'a new label, moved': withOne((step, one) => {
    step.blocks.push(`moved {\nfrom = ${step.relabel(one)}\nto = ${addressOf(one)}\n}\n`);
    return 'applied';
  }),
  'a new label, imported': withOne((step, one) => {
    const from = step.relabel(one);
    step.import(one);
    return step.maybeForget(from);
  }),
  'a new label, and a key that the plan does not know': withOne((step, one) => {
    step.relabel(one);
    step.rekey(one, one.key);
    one.isLate = true;
    return null;
  }),
  'another key': withOne((step, one) => {
    step.rekey(one, step.random.pick(KEYS[one.kind]) ?? '');
    return step.isFree(one) && canReplace(one) ? 'applied' : null;
  }),
  'another key, which the plan does not know': withOne((step, one) => {
    const free = KEYS[one.kind].filter((key) => step.isFree({ ...one, key }));
    const bad = step.random.pick([step.takenKey(one), step.random.pick(INVALID_KEYS[one.kind])]);
    const good = bad === undefined || step.random.chance(0.5) ? step.random.pick(free) : undefined;
    step.rekey(one, good ?? bad ?? '');
    one.isLate = true;
    return good === undefined ? 'failed' : 'applied';
  }),
  'a tainted resource with another key': withOne((step, one) => {
    step.tainted.push(addressOf(one));
    const taken = step.random.chance(0.6) ? step.takenKey(one) : undefined;
    step.rekey(one, taken ?? step.random.pick(KEYS[one.kind]) ?? '');
    return step.isFree(one) && !one.createsFirst ? 'applied' : null;
  }),
  'an invalid key': withOne((step, one) => {
    step.rekey(one, step.random.pick(INVALID_KEYS[one.kind]) ?? '');
    return 'refused';
  }),
  'a path above or below itself': withOne(
    (step, one) => {
      const above = one.key.replace(/\/[^/]*$/, '');
      const below = `${one.key}/${step.random.pick(['a', 'b', 'n'])}`;
      step.rekey(one, above !== '' && step.random.chance(0.6) ? above : below);
      return step.isFree(one) ? 'applied' : null;
    },
    ({ kind }) => kind === 'data',
  ),
  'two keys swapped': withOne((step, one) => {
    const [other, { key }] = [step.take(({ kind }) => kind === one.kind), one];
    if (other === undefined) return undefined;
    step.rekey(one, other.key);
    step.rekey(other, key);
    return 'refused';
  }),
  'a forced replacement': withOne((step, one) => {
    step.options.push(`-replace=${addressOf(one)}`);
    step.rekey(one, one.key);
    return one.createsFirst ? null : 'applied';
  }),
  "a host's data to a metad_data": withOne(
    (step, host) => {
      const data = step.add({ ...step.invent('data'), key: `/nodes/${host.key}`, content: host.data ?? 0 });
      host.data = undefined;
      if (step.random.chance(0.2)) return 'refused';
      step.import(data);
      if (step.random.chance(0.3)) return 'refused';
      step.forgotten.push(addressOf(host));
      step.import(host);
      return 'applied';
    },
    ({ data }) => data !== undefined,
  ),
  "a metad_data to a host's data": (step) => {
    const isDataOf = (host: Resource) => (one: Resource) => one.key === `/nodes/${host.key}`;
    const host = step.take((one) => isHost(one) && step.resources.some(isDataOf(one)));
    const data = host && step.take(isDataOf(host));
    if (host === undefined || data === undefined) return undefined;
    host.data = data.content;
    step.drop(data);
    const outcome = step.maybeForget(addressOf(data));
    return step.others.some((other) => collide(other, host)) ? null : outcome;
  },
  'other networks': withOne((step, host) => {
    const leased = host.networks ?? [];
    step.connect(host);
    // A lease in a network that only `addresses` still names stops the update.
    const endsLeases = (network: string) => leased.includes(network) && !host.networks?.includes(network);
    return host.addresses?.map(networkOf).some(endsLeases) ? null : 'applied';
  }, isHost),
  'a resource left to others': withOne((step, one) => {
    const outcome = step.maybeForget(addressOf(one));
    step.drop(one);
    if (outcome === 'applied') step.add(one, step.others);
    return 'applied';
  }),
  'an import': (step) => {
    const one = step.take((each) => step.isFree(each), step.others);
    if (one === undefined) return undefined;
    step.drop(one, step.others);
    step.relabel(one);
    step.import(step.add(one));
    // The id has the host's data, but the configuration leaves them to others.
    if (one.data !== undefined && step.random.chance(0.5)) {
      step.add({ ...step.invent('data'), key: `/nodes/${one.key}`, content: one.data }, step.others);
      one.data = undefined;
    }
    return 'applied';
  },
};

/** Makes one refactoring, or two at once. */
export function refactor(step: Step): void {
  const count = step.random.chance(0.25) ? 2 : 1;
  const isSmall = step.resources.length < 4;
  for (const [name, edit] of step.random.shuffled(Object.entries(REFACTORINGS))) {
    // An unknown key can land on any resource, and no plan sees that.
    if ((isSmall && name !== 'a new resource') || (count > 1 && name.includes('does not know'))) continue;
    const outcome = edit(step);
    if (outcome === undefined) continue;
    step.outcome = step.names.push(name) === 1 ? outcome : null;
    if (step.names.length === count) return;
  }
}

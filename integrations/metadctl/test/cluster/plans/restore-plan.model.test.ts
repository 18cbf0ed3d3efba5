import assert from 'node:assert';
import { expect, test } from 'vitest';
import { Random } from '../../../../../packages/raft-core/simulation/random.ts';
import { seeds } from '../../../../../test/runner/effort.ts';
import { recordBefore } from '../../../src/access/cluster-record.ts';
import { canContinue, planAbandon, planRestore } from '../../../src/cluster/plans/restore-plan.ts';
import { planMove, planRenewal } from '../../../src/cluster/plans/upkeep-plans.ts';
import { CommandError } from '../../../src/framework/command-error.ts';
import {
  ADDRESSES,
  type Data,
  type Keys,
  type ModelMachine,
  nodeOf,
  World,
} from '../../support/machine-model.ts';

// An operator answers yes to every question, but never passes --force. The real planners decide, for each command that can
// start a node without a quorum. A command is a generator, so that it can break off after each step.

const VERSION_STEP = 1000;

class Dice extends Random {
  override pick<T>(items: readonly T[]): T {
    return super.pick(items) as T;
  }
}

class Story {
  readonly log: string[] = [];
  readonly #random: Dice;
  readonly #world: World;
  readonly #copies: Keys[];
  readonly #backups: Data[];
  /** The backup of each restored cluster. */
  readonly #sources = new Map<string | undefined, Data>();

  constructor(seed: number) {
    this.#random = new Dice(seed);
    const voters = ADDRESSES.slice(0, this.#random.pick([1, 2, 3, 3, 3, 5]));
    this.#world = new World(voters);
    this.#copies = [{ record: { cluster: 'c0', nodes: voters.map(nodeOf) }, oldToken: null }];
    this.#backups = [this.#world.at('m1').data as Data];
  }

  step(): void {
    const random = this.#random;
    this.#happen();
    const keys = random.chance(0.6) ? (this.#copies[0] as Keys) : random.pick(this.#copies);
    const contexts = this.#copies.filter(() => random.chance(0.3));
    keys.contextHosts = contexts.flatMap(({ record }) => record.nodes.map(({ address }) => address));
    const name = random.pick(['restore', keys.record.restore?.unfinished ? 'abandon' : 'start'] as const);
    try {
      for (const done of this[name](keys)) {
        this.log.push(done);
        if (random.chance(0.15)) return void this.log.push(`interrupted after ${done}`);
      }
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      this.log.push(`refused ${name}`);
    }
  }

  #happen(): void {
    const [random, world] = [this.#random, this.#world];
    const events: ((machine: ModelMachine) => unknown)[] = [
      (one) => world.write(one),
      (one) => Object.assign(one, { runs: false }),
      (one) => Object.assign(one, { runs: false, hasSsh: false }),
      (one) => Object.assign(one, { hasSsh: true, hasOpenPort: true, side: 0 }).start(),
      (one) => Object.assign(one, { hasSsh: true }),
      (one) => Object.assign(one, { hasSsh: random.chance(0.5), hasOpenPort: random.chance(0.3) }),
      (one) => Object.assign(one, { side: random.pick([0, 1]), tellsStatus: random.chance(0.6) }),
      (one) =>
        random.chance(0.3) &&
        Object.assign(one, { runs: false, data: null, staged: null, successor: null, aside: new Map() }),
    ];
    for (const event of [random.pick(events), random.pick(events)])
      for (const machine of world.machines) if (random.chance(0.6)) event(machine);
    world.write(random.pick(world.machines));
    const { data } = random.pick(world.machines);
    if (data !== null) this.#backups.push(data);
    if (random.chance(0.3))
      this.#copies.push({
        ...random.pick(this.#copies),
        oldToken: random.pick([null, null, 'manage', 'cluster'] as const),
      });
  }

  /** Starts a node, and fails if that gives its cluster a quorum beside another one within the operator's reach. */
  #start(machine: ModelMachine, reachable: readonly ModelMachine[]): void {
    const world = this.#world;
    const isOwn = (one: ModelMachine) => one.data?.cluster === machine.data?.cluster;
    const hadQuorum = world.machines.some((one) => isOwn(one) && world.isInQuorum(one));
    assert(machine.successor === null, `starts the retired ${machine.address}`);
    machine.start();
    const rival = reachable.find((one) => !isOwn(one) && world.isInQuorum(one));
    assert(
      hadQuorum || !world.isInQuorum(machine) || !rival,
      `starts a second cluster beside ${rival?.address}`,
    );
  }

  *start(keys: Keys): Generator<string> {
    const { nodes } = keys.record;
    const addresses = nodes.map(({ address }) => address).filter(() => this.#random.chance(0.8));
    const survey = this.#world.survey([], keys);
    const reachable = this.#world.reachable([], keys);
    const chosen = this.#random.chance(0.5)
      ? planRenewal(survey, addresses, keys.record).chosen.map(({ node }) => node)
      : planMove(survey, { addresses, members: nodes, answering: [], isForced: false }).moved;
    for (const { address } of chosen) {
      this.#start(this.#world.at(address), reachable);
      yield 'renewed or moved';
    }
  }

  *restore(keys: Keys): Generator<string> {
    const [random, world, { record }] = [this.#random, this.#world, keys];
    const repeats = record.restore?.unfinished !== undefined && random.chance(0.8);
    const offset = random.pick([0, 1, 2, 3, 4, 5, 6]);
    const voters =
      repeats || random.chance(0.3)
        ? record.nodes.map(({ address }) => address)
        : ADDRESSES.slice(offset, offset + 3);
    const backup = (repeats && this.#sources.get(record.cluster)) || random.pick(this.#backups);
    const known = [
      ...[...record.nodes, ...(record.restore?.unfinished?.old_nodes ?? [])].map((one) => one.address),
      ...voters,
      ...backup.voters,
    ];
    const first = world.at(voters[0] ?? '');
    const request = { record, voters, backup, isForced: false, restored: undefined };
    if (repeats && canContinue(world.survey(known, keys), record, voters)) yield 'resumed';
    else {
      const { floor } = planRestore(world.survey(known, keys), request);
      const cluster = `c${this.#sources.size + 1}`;
      const version = (Math.floor(Math.max(floor, backup.version) / VERSION_STEP) + 1) * VERSION_STEP;
      this.#sources.set(cluster, backup);
      first.staged = { cluster, version, writes: backup.writes, voters: [first.address] };
      yield 'staged';
      const unfinished = { old_nodes: [...new Set(known)].map(nodeOf), before: record };
      keys.record = {
        ...record,
        cluster,
        nodes: voters.map(nodeOf),
        restore: { source: '', checksum: '', version, unfinished },
      };
      yield 'recorded';
    }
    if (random.chance(0.3)) this.#happen();
    if (canContinue(world.survey(known, keys), keys.record, voters))
      yield* this.#switch(keys, { known, voters, backup });
  }

  *#switch(
    keys: Keys,
    { known, voters, backup }: { known: string[]; voters: string[]; backup: Data },
  ): Generator<string> {
    const [world, { record }] = [this.#world, keys];
    const { cluster = '' } = record;
    const reachable = world.reachable(known, keys);
    const plan = planRestore(world.survey(known, keys), {
      record,
      voters,
      backup,
      isForced: false,
      restored: cluster,
    });
    for (const machine of new Set([...known.map((address) => world.at(address)), ...reachable])) {
      const { address, data, successor } = machine;
      if (data === null || data.cluster === cluster || successor !== null) continue;
      assert(!reachable.includes(machine) || !world.isInQuorum(machine), `replaces the quorum of ${address}`);
      assert([...plan.retire, ...plan.notRetired].includes(address), `overlooks ${address}`);
      if (data.writes.every((write) => backup.writes.includes(write))) continue;
      const words = plan.retire.includes(address) ? `${address} has version ${data.version}` : address;
      assert(plan.risks.join().includes(words), `drops the writes of ${address} unasked`);
      this.log.push('named lost writes');
    }
    // A full disk takes no mark, and release 0.7.0 wrote none.
    const successor = this.#random.chance(0.7) ? { cluster, voters } : null;
    for (const address of plan.retire) {
      Object.assign(world.at(address), { runs: false, successor });
      yield 'retired';
    }
    const first = world.at(voters[0] ?? '');
    for (const machine of voters.map((address) => world.at(address))) {
      if (plan.empty.includes(machine.address)) {
        assert(
          machine.data === null || machine.successor !== null || plan.retire.includes(machine.address),
          `empties ${machine.address} unasked`,
        );
        if (machine.successor !== null) machine.aside.set(machine.successor.cluster, machine.data);
        Object.assign(machine, { runs: false, data: null, successor: null });
        yield 'emptied';
      }
      if (machine === first && first.staged?.cluster === cluster)
        Object.assign(first, { data: first.staged, staged: null });
      this.#start(machine, reachable);
      yield 'started';
      if (machine.data !== null) continue;
      if (first.data === null || !world.isInQuorum(first) || machine.side !== first.side) return;
      const joined = { ...first.data, voters: [...new Set([...first.data.voters, machine.address])] };
      for (const one of [...world.groupOf(first), machine]) one.data = joined;
      yield 'joined';
    }
    keys.record = {
      ...record,
      not_retired: [...plan.notRetired],
      restore: { source: '', checksum: '', version: record.restore?.version ?? 0 },
    };
    yield 'finished';
  }

  *abandon(keys: Keys): Generator<string> {
    const [world, { record }] = [this.#world, keys];
    const { cluster = '' } = record;
    const plan = planAbandon(world.survey([], keys), record);
    for (const machine of plan.empty.map((address) => world.at(address))) {
      assert(
        machine.data === null || plan.risks.join().includes(machine.address),
        'drops the new cluster unasked',
      );
      Object.assign(machine, { runs: false, data: null, successor: null });
      yield 'emptied';
    }
    for (const machine of plan.takeBack.map((address) => world.at(address))) {
      if (machine.staged?.cluster === cluster) machine.staged = null;
      if (machine.successor?.cluster === cluster) machine.successor = null;
      machine.data ??= machine.aside.get(cluster) ?? null;
      machine.aside.delete(cluster);
      yield 'taken back';
    }
    for (const { address } of record.nodes) {
      if (world.at(address).data?.cluster !== cluster || keys.oldToken === 'cluster') continue;
      assert(plan.risks.join().includes(address), `leaves the new cluster at ${address} unasked`);
      assert(plan.notRetired.includes(address), `forgets the new cluster at ${address}`);
    }
    keys.record = { ...(recordBefore(record) ?? record), not_retired: plan.notRetired };
    yield 'abandoned';
  }
}

test('in 10,000 stories, no command starts a second cluster or drops a write unasked', () => {
  const counts = new Map<string, number>();
  for (const seed of seeds(10_000)) {
    const story = new Story(seed);
    try {
      for (let step = 0; step < 12; step++) story.step();
    } catch (cause) {
      throw new Error(`seed ${seed}: ${story.log.join(', ')}`, { cause });
    }
    for (const event of story.log) counts.set(event, (counts.get(event) ?? 0) + 1);
  }
  // A planner that refused everything would break no rule.
  const steps = ['staged', 'recorded', 'resumed', 'retired', 'emptied', 'started', 'joined', 'taken back'];
  const ends = [
    'finished',
    'abandoned',
    'renewed or moved',
    'named lost writes',
    'refused restore',
    'refused start',
  ];
  for (const event of [...steps.map((step) => `interrupted after ${step}`), ...ends])
    expect(counts.get(event), event).toBeGreaterThan(100);
});

import { setImmediate } from 'node:timers/promises';
import type { Counter } from '../../../packages/raft-core/simulation/coverage.ts';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import { Random } from '../../../packages/raft-core/simulation/random.ts';
import {
  checkHistory,
  failureFrom,
  type SimulationResult,
} from '../../../packages/raft-core/simulation/simulation.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import type { NodeEvent } from './events.ts';
import { Nemesis } from './nemesis.ts';
import { Operator } from './operator.ts';
import { drawProfile, type NodeProfile, withCheapSnapshots } from './profile.ts';
import { expectProgressOfMajority, expectRecovery } from './progress.ts';
import { playScenario, SCENARIO_PROFILE, type Scenario } from './scenarios.ts';
import { expectProgressDespiteSlowness } from './slow-drills.ts';
import { World } from './world.ts';

export interface NodeSimulationOptions {
  /** Determines the whole run. Equal seeds produce equal traces. */
  readonly seed: number;
  /** Replaces parts of the random profile. */
  readonly profile?: Partial<NodeProfile>;
  /** Runs this script instead of random faults. */
  readonly scenario?: Scenario | undefined;
  /** Records the trace, which takes time. */
  readonly trace?: boolean;
}

export interface NodeSimulationResult extends Omit<SimulationResult, 'coverage'> {
  readonly coverage: Counter<NodeEvent>;
}

/**
 * Runs a cluster of the production code (`Parts`) in virtual time: with the random faults of its seed, then with lasting
 * faults of a minority, then without faults, and finally with permanent slowness.
 */
export async function simulate({
  seed,
  scenario,
  profile,
  trace = false,
}: NodeSimulationOptions): Promise<NodeSimulationResult> {
  const random = new Random(seed);
  const drawn = drawProfile(random);
  const hasCheapSnapshots = scenario === undefined && seed % 8 === 7;
  const world = new World(
    random,
    {
      ...(hasCheapSnapshots ? withCheapSnapshots(drawn) : drawn),
      ...(scenario && SCENARIO_PROFILE),
      ...profile,
    },
    trace,
  );
  world.hasPriorities = scenario === undefined && seed % 8 === 0;
  const { voters, nodes, ticks, faults } = world.profile;
  world.trace.note(
    'all',
    () =>
      `seed ${seed}: ${voters} voters of ${nodes} nodes, ${ticks} ticks with the faults [${faults.join(', ')}]`,
  );
  const run = () => (scenario === undefined ? play(world) : playScenario(world, scenario));
  const failure = await withoutUnhandledRejections(run).then(() => null, failureFrom);
  if (failure !== null) world.trace.note('all', () => failure.message);
  return {
    seed,
    failure,
    coverage: world.coverage,
    trace: world.trace.lines,
    nodeTicks: (world.queue.now / TICK) * nodes,
  };
}

async function play(world: World): Promise<void> {
  const cluster = new Cluster(world);
  const clients = new Clients(cluster);
  const disturbances = [new Nemesis(cluster), new Operator(cluster, clients), clients];
  await world.run(world.profile.ticks);
  for (const disturbance of disturbances) disturbance.stop();
  await expectProgressOfMajority(cluster, clients);
  await expectRecovery(cluster, clients);
  await expectProgressDespiteSlowness(cluster, clients);
  checkHistory(clients.history);
}

/** A rejection that nobody handles would end a real node. Node.js reports it only once the real event loop runs again. */
async function withoutUnhandledRejections(run: () => Promise<void>): Promise<void> {
  const errors: unknown[] = [];
  const note = (error: unknown) => errors.push(error);
  process.on('unhandledRejection', note);
  await run().catch(note);
  await setImmediate();
  process.off('unhandledRejection', note);
  if (errors.length > 0) throw errors[0];
}

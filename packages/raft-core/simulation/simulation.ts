import { Clients } from './clients.ts';
import type { Coverage } from './coverage.ts';
import { drill } from './drills.ts';
import { TICK } from './event-queue.ts';
import { Violation } from './invariant.ts';
import { outlastMinority } from './lasting-faults.ts';
import { checkLinearizable } from './linearizability.ts';
import { describeViolation } from './linearizability-report.ts';
import { MemoryStore } from './memory-store.ts';
import { Nemesis } from './nemesis.ts';
import type { Operation } from './operation.ts';
import { Operator } from './operator.ts';
import { drawProfile, type Profile } from './profile.ts';
import { Random } from './random.ts';
import { recover } from './recovery.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import type { StoreFactory } from './simulated-store.ts';
import { drillSuccession } from './succession-drills.ts';

export interface SimulationOptions {
  /** Determines the whole run. Equal seeds produce equal traces. */
  readonly seed: number;
  /** In memory if absent. */
  readonly store?: StoreFactory;
  /** Replaces parts of the random profile. */
  readonly profile?: Partial<Profile>;
  /** Records the trace, which takes time. */
  readonly trace?: boolean;
}

export interface SimulationResult {
  readonly seed: number;
  /** The failed check, or null. */
  readonly failure: { readonly invariant: string; readonly message: string } | null;
  readonly coverage: Coverage;
  readonly trace: readonly string[];
  /** The total ticks of all nodes. */
  readonly nodeTicks: number;
}

/** Runs a cluster with the faults of its seed, then with lasting faults of a minority, then without faults. */
export function simulate({ seed, store, profile, trace = false }: SimulationOptions): SimulationResult {
  const random = new Random(seed);
  const drawn = { ...drawProfile(random), ...profile };
  const cluster = new SimulatedCluster({
    profile: drawn,
    random,
    store: store ?? ((_node, formed) => new MemoryStore(formed)),
    trace,
  });
  cluster.world.trace.note('all', () => `seed ${seed}: ${describeProfile(drawn)}`);
  const failure = failureOf(() => play(cluster));
  cluster.close();
  if (failure !== null) cluster.world.trace.note('all', () => failure.message);
  return {
    seed,
    failure,
    coverage: cluster.world.coverage,
    trace: cluster.world.trace.lines,
    nodeTicks: (cluster.world.queue.now / TICK) * cluster.nodes.length,
  };
}

function play(cluster: SimulatedCluster): void {
  const clients = new Clients(cluster);
  const disturbances = [new Nemesis(cluster), new Operator(cluster), clients];
  cluster.run(cluster.profile.ticks);
  for (const disturbance of disturbances) disturbance.stop();
  outlastMinority(cluster, clients);
  recover(cluster, clients);
  drillSuccession(cluster, clients);
  drill(cluster, clients);
  const unknown = clients.history.filter(
    ({ type, outcome }) => type === 'read' && outcome.type === 'unknown',
  );
  cluster.world.coverage.met('read unknown', unknown.length);
  checkHistory(clients.history);
}

/** Throws a Violation unless the history is linearizable. */
export function checkHistory(history: readonly Operation[]): void {
  const verdict = checkLinearizable(history);
  if (verdict.type === 'violation') throw new Violation('linearizability', describeViolation(verdict));
  if (verdict.type === 'undecided') {
    throw new Violation('linearizability', `the search for ${verdict.keys} exceeded its limit`);
  }
}

function failureOf(act: () => void): SimulationResult['failure'] {
  try {
    act();
    return null;
  } catch (error) {
    return failureFrom(error);
  }
}

/** Any error other than a Violation is a failure, too. */
export function failureFrom(error: unknown): SimulationResult['failure'] {
  if (error instanceof Violation) return { invariant: error.invariant, message: error.message };
  const { name, message, stack = message } = error as Error;
  return { invariant: name, message: stack };
}

function describeProfile({ voters, learners, nodes, network, ticks }: Profile): string {
  return `${voters} voters and ${learners} learners of ${nodes} nodes, ${ticks} ticks, network ${JSON.stringify(network)}`;
}

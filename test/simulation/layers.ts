import type { SimulationResult } from '@metad/raft-core/simulation';
import { loadMutant, MUTANTS } from './mutants/catalogue.ts';
import type { Mutant } from './mutants/mutant.ts';
import type { Patch } from './mutants/patch.ts';
import { loadNodeMutant, NODE_MUTANTS } from './node/mutants/catalogue.ts';

/** `core`: raft-core with a driver of the simulator. `node`: the server's own loop, calls and snapshots around it. */
export type Layer = 'core' | 'node';

/** The options of a simulation. */
export interface Setting {
  readonly layer: Layer;
  /** Only for the core. */
  readonly store: 'memory' | 'files';
  /** The length of the fault phase, or null if it depends on the seed. */
  readonly ticks: number | null;
}

export interface Run extends Omit<SimulationResult, 'coverage'> {
  readonly coverage: Pick<SimulationResult['coverage'], 'counts'>;
}

/** Runs one seed. */
export type Engine = (seed: number, trace: boolean) => Promise<Run>;

export function mutantsOf(
  layer: Layer,
): readonly (Patch & Pick<Mutant, 'seed' | 'scenario' | 'escapesSeeds'>)[] {
  return layer === 'core' ? MUTANTS : NODE_MUTANTS;
}

/** Throws a RangeError with all names if the mutant is unknown. */
export function mutantNamed<T extends Pick<Mutant, 'name'>>(mutants: readonly T[], name: string): T {
  const mutant = mutants.find((one) => one.name === name);
  if (mutant === undefined)
    throw new RangeError(
      `unknown mutant ${name}; expected one of ${mutants.map((one) => one.name).join(', ')}`,
    );
  return mutant;
}

/** Loads the real code, or code with a known bug. SQLite and the server are loaded only on demand, because that is slow. */
export async function loadEngine(mutant: string | null, { layer, store, ticks }: Setting): Promise<Engine> {
  const profile = ticks === null ? {} : { profile: { ticks } };
  if (layer === 'node') {
    const bug = mutant === null ? null : mutantNamed(NODE_MUTANTS, mutant);
    const { simulate } = await (bug === null ? import('./node/simulation.ts') : loadNodeMutant(bug));
    return (seed, trace) => simulate({ seed, trace, scenario: bug?.scenario, ...profile });
  }
  const { simulate } = await (mutant === null
    ? import('@metad/raft-core/simulation')
    : loadMutant(mutantNamed(MUTANTS, mutant)));
  const files = store === 'files' ? { store: (await import('./file-store.ts')).openFileStore } : {};
  return async (seed, trace) => simulate({ seed, trace, ...files, ...profile });
}

import { ELECTION_MUTANTS } from './election-mutants.ts';
import { FLOW_MUTANTS } from './flow-mutants.ts';
import { LOG_MUTANTS } from './log-mutants.ts';
import { MEMBERSHIP_MUTANTS } from './membership-mutants.ts';
import type { Mutant } from './mutant.ts';
import { importPatched } from './patch.ts';
import { READ_MUTANTS } from './read-mutants.ts';
import { SUCCESSION_MUTANTS } from './succession-mutants.ts';

/** All known bugs that the simulator must detect. */
export const MUTANTS: readonly Mutant[] = [
  ...ELECTION_MUTANTS,
  ...LOG_MUTANTS,
  ...READ_MUTANTS,
  ...SUCCESSION_MUTANTS,
  ...MEMBERSHIP_MUTANTS,
  ...FLOW_MUTANTS,
];

type Simulation = typeof import('@metad/raft-core/simulation');

/** The real simulator, and the package that it tests. */
const ENGINE = import.meta.resolve('@metad/raft-core/simulation');
export const CORE = new URL('..', ENGINE).href;

/** Loads a simulator whose core contains the bug. */
export async function loadMutant(mutant: Mutant): Promise<Simulation> {
  return (await importPatched(mutant, {
    engine: ENGINE,
    patched: `${CORE}src/`,
    reloaded: [CORE],
  })) as Simulation;
}

import type { Mutant } from '../../mutants/mutant.ts';
import type { Scenario } from '../scenarios.ts';

/** A bug of the server's loop, as a patch that is applied when the code is loaded. The product does not contain it. */
export interface NodeMutant extends Pick<Mutant, 'name' | 'story' | 'edits' | 'seed'> {
  /** The file to patch, relative to packages/cluster-api/src/node. */
  readonly file: string;
  /** For a bug that random faults rarely expose: each seed of this mutant runs the scenario instead. */
  readonly scenario?: Scenario;
}

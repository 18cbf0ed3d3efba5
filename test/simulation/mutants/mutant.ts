/**
 * A known bug of Raft implementations, as a patch of the core. The patch is applied when the core is loaded
 * (`catalogue.ts`), and the simulator must then find the bug. The product does not contain it.
 */
export interface Mutant {
  /** In kebab-case, for the command line. */
  readonly name: string;
  /** Whether the bug violates safety or prevents progress. */
  readonly harms: 'safety' | 'liveness';
  /** The mistake and its consequence. */
  readonly story: string;
  /** The violated rule, with its section. */
  readonly breaks: string;
  /** Where the bug was found. */
  readonly seen: string;
  /**
   * The check that finds the bug first: an assertion of the core, or a check of a node or of the cluster's
   * history.
   */
  readonly noticedBy: string;
  /** The file to patch, relative to packages/raft-core/src. */
  readonly file: string;
  readonly edits: readonly Edit[];
  /**
   * A seed that catches the bug, if the first seeds do not. Tried first. It may change when the core changes.
   */
  readonly seed?: number;
  /**
   * A file of raft-core's `test/scenarios` that fails with the bug, without `.txt`. Unlike a seed, it is cheap,
   * and stays valid when the simulator changes. Without one, a seed of `npm test` must catch the bug.
   */
  readonly scenario?: string;
  /** Set if random faults hardly ever expose the bug. `--mutants` then runs the scenario instead of seeds. */
  readonly escapesSeeds?: true;
}

export interface Edit {
  /** Must occur exactly once in the file. */
  readonly from: string;
  readonly to: string;
}

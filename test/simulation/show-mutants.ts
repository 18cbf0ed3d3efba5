import { type Layer, mutantNamed, mutantsOf } from './layers.ts';
import type { Mutant } from './mutants/mutant.ts';
import { failsScenario } from './mutants/scenario.ts';
import { type Job, type JobResult, runJobs } from './seed-pool.ts';
import { Totals } from './totals.ts';

export interface MutantRun {
  readonly layer: Layer;
  /** The maximum number of seeds per mutant. */
  readonly seeds: number;
  /** The names of the mutants to run. Empty for all. */
  readonly only: readonly string[];
  /** Whether to stop each mutant at the first seed that catches it. */
  readonly untilCaught: boolean;
}

/**
 * Runs seeds with each mutant. Prints how many seeds caught it, and by which check. Returns whether all
 * mutants were caught.
 */
export async function showMutants(run: MutantRun): Promise<boolean> {
  const known = mutantsOf(run.layer);
  const mutants = run.only.length === 0 ? known : run.only.map((name) => mutantNamed(known, name));
  const width = Math.max(...mutants.map(({ name }) => name.length));
  say(`${'mutant'.padEnd(width)}  ${'caught'.padStart(13)}  first seed  by`);
  let caught = 0;
  for (const mutant of mutants.filter(({ escapesSeeds }) => escapesSeeds)) {
    const fails = await failsScenario(mutant);
    if (fails) caught += 1;
    say(
      `${mutant.name.padEnd(width)}  ${(fails ? 'scripted' : 'SURVIVES').padStart(25)}  ${mutant.scenario}.txt`,
    );
  }
  const seeded = mutants.filter(({ escapesSeeds }) => !escapesSeeds);
  const trials = new Map(seeded.map((mutant) => [mutant.name, new Trial(mutant, run)]));
  const next = () => [...trials.values()].find((trial) => trial.isWaiting)?.next() ?? null;
  await runJobs({ layer: run.layer, store: 'memory', ticks: null }, next, (result) => {
    const trial = trials.get(result.mutant ?? '');
    trial?.add(result);
    if (trial?.isOver) say(trial.row(width));
  });
  caught += [...trials.values()].filter((trial) => trial.isCaught).length;
  say(`${caught} of ${mutants.length} mutants caught`);
  return caught === mutants.length;
}

/** The runs of one mutant. */
class Trial {
  readonly #name: string;
  readonly #seeds: number[];
  readonly #untilCaught: boolean;
  readonly #totals = new Totals();
  #running = 0;

  constructor({ name, seed: first }: Pick<Mutant, 'name' | 'seed'>, { seeds, untilCaught }: MutantRun) {
    this.#name = name;
    const all = Array.from({ length: seeds }, (_, index) => index + 1);
    this.#seeds = untilCaught && first !== undefined ? [first, ...all] : all;
    this.#untilCaught = untilCaught;
  }

  get isCaught(): boolean {
    return this.#totals.failures.length > 0;
  }

  /**
   * Whether a seed can be started now. Until the bug is caught, only one seed runs at a time, because a next
   * one may be unnecessary.
   */
  get isWaiting(): boolean {
    const isNeeded = !this.#untilCaught || (!this.isCaught && this.#running === 0);
    return isNeeded && this.#seeds.length > 0;
  }

  get isOver(): boolean {
    return this.#running === 0 && !this.isWaiting;
  }

  next(): Job | null {
    const seed = this.#seeds.shift();
    if (seed === undefined) return null;
    this.#running += 1;
    return { seed, mutant: this.#name };
  }

  add(result: JobResult): void {
    this.#running -= 1;
    this.#totals.add(result);
  }

  row(width: number): string {
    const { failures, seeds } = this.#totals;
    const caught = `${failures.length} of ${seeds}`.padStart(13);
    const first = String(failures[0]?.seed ?? 'SURVIVES').padStart(10);
    const by = [...this.#totals.caughtBy()].sort(([, a], [, b]) => b - a);
    return `${this.#name.padEnd(width)}  ${caught}  ${first}  ${by.map(([check, count]) => `${check} ${count}`).join(', ')}`;
  }
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

import type { SuiteOptions } from '../fleet/comparison.ts';
import { JOINS, measureJoins } from '../sites/joins.ts';
import { selected } from '../slow/cases.ts';

/** Measures nodes that reach each other through relays with delay and limited bandwidth. */
export async function measureSites(options: SuiteOptions): Promise<void> {
  const names = selected(JOINS, options.only).map(([name]) => name);
  await measureJoins(names, options);
}

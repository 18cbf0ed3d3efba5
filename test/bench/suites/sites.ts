import type { SuiteOptions } from '../fleet/comparison.ts';
import { JOINS, measureJoins } from '../sites/joins.ts';
import { measurePreferredVoter } from '../sites/preferred-voter.ts';
import { measureRequests } from '../sites/requests.ts';
import { selected } from '../slow/cases.ts';

const OTHER_CASES = { requests: measureRequests, 'preferred-voter': measurePreferredVoter };

/** Measures nodes that reach each other through relays with delay and limited bandwidth. */
export async function measureSites(options: SuiteOptions): Promise<void> {
  const names = selected({ ...JOINS, ...OTHER_CASES }, options.only).map(([name]) => name);
  await measureJoins(names, options);
  for (const [name, measure] of Object.entries(OTHER_CASES)) if (names.includes(name)) await measure(options);
}

import { join } from 'node:path';
import { cgroupShares } from '../../../examples/learner-capacity/cpu-budget.mjs';
import { median } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { startSite } from '../fleet/gateway-site.ts';
import { type Figures, printFigures } from '../fleet/waiting-fleet.ts';
import { COMPARED_RELEASE } from './last-release.ts';

const [GUESTS, GATEWAYS] = [1000, 10];
/** Six nodes then leave most of two cores to the gateways and the guests. */
const SHARE_OF_CORE = 0.1;

/** Measures the reads that three learners add, while each node has the same share of a core. */
export async function measureGatewayLearners(options: SuiteOptions): Promise<void> {
  const budget = cgroupShares(9, SHARE_OF_CORE);
  if (budget === null)
    return console.log('reads through gateways: not measured, because no cgroup can be made');
  try {
    const own = await measure(options, budget.adopt);
    const earlier = await measure(options, budget.adopt, { isPrevious: true });
    printFigures(
      'reads through gateways',
      new Map(Object.entries({ metad: own, [COMPARED_RELEASE]: earlier })),
    );
  } finally {
    budget.release();
  }
}

/** Loads a cluster without learners and one with them in turns. */
async function measure(
  { dir, seconds, passes, scale }: SuiteOptions,
  limit: (group: number, pid?: number) => void,
  { isPrevious = false } = {},
): Promise<Figures> {
  const [guests = 0, gateways] = [GUESTS, GATEWAYS].map((count) => Math.ceil(count * scale));
  const options = { guests, gateways, isPrevious };
  await using small = await startSite(join(dir, `small-${isPrevious ? 'previous' : 'own'}`), options);
  await using large = await startSite(join(dir, `large-${isPrevious ? 'previous' : 'own'}`), options);
  for (let i = 0; i < 3; i += 1) await large.addLearner();
  using ofSmall = await small.openFleet();
  using ofLarge = await large.openFleet();
  // Each node compiles its code and fills its caches before it is limited.
  await ofSmall.read(3000 * seconds);
  await ofLarge.read(6000 * seconds);
  for (const [i, { child }] of [...small.nodes, ...large.nodes].entries()) limit(i + 1, child.pid);
  const [before, after]: [number[], number[]] = [[], []];
  for (let pass = 0; pass < passes; pass += 1) {
    before.push((await ofSmall.read(1000 * seconds)).reads / seconds);
    after.push((await ofLarge.read(1000 * seconds)).reads / seconds);
  }
  return new Map([
    ['three voters, per second', Math.round(median(before))],
    ['with three learners', Math.round(median(after))],
    ['ratio', median(after) / (median(before) || 1)],
    ['errors', (await ofSmall.report()).errors + (await ofLarge.report()).errors],
  ]);
}

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { GUESTS_PER_GATEWAY, type Site, startSite } from '../fleet/gateway-site.ts';
import { type Figures, printFigures, WaitingFleet } from '../fleet/waiting-fleet.ts';
import { printRatios } from '../report.mjs';
import { COMPARED_RELEASE } from './last-release.ts';

const THIRD_OF_GUESTS = 10_000;
/** After its first read, an agent makes ordinary long polls for up to 40 seconds. */
const SETTLE_MS = 45_000;
/** On an overloaded machine, the guests' retries may keep a step from ever ending. */
const STEP_LIMIT_MS = 240_000;
/** Three of the agent's waits. */
const IDLE_MS = 60_000;

const ROWS = {
  smallWake: 'with a third of the guests, a wake and the next poll, CPU ms',
  wake: 'a wake and the next poll, CPU ms',
  idle: 'idle, cores of each voter',
};

/** Measures guests with the client of metad-agent behind gateways: first this release, then the last one. */
export async function measureAgentFleet(options: SuiteOptions): Promise<void> {
  const guests = 3 * Math.ceil(THIRD_OF_GUESTS * options.scale);
  const own = await measure(options, guests);
  const earlier = await measure(options, guests, { isPrevious: true });
  printFigures(`${guests} agents`, new Map(Object.entries({ metad: own, [COMPARED_RELEASE]: earlier })));
  const ratio = (of = 0, to = 0): number => (to === 0 ? 0 : of / to);
  printRatios([
    ...Object.values(ROWS).map((row) => ({
      name: `${row}: metad / ${COMPARED_RELEASE}`,
      ratio: ratio(own.get(row), earlier.get(row)),
    })),
    { name: 'a wake: all guests / a third', ratio: ratio(own.get(ROWS.wake), own.get(ROWS.smallWake)) },
  ]);
}

async function measure(
  { dir, passes, scale }: SuiteOptions,
  guests: number,
  { isPrevious = false } = {},
): Promise<Figures> {
  const options = { guests, isPrevious, niceness: 5 };
  await using site = await startSite(join(dir, isPrevious ? 'previous' : 'own'), options);
  // Without the garbage of the registrations.
  await site.restart();
  const smallWake = await wakeThird(site, guests, passes);
  using fleet = await site.openFleet();
  const waiting = new WaitingFleet(site, fleet, guests);
  const figures = waiting.figures.set(ROWS.smallWake, smallWake);
  const steps = {
    start: () => fleet.runVms(GUESTS_PER_GATEWAY).then(() => fleet.runAgents()),
    async idle() {
      await sleep(SETTLE_MS * scale);
      const cpuMs = await site.cpuOf(() => sleep(IDLE_MS * scale));
      figures.set(ROWS.idle, cpuMs / (IDLE_MS * scale) / site.nodes.length);
      figures.set('errors until then', (await fleet.report()).errors);
    },
    async wakes() {
      const { seconds, cpuMs } = await waiting.measureWakes(passes);
      figures.set(ROWS.wake, cpuMs).set('one write wakes all, s', seconds);
      figures.set('errors after the wakes', (await fleet.report()).errors);
    },
    learners: () => site.addLearner().then(() => site.addLearner()),
    crash: () => waiting.crash('the leader'),
    'rolling restart': () => waiting.restartInTurns(),
  };
  for (const [name, step] of Object.entries(steps)) {
    const isDone = await Promise.race([step().then(() => true), sleep(STEP_LIMIT_MS, false, { ref: false })]);
    console.error(
      `${isPrevious ? COMPARED_RELEASE : 'metad'}, ${name}: ${isDone ? 'done' : 'given up'}`,
      Object.fromEntries(figures),
    );
    if (!isDone) break;
  }
  return figures;
}

async function wakeThird(site: Site, guests: number, passes: number): Promise<number> {
  using fleet = await site.openFleet(1 / 3);
  await fleet.runAgents();
  return (await new WaitingFleet(site, fleet, guests / 3).measureWakes(passes)).cpuMs;
}

import { Random } from '@metad/raft-core/simulation';
import { describe, expect, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { useCluster } from '../harness/cluster.ts';
import { metadctl } from '../harness/metadctl.ts';
import { whyNoPreviousRelease } from '../harness/previous-release.ts';
import { METAD } from '../harness/script-process.ts';
import { isLong, SEED } from '../runner/effort.ts';
import { LONG_RUN, skipFor } from '../runner/skips.ts';
import { SLOW_CAUSES, whyNoSlowDisks } from './causes/slow-nodes.ts';
import { FaultySite, LEARNER, VOTERS } from './guests/site.ts';
import { serverAt, slowNodesIn } from './slow/observations.ts';
import { TenantGuests } from './slow/tenant-guests.ts';
import { slowCause } from './slow/voters.ts';

// After each step, the injected fault, the verdict of `metadctl check health`, and the nodes that serve guests must agree.

const obstacle = missingGo ?? whyNoSlowDisks();
const TIMEOUT = { timeout: 20 * 60_000 };
/** A leader that has been slow before waits up to two minutes here with its next transfer. */
const SETTLING = { timeout: 180_000, interval: 1000 };

interface Stage {
  readonly site: FaultySite;
  readonly guests: TenantGuests;
  readonly random: Random;
}

interface Fault {
  readonly id: number;
  readonly cause: (typeof SLOW_CAUSES)[number];
}

async function observe({ site: { cluster }, guests }: Stage, through: number) {
  const servers = await guests.boot();
  const { output } = await metadctl('check', 'health', ...cluster.endpoints(through));
  const avoided: number[] = [];
  const causes: string[] = [];
  for (const id of cluster.ids) {
    if (!servers.has(await serverAt(cluster.node(id).ports.metadata))) avoided.push(id);
    const cause = await slowCause(cluster, id);
    if (cause !== null) causes.push(cause);
  }
  return { acceptsWrites: /^ok +writes/m.test(output), reported: slowNodesIn(output), causes, avoided };
}

async function expectAgreement(stage: Stage, fault: Fault | null): Promise<void> {
  const { guests, random } = stage;
  const through = random.pick(VOTERS.filter((id) => id !== fault?.id)) ?? 1;
  const expected = fault
    ? { acceptsWrites: true, reported: [fault.id], causes: [fault.cause], avoided: [fault.id] }
    : { acceptsWrites: true, reported: [], causes: [], avoided: [] };
  await guests.register();
  await guests.underWrites(
    async () => await expect.poll(() => observe(stage, through), SETTLING).toEqual(expected),
  );
  expect(guests.wrongResponses).toEqual([]);
}

/** Slows down one of these nodes, and heals it. `meanwhile` must not change the verdict. */
async function suffer(
  stage: Stage,
  cause: Fault['cause'],
  ids: readonly number[],
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const { site, random } = stage;
  // A learner may be far away, so its network is never reported.
  const id = random.pick(ids.filter((one) => one !== LEARNER || cause !== 'network')) ?? 1;
  // The reporter prints this only after a failure.
  console.log(`node ${id} gets a slow ${cause}; node ${await site.cluster.leader()} leads`);
  site.slowNode = id;
  site.slow.slowDown(id, cause);
  await expectAgreement(stage, { id, cause });
  if (meanwhile) {
    await meanwhile();
    await expectAgreement(stage, { id, cause });
  }
  await site.heal();
  await expectAgreement(stage, null);
}

function story(
  name: string,
  skipReason: string | null,
  options: { readonly isPrevious?: boolean },
  play: (stage: Stage) => Promise<void>,
): void {
  describe(name, skipFor(skipReason), () => {
    const cluster = useCluster();
    test(`health reports the node that guests leave, with the seed ${SEED}`, TIMEOUT, async () => {
      await using site = new FaultySite(cluster, options);
      await site.open();
      const guests = new TenantGuests(site);
      await guests.connect(await site.startRelay(cluster.ids));
      await play({ site, guests, random: new Random(SEED) });
    });
  });
}

story('one fault at a time', obstacle, {}, async (stage) => {
  await expectAgreement(stage, null);
  for (const cause of stage.random.shuffled(SLOW_CAUSES).slice(0, isLong ? undefined : 1))
    await suffer(stage, cause, stage.site.cluster.ids);
});

story('across a restore', isLong ? obstacle : LONG_RUN, {}, async (stage) => {
  const { site, random } = stage;
  await expectAgreement(stage, null);
  const backup = await site.backUp();
  await suffer(stage, random.pick(SLOW_CAUSES) ?? 'disk', site.cluster.ids, () => site.restore(backup));
});

story(
  'in a rolling upgrade',
  isLong ? (obstacle ?? whyNoPreviousRelease()) : LONG_RUN,
  { isPrevious: true },
  async (stage) => {
    const {
      site: { cluster },
      random,
    } = stage;
    const causes = random.shuffled(SLOW_CAUSES);
    const upgraded: number[] = [];
    for (const id of [...random.shuffled(VOTERS), LEARNER]) {
      await cluster.stop(id);
      cluster.install(id, METAD);
      await cluster.start(id);
      upgraded.push(id);
      await expectAgreement(stage, null);
      // A node can compare itself only with another upgraded voter.
      const cause = causes[upgraded.length - 2];
      if (cause !== undefined) await suffer(stage, cause, upgraded);
    }
  },
);

import { describe, expect, test } from 'vitest';
import { FAULT_ROUNDS, isLong, isShortPass, SEED } from '../effort.ts';
import { missingGo } from '../harness/agent.ts';
import { useCluster } from '../harness/cluster.ts';
import { whyNoReleases } from '../harness/earlier-releases.ts';
import { EXAMPLES, findObstacle } from '../harness/example-proxy.ts';
import { LONG_RUN, skipFor } from '../skips.ts';
import { whyNoSlowDisks } from './causes/slow-nodes.ts';
import { findViolations, showsState } from './guests/checker.ts';
import { FaultySite, type Releases } from './guests/site.ts';
import { FAULTS, type Fault, play } from './guests/story.ts';

// Guests poll, read, stream and boot while nodes lag and fail. guests/checker.ts says what they may get.

const obstacle = missingGo ?? whyNoSlowDisks() ?? findObstacle(EXAMPLES[0]) ?? findObstacle(EXAMPLES[1]);
const ROUNDS = isShortPass ? FAULTS.indexOf('slow leader') + 1 : FAULT_ROUNDS;
const OPTIONS = {
  ...skipFor(FAULT_ROUNDS > 0 ? obstacle : LONG_RUN),
  timeout: 600_000 + ROUNDS * 60_000,
};
const WITH_RELEASES = {
  ...OPTIONS,
  ...skipFor(isLong && !isShortPass ? (obstacle ?? whyNoReleases()) : LONG_RUN),
};

function useStory(releases: Releases, faults: readonly Fault[], isChecked = (_route: string) => true) {
  const cluster = useCluster();
  return async () => {
    await using site = new FaultySite(cluster, releases);
    const isCurrent = releases.nodes === undefined && releases.gateway === undefined;
    await site.open(() => (isCurrent ? ['--share_boot_barriers'] : []));
    const history = await play(site, faults, Number(process.env.FAULTS_SEED ?? SEED));
    const served = history.addresses.flatMap(({ route, sightings }) =>
      sightings.filter(showsState).map(({ kind }) => `${route} ${kind}`),
    );
    expect(new Set(served).size, 'each kind of request on each route').toBe(16);
    const sightings = history.addresses.flatMap((address) => address.sightings);
    expect(sightings.some((one) => one.bootBeganAt !== undefined && one.status === 200)).toBe(true);
    const violations = findViolations({
      ...history,
      addresses: history.addresses.filter(({ route }) => isChecked(route)),
    });
    console.info(`${served.length} answers; broken rules: ${Object.keys(violations).join(', ') || 'none'}`);
    return violations;
  };
}

describe('guests under faults', () => {
  const run = useStory(
    {},
    Array.from({ length: ROUNDS }, (_, n) => FAULTS[n % FAULTS.length] ?? 'lag'),
  );
  test('never go back in time, and boot from what was just written', OPTIONS, async () => {
    expect(await run()).toEqual({});
  });
});

const TWO_FAULTS = FAULTS.slice(0, 2);

describe('release 0.7.0', () => {
  const run = useStory({ nodes: '0.7.0', gateway: '0.7.0' }, TWO_FAULTS);
  test('fails the checker', WITH_RELEASES, async () => {
    expect(Object.keys(await run())).toEqual(
      expect.arrayContaining(['named', 'floor', 'boot', 'unknown', 'host']),
    );
  });
});

describe('a gateway with nodes of 0.7.0', () => {
  const run = useStory({ nodes: '0.7.0' }, TWO_FAULTS, (route) => route === 'gateway');
  test('keeps all promises but those that need a barrier', WITH_RELEASES, async () => {
    const { boot: _boot, unknown: _unknown, ...others } = await run();
    expect(others).toEqual({});
  });
});

describe('nodes with a gateway of 0.7.0', () => {
  const run = useStory({ gateway: '0.7.0' }, TWO_FAULTS);
  test('keep their own promises', WITH_RELEASES, async () => {
    const { content, named, boot, unknown, outage } = await run();
    expect({ content, named, boot, unknown, outage }).toEqual({});
  });
});

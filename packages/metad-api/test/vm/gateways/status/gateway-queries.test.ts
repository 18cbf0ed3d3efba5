import { expect, test } from 'vitest';
import { GatewayCluster, LEARNER, TICK_MS, VOTERS } from '../../../support/gateway-cluster.ts';
import { guideVm, HEALTHY } from '../../../support/test-gateway.ts';

// What an invited learner can and can't make the voters believe.

const MINUTE = 60_000;
const FORGED = { ...HEALTHY, authorities: ['f'.repeat(64)], vms: [guideVm('52:54:00:00:00:13@red')] };
const ADDRESSES = ['10.0.0.1', '10.9.0.2', '10.9.0.3', '10.9.0.4'];

function withInvited(): GatewayCluster {
  const cluster = new GatewayCluster();
  cluster.isLearnerInvited = true;
  return cluster;
}

/** The learner claims that it has just heard these keys, from as many addresses as a gateway may have. */
function forge(cluster: GatewayCluster, keys: readonly string[], report: object = FORGED): void {
  const times = { accepted: 0, refused: null, confirmed: 0 };
  const rows = keys.flatMap((key) =>
    ADDRESSES.map((address) => ({ key, address, ...times, hearsay: false, digest: 'b', nics: [] })),
  );
  const text = JSON.stringify(report);
  cluster.forge = ({ kind, from }) => {
    const end = from + 60_000;
    const part = { text: text.slice(from, end), next: end < text.length ? end : null };
    return JSON.stringify(kind === 'gateways' ? { rows, next: null } : part);
  };
}

test.each([
  ['both voters hear', { nodes: VOTERS }, HEALTHY.authorities],
  ['only the other voter hears', { nodes: [2] }, HEALTHY.authorities],
  ['sends no report', { nodes: VOTERS, report: null }, null],
])('it has no say about a gateway that %s', async (_, hypervisor, authorities) => {
  const cluster = withInvited();
  const key = await cluster.addKey('hv');
  forge(cluster, [key, 'e'.repeat(64)]);
  await cluster.pass(MINUTE);
  cluster.start(key, { ...hypervisor, address: '10.0.0.7' });
  await cluster.pass(TICK_MS);
  for (let round = 0; round < 10; round += 1) {
    await cluster.pass(TICK_MS);
    for (const node of VOTERS)
      expect(await cluster.show('hv', node)).toMatchObject({
        addresses: ['10.0.0.7'],
        authorities,
        nics: [],
      });
  }
  expect(await cluster.verdicts()).toEqual({ hv: 'up' });
});

test('a gateway that is left with only the learner stays up, and is silent once it stops', async () => {
  const cluster = withInvited();
  const hv = cluster.start(await cluster.addKey('hv'));
  await cluster.pass(MINUTE);
  hv.nodes = [LEARNER];
  for (let round = 0; round < 10; round += 1) {
    await cluster.pass(TICK_MS);
    expect(cluster.apps(1).gatewayStatus()).toMatchObject([{ state: 'up', guard: true }]);
  }
  cluster.running.clear();
  await cluster.pass(20_000);
  expect(await cluster.verdicts()).toEqual({ hv: 'silent silent' });
});

test('it does not call a gateway silent that uses only the voters', async () => {
  const cluster = withInvited();
  cluster.start(await cluster.addKey('hv'), { nodes: VOTERS });
  await cluster.pass(MINUTE);
  expect(await cluster.verdicts(LEARNER)).toEqual({ hv: 'unknown' });
});

test('its reports come slowly, and leave free space for those of the other gateways', async () => {
  const cluster = withInvited();
  const keys = await Promise.all(['a', 'b', 'c', 'd', 'e'].map((name) => cluster.addKey(name)));
  const padding = 'x'.repeat(4_100_000);
  forge(cluster, keys, { ...FORGED, padding });
  const reported = async () => (await cluster.list()).gateways.filter(({ counts }) => counts !== null);
  expect((await reported()).length).toBeLessThan(2);
  await expect.poll(async () => (await reported()).length, { timeout: 20_000 }).toBe(5);
  await cluster.probe(cluster.start(await cluster.addKey('hv'), { report: { ...FORGED, padding } }), 1);
  expect((await cluster.show('hv')).nics).toHaveLength(1);
}, 30_000);

test.each([
  ['{"rows":1}', 'its response is malformed', 1],
  ['{"rows":[],"next":1}', 'its response is too long', 10],
])('the answer %s is given up', async (answer, reason, pages) => {
  const cluster = withInvited();
  await cluster.addKey('hv');
  cluster.forge = () => answer;
  expect((await cluster.list()).unresponsive).toEqual([{ node: LEARNER, reason }]);
  // The other voter has sent one page.
  expect(cluster.answers).toHaveLength(pages + 1);
});

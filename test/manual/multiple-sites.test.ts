import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { FIRST_BOOTS } from '../../packages/metad-api/test/support/cloud-init-requests.ts';
import { FaultySite, LEARNER, VOTERS } from '../faults/guests/site.ts';
import { missingGo } from '../harness/agent.ts';
import { useCluster } from '../harness/cluster.ts';
import { GO_LIMIT_MS } from '../harness/go.ts';
import { macOf } from '../harness/guest-fleet.ts';
import { send } from '../harness/http.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { read, stepsIn } from './markdown.ts';

// Follows the page with its settings and distances. The guests are behind a gateway at site C.

const PAGE = 'docs/operations/multiple-sites.md';
const VM_PAGE = 'docs/operations/vm-operations.md';
const SITE_C = [3, LEARNER];
const USER_DATA = '/latest/user-data';

const cluster = useCluster();
const nodes = new FaultySite(cluster);
/** The ports of a registered guest, of one in a network with `maxLag`, and of one that is registered later. */
const guests = { usual: 0, strict: 0, late: 0 };

/** Each YAML block of the two pages begins with a comment that lists its nodes. */
function flagsOf(id: number): string[] {
  const blocks = [...(read(PAGE) + read(VM_PAGE)).matchAll(/^```yaml\n# (nodes? .*)\n([^`]*)/gm)];
  const settings = blocks.filter(([, ids]) => ids?.includes(String(id))).map(([, , text]) => text);
  const file = join(cluster.scratch('config'), 'metad.yaml');
  writeFileSync(file, settings.join(''));
  return ['--config', file];
}

function connectSites(): void {
  nodes.network.heal();
  nodes.network.delay(2, 15);
  for (const id of SITE_C) nodes.network.delay(id, 75);
}

function register(name: string, nic = `${macOf(0)}@red`): Promise<number> {
  const value = { macs: [nic], takeOver: true, cloudInit: { 'user-data': `#!${name}` } };
  return nodes.write({ put: `/v1/hosts/${name}`, value });
}

async function shown(port: number, path: string): Promise<string> {
  const { status, text, headers } = await send({ port, path });
  return status === 200 ? text + (headers['x-metad-stale'] ? ', stale' : '') : String(status);
}

async function untilLeader(id: number): Promise<void> {
  await waitUntil(async () => (await cluster.leader()) === id, `node ${id} as the leader`);
}

async function untilServed(port: number, userData: string): Promise<void> {
  await waitUntil(async () => (await shown(port, USER_DATA)) === userData, `the user-data ${userData}`);
}

describe('three sites', skipFor(missingGo), () => {
  beforeAll(async () => {
    await nodes.open(flagsOf);
    await metadctlOk('network', 'set', 'blue', '--max-lag', '2', ...cluster.endpoints(1));
    await register('strict', `${macOf(0)}@blue`);
    const relay = await nodes.startRelay(SITE_C, [LEARNER]);
    guests.usual = await relay.listen(macOf(0), 'red');
    guests.strict = await relay.listen(macOf(0), 'blue');
    guests.late = await relay.listen(macOf(1), 'red');
    connectSites();
    await untilLeader(1);
  }, GO_LIMIT_MS);
  afterAll(() => nodes[Symbol.asyncDispose]());

  test('distance alone is healthy', async () => {
    const lines = stepsIn(PAGE, '## Check round trips and lag').flatMap(({ command }) =>
      command.trim().split('\n'),
    );
    expect(lines).toHaveLength(2);
    for (const line of lines) {
      const output = await metadctlOk(...line.split(' ').slice(1), ...cluster.endpoints(1));
      expect(output).not.toMatch(/election_timeout|propose_timeout/);
    }
  });

  test('a distant boot gets the files of the new owner of its address', async () => {
    for (const name of ['first', 'second']) {
      await register(name);
      const files: Record<string, string> = {};
      await FIRST_BOOTS.OpenStack(async (path) => {
        files[path] = await shown(guests.usual, path);
        return files[path];
      });
      expect(files).toMatchObject({
        '/openstack/2018-08-27/user_data': `#!${name}`,
        '/latest/meta-data/hostname': name,
      });
    }
  });

  test('a site that is cut off serves its last state only with serve-stale, and catches up when it returns', async () => {
    await shown(guests.usual, '/latest/meta-data/');
    nodes.network.part([1, 2], SITE_C);
    // This file shares the barrier of the listing. A barrier of its own would fail.
    expect(await shown(guests.usual, '/latest/meta-data/hostname')).toBe('second');
    await register('third');
    await register('late', `${macOf(1)}@red`);
    for (const id of SITE_C) await nodes.untilCurrent(id, false);
    for (const port of Object.values(guests)) expect(await shown(port, USER_DATA)).toBe('503');
    const switchOff = cluster.serveStale(...SITE_C);
    const responses = await Promise.all([
      shown(guests.usual, USER_DATA),
      shown(guests.late, USER_DATA),
      shown(guests.strict, USER_DATA),
      cluster.manage(3, 'GET', '/v1/data').then(({ status }) => status),
      cluster.manage(3, 'PUT', '/v1/data/key', 'value').then(({ status }) => status),
    ]);
    expect(responses).toEqual(['#!second, stale', '404', '503', 503, 503]);
    switchOff();

    connectSites();
    await untilServed(guests.usual, '#!third');
    await untilServed(guests.late, '#!late');
    await untilServed(guests.strict, '#!strict');
    await untilLeader(1);
  });

  test("the next priority leads while the leader's site is lost", async () => {
    await register('fourth');
    nodes.network.part([1], [2, ...SITE_C]);
    await cluster.kill9(1);
    await untilLeader(2);
    await untilServed(guests.usual, '#!fourth');
    await register('fifth');
    await untilServed(guests.usual, '#!fifth');

    connectSites();
    await cluster.start(1);
    expect((await cluster.manage(1, 'GET', '/v1/hosts/fifth')).status).toBe(200);
  });

  test('the preferred voter leads again after its site has returned', LONG_ONLY, () => untilLeader(1));

  test('a boot that changes nodes gets nothing from the barrier of the previous owner', async () => {
    const relays = [await nodes.startRelay([LEARNER]), await nodes.startRelay(SITE_C, [3])] as const;
    // Both relays have the same key, so they are one gateway for the learner.
    const [before, after] = [
      await relays[0].listen(macOf(0), 'red'),
      await relays[1].listen(macOf(0), 'red'),
    ];
    await shown(before, '/latest/meta-data/');
    nodes.network.part([LEARNER], VOTERS);
    await register('sixth');
    expect(await shown(after, USER_DATA)).toBe('#!sixth');
    await cluster.kill9(3);
    expect(await shown(after, '/latest/meta-data/hostname')).toBe('503');
    connectSites();
    await expect.poll(() => shown(after, '/latest/meta-data/hostname')).toBe('sixth');
  });
});

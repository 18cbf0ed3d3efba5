import { readFileSync } from 'node:fs';
import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { addGateways, buildFleet, type FleetVm, GuestFleet } from '../../harness/guest-fleet.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, seeds } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// Real relays and real nodes enroll guests that never retry.

const GUESTS = 250;
const VOTERS = [1, 2, 3];
const LEARNER = 11;
const PATHS = ['/nocloud/meta-data', '/nocloud/user-data'];

const uuidOf = (n: number) => `5e1f0000-0000-4000-8000-${String(n).padStart(12, '0')}`;
const profileOf = (n: number) => (n % 3 === 0 ? 'web' : 'base');
const vmOf = (n: number): FleetVm => ({ name: `Guest ${n}`, uuid: uuidOf(n), tags: [profileOf(n)] });

describe.for(seeds(isLong ? 3 : 1))('enrollment, seed %i', skipFor(missingGo), async (seed) => {
  const cluster = useCluster();
  const tls = await writeManageCertificate(cluster.scratch('tls'));
  let [program, keys] = ['', [] as string[]];

  async function enrolledUuids(id: number): Promise<string[]> {
    const { hosts } = JSON.parse((await cluster.manage(id, 'GET', '/v1/hosts?limit=1000')).text);
    return hosts.map((host: { enrolled: { uuid: string } }) => host.enrolled.uuid).sort();
  }

  function openFleet(ids: readonly number[], guests: number, relay: object) {
    const nodes = ids.map((id) => cluster.node(id).ports);
    return new GuestFleet(program, { nodes, keys, ca: readFileSync(tls.ca, 'utf8'), guests, vmOf, relay });
  }

  const untilCurrent = (fleet: GuestFleet, nodes: number) =>
    waitUntil(async () => (await fleet.report()).states.current === nodes * keys.length, 'current nodes');

  beforeAll(async () => {
    for (const id of VOTERS) await cluster.add(id, ...tls.flags);
    [program] = await Promise.all([buildFleet(), cluster.form(3)]);
    for (const name of ['base', 'web'])
      await cluster.manage(1, 'PUT', `/v1/profiles/${name}`, { cloudInit: { 'user-data': `#!${name}` } });
    const settings = { enroll: ['base'], enrollChoices: ['web'] };
    expect((await cluster.manage(1, 'PUT', '/v1/networks/lan', settings)).status).toBe(200);
    keys = await addGateways(cluster.node(1).ports.manage, 2);
    await cluster.converged();
  }, GO_LIMIT_MS);

  test('each guest gets one host and its own files, although the leader is killed', async () => {
    using fleet = openFleet(VOTERS, GUESTS, { HasFixedNodes: true });
    await untilCurrent(fleet, VOTERS.length);
    const leader = await cluster.leader();
    const before = await cluster.version(leader);
    // The kill comes a little after this version, so most guests must still be left.
    const killAt = before + 1 + new Random(seed).below(GUESTS / 5);

    const booted = fleet.bootOnce(PATHS);
    let reached = before;
    while (reached < killAt) reached = await cluster.version(leader);
    await cluster.kill9(leader);
    const answers = await booted;

    expect(answers.flat().filter(({ status }) => status !== 200)).toEqual([]);
    expect(answers).toHaveLength(GUESTS);
    for (const [n, [metaData, userData]] of answers.entries()) {
      expect(metaData?.body).toContain(uuidOf(n));
      expect(metaData?.body).toMatch(new RegExp(`local-hostname\\W+guest-${n}\\b`));
      expect(userData?.body).toContain(`#!${profileOf(n)}`);
      if (profileOf(n) === 'base') expect(userData?.body).not.toContain('#!web');
    }
    await cluster.start(leader);
    await cluster.converged();
    for (const id of VOTERS) expect(await enrolledUuids(id)).toEqual(answers.map((_, n) => uuidOf(n)));
  });

  test('a gateway that prefers an invited learner enrolls through a voter', async () => {
    await cluster.addInvited(LEARNER, (await cluster.client([1]).cluster.invite()).invitation, ...tls.flags);
    await cluster.start(LEARNER);
    const Prefer = [`https://127.0.0.1:${cluster.node(LEARNER).ports.manage}`];
    using fleet = openFleet([LEARNER, 1], GUESTS + 1, { Prefer });
    await waitUntil(async () => ((await fleet.report()).states.current ?? 0) >= 4, 'current nodes');
    using alone = openFleet([LEARNER], GUESTS + 1, { HasFixedNodes: true });
    await untilCurrent(alone, 1);

    const first = await fleet.bootOnce(PATHS);
    expect(first.flat().filter(({ status }) => status !== 200)).toEqual([]);
    expect(first[GUESTS]?.[0]?.body).toContain(uuidOf(GUESTS));
    expect(await alone.bootOnce(PATHS)).toEqual(first);
    expect(await enrolledUuids(1)).toEqual(first.map((_, n) => uuidOf(n)));
  });
});

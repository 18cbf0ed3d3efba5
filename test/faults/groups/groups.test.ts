import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { Random } from '../../../packages/raft-core/simulation/random.ts';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GroupGuests } from '../../harness/group-guests.ts';
import { SEED } from '../../runner/effort.ts';
import { LINUX_ONLY, LONG_ONLY, skipFor } from '../../runner/skips.ts';
import { addBehind, PeerNetwork } from '../causes/peer-network.ts';
import { untilHighestLevel } from '../feature-level.ts';

const VOTERS = [1, 2, 3];
const SLOTS = 2;
const TTL_SECONDS = 5;
const OUTAGE_MS = 60_000;
const PATIENTLY = { timeout: 60_000 };
/** Two members know only one node each. They are too few for the rule that keeps a silent majority. */
const NODES_OF_MEMBERS = [VOTERS, VOTERS, VOTERS, VOTERS, [1], [2]];

const cluster = useCluster();
const network = new PeerNetwork();
afterAll(() => network.close());

/** Each begins a fault of these nodes, and returns the function that ends it. */
const FAULTS: Record<string, (ids: readonly number[]) => Promise<() => unknown>> = {
  async kill(ids) {
    await cluster.kill9(...ids);
    return () => ids.map((id) => cluster.launch(id));
  },
  async freeze(ids) {
    for (const id of ids) cluster.pause(id);
    return () => ids.map((id) => cluster.resume(id));
  },
  async cut(ids) {
    network.part(
      ...ids.map((id) => [id]),
      VOTERS.filter((id) => !ids.includes(id)),
    );
    return () => network.heal();
  },
};

test(`faults of the nodes remove no member, and never let too many reload (seed ${SEED})`, {
  ...LINUX_ONLY,
  ...skipFor(missingGo),
  ...LONG_ONLY,
  timeout: 600_000,
}, async ({ onTestFinished }) => {
  await Promise.all([buildAgent(), addBehind(cluster, network)]);
  for (const id of VOTERS) cluster.launch(id);
  for (const id of VOTERS) await cluster.ready(id);
  await untilHighestLevel(cluster);
  const manage = cluster.client(VOTERS, { timeoutMs: 2000 });
  const patient = cluster.client(VOTERS);
  await patient.profiles.put('shop', {});
  await patient.data.merge('/', {
    shop: { release: 'r0' },
    _metad: { groups: { shop: { profile: 'shop', presence: '/live', ttl: TTL_SECONDS, slots: SLOTS } } },
  });
  const group = new GroupGuests(cluster);
  onTestFinished(() => group.close());
  group.logFailure();
  for (const nodes of NODES_OF_MEMBERS) await group.start(await group.add(nodes), '-watch');
  const presence = async () => (await patient.groups.members.page({ group: 'shop' })).items;
  await expect.poll(async () => (await presence()).every(({ since }) => since), PATIENTLY).toBe(true);
  await expect.poll(() => group.reloads.length, PATIENTLY).toBe(2 * NODES_OF_MEMBERS.length);
  const [from, before] = [group.reloads.length, await presence()];

  let releases = 0;
  const writeFor = async (ms: number) => {
    for (const end = performance.now() + ms; performance.now() < end; await sleep(700))
      await manage.data.merge('/shop', { release: `r${++releases}` }).catch(() => null);
  };
  const random = new Random(SEED);
  const kinds = Object.keys(FAULTS);
  const rounds = random.shuffled([
    ...kinds.flatMap((kind) => [
      { kind, of: 'leader' },
      { kind, of: 'follower' },
    ]),
    { kind: random.pick(kinds) ?? '', of: 'quorum' },
  ]);
  for (const { kind, of } of rounds) {
    const leader = await cluster.leader();
    const followers = random.shuffled(VOTERS.filter((id) => id !== leader));
    const ids = { leader: [leader], follower: followers.slice(1) }[of] ?? random.shuffled(VOTERS).slice(1);
    // Longer than the time that a member gets after an election.
    const ms = of === 'quorum' ? OUTAGE_MS : (TTL_SECONDS + 7 + random.below(3)) * 1000;
    console.info(`${kind} ${ids} (${of}) for ${ms} ms`);
    const end = await FAULTS[kind]?.(ids);
    await writeFor(ms);
    end?.();
    for (const id of VOTERS) await cluster.ready(id);
    await writeFor(1000 + random.below(4000));
  }

  await writeFor((TTL_SECONDS + 6) * 1000);
  await patient.data.merge('/shop', { release: 'last' });
  await expect.poll(() => group.releases, PATIENTLY).toEqual(NODES_OF_MEMBERS.map(() => 'last'));
  // A member that has left and returned would have a later time.
  expect(await presence()).toEqual(before);
  expect(group.mostAtOnce(from)).toBe(SLOTS);
  console.info(`${(group.reloads.length - from) / 2} reloads`);

  await group.guests[0]?.kill();
  await expect.poll(async () => (await presence())[0]?.state, PATIENTLY).toBe('absent');
});

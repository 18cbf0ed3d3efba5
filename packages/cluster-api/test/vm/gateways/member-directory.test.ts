import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MemberDirectory } from '../../../src/vm/gateways/member-directory.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function open(members: number[], isInvited = false) {
  const world = {
    trusted: { cluster: 'c', index: 7, members },
    silent: new Set<number>(),
    asked: [] as number[],
  };
  const replica = {
    status: () => ({ caughtUp: true, hasLeader: true, id: 1, isVoter: !isInvited, trusted: world.trusted }),
    version: () => 42 as never,
    async survey(node: number) {
      world.asked.push(node);
      return world.silent.has(node)
        ? ({ type: 'silent', reason: '' } as const)
        : ({ type: 'answered', text: `node-${node}:9611` } as const);
    },
  };
  const directory = new MemberDirectory({ replica, ownAddress: 'own:9611', isInvited });
  const addresses = async () => {
    directory.describe();
    await vi.advanceTimersByTimeAsync(0);
    return (directory.describe().members ?? []).map(({ address }) => address);
  };
  return { world, directory, addresses };
}

test('names a member only while it answers, and asks rarely', async () => {
  const { world, directory, addresses } = open([1, 2]);
  expect(await addresses()).toEqual(['own:9611', 'node-2:9611']);
  expect(directory.describe()).toMatchObject({
    node: { cluster: 'c', id: 1, role: 'voter', index: 7 },
    version: 42,
  });
  expect(world.asked).toEqual([2]);
  world.silent.add(2);
  await vi.advanceTimersByTimeAsync(5000);
  expect(await addresses()).toEqual(['own:9611', '']);
});

test('asks a new member at once, but nobody before the first probe', async () => {
  const { world, directory, addresses } = open([1, 2]);
  directory.followStatus();
  expect(world.asked).toEqual([]);
  await addresses();
  world.trusted = { ...world.trusted, members: [1, 2, 3] };
  directory.followStatus();
  expect(world.asked).toEqual([2, 3]);
});

test('lists all members, and the addresses of 64', async () => {
  const all = await open(Array.from({ length: 70 }, (_, i) => i + 1)).addresses();
  expect([all.length, all.filter(Boolean).length]).toEqual([70, 64]);
});

test.each([
  [200, undefined],
  [400, 1000],
  [5000, 4000],
])('with %d gateways, it asks for a rest of %s ms between probes', (gateways, restMs) => {
  for (const isInvited of [false, true])
    expect(open([2], isInvited).directory.describe(gateways)).toMatchObject({ restMs });
});

test('an invited learner says only what it is', () => {
  expect(open([2, 3], true).directory.describe()).toEqual({
    node: { cluster: 'c', id: 1, role: 'invited', index: 7 },
    reloads: 0,
  });
});

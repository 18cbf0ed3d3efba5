import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ManagedCluster } from '../../../packages/metad-api/src/client/managed-cluster.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk, type Ran } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// An operator grows a cluster, moves and replaces nodes, and shrinks it again. Each step is one command.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await cluster.write(1, 'kept', 'as it is');
});

function member(...args: readonly (number | string)[]): Promise<Ran> {
  return metadctl('member', ...args.map(String), ...cluster.endpoints(1));
}

async function startNew(id: number): Promise<string> {
  const { addr } = await cluster.add(id);
  cluster.launch(id, '--standby');
  await cluster.listening(id);
  return addr;
}

async function voters(): Promise<unknown> {
  return (await cluster.metrics(1)).Ok.membership_config.membership.configs;
}

async function members(): Promise<string[]> {
  return Object.keys((await cluster.metrics(1)).Ok.membership_config.membership.nodes);
}

test('add brings a node to a vote, or leaves it a learner until promote', async () => {
  expect(await member('add', 2, await startNew(2))).toEqual({
    code: 0,
    output: 'node 2 votes\nthe cluster stops if another voter fails\n',
  });
  const address = await startNew(3);
  const added = await member('add', 3, address, '--learner');
  expect(added).toEqual({ code: 0, output: 'node 3 is a learner and has all data\n' });
  expect([await voters(), await members()]).toEqual([[[1, 2]], ['1', '2', '3']]);
  expect(await cluster.read(3, 'kept')).toBe('as it is');
  const promoted = { code: 0, output: 'node 3 votes\nthe cluster can lose 1 more voter\n' };
  expect(await member('promote', 3)).toEqual(promoted);
  expect(await member('promote', 3), 'repeated').toEqual(promoted);
  expect(await member('add', 3, address), 'repeated').toEqual(promoted);
});

test('demote and promote change only the vote', async () => {
  const demoted = { code: 0, output: expect.stringMatching(/^node 3 is a learner\n/) };
  expect(await member('demote', 3)).toEqual(demoted);
  expect(await member('demote', 3), 'repeated').toEqual(demoted);
  expect([await voters(), await members()]).toEqual([[[1, 2]], ['1', '2', '3']]);
  expect(await member('promote', 3)).toMatchObject({ code: 0 });
  expect(await member('demote', 1)).toMatchObject({
    code: 1,
    output: expect.stringContaining('--endpoints'),
  });
});

test('promote says that it waits for a stopped learner', async () => {
  expect(await member('demote', 3)).toMatchObject({ code: 0 });
  await cluster.stop(3);
  const promote = new ScriptProcess(METADCTL, ['member', 'promote', '3', ...cluster.endpoints(1)]);
  await waitUntil(() => promote.log.includes("node 3 can't be reached; waiting"), 'the warning');
  await cluster.start(3);
  expect(await promote.exited).toMatchObject({ code: 0 });
});

test('slow responses from before a node connected cause no warning', async () => {
  const [members, now] = [ManagedCluster.prototype.members, performance.now.bind(performance)];
  let [reads, skippedMs] = [0, 0];
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  vi.spyOn(ManagedCluster.prototype, 'members').mockImplementation(async function (
    this: ManagedCluster,
    options,
  ) {
    const found = await members.call(this, options);
    // The first read precedes the addition of the node.
    if (++reads > 3) return found;
    skippedMs += 4000;
    return { ...found, asked: { ...found.asked, links: { ...found.asked.links, 3: false } } };
  });
  const added = await member('add', 3, cluster.node(3).addr, '--learner');
  expect(added).toEqual({ code: 0, output: 'node 3 is a voter and has all data\n' });
  expect(reads).toBeGreaterThan(3);
});

// All machines return with new addresses. The nodes cannot find each other, so no leader can correct the
// membership.
describe('move', () => {
  const ids = [1, 2, 3];

  beforeAll(() => cluster.converged());

  // The tests below stop other nodes, and expect no election.
  afterAll(async () => {
    await waitUntil(async () => {
      await cluster.post(1, '/transfer-leader', 1);
      return (await cluster.leader()) === 1;
    }, 'node 1 to lead');
    await cluster.converged();
  });

  /** Stops every node and starts it on other ports. */
  async function moveAll(): Promise<void> {
    await Promise.all(ids.map((id) => cluster.stop(id)));
    for (const id of ids) await cluster.add(id);
    for (const id of ids) cluster.launch(id);
    for (const id of ids) await cluster.listening(id);
  }

  function moves(): string[] {
    return ids.map((id) => `${id}=${cluster.node(id).addr}`);
  }

  async function addresses(): Promise<unknown> {
    return (await cluster.metrics(1)).Ok.membership_config.membership.nodes;
  }

  async function expectWhole(): Promise<void> {
    for (const id of ids) {
      await cluster.ready(id);
      expect(await cluster.read(id, 'kept')).toBe('as it is');
    }
    const here = Object.fromEntries(ids.map((id) => [id, { addr: cluster.node(id).addr }]));
    await waitUntil(
      async () => JSON.stringify(await addresses()) === JSON.stringify(here),
      'the new addresses',
    );
  }

  test('one command tells a node all new addresses, and the next leader records them', async () => {
    await moveAll();
    await expect
      .poll(async () => (await metadctl('status', ...cluster.endpoints(1))).output)
      .toContain(`run metadctl member move 1=${cluster.node(1).addr} (list all moved nodes`);
    await expect
      .poll(() => cluster.process(2).log)
      .toMatch(
        new RegExp(`takes no part in the cluster.* run metadctl member move 2=${cluster.node(2).addr}`),
      );
    expect(await metadctlOk('member', 'move', ...moves(), ...cluster.endpoints(1))).toBe(
      `sent the new addresses to 127.0.0.1:${cluster.node(1).ports.manage}\nthe cluster has recorded the new addresses\n`,
    );
    await expectWhole();
  });

  test('a single node that has moved can be told as well', async () => {
    await cluster.stop(3);
    await cluster.add(3);
    cluster.launch(3);
    await cluster.listening(3);
    await metadctlOk('member', 'move', `3=${cluster.node(3).addr}`, ...cluster.endpoints(2));
    await expectWhole();
  });

  test('nodes remember the new addresses if they restart before there is a leader', LONG_ONLY, async () => {
    await moveAll();
    await cluster.kill9(2, 3);
    const endpoints = ids.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join();
    expect(await metadctl('member', 'move', ...moves(), '--endpoints', endpoints)).toEqual({
      code: 5,
      output: expect.stringMatching(
        /^sent the new addresses to .*\n(.*could not send the new addresses to a node: .*ECONNREFUSED.*\n){2}.*no leader has recorded the addresses yet/,
      ),
    });
    await cluster.kill9(1);
    for (const id of ids) cluster.launch(id);
    await expectWhole();
  });

  test('unknown members and invalid addresses are refused', async () => {
    expect(await metadctl('member', 'move', '9=127.0.0.1:1', ...cluster.endpoints(1))).toEqual({
      code: 3,
      output: 'metadctl: node 9 is not a member, or has no address\n',
    });
    expect(await metadctl('member', 'move', '2:127.0.0.1:1')).toEqual({
      code: 2,
      output: expect.stringContaining('expected ID=HOST:PORT for each node'),
    });
  });
});

test('a change that would stop the cluster is refused', async () => {
  await cluster.stop(3);
  expect(await member('remove', 2)).toEqual({
    code: 1,
    output: expect.stringMatching(/^metadctl: this would stop the cluster, because .* node 3, .*\n$/),
  });
  expect(await voters()).toEqual([[1, 2, 3]]);
});

test('replace puts a new node in place of a dead one', async () => {
  const address = await startNew(4);
  const replaced = {
    code: 0,
    output: expect.stringMatching(/node 4 has replaced node 3\nthe cluster can lose 1 more voter\n$/),
  };
  expect(await member('replace', 3, 4, address)).toEqual(replaced);
  const repeated = await member('replace', 3, 4, address);
  expect(repeated).toEqual(replaced);
  expect(repeated.output).toMatch(/^node 4 is a voter and has all data\nnode 3 was already removed/);
  expect([await voters(), await members()]).toEqual([[[1, 2, 4]], ['1', '2', '4']]);
});

test('replace gives a node that has lost its data its place again', async () => {
  await cluster.stop(4);
  rmSync(cluster.node(4).dataDir, { recursive: true });
  cluster.launch(4, '--standby');
  await cluster.listening(4);
  expect(await member('replace', 4, 4, cluster.node(4).addr)).toEqual({
    code: 0,
    output: 'node 4 votes\nthe cluster can lose 1 more voter\n',
  });
  expect(await cluster.read(4, 'kept')).toBe('as it is');
});

test('remove shrinks the cluster down to the last voter', async () => {
  expect(await member('remove', 4)).toMatchObject({ code: 0 });
  expect(await member('remove', 4)).toMatchObject({
    code: 0,
    output: expect.stringMatching(/^node 4 is not a member\n/),
  });
  expect(await member('remove', 2)).toMatchObject({ code: 0 });
  expect(await member('remove', 1)).toMatchObject({ code: 1, output: expect.stringContaining('only voter') });
  expect(await member('promote', 7)).toMatchObject({ code: 3 });
  expect(await member('promote', 'x')).toMatchObject({ code: 2 });
});

test('replace puts a new node in place of the only voter, and can be repeated', async () => {
  const address = await startNew(5);
  const replaced = { code: 0, output: expect.stringContaining('node 5 has replaced node 1\n') };
  expect(await member('replace', 1, 5, address)).toEqual(replaced);
  const setVoters = vi.spyOn(ManagedCluster.prototype, 'setVoters');
  expect(await metadctl('member', 'replace', '1', '5', address, ...cluster.endpoints(5))).toEqual(replaced);
  expect(setVoters.mock.calls.map(([ids]) => ids)).toEqual([[5]]);
  expect(await cluster.read(5, 'kept')).toBe('as it is');
});

test('replace warns if it changes the number of voters, and promote if the voter is down', async () => {
  const run = (...args: (number | string)[]) =>
    metadctlOk('member', ...args.map(String), ...cluster.endpoints(5));
  const [six, seven, eight] = [await startNew(6), await startNew(7), await startNew(8)];
  const mistyped = await run('replace', 99, 6, six);
  expect(mistyped).toMatch(/node 99 .* never a member, so node 6 is only added.*\nnode 6 votes\n/);
  expect(mistyped).not.toContain('has replaced');
  expect(await run('replace', 6, 7, seven, '--learner')).toContain('one voter fewer, because node 7 will be');
  expect(await run('replace', 7, 8, eight)).toContain(
    'node 7 is a learner, but its replacement will be a voter',
  );
  await run('add', 6, six);
  await cluster.stop(6);
  await waitUntil(async () => /already a voter, but can't/.test(await run('promote', 6)), 'the warning');
  expect(await run('replace', 6, 8, eight)).toContain('one voter fewer, because node 8 is already a voter');
  expect((await cluster.metrics(5)).Ok.membership_config.membership.configs).toEqual([[5, 8]]);
});

import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { encodeCommand, StoreError } from '@metad/kv-store';
import { nodeId } from '@metad/raft-core';
import { afterEach, expect, test, vi } from 'vitest';
import { waitFor } from '../../../../../../test/wait-for.ts';
import { giveOldLayout } from '../../../../../kv-store/test/support/old-states.ts';
import { hasTurn } from '../../../../src/server/node/snapshots/layout-conversion.ts';
import { type Member, NodeCluster } from '../../../support/node-cluster.ts';

let cluster: NodeCluster | undefined;

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster?.close();
  cluster = undefined;
});

async function put({ node }: Member, path: string, count = 1): Promise<void> {
  const leaves = Array.from({ length: count }, (_, i) => [`${path}/${i}`, ''] as const);
  const command = encodeCommand({ type: 'merge', tree: 'data', leaves });
  expect(await node.propose(command)).toMatchObject({ type: 'done' });
}

/** A cluster of one, which has just started on a state with the old layout. Its keys are long, so it grows much. */
async function startOld(options: ConstructorParameters<typeof NodeCluster>[1] = {}): Promise<Member> {
  cluster = new NodeCluster(1, options);
  const first = await cluster.leader();
  await put(first, `/${'k'.repeat(200)}`, 2000);
  const { stateFile } = first.store;
  await cluster.stop(first.id);
  giveOldLayout(stateFile);
  return cluster.start(first.id);
}

const converted = ({ store }: Member) => waitFor(() => expect(store.state.hasOldLayout).toBe(false));
const stateFiles = ({ store }: Member) =>
  readdirSync(dirname(store.stateFile)).filter((name) => /^state.*\.(db|part)$/.test(name));

function skipMinute(): void {
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + 61_000);
}

test('a node converts its state while it takes writes, and keeps its log', async () => {
  const member = await startOld();
  await cluster?.leader();
  for (let i = 0; member.store.state.hasOldLayout; i += 1) await put(member, `/meanwhile/${i}`);
  await put(member, '/after');
  await waitFor(() => expect(stateFiles(member)).toEqual(['state-2.db']));
  expect([member.store.log.compacted.index, member.faults]).toEqual([0, []]);
});

test('the conversion waits for free space on the disk', async () => {
  const spareBytes = vi.fn(() => 600_000);
  const member = await startOld({ spareBytes });
  const copyState = vi.spyOn(member.store, 'copyState');
  await cluster?.leader();
  spareBytes.mockClear();
  await waitFor(() => expect(spareBytes.mock.calls.length).toBeGreaterThan(3));
  await put(member, '/meanwhile');
  expect(copyState).not.toHaveBeenCalled();
  // That is space for a rewrite, which does not convert.
  expect(await member.snapshots.rewrites.run()).toBeNull();
  expect(member.store.state.hasOldLayout).toBe(true);
  spareBytes.mockReturnValue(2 ** 30);
  await converted(member);
});

test.for(['copy', 'switch'])(
  'a disk that is full during the %s only postpones the conversion',
  async (step) => {
    const member = await startOld();
    const failed =
      step === 'copy'
        ? vi.spyOn(member.store, 'copyState').mockRejectedValueOnce(new StoreError('full', 'full'))
        : vi.spyOn(member.store.log, 'switchState').mockReturnValueOnce(false);
    await waitFor(() => expect([failed.mock.calls.length, stateFiles(member)]).toEqual([1, ['state.db']]));
    await cluster?.leader();
    await put(member, '/meanwhile');
    expect([member.store.state.hasOldLayout, member.faults]).toEqual([true, []]);
    skipMinute();
    await converted(member);
  },
);

test('a state is not converted if that would fill it, and is not copied again until it shrinks', async () => {
  const member = await startOld({ maxStateBytes: 800_000 });
  const [copyState, dropCopy] = [vi.spyOn(member.store, 'copyState'), vi.spyOn(member.store, 'dropCopy')];
  await waitFor(() => expect(dropCopy).toHaveBeenCalled());
  expect(stateFiles(member)).toEqual(['state.db']);
  skipMinute();
  member.snapshots.rewrites.tick();
  expect(copyState).toHaveBeenCalledOnce();
  await cluster?.leader();
  await member.node.propose(encodeCommand({ type: 'delete', tree: 'data', paths: ['/'] }));
  await converted(member);
});

test('a rewrite that is asked for during a conversion follows it', async () => {
  const member = await startOld();
  member.snapshots.rewrites.tick();
  expect(await member.snapshots.rewrites.run()).toBeNull();
  expect([member.store.state.hasOldLayout, stateFiles(member)]).toEqual([false, ['state-3.db']]);
});

test('voters with a large state take turns, with a pause after each', () => {
  const voters = [7, 1, 4].map(nodeId);
  const turnsAt = (seconds: number, stateBytes: number) =>
    [1, 4, 7, 9].filter((id) => hasTurn({ self: nodeId(id), voters, stateBytes, now: seconds * 1000 }));
  const turns = [0, 32, 64, 96, 128, 160, 192].map((seconds) => turnsAt(seconds, 200 * 1024 ** 2));
  expect(turns).toEqual([[1, 9], [9], [4, 9], [9], [7, 9], [9], [1, 9]]);
  expect(turnsAt(32, 1024 ** 2)).toEqual([1, 4, 7, 9]);
});

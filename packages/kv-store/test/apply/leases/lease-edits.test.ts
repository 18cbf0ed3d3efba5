import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { expect, onTestFinished, test } from 'vitest';
import { STATE_LIMITS } from '../../../src/apply/command-applier.ts';
import { type ContentCommand, type Operations, writeOf } from '../../../src/commands/command.ts';
import { encodeCommand } from '../../../src/commands/command-codec.ts';
import { MAX_LEASE_MS, MAX_LEASE_VALUES, type WriteLease } from '../../../src/commands/lease.ts';
import { restoreBackup } from '../../../src/restore.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import {
  entry,
  lookInto,
  membershipOf,
  openBoth,
  openStore,
  put,
  temporaryDirectory,
} from '../../support/fixtures.ts';

function write(state: StateMachine, operations: Operations, lease?: WriteLease) {
  const data = encodeCommand(writeOf(operations, lease && { lease }));
  const [result] = state.apply([entry(state.applied.index + 1, { type: 'command', data })]).results;
  if (result === undefined) throw new Error('one entry has one result');
  return result;
}

function acquire(state: StateMachine, name: string, ttlMs = 1000): WriteLease {
  const { version } = write(state, [{ type: 'acquireLease', name, ttlMs, holder: '' }]);
  return { name, token: version, ownsValues: true };
}

const advance = (elapsedMs: number): ContentCommand => ({ type: 'advanceLeases', elapsedMs });
const LOST = { conflict: { cause: 'leaseLost' } };

test('a crowd of leases ends at one entry, and is removed by several', () => {
  const { state } = openBoth();
  const leases = Array.from({ length: 260 }, (_, at) => acquire(state, `/l/${1000 + at}`));
  const last = leases.at(-1) as WriteLease;
  write(state, [advance(2000)]);
  write(state, [{ type: 'renewLeases', leases: [last] }]);
  expect(write(state, [put('/a', '1')], last)).toMatchObject(LOST);
  expect(state.nextLeaseStepMs).toBeLessThan(0);
  write(state, [advance(0)]);
  expect(state.nextLeaseStepMs).toBeNull();
});

test('a step of the clock is at most a thirtieth of every lease, and stops at the nearest end', () => {
  const { state } = openBoth();
  for (let at = 0; at < 7; at += 1) acquire(state, `/hour/${at}`, 3_600_000);
  expect(state.nextLeaseStepMs).toBe(120_000);
  write(state, [advance(3_500_000)]);
  expect(state.nextLeaseStepMs).toBe(100_050);
  acquire(state, '/hour/last', 3_600_000);
  acquire(state, '/short', 300_000);
  expect(state.nextLeaseStepMs).toBe(10_000);
});

test('a write that would give a lease too many values changes nothing', () => {
  const { state, reader } = openBoth();
  const lease = acquire(state, '/l');
  const leaves = Array.from({ length: MAX_LEASE_VALUES }, (_, at) => [`/v/${at}`, ''] as const);
  write(state, [{ type: 'merge', tree: 'data', leaves }], lease);
  expect(write(state, [put('/v/0', 'again')], lease).type).toBe('applied');
  expect(write(state, [put('/more', '')], lease)).toMatchObject({ conflict: { cause: 'leaseFull' } });
  expect(reader.read((view) => view.count('data'))).toBe(MAX_LEASE_VALUES);
});

test('the end of a lease with large values is left to a worker', () => {
  const { state } = openBoth();
  const lease = acquire(state, '/l');
  const rowsOf = (command: ContentCommand) => state.rowsOf(writeOf([command]));
  write(state, [put('/v', 'x'.repeat(11 * 2 ** 20))], lease);
  expect([advance(1), advance(2000), { type: 'releaseLease', ...lease } as const].map(rowsOf)).toEqual([
    1,
    Infinity,
    Infinity,
  ]);
});

test('the removal of a host takes its values from their lease, and its undo does not restore them', () => {
  const { state, reader } = openBoth();
  const lease = acquire(state, '/l');
  write(state, [
    { type: 'putHost', name: 'web', creates: true, takesOver: false },
    put('/nodes/web/zone', 'a'),
  ]);
  write(state, [put('/nodes/web/role', 'primary')], lease);
  const { version } = write(state, [
    { type: 'deleteHost', name: 'web' },
    { type: 'delete', tree: 'data', paths: ['/nodes/web'] },
  ]);
  write(state, [{ type: 'undo', version, overwrites: false, exposes: false }]);
  expect(reader.read((view) => view.leaves('data', '/'))).toEqual([['/nodes/web/zone', 'a']]);
});

test('the rows of ended leases do not pile up', () => {
  const file = join(temporaryDirectory(), 'state.db');
  const { history, kept } = STATE_LIMITS;
  const limits = { history: { ...history, maxVersions: 5 }, kept: { ...kept, maxVersions: 2 } };
  const state = StateMachine.open(file, { ...STATE_LIMITS, ...limits });
  onTestFinished(() => state.close());
  for (let round = 0; round < 100; round += 1) {
    write(state, [put(`/v/${round}`, '')], acquire(state, `/l/${round}`));
    write(state, [advance(2000)]);
  }
  expect(lookInto(file, (view) => view.settings('lease/').length)).toBeLessThan(40);
});

test('a restore ends all leases, and neither it nor a later undo makes their values permanent', async () => {
  const store = openStore();
  const lease = acquire(store.state, '/l', MAX_LEASE_MS);
  write(store.state, [put('/held', '1'), put('/deleted', '1')], lease);
  write(store.state, [{ type: 'delete', tree: 'data', paths: ['/deleted'] }]);
  const deletion = store.state.version;
  const [backup, dataDir] = [join(temporaryDirectory(), 'backup.db'), temporaryDirectory()];
  await store.writeBackup(backup, new AbortController().signal);
  const identity = { node: nodeId(1), instance: 'fresh', cluster: 'new' };
  restoreBackup({ backup, dataDir, identity, membership: membershipOf(1) });

  const { state, stateFile } = openStore(dataDir);
  const values = () => lookInto(stateFile, (view) => view.leaves('data', '/'));
  expect(values()).toEqual([['/held', '1']]);
  write(state, [{ type: 'renewLeases', leases: [lease] }]);
  expect(write(state, [put('/a', '1')], lease)).toMatchObject(LOST);
  write(state, [advance(0)]);
  expect(write(state, [{ type: 'undo', version: deletion, overwrites: true, exposes: true }]).type).toBe(
    'applied',
  );
  expect(values()).toEqual([]);
  expect(acquire(state, '/l').token).toBeGreaterThan(deletion + 1_000_000);
});

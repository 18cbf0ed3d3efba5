import { expect, onTestFinished, test, vi } from 'vitest';
import type { ManageCalls } from '../../../src/client/manage-call.ts';
import { ManagedGateways } from '../../../src/client/vm/managed-gateways.ts';
import { AssigningCluster } from '../../support/assigning-cluster.ts';

const RED = { network: 'red', bridge: 'br' };
const clientOf = (ask: ManageCalls['ask']) => new ManagedGateways({ ask } as ManageCalls);

async function withRed() {
  const cluster = new AssigningCluster();
  const hv = await cluster.join('hv');
  const backup = cluster.backup();
  const result = await cluster.assign({ add: [RED] });
  return { cluster, hv, backup, result, client: clientOf(() => cluster.list()) };
}

test('a removed gateway does not count as one that has applied its assignment', async () => {
  const { cluster, result, client } = await withRed();
  await cluster.manage('DELETE', '/v1/gateways/hv');
  expect(await client.waitUntilApplied(result)).toEqual({
    off: [],
    refused: [{ name: 'hv', reason: 'was removed' }],
  });
});

test('the same revision of a restored cluster is another change', async () => {
  const { cluster, hv, backup, result, client } = await withRed();
  await cluster.restore(backup);
  const other = await cluster.assign({ add: [{ ...RED, network: 'blue' }] });
  await cluster.confirm(hv);
  expect(other.revision).toBe(result.revision);
  expect(await client.waitUntilApplied(other)).toEqual({ off: [], refused: [] });
  await expect(client.waitUntilApplied(result)).rejects.toThrow('was restored');
});

test('a long wait polls less often, and ends on time', async () => {
  const { cluster, result } = await withRed();
  const ask = vi.fn().mockResolvedValue(await cluster.list());
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await Promise.all([
    expect(clientOf(ask).waitUntilApplied(result)).rejects.toThrow('not yet applied by hv'),
    vi.advanceTimersByTimeAsync(60_000),
  ]);
  expect(ask.mock.calls.length).toBeLessThan(30);
});

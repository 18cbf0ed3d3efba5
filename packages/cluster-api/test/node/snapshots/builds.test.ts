import { logIndex, nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { ConsensusMetrics } from '../../../src/node/metrics/consensus-metrics.ts';
import { type Confirm, SnapshotBuilds } from '../../../src/node/snapshots/builds.ts';
import { SYSTEM_RUNTIME } from '../../../src/process/runtime.ts';

const confirms = async () => [1, 2].map(nodeId);
const cannotConfirm = async () => [];

/** The snapshots that it takes end at the entries 10, 20, and so on. */
function leader() {
  const taken: { confirmedBy: number[]; bytes: number; meta: object }[] = [];
  const store = {
    state: { bytes: 1 },
    takeSnapshot: async (confirmedBy: number[]) => {
      taken.push({ confirmedBy, bytes: 1, meta: { last: { index: 10 * (taken.length + 1) } } });
      return taken.at(-1);
    },
    snapshots: {
      get newest() {
        return taken.at(-1)?.meta ?? null;
      },
      openNewest: async () => ({ manifest: taken.at(-1), close: async () => undefined }),
    },
  };
  const builds = new SnapshotBuilds({
    runtime: SYSTEM_RUNTIME,
    store: store as never,
    spareBytes: () => 1,
    onEnd: () => undefined,
    logger: pino({ level: 'silent' }),
    metrics: new ConsensusMetrics('test'),
  });
  const open = async (confirm: Confirm, wish = {}) =>
    (await builds.openConfirmed(logIndex(0), confirm, wish)).manifest.meta.last.index;
  return { taken, open };
}

test('an outdated snapshot is replaced once, and peers that arrive meanwhile get the new one', async () => {
  const { open } = leader();
  expect(await open(confirms)).toBe(10);
  expect(await open(confirms, { isOutdated: () => false })).toBe(10);
  const wish = { isOutdated: () => true };
  expect(await Promise.all([open(confirms, wish), open(confirms), open(confirms, wish)])).toEqual([
    20, 20, 20,
  ]);
});

test('a peer that can use the log gets no unconfirmed snapshot', async () => {
  const { open, taken } = leader();
  await expect(open(cannotConfirm, { needsConfirmation: true })).rejects.toThrow('no quorum');
  expect(taken).toEqual([]);
  expect(await open(cannotConfirm)).toBe(10);
  await expect(open(cannotConfirm, { needsConfirmation: true })).rejects.toThrow('no quorum');
});

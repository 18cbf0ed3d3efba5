import type { SnapshotReader } from '@metad/kv-store/internal';
import {
  type LogIndex,
  logIndex,
  type NodeId,
  type NodeRecord,
  nodeId,
  term,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { ConsensusMetrics } from '../../../src/node/metrics/consensus-metrics.ts';
import type { SnapshotWish } from '../../../src/node/snapshots/builds.ts';
import { DEFAULT_SNAPSHOT_LIMITS } from '../../../src/node/snapshots/limits.ts';
import { SnapshotSender } from '../../../src/node/snapshots/sender.ts';
import type { SnapshotChannel } from '../../../src/peers/transport.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

// In which order the peers of a leader get their snapshots. Nodes 1 to 5 vote, and the others are invited learners.

const LIMITS = { ...DEFAULT_SNAPSHOT_LIMITS, maxLearnerTransfers: 2, compresses: false };
const IDS = Array.from({ length: 20 }, (_, at) => nodeId(at + 1));
const recordOf = (id: NodeId): NodeRecord => ({ addr: `a:${id}`, ...(id > 5 && { invitation: 'first' }) });
const membership = { configs: [IDS.slice(0, 5)], nodes: new Map(IDS.map((id) => [id, recordOf(id)])) };

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

function leader({ bytesPerSecond = 0 } = {}) {
  const wishes: SnapshotWish[] = [];
  const reads: number[] = [];
  const chunks: { node: NodeId; end: number }[] = [];
  /** The peers in the order of their offers, each with the id of its transfer. */
  const offers = new Map<number, number>();
  const opened: LogIndex[] = [];
  const closed: LogIndex[] = [];
  const channelOf = (node: NodeId): SnapshotChannel => ({
    peer: {
      node,
      instance: '',
      run: '',
      cluster: '',
      membership: ZERO_LOG_ID,
      levels: { known: 4, allowed: 4 },
    },
    closed: new AbortController().signal,
    send: (frame) => {
      if (frame.type === 'offer') offers.set(node, frame.id);
      else if ('offset' in frame) chunks.push({ node, end: frame.offset + LIMITS.chunkBytes });
    },
    quiet: () => Promise.resolve(),
    destroy: () => undefined,
  });
  const channels = new Map(IDS.map((id) => [id, channelOf(id)]));
  const metaAt = (index: LogIndex) => ({
    last: { ...ZERO_LOG_ID, index },
    membership,
    membershipLogId: ZERO_LOG_ID,
  });
  const open = async (index: LogIndex, _confirm?: unknown, wish: SnapshotWish = {}) => {
    wishes.push(wish);
    opened.push(index);
    const manifest = { meta: metaAt(index), bytes: 2 ** 30, checksum: '' };
    return {
      manifest,
      read: async (offset: number) => {
        reads.push(offset);
        return new Uint8Array(LIMITS.chunkBytes);
      },
      close: async () => void closed.push(index),
    } as unknown as SnapshotReader;
  };
  const sender = new SnapshotSender({
    runtime: FAKEABLE_RUNTIME,
    builds: { open, openConfirmed: open, doubt: () => undefined },
    transport: { snapshotChannel: (to) => channels.get(to) ?? null },
    membership: () => membership,
    compacted: () => logIndex(10),
    confirm: async () => [],
    matched: (peer) => logIndex(peer === 7 ? 10 : 9),
    isOutdated: () => true,
    report: () => undefined,
    limits: LIMITS,
    bytesPerSecond,
    logger: pino({ level: 'silent' }),
    metrics: new ConsensusMetrics('test'),
  });
  const ask = (...peers: number[]) => {
    for (const to of peers.map(nodeId))
      sender.send({
        type: 'installSnapshot',
        from: nodeId(1),
        to,
        term: term(1),
        round: 0,
        snapshot: metaAt(logIndex(10)),
      });
    return vi.advanceTimersByTimeAsync(0);
  };
  const finish = (...peers: number[]) => {
    for (const peer of peers.map(nodeId))
      sender.receive({ type: 'done', id: offers.get(peer) ?? 0 }, channels.get(peer) ?? channelOf(peer));
    return vi.advanceTimersByTimeAsync(0);
  };
  const confirmAll = () => {
    for (const [peer, id] of offers) {
      const offset = chunks.findLast(({ node }) => node === peer)?.end ?? 0;
      sender.receive({ type: 'progress', id, offset }, channels.get(nodeId(peer)) as SnapshotChannel);
    }
  };
  return {
    chunks,
    confirmAll,
    sender,
    ask,
    finish,
    offered: () => [...offers.keys()],
    opened,
    closed,
    wishes,
    reads,
  };
}

test('overlapping transfers read each chunk once', async () => {
  const { ask, confirmAll, finish, chunks, reads } = leader();
  const sendTo = async (...peers: number[]) => {
    await ask(...peers);
    confirmAll();
    await vi.advanceTimersByTimeAsync(0);
    await finish(...peers);
  };
  await sendTo(6, 7);
  expect(new Set(chunks.map(({ node }) => node)).size).toBe(2);
  expect(reads).toEqual([...new Set(reads)]);
  await sendTo(8);
  expect(reads.filter((offset) => offset === 0)).toHaveLength(2);
});

test('only the first of overlapping transfers may replace a snapshot, and only a peer without an alternative takes an unconfirmed one', async () => {
  const { ask, finish, wishes } = leader();
  await ask(6, 7, 8);
  await finish(6, 7);
  await finish(8);
  await ask(9);
  expect(wishes.map(({ isOutdated }) => isOutdated !== undefined)).toEqual([true, false, false, true]);
  expect(wishes.map(({ needsConfirmation }) => needsConfirmation)).toEqual([false, true, false, false]);
});

test('voters wait for no learner, and learners for all voters', async () => {
  const { ask, finish, offered } = leader();
  await ask(6, 7, 8, 9, 2, 3, 4);
  expect(offered()).toEqual([6, 7, 2, 3]);
  await finish(6, 7, 2, 3);
  expect(offered()).toEqual([6, 7, 2, 3, 4]);
  await finish(4);
  expect(offered()).toEqual([6, 7, 2, 3, 4, 8, 9]);
});

test('a stalled transfer lets the next one start', async () => {
  const { ask, offered, closed } = leader();
  await ask(2, 3, 4, 6, 7, 8);
  for (const expected of [
    [2, 3],
    [2, 3, 4],
    [2, 3, 4, 6, 7],
    [2, 3, 4, 6, 7, 8],
  ]) {
    expect(offered()).toEqual(expected);
    await vi.advanceTimersByTimeAsync(LIMITS.slowMs);
  }
  expect(closed).toEqual([]);
});

test('a rewrite of the files ends the transfers to invited learners, and they get a newer snapshot', async () => {
  const { sender, ask, finish, opened, closed } = leader();
  await ask(6, 2);
  sender.endInvitedBefore(logIndex(20));
  await vi.advanceTimersByTimeAsync(0);
  expect(closed).toEqual([10]);
  await finish(2);
  await ask(7);
  expect(opened).toEqual([10, 10, 20]);
});

test('all transfers share the rate limit, and keep their turns while it holds them back', async () => {
  const { ask, chunks, confirmAll, offered } = leader({ bytesPerSecond: LIMITS.chunkBytes });
  await ask(6, 7, 8);
  for (let step = 0; step < 650; step += 1) {
    confirmAll();
    await vi.advanceTimersByTimeAsync(15);
  }
  expect(chunks.map(({ node }) => node)).toEqual([6, 7, 6, 7, 6, 7, 6, 7, 6, 7]);
  expect(offered()).toEqual([6, 7]);
});

test('a transfer waits for confirmations only at the limit of the receiver', async () => {
  const { ask, chunks, confirmAll, sender } = leader();
  await ask(6);
  vi.useRealTimers();
  confirmAll();
  await waitFor(() => expect(chunks.at(-1)?.end).toBe(LIMITS.maxUnwrittenBytes));
  sender.stop();
});

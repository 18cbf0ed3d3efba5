import type { PeerDisks } from '@metad/kv-store/internal';
import { logIndex, type Message, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { afterEach, expect, test, vi } from 'vitest';
import { RememberedDisks } from '../../../src/node/checks/remembered-disks.ts';
import { TaskGroup } from '../../../src/process/task-group.ts';
import { FAKEABLE_RUNTIME } from '../../support/fakeable-runtime.ts';

const TWO = { node: nodeId(2), instance: 'two' };
const THREE = { node: nodeId(3), instance: 'three' };
const MEMBERS = new Map([2, 3].map((id) => [nodeId(id), { addr: `x:${id}` }]));

afterEach(() => vi.useRealTimers());

function remembering({ saved = new Map(), end = 9 }: { saved?: PeerDisks; end?: number } = {}) {
  const log = {
    hardState: { term: term(3), votedFor: null, committed: logIndex(1) },
    lastLog: { ...ZERO_LOG_ID, term: term(3), index: logIndex(end) },
    peerDisks: () => saved,
    savePeerDisks: vi.fn<(disks: PeerDisks) => void>(),
  };
  const onFault = vi.fn<(error: unknown) => void>();
  const disks = new RememberedDisks({ log, membership: () => ({ configs: [], nodes: MEMBERS }), onFault });
  return { disks, log, onFault };
}

function acknowledged(from: number, matched: number): Message {
  const result = { type: 'accepted', matched: logIndex(matched) } as const;
  return {
    from: nodeId(from),
    to: nodeId(1),
    term: term(3),
    type: 'appendEntriesResponse',
    result,
    round: 1,
  };
}

test('a peer receives the highest mark that it has reported, also after a restart of this node', () => {
  const { disks, log } = remembering();
  disks.receive([acknowledged(2, 7), acknowledged(2, 5)], TWO);
  disks.receiveDigests([{ index: logIndex(6), digest: 'd' }], TWO);
  const expected = { instance: 'two', mark: { term: 3, matched: 7, committed: 6 } };
  expect(disks.of(TWO.node)).toEqual(expected);
  disks.save();
  expect(log.savePeerDisks).toHaveBeenCalledExactlyOnceWith(new Map([[2, expected]]));
  const again = remembering({ saved: log.savePeerDisks.mock.calls[0]?.[0] ?? new Map() });
  expect(again.disks.of(TWO.node)).toEqual(expected);
});

test('another data directory with the same node id starts without a mark', () => {
  const { disks } = remembering();
  disks.receive([acknowledged(2, 7)], TWO);
  disks.receive([acknowledged(2, 2)], { ...TWO, instance: 'new' });
  expect(disks.of(TWO.node)).toEqual({ instance: 'new', mark: { term: 3, matched: 2, committed: 0 } });
});

test('only changes are saved, and only for members; a disk error is reported', () => {
  vi.useFakeTimers();
  const { disks, log, onFault } = remembering();
  const tasks = new TaskGroup(FAKEABLE_RUNTIME);
  disks.start(tasks);
  disks.receive([acknowledged(3, 7)], THREE);
  disks.receive([acknowledged(9, 7)], { node: nodeId(9), instance: 'removed' });
  vi.advanceTimersByTime(1000);
  disks.receive([acknowledged(3, 7)], THREE);
  vi.advanceTimersByTime(1000);
  expect(log.savePeerDisks).toHaveBeenCalledOnce();
  expect([...(log.savePeerDisks.mock.calls[0]?.[0].keys() ?? [])]).toEqual([3]);
  const broken = new Error('no disk');
  log.savePeerDisks.mockImplementation(() => {
    throw broken;
  });
  disks.receive([acknowledged(3, 8)], THREE);
  vi.advanceTimersByTime(100);
  expect(onFault).toHaveBeenCalledExactlyOnceWith(broken);
  tasks.stop();
});

test('a node finds that its own disk was set back from what a peer remembers', () => {
  const mark = { term: term(3), matched: logIndex(7), committed: logIndex(5) };
  const peer = { node: nodeId(2), remembers: { instance: 'one', mark } };
  expect(remembering({ end: 7 }).disks.describeLoss(peer, 'one')).toBeNull();
  const { disks } = remembering({ end: 6 });
  expect(disks.describeLoss(peer, 'one')).toMatch(
    /rolled back.* had entry 6 and was in term 3, but node 2 remembers that it had reached entry 7 and term 3/,
  );
  expect(disks.describeLoss(peer, 'another disk')).toBeNull();
  expect(disks.describeLoss({ node: nodeId(2) }, 'one')).toBeNull();
});

test('everything that a node has reported since its start counts, whatever is in its log', () => {
  const { disks } = remembering({ end: 6 });
  const transport = { setPeers: vi.fn(), send: vi.fn(), sendDigests: vi.fn() };
  const { send, sendDigests } = disks.wrapTransport(transport);
  const remembers = (matched: number, committed: number) => {
    const mark = { term: term(3), matched: logIndex(matched), committed: logIndex(committed) };
    return { node: nodeId(2), remembers: { instance: 'one', mark } };
  };
  send([acknowledged(1, 8)]);
  expect(disks.describeLoss(remembers(8, 6), 'one')).toBeNull();
  expect(disks.describeLoss(remembers(8, 7), 'one')).not.toBeNull();
  sendDigests([{ index: logIndex(7), digest: 'd' }]);
  expect(disks.describeLoss(remembers(8, 7), 'one')).toBeNull();
  expect(transport.send).toHaveBeenCalledOnce();
  expect(transport.sendDigests).toHaveBeenCalledOnce();
});

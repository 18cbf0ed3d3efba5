import { type ClusterStatus, MetadManageClient } from '@metad/metad-api/client';
import { afterEach, expect, test, vi } from 'vitest';
import { MemberChanges } from '../../src/admin/member-changes.ts';
import { transferLeaderCommand } from '../../src/admin/transfer-leader.ts';
import { Program } from '../../src/framework/manage-command.ts';

const IDS = [1, 2, 3];
const signal = new AbortController().signal;

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

function statusOf(id: number, leader: number | null, missed: readonly number[]): ClusterStatus {
  const nodes = Object.fromEntries(IDS.map((member) => [member, { addr: `n${member}:1` }]));
  const others = IDS.filter((other) => other !== id);
  return {
    id,
    release: '0.12.0',
    damage: null,
    stuck_threads: [],
    state: id === leader ? 'Leader' : 'Follower',
    current_leader: leader,
    membership_config: { membership: { configs: [IDS], nodes } },
    links: Object.fromEntries(others.map((other) => [other, !missed.includes(other)])),
  } as unknown as ClusterStatus;
}

test.for<[string, Record<number, number[]>, string]>([
  [
    'warns about a member that only the former leader reaches',
    { 2: [3], 3: [2] },
    'metadctl: warning: node 2 has no contact with node 3, which will get no more writes. Fix the network, or run metadctl transfer-leader 1\n',
  ],
  ['does not warn about a member that was already cut off', { 1: [3], 2: [3], 3: [1, 2] }, ''],
])('transfer-leader %s', async ([, missed, warning]) => {
  let leader = 1;
  const reportOf = (id: number) => statusOf(id, leader, missed[id] ?? []);
  // These methods send no requests, so the endpoint is never used.
  const endpoint = 'http://127.0.0.1:1';
  const cluster = Object.getPrototypeOf(new MetadManageClient({ endpoints: [endpoint] }).cluster);
  vi.spyOn(cluster, 'status').mockImplementation(async () => reportOf(1));
  vi.spyOn(cluster, 'members').mockImplementation(async () => ({
    asked: reportOf(1),
    others: [2, 3].map(reportOf),
  }));
  vi.spyOn(cluster, 'transferLeader').mockImplementation(async () => {
    leader = 2;
  });
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const print = vi.fn();
  const program = new Program({ print, interruption: () => signal }).addCommand(transferLeaderCommand());
  await program.parseAsync(['transfer-leader', '2', '--endpoints', endpoint], { from: 'user' });
  expect(print.mock.calls).toEqual([['node 2 leads']]);
  expect(stderr.mock.calls.join('')).toBe(warning);
});

test('a member command says once that it is waiting for a quorum', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const members = async () => {
    vi.advanceTimersByTime(12_000);
    return { asked: statusOf(1, null, [2, 3]), others: [] };
  };
  const warn = vi.fn();
  const changes = new MemberChanges({ client: { cluster: { members } }, signal, warn } as never);
  await expect(changes.remove(3)).rejects.toThrow('the cluster has no leader');
  expect(warn.mock.calls).toEqual([
    ['there is no quorum, with only 1 of 3 voters working; waiting up to 30 s for a leader'],
  ]);
});

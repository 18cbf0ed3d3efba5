import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StateDatabase, Store } from '@metad/kv-store';
import { logIndex, nodeId, type RaftStatus, term } from '@metad/raft-core';
import { afterAll, describe, expect, test } from 'vitest';
import { statusOf } from '../../../src/api/routes/node-status.ts';
import {
  callAnswer,
  clusterProblems,
  statusAnswer,
  stringifyBigJson,
} from '../../../src/api/routes/openraft-json.ts';
import { STATUS_ANSWER } from '../../../src/api/routes/status-schema.ts';
import { loadConfig } from '../../../src/config/load-config.ts';
import { problemOf } from '../../../src/node/calls/problem.ts';
import { QuorumContact } from '../../../src/node/consensus/members.ts';
import { LoadMeter } from '../../../src/process/load.ts';
import { SYSTEM_RUNTIME } from '../../../src/process/runtime.ts';
import { policyOf } from '../../support/transfer-policy.ts';

const logId = { term: term(3), leader: nodeId(1), index: logIndex(9) };
const membership = {
  configs: [[nodeId(1), nodeId(2)]],
  nodes: new Map([
    [nodeId(1), { addr: '127.0.0.1:21001', instance: 'a' }],
    [nodeId(2), { addr: '127.0.0.1:21002' }],
  ]),
};

function parse(json: unknown): unknown {
  return JSON.parse(stringifyBigJson(json));
}

describe('JSON with large integers', () => {
  test('keeps every digit', () => {
    const value = {
      at: 1766401699240929138n,
      list: [1, 'a"\n', null, true, { 'k"': 2n }],
      empty: {},
      none: [],
    };
    expect(stringifyBigJson(value)).toBe(
      '{"at":1766401699240929138,"list":[1,"a\\"\\n",null,true,{"k\\"":2}],"empty":{},"none":[]}',
    );
  });
});

describe('the answer to a cluster call', () => {
  const addressOf = (node: number) => (node === 2 ? '127.0.0.1:21002' : null);

  test('has the log id and the membership, without the instances', () => {
    const outcome = {
      type: 'done',
      logId,
      result: { type: 'applied', version: 4 as never },
      membership,
    } as const;
    expect(JSON.parse(String(callAnswer(outcome).body))).toEqual({
      Ok: {
        log_id: { leader_id: { term: 3, node_id: 1 }, index: 9 },
        data: { value: null },
        membership: {
          configs: [[1, 2]],
          nodes: { 1: { addr: '127.0.0.1:21001' }, 2: { addr: '127.0.0.1:21002' } },
        },
      },
    });
  });

  test.each([
    [
      { type: 'forwardToLeader', leader: nodeId(2) },
      { ForwardToLeader: { leader_id: 2, leader_node: { addr: '127.0.0.1:21002' } } },
    ],
    [{ type: 'forwardToLeader', leader: null }, { ForwardToLeader: { leader_id: null, leader_node: null } }],
    [
      { type: 'inProgress', change: logId },
      { ChangeMembershipError: { InProgress: { membership_log_id: { index: 9 } } } },
    ],
    [{ type: 'emptyMembership' }, { ChangeMembershipError: { EmptyMembership: {} } }],
    [
      { type: 'learnerNotFound', node: nodeId(7) },
      { ChangeMembershipError: { LearnerNotFound: { node_id: 7 } } },
    ],
  ] as const)('has the error %j in the form of openraft', (error, shown) => {
    const problem = problemOf({ type: 'refused', error });
    const asked = { basePath: '/change-membership', form: { format: 'json', pretty: false } } as const;
    const { body } = clusterProblems(addressOf).render(problem, asked);
    expect(JSON.parse(String(body))).toMatchObject({ Err: { APIError: shown } });
  });
});

describe('metrics', () => {
  const status: RaftStatus = {
    id: nodeId(1),
    instance: undefined,
    role: 'leader',
    term: term(3),
    votedFor: nodeId(1),
    leader: nodeId(1),
    lastLog: logId,
    committed: logId.index,
    applied: logId.index,
    persisted: logId.index,
    compacted: { term: term(0), leader: 0 as never, index: logIndex(0) },
    membership: { logId, membership },
    committedMembership: { logId, membership },
    peers: new Map([
      [nodeId(1), { matched: logIndex(9), next: logIndex(10), state: 'replicate', recentlyActive: true }],
      [nodeId(2), { matched: logIndex(0), next: logIndex(1), state: 'probe', recentlyActive: false }],
    ]),
    transferTo: null,
    firstIndex: logId.index,
    timers: {
      electionTimeoutTicks: 10,
      electionElapsedTicks: 0,
      quorumCheckElapsedTicks: 0,
      transferElapsedTicks: 0,
    },
  };
  const dir = mkdtempSync(join(tmpdir(), 'status-'));
  const store = Store.open(dir);
  const state = StateDatabase.open(store.stateFile);
  afterAll(() => {
    state.close();
    store.close();
    rmSync(dir, { recursive: true });
  });
  const loaded = loadConfig([], {});
  if (loaded.type !== 'config') throw new Error(loaded.output);

  const answer = (now: RaftStatus, contact = new QuorumContact(SYSTEM_RUNTIME), isQuarantined = false) => {
    const own = {
      caughtUp: true,
      isRemoved: false,
      waitsFor: null,
      quarantine: isQuarantined ? 'wrong' : null,
    };
    const log = {
      compacted: { index: -1 },
      clearedVersion: 0,
      logId: (index: number) => (index === 9 ? logId : undefined),
    };
    const NO_COMPARISON = {
      comparison: null,
      comparison_overdue: false,
      damage: null,
      repairing: [],
      last_repair: null,
      unconfirmed_copy_of: null,
    };
    const shown = parse(
      statusAnswer(
        statusOf({
          otherCredentials: () => [],
          loadMeter: new LoadMeter(),
          node: {
            status: () => now,
            state: own,
            contact,
            version: 7,
            proofAgeMs: 0,
            isLeftBehind: false,
          } as never,
          store: { log, state: store.state, snapshots: store.snapshots } as never,
          state,
          identity: () => ({ node: nodeId(1), cluster: 'a cluster', instance: 'one', run: 'first' }),
          transport: { linkedPeer: () => null },
          maxFeatureLevel: 2,
          disk: { space: { freeBytes: 5000, isShort: true } as never },
          memberDisks: { writableBytes: new Map([[nodeId(1), 4000]]) },
          currentConfig: () => loaded.config,
          snapshots: { rewrites: { progress: null } } as never,
          dataChecks: { status: () => NO_COMPARISON } as never,
          syncProbe: { fault: null },
          delayMeter: { delays: { disk: 0, network: 0, process: 0 } },
          slownessWatch: { slowness: null, roundTripsMs: () => ({}) },
          ...policyOf({ id: 1, state: own } as never),
          strays: { list: () => [] },
          learners: { describe: () => ({}), links: { refused: { list: () => [] } } as never },
          now: () => null,
        }),
      ),
    );
    // Parsing drops the fields that are not declared.
    expect(STATUS_ANSWER.parse(shown)).toEqual(shown);
    return shown;
  };

  test('a leader shows heartbeats and replication, at top level and inside Ok', () => {
    const shown = answer(status) as { Ok: Record<string, unknown>; heartbeat: unknown; replication: unknown };
    expect(shown.Ok).toMatchObject({
      cluster: 'a cluster',
      instance: 'one',
      instances: { 1: 'a', 2: null },
    });
    expect(shown.Ok).toMatchObject({ links: { 2: false }, fault_tolerance: 0 });
    expect(shown.Ok).toMatchObject({ removed: false, feature_level: 1, max_feature_level: 2 });
    expect(shown.Ok).toMatchObject({
      disk_free_bytes: 5000,
      disk_short: true,
      writable_bytes: { 1: 4000 },
      version: 7,
    });
    expect(shown.Ok).toMatchObject({ state: 'Leader', current_leader: 1, snapshot: null, purged: null });
    expect(shown.heartbeat).toMatchObject({ 1: expect.any(Number), 2: null });
    expect(shown.replication).toEqual({ 1: { leader_id: { term: 3, node_id: 1 }, index: 9 }, 2: null });
    expect(shown.Ok.heartbeat).toEqual(shown.heartbeat);
  });

  test('without contact to a quorum, the time of the last contact is null', () => {
    expect(answer(status)).toMatchObject({ Ok: { last_quorum_acked: null, millis_since_quorum_ack: null } });
  });

  test('with contact to a quorum, its time is shown', () => {
    const contact = new QuorumContact(SYSTEM_RUNTIME);
    contact.observe({ type: 'heartbeatResponse', from: nodeId(2), to: nodeId(1), term: term(3), round: 1 });
    expect(answer(status, contact)).toMatchObject({ Ok: { last_quorum_acked: expect.any(Number) } });
  });

  test('a quarantined leader is not shown as leader', () => {
    const shown = answer(status, new QuorumContact(SYSTEM_RUNTIME), true);
    expect(shown).toMatchObject({ heartbeat: null, Ok: { state: 'Shutdown', current_leader: null } });
  });

  test('a follower shows no heartbeats and no replication', () => {
    const shown = answer({ ...status, role: 'follower', leader: nodeId(2) });
    expect(shown).toMatchObject({
      heartbeat: null,
      replication: null,
      Ok: { state: 'Follower', current_leader: 2 },
    });
  });
});

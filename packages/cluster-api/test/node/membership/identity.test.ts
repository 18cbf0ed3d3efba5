import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Store } from '@metad/kv-store';
import { EMPTY_MEMBERSHIP, type LogId, logIndex, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { loadConfig } from '../../../src/config/load-config.ts';
import type { NodeConfig } from '../../../src/config/node-config.ts';
import { admitPeer } from '../../../src/node/membership/admit-peer.ts';
import {
  describeIgnoredStart,
  establishIdentity,
  foundingMembers,
  IdentityError,
} from '../../../src/node/membership/identity.ts';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-identity-'));
});

afterEach(() => rmSync(dir, { recursive: true }));

function config(...args: string[]): NodeConfig {
  const outcome = loadConfig(args, {});
  if (outcome.type !== 'config') throw new Error(outcome.output);
  return outcome.config;
}

function withStore<T>(name: string, use: (store: Store) => T): T {
  const store = Store.open(join(dir, name));
  try {
    return use(store);
  } finally {
    store.close();
  }
}

const INITIAL = '1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3';

/** The members of the cluster that the node founds with this configuration. Null: it founds none. */
function founds(store: Store, config: NodeConfig): readonly number[] | null {
  const identity = establishIdentity(store, config);
  const isRemembered = store.log.identity() !== null;
  const members = foundingMembers(identity, config, { isRemembered, advertise: '127.0.0.1:9' });
  return members && [...members.keys()];
}

describe('a node with an empty data directory', () => {
  test('founds a cluster, alone or with the members of initial_cluster', () => {
    withStore('a', (store) => {
      expect(founds(store, config('--id', '7'))).toEqual([7]);
      expect(founds(store, config('--initial_cluster', INITIAL))).toEqual([1, 2, 3]);
    });
  });

  test('gets a new instance id', () => {
    withStore('a', (store) => {
      const [one, two] = [config(), config()].map((each) => establishIdentity(store, each).instance);
      expect(one).not.toBe(two);
    });
  });

  test.each([['--standby'], ['--join=127.0.0.1:21001']])(
    'with %s waits to be added, also after a restart without the flag',
    (flag) => {
      withStore('a', (store) => {
        expect(founds(store, config(flag))).toBeNull();
        expect(founds(store, config())).toBeNull();
        expect(founds(store, config('--initial_cluster', INITIAL))).toBeNull();
      });
    },
  );

  test('that has agreed to found a cluster continues with it, whatever the flags say', () => {
    const nodes = new Map(
      [1, 2].map((id) => [nodeId(id), { addr: `127.0.0.1:${id}`, instance: `disk-${id}` }]),
    );
    const proposal = { cluster: 'new', membership: { configs: [[nodeId(1), nodeId(2)]], nodes } };
    const identity = { node: nodeId(1), instance: 'disk-1', cluster: null, proposal };
    withStore('a', (store) => store.log.saveIdentity(identity));
    withStore('a', (store) => {
      expect(establishIdentity(store, config('--standby'))).toEqual(identity);
      expect(founds(store, config())).toEqual([1, 2]);
    });
  });
});

describe('a node with data', () => {
  const identity = { node: nodeId(1), instance: 'disk-1', cluster: 'its own' };

  test('keeps its cluster, whatever the flags say', () => {
    withStore('a', (store) => {
      store.log.saveIdentity(identity);
      expect(establishIdentity(store, config('--initial_cluster', INITIAL))).toEqual(identity);
      expect(founds(store, config('--initial_cluster', INITIAL))).toBeNull();
    });
  });

  test('warns about flags that have no effect', () => {
    const members = (...addresses: string[]) => ({
      configs: [],
      nodes: new Map(addresses.map((addr, i) => [nodeId(i + 1), { addr }])),
    });
    const same = members('127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3');
    const { start } = config('--initial_cluster', INITIAL);
    expect(describeIgnoredStart(start, same)).toBeNull();
    expect(describeIgnoredStart(start, members('127.0.0.1:1'))).toMatch(
      /initial_cluster has no effect.* the members 1=127.0.0.1:1; if .* run metadctl member move$/,
    );
    expect(describeIgnoredStart(config('--join', 'x:1').start, same)).toMatch(/join has no effect/);
    expect(describeIgnoredStart(config().start, same)).toBeNull();
  });

  test('refuses another id, and the error names the right one', () => {
    withStore('a', (store) => {
      store.log.saveIdentity(identity);
      expect(() => establishIdentity(store, config('--id', '2'))).toThrow(IdentityError);
      expect(() => establishIdentity(store, config('--id', '2'))).toThrow('--id 1');
    });
  });
});

describe('a peer', () => {
  const at = (index: number): LogId => ({ term: term(1), leader: nodeId(1), index: logIndex(index) });
  const self = { node: nodeId(1), instance: 'one', cluster: 'c' };
  const members = {
    configs: [[nodeId(1), nodeId(2)]],
    nodes: new Map([[nodeId(2), { addr: 'x:2', instance: 'two' }]]),
  };
  const stored = { logId: at(5), membership: members };
  const known = { membership: stored, committedMembership: stored };
  const levels = { known: 10, allowed: 10 };
  const peer = { node: nodeId(2), instance: 'two', run: 'r', cluster: 'c', membership: at(5), levels };
  const unknownNode = { ...peer, node: nodeId(9) };

  test.each([
    ['a member', peer, 'admitted'],
    [
      'a member that does not know its cluster yet',
      { ...peer, cluster: null, membership: ZERO_LOG_ID },
      'admitted',
    ],
    ['a member that this node does not know yet', { ...unknownNode, membership: at(6) }, 'admitted'],
    ['a node that was removed', unknownNode, 'is not a member of this cluster, or was removed'],
    ['a node that does not know that it was removed', { ...unknownNode, membership: at(2) }, 'not a member'],
    ['a member with another data directory', { ...peer, instance: 'wiped' }, 'a different data directory'],
    [
      'a member with an empty data directory',
      { ...peer, instance: 'wiped', membership: ZERO_LOG_ID },
      'a different data',
    ],
    [
      'a member with a new data directory and a later membership',
      { ...peer, instance: 'new', membership: at(6) },
      'admitted',
    ],
    ['a node of another cluster', { ...peer, cluster: 'd' }, 'another cluster'],
    [
      'a node of another cluster with a later membership',
      { ...peer, instance: 'x', cluster: 'd', membership: at(99) },
      'another cluster',
    ],
    [
      'a standby that was not added',
      { ...unknownNode, cluster: null, membership: ZERO_LOG_ID },
      'is not a member of this cluster yet',
    ],
    [
      'a member of a release that is too old',
      { ...peer, levels: { known: 9, allowed: 9 } },
      'node 2 runs a release before 0.11.0: upgrade it to 0.11.0 first',
    ],
    ['a node with the same id', { ...peer, node: nodeId(1) }, 'two nodes have the id 1'],
  ])('%s', (_, who, verdict) => {
    const admission = admitPeer(self, who, known);
    if (verdict === 'admitted') expect(admission).toEqual({ type: 'admitted' });
    else expect(admission).toMatchObject({ type: 'refused', reason: expect.stringContaining(verdict) });
  });

  test.each([
    ['that was removed gets the membership without it', unknownNode, at(5)],
    ['with another data directory gets it too', { ...peer, instance: 'wiped' }, at(5)],
    ['of another cluster gets none', { ...unknownNode, cluster: 'd' }, null],
    ['that was never added gets none', { ...unknownNode, cluster: null, membership: ZERO_LOG_ID }, null],
  ])('%s', (_, who, without) => {
    expect(admitPeer(self, who, known)).toMatchObject({ type: 'refused', without });
  });

  test('does not get the membership without it before that is committed', () => {
    const other = { ...peer, instance: 'wiped' };
    const without = { logId: at(6), membership: { configs: [[nodeId(1)]], nodes: new Map() } };
    const wiped = {
      logId: at(5),
      membership: { ...members, nodes: new Map([[nodeId(2), { addr: 'x:2' }]]) },
    };
    const later = { logId: at(7), membership: members };
    expect(admitPeer(self, other, { membership: without, committedMembership: wiped }).type).toBe('admitted');
    expect(admitPeer(self, other, { membership: later, committedMembership: wiped })).toMatchObject({
      type: 'refused',
      without: null,
    });
  });

  test('that is being removed is admitted until the removal is committed', () => {
    const without = { logId: at(6), membership: { configs: [[nodeId(1)]], nodes: new Map() } };
    const admitted = (committedMembership: typeof stored) =>
      admitPeer(self, peer, { membership: without, committedMembership }).type;
    expect(admitted(stored)).toBe('admitted');
    expect(admitted(without)).toBe('refused');
  });

  test('that is a member of a cluster is admitted by a standby', () => {
    const nothing = { logId: ZERO_LOG_ID, membership: EMPTY_MEMBERSHIP };
    const standby = { ...self, cluster: null };
    expect(admitPeer(standby, peer, { membership: nothing, committedMembership: nothing })).toEqual({
      type: 'admitted',
    });
  });
});

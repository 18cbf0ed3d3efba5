import { logIndex, type NodeId, nodeId, type RaftPlace, type StoredMembership, term } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { PeerList, reachesQuorum } from '../../../src/node/consensus/members.ts';
import type { PeerIdentity } from '../../../src/peers/handshake/peer-identity.ts';

function stored(index: number, addresses: readonly string[]): StoredMembership {
  const nodes = new Map(addresses.map((addr, i): [NodeId, { addr: string }] => [nodeId(i + 1), { addr }]));
  return {
    logId: { term: term(1), leader: nodeId(1), index: logIndex(index) },
    membership: { configs: [[...nodes.keys()]], nodes },
  };
}

test('contains the host names of the members, and reports changes', () => {
  const list = new PeerList({ setPeers: () => undefined });
  const position = (one: StoredMembership): RaftPlace => ({
    role: 'follower',
    term: term(1),
    leader: null,
    membership: one,
    committedMembership: one,
  });
  const first = position(stored(1, ['Metad-1.Example.:21001', '10.0.0.2:21001']));
  expect([list.follow(first), list.follow(first)]).toEqual([true, false]);
  expect([...list.hosts]).toEqual(['metad-1.example', '10.0.0.2']);
  expect(list.follow(position(stored(2, ['metad-3:21001'])))).toBe(true);
  expect([...list.hosts]).toEqual(['metad-3']);
});

test.for([
  [3, [], false],
  [3, [2], true],
  [4, [2], false],
  [5, [2, 6], false],
  [5, [2, 5], true],
] as const)('node 1 of %i voters with links to %j reaches a quorum: %s', ([voters, linked, expected]) => {
  const status = { id: nodeId(1), membership: stored(1, Array(voters).fill('a:1')) };
  const linkedPeer = (node: NodeId) => (linked.some((id) => id === node) ? ({} as PeerIdentity) : null);
  expect(reachesQuorum(status, { linkedPeer })).toBe(expected);
});

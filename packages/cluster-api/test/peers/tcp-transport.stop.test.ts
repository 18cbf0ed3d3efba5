import { nodeId, ZERO_LOG_ID } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { ClusterToken } from '../../src/peers/handshake/cluster-token.ts';
import { createTcpTransport } from '../../src/peers/tcp-transport.ts';
import { heartbeat, TestPeer, until } from '../support/peer-harness.ts';

// This test must be the first in its file, and the file runs in its own process. So everything that is open belongs
// to the test.
test('stopping sends the queues, closes every connection, and leaves no timer', async () => {
  const before = openResources();
  const one = await TestPeer.start({ node: 1 });
  const two = await TestPeer.start({ node: 2 });
  one.know(two);
  two.know(one);
  await one.linked(2, 'dialled');
  await two.linked(1, 'dialled');
  const call = one.transport.call(nodeId(2), { type: 'removeLearner', node: nodeId(9) }, 3_600_000);
  one.knowRecords({ 2: { addr: two.addr }, 3: { addr: '127.0.0.1:1' } });
  one.transport.send([heartbeat(1, 2)]);
  await one.stop();
  await call;
  await until(() => expect(two.received).toEqual([heartbeat(1, 2)]));
  await two.stop();
  // Closed handles disappear at the end of the event loop's turn.
  while (openResources().some((name) => name.startsWith('TCP'))) await new Promise(setImmediate);
  expect(withoutThoseOf(before)).toEqual([]);
});

test('after a stop nothing is dialled, sent or accepted', async () => {
  const one = await TestPeer.start({ node: 1 });
  const two = await TestPeer.start({ node: 2 });
  await one.transport.stop();
  one.know(two);
  one.transport.send([heartbeat(1, 2)]);
  const call = { type: 'transferLeader', to: null } as const;
  expect(await one.transport.call(nodeId(2), call, 1000)).toMatchObject({ error: { type: 'noLink' } });
  await one.transport.stop();
  expect(one.events).toEqual([]);
});

test('a transport that was never started can be stopped', async () => {
  const handlers = {
    identity: () => ({
      node: nodeId(1),
      instance: 'a',
      run: 'r',
      cluster: null,
      membership: ZERO_LOG_ID,
      levels: { known: 1, allowed: 1 },
    }),
    admit: () => ({ type: 'admitted' }) as const,
    receive: () => null,
    snapshot: () => undefined,
    call: () => expect.unreachable('nobody calls'),
    digests: () => undefined,
    clock: () => undefined,
    disk: () => undefined,
    notMember: () => undefined,
    unreachable: () => undefined,
  };
  const transport = createTcpTransport({ handlers, token: new ClusterToken([]) });
  transport.setPeers(new Map([[nodeId(2), { addr: '127.0.0.1:1' }]]), ZERO_LOG_ID);
  await transport.stop();
});

/** Returns what has been opened since `before`. A timer of the test runner may have ended meanwhile. */
function withoutThoseOf(before: readonly string[]): string[] {
  const left = [...before];
  return openResources().filter((name) => {
    const known = left.indexOf(name);
    if (known >= 0) left.splice(known, 1);
    return known < 0;
  });
}

/** Sockets, requests and timers that would keep the process alive. */
function openResources(): string[] {
  const kinds = /^(Timeout|TCP|GetAddrInfo)/;
  return process
    .getActiveResourcesInfo()
    .filter((name) => kinds.test(name))
    .sort();
}

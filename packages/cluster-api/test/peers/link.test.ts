import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { duplexPair } from 'node:stream';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { logIndex, type Message, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LINUX_ONLY } from '../../../../test/runner/skips.ts';
import { INVITED_LINK_PROOF } from '../../src/invited-learners/links/learner-handshake.ts';
import { DEFAULT_PEER_LIMITS } from '../../src/peers/limits.ts';
import { type LinkHandlers, PeerLink } from '../../src/peers/link.ts';
import { DONE, TestPeer, until } from '../support/peer-harness.ts';

const LONG_MS = 3_600_000;
const QUERY_OUTCOME = { type: 'silent', reason: 'it is not serving' } as const;
const ignore = (): void => undefined;

/** Both ends of one link. Each answers a question when `gate` resolves. */
function linkedEnds(gate: () => Promise<void>, sockets = duplexPair()) {
  const handlers: LinkHandlers = {
    receive: () => null,
    call: async () => DONE,
    status: () => gate().then(() => 'well'),
    memberCalls: {
      peerQuery: () => gate().then(() => QUERY_OUTCOME),
      token: () => gate().then(() => ({ type: 'ok', value: 'a.b.c' })),
    },
    snapshot: ignore,
    digests: ignore,
    clock: ignore,
    disk: ignore,
  };
  const levels = { known: MAX_FEATURE_LEVEL, allowed: MAX_FEATURE_LEVEL };
  const open = (at: 0 | 1) => {
    const link = new PeerLink({
      socket: sockets[at],
      direction: at === 0 ? 'dialled' : 'accepted',
      self: nodeId(1 + at),
      peer: { node: nodeId(2 - at), instance: '', run: '', cluster: '', membership: ZERO_LOG_ID, levels },
      proof: INVITED_LINK_PROOF,
      limits: DEFAULT_PEER_LIMITS,
      handlers,
      onEvent: ignore,
      onClosed: ignore,
    });
    link.start(Buffer.alloc(0));
    onTestFinished(() => link.destroy('the test has ended'));
    return link;
  };
  return { dialled: open(0), accepted: open(1), socket: sockets[0], handlers };
}

test.for([
  ['dialled', 'peer query'],
  ['accepted', 'peer query'],
  ['dialled', 'status'],
  ['accepted', 'status'],
] as const)('a retired link stays open while its %s end waits for a %s', async ([end, kind]) => {
  const [asked, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const ends = linkedEnds(() => {
    asked.resolve();
    return gate.promise;
  });
  const answer =
    kind === 'peer query' ? ends[end].callMember('peerQuery', '{}', LONG_MS) : ends[end].askStatus(LONG_MS);
  await asked.promise;
  ends.dialled.retire();
  expect(ends.socket.writable).toBe(true);
  gate.resolve();
  expect(await answer).toEqual(kind === 'peer query' ? QUERY_OUTCOME : 'well');
  ends.accepted.tick();
  await until(() => expect(ends.socket.writable).toBe(false));
});

test('a handover does not wait behind bulk data', async () => {
  const { dialled, handlers } = linkedEnds(async () => undefined);
  const call = vi.spyOn(handlers, 'call');
  await Promise.all([
    dialled.call({ type: 'propose', command: new Uint8Array(1_000_000) }, LONG_MS),
    dialled.call({ type: 'awaitApplied', index: logIndex(7) }, LONG_MS),
  ]);
  expect(call.mock.calls.map(([{ type }]) => type)).toEqual(['awaitApplied', 'propose']);
});

test('a peer gets no read index while its round trip is longer than the lease of a barrier', async () => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const { dialled, accepted, handlers } = linkedEnds(async () => undefined);
  const receive = vi.spyOn(handlers, 'receive');
  const envelope = { from: nodeId(1), to: nodeId(2), term: term(1) };
  const messages: Message[] = [
    { type: 'readIndexRequest', ...envelope, reads: [1] },
    { type: 'heartbeatResponse', ...envelope, round: 1 },
  ];
  const passedAfter = async (roundTripMs: number) => {
    await accepted.askStatus(LONG_MS);
    // The pipe delivers at once, so the clock advances while the peer responds.
    const report = () => void clock.mockReturnValue(performance.now() + roundTripMs);
    Object.assign(handlers, { speed: { report, pong: ignore, backlog: ignore } });
    accepted.ping();
    await accepted.askStatus(LONG_MS);
    dialled.sendMessages(messages);
    await dialled.askStatus(LONG_MS);
    return receive.mock.lastCall?.[0];
  };
  expect(await passedAfter(6000)).toEqual(messages.slice(1));
  expect(await passedAfter(4000)).toEqual(messages);
});

test('token calls beyond the limit of a link fail at once, and leave room for peer queries', async () => {
  const gate = Promise.withResolvers<void>();
  const { dialled } = linkedEnds(() => gate.promise);
  const request = { client: '10.0.0.5', tenure: '', audience: 'vault', algorithm: 'ES256' } as const;
  const call = () => dialled.callMember('token', request, LONG_MS);
  const admitted = Array.from({ length: DEFAULT_PEER_LIMITS.maxCallsPerLink }, call);
  expect(await call()).toMatchObject({ problem: { reason: 'unavailable' } });
  const query = dialled.callMember('peerQuery', '{}', LONG_MS);
  gate.resolve();
  expect(await query).toEqual(QUERY_OUTCOME);
  expect(new Set((await Promise.all(admitted)).map(({ type }) => type))).toEqual(new Set(['ok']));
});

test.for([null, 'a'.repeat(32)])(
  'a failed dial gives the reason of each address, case %#',
  LINUX_ONLY,
  async (token) => {
    const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
    const [peer, gone] = [await TestPeer.start({ node: 1, token }), await TestPeer.start({ node: 2 })];
    const { port } = gone;
    await gone.stop();
    const lookup = (_host: string, _options: object, found: (error: null, all: object) => void): void =>
      queueMicrotask(() => found(null, addresses));
    const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
    onTestFinished(() => spy.mockRestore());
    expect(await peer.transport.identify(`twice.test:${port}`, LONG_MS)).toEqual({
      type: 'failed',
      reason: expect.stringContaining(
        `ECONNREFUSED 127.0.0.1:${port}, connect ECONNREFUSED 127.0.0.2:${port}`,
      ),
    });
  },
);

test('a link is closed as soon as this machine no longer has its source address', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
  const { dialled } = linkedEnds(() => Promise.resolve(), [socket, accepted]);
  dialled.tick();
  expect(await dialled.askStatus(LONG_MS)).toBe('well');

  Object.defineProperty(socket, 'localAddress', { value: '203.0.113.77' });
  dialled.tick();
  await until(() => expect(socket.destroyed).toBe(true));
});

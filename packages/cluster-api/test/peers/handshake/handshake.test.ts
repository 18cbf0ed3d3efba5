import type { IncomingHttpHeaders } from 'node:http';
import { type LogId, logIndex, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { describe, expect, test } from 'vitest';
import { ASK, CHALLENGE, SignedRequest, TokenGate } from '../../../src/peers/handshake/cluster-token.ts';
import {
  checkAnswer,
  checkUpgrade,
  dialHeaders,
  printable,
  readRefusal,
  type UpgradeDecision,
} from '../../../src/peers/handshake/handshake.ts';
import { type PeerIdentity, readIdentity } from '../../../src/peers/handshake/peer-identity.ts';

function membershipAt(index: number, inTerm = 2): LogId {
  return { term: term(inTerm), leader: nodeId(1), index: logIndex(index) };
}

const DIALLER: PeerIdentity = {
  node: nodeId(1),
  instance: 'instance-1',
  run: 'run-1',
  cluster: 'cluster-1',
  membership: membershipAt(7),
  levels: { known: 3, allowed: 2 },
};
const SELF: PeerIdentity = {
  node: nodeId(2),
  instance: 'instance-2',
  run: 'run-2',
  cluster: 'cluster-1',
  membership: membershipAt(7),
  levels: { known: 3, allowed: 3 },
};
const TOKEN = 'a-token';

const LINK = {
  type: 'link',
  node: SELF.node,
  record: { addr: 'x:1', instance: SELF.instance },
  membership: membershipAt(7),
} as const;

/** Headers as node:http passes them on: names in lower case. */
function received(headers: Readonly<Record<string, string>>): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
}

function request(changes: IncomingHttpHeaders = {}): IncomingHttpHeaders {
  return { ...received(dialHeaders(DIALLER, LINK)), ...changes };
}

function decide(headers: IncomingHttpHeaders, gate: TokenGate | null = null): UpgradeDecision {
  return checkUpgrade({ headers, gate, self: SELF, admit: () => ({ type: 'admitted' }) });
}

test('a peer that expects this node is accepted with its identity', () => {
  expect(decide(request())).toMatchObject({ type: 'accepted', peer: DIALLER, protocol: 5 });
});

test('a node that has joined no cluster sends no cluster id', () => {
  expect(dialHeaders({ ...DIALLER, cluster: null }, { type: 'identify' })).not.toHaveProperty(
    'x-metad-cluster',
  );
  const headers = request();
  delete headers['x-metad-cluster'];
  expect(decide(headers)).toMatchObject({
    type: 'accepted',
    peer: { ...DIALLER, cluster: null },
    protocol: 5,
  });
});

describe('a refusal says what to do', () => {
  test.each<readonly [number, IncomingHttpHeaders, RegExp]>([
    [
      426,
      { upgrade: 'metad-peer/999' },
      /supports metad-peer\/5, but the peer offers metad-peer\/999: .*upgrade the older/,
    ],
    [426, { upgrade: 'websocket' }, /supports metad-peer\/5, but the peer offers websocket:/],
    [426, { upgrade: 'metad-peer/4, metad-peer/3' }, /up to metad-peer\/4 .*: upgrade it to 0\.11\.0 first/],
    [426, { upgrade: undefined }, /but the peer offers nothing:/],
    [400, { 'x-metad-node': undefined }, /x-metad-node/],
    [400, { 'x-metad-node': '0' }, /x-metad-node/],
    [400, { 'x-metad-node': '1e3' }, /x-metad-node/],
    [400, { 'x-metad-instance': 'two words' }, /x-metad-instance/],
    [400, { 'x-metad-cluster': '' }, /x-metad-node/],
    [400, { 'x-metad-run': undefined }, /x-metad-run/],
    [409, { 'x-metad-to': undefined }, /x-metad-to/],
    [409, { 'x-metad-to': '3' }, /this is node 2, not node 3: correct the address of node 3/],
    [
      409,
      { 'x-metad-to-instance': 'other' },
      /cluster replace 2\. .* member remove 2; .* metadctl member add 2 /,
    ],
    [
      409,
      { 'x-metad-to-instance': 'other', 'x-metad-to-membership': undefined },
      /metadctl member remove 2;/,
    ],
    [409, { 'x-metad-to-instance': 'other', 'x-metad-to-membership': 'x' }, /metadctl member remove 2;/],
    [409, { 'x-metad-node': '2' }, /two processes have the id 2/],
    [409, { 'x-metad-node': '2', 'x-metad-instance': 'instance-2' }, /two processes have the id 2/],
    [409, { 'x-metad-node': '2', 'x-metad-run': 'run-2' }, /connected to itself/],
  ])('%i %j', (status, changes, reason) => {
    expect(decide(request(changes))).toMatchObject({
      type: 'refused',
      status,
      reason: expect.stringMatching(reason),
    });
  });

  test('the reason of the node is sent as one line', () => {
    const decision = checkUpgrade({
      headers: request(),
      gate: null,
      self: SELF,
      admit: () => ({ type: 'refused', reason: 'another\r\ncluster', without: null }),
    });
    expect(decision).toEqual({ type: 'refused', status: 409, reason: 'another cluster', node: DIALLER.node });
  });

  test('a refusal contains the membership that lacks the peer, and is signed', () => {
    const gate = new TokenGate([TOKEN]);
    const signed = new SignedRequest(TOKEN, gate.challenge(), dialHeaders(DIALLER, LINK));
    const without = membershipAt(8);
    const decision = checkUpgrade({
      headers: received(signed.headers),
      gate,
      self: SELF,
      admit: () => ({ type: 'refused', reason: 'removed', without }),
    });
    if (decision.type !== 'refused') throw new Error(`not refused: ${decision.type}`);
    const headers = received(decision.headers ?? {});
    expect(readRefusal(headers).without).toEqual(without);
    expect(signed.isAnsweredBy(headers)).toBe(true);
    expect(signed.isAnsweredBy({ ...headers, 'x-metad-without': '9.1.99' })).toBe(false);
  });
});

describe('the token', () => {
  test('is checked first: without it a client learns nothing about the node', () => {
    const decision = checkUpgrade({
      headers: request({ 'x-metad-to': '3' }),
      gate: new TokenGate([TOKEN]),
      self: SELF,
      admit: () => expect.unreachable('nobody is admitted without the token'),
    });
    expect(decision).toMatchObject({
      type: 'refused',
      status: 401,
      reason: expect.stringMatching(/start both nodes with the same cluster_token/),
    });
    expect(JSON.stringify(decision)).not.toContain(TOKEN);
  });

  test('must be proved for a link and for an identity', () => {
    for (const purpose of [LINK, { type: 'identify' }] as const) {
      const gate = new TokenGate([TOKEN]);
      const asked = decide(received({ Upgrade: 'metad-peer/5', [CHALLENGE]: ASK }), gate);
      if (asked.type !== 'challenge') throw new Error(asked.type);
      const { headers } = new SignedRequest(TOKEN, asked.challenge, dialHeaders(DIALLER, purpose));
      expect(decide(received(headers), gate).type).toBe(purpose.type === 'link' ? 'accepted' : 'identify');
      expect(decide(received(headers), gate), 'once').toMatchObject({ type: 'refused', status: 401 });
    }
  });

  test("can't be used with a node that has none", () => {
    expect(decide(received({ Upgrade: 'metad-peer/5', [CHALLENGE]: ASK }))).toMatchObject({
      type: 'refused',
      status: 401,
      reason: expect.stringMatching(/has no cluster token: start both nodes with the same cluster_token/),
    });
  });
});

describe('a peer that expects another data directory is believed', () => {
  const since = (membership: LogId): IncomingHttpHeaders => {
    const { term, leader, index } = membership;
    const text = `${term}.${leader}.${index}`;
    return { 'x-metad-to-instance': 'replaced', 'x-metad-to-membership': text };
  };

  test('unless this node knows a later committed membership', () => {
    expect(decide(request(since(membershipAt(6)))).type).toBe('accepted');
    expect(decide(request(since(membershipAt(9, 1)))).type).toBe('accepted');
    expect(decide(request(since(membershipAt(7)))).type).toBe('refused');
    expect(decide(request(since(membershipAt(8)))).type).toBe('refused');
  });

  test('by a node that knows no membership', () => {
    const decision = checkUpgrade({
      headers: request(since(ZERO_LOG_ID)),
      gate: null,
      self: { ...SELF, membership: ZERO_LOG_ID },
      admit: () => ({ type: 'admitted' }),
    });
    expect(decision.type).toBe('refused');
  });
});

test('a node with another data directory is accepted if it knows a later membership', () => {
  const record = { addr: 'x:1', instance: 'replaced' };
  const checked = (membership: LogId) => checkAnswer(SELF, { node: SELF.node, record, membership });
  expect(checked(membershipAt(6))).toBeNull();
  expect(checked(membershipAt(7))).toMatch(/metadctl member remove 2;/);
  expect(checked(membershipAt(8))).toMatch(/metadctl member remove 2;/);
});

test('an identity without a membership has the lowest log id', () => {
  const headers = request();
  delete headers['x-metad-membership'];
  expect(readIdentity(headers)).toEqual({ ...DIALLER, membership: ZERO_LOG_ID });
  expect(readIdentity({ ...headers, 'x-metad-membership': '1.1.-1' })?.membership).toEqual(ZERO_LOG_ID);
});

test("each end sends what it remembers of the other's disk", () => {
  const mark = { term: term(3), matched: logIndex(7), committed: logIndex(5) };
  const remembers = { instance: SELF.instance, mark };
  const headers = received(dialHeaders({ ...DIALLER, remembers }, LINK));
  expect(decide(headers)).toMatchObject({ type: 'accepted', peer: { ...DIALLER, remembers } });
  for (const text of ['instance-2', 'instance-2 3.7', 'instance-2 3.7.-5', 'two words 3.7.5']) {
    expect(readIdentity({ ...headers, 'x-metad-remembers': text }), text).toEqual(DIALLER);
  }
});

test.for(['x-metad-known-level', 'x-metad-allowed-level'])('an identity needs a valid %s', (name) => {
  for (const level of [undefined, '0', '-1', '1e2', '99999'])
    expect(readIdentity({ ...request(), [name]: level }), level).toBeNull();
});

describe('the choice of the peer protocol', () => {
  const between = (offered: readonly [number, number], spoken: readonly [number, number]) => {
    const [own, theirs] = [spoken, offered].map(([oldest, newest]) => ({ oldest, newest }));
    const headers = dialHeaders(
      DIALLER,
      { type: 'link', node: SELF.node, record, membership: ZERO_LOG_ID },
      theirs,
    );
    const lower = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]);
    const admit = () => ({ type: 'admitted' }) as const;
    return checkUpgrade({
      headers: Object.fromEntries(lower),
      gate: null,
      self: SELF,
      admit,
      protocols: own ?? expect.unreachable(),
    });
  };
  const record = { addr: 'x:1' };

  test.each([
    [[2, 5], [5, 5], 5],
    [[2, 2], [2, 2], 2],
    [[2, 3], [2, 2], 2],
    [[2, 2], [2, 3], 2],
    [[2, 4], [3, 5], 4],
    [[3, 3], [1, 9], 3],
  ] as const)('%j, a node that speaks %j takes %i', (offered, spoken, protocol) => {
    expect(between(offered, spoken)).toMatchObject({ type: 'accepted', protocol });
  });

  test('without a common version the error names both ranges', () => {
    const reason = expect.stringContaining(
      'this node supports metad-peer/5, metad-peer/4, but the peer offers metad-peer/7, metad-peer/6: ',
    );
    expect(between([6, 7], [4, 5])).toMatchObject({ type: 'refused', status: 426, reason });
  });
});

test('the dialling node checks the identity of the node that answers', () => {
  const record = { addr: 'x:1', instance: SELF.instance };
  const expected = { node: SELF.node, record, membership: membershipAt(7) };
  expect(checkAnswer(SELF, expected)).toBeNull();
  expect(checkAnswer({ ...SELF, node: nodeId(3) }, expected)).toMatch(/this is node 3, not node 2/);
  expect(checkAnswer({ ...SELF, instance: 'wiped' }, expected)).toMatch(/metadctl member remove 2;/);
  expect(checkAnswer({ ...SELF, instance: 'any' }, { ...expected, record: { addr: 'x:1' } })).toBeNull();
});

test('an incomplete identity is rejected', () => {
  expect(readIdentity({})).toBeNull();
  expect(readIdentity({ 'x-metad-node': '99999999999999999999', 'x-metad-instance': 'a' })).toBeNull();
});

test('text from another process is shortened to one printable line', () => {
  expect(printable(' two\r\n\u001b[31mlines\u2028 ')).toBe('two [31mlines');
  expect(printable('x'.repeat(10_000)).length).toBeLessThan(1100);
});

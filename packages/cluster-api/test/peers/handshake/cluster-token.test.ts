import { Duplex } from 'node:stream';
import { nodeId } from '@metad/raft-core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TlsConfig, TlsMode } from '../../../src/config/tls.ts';
import { ClusterCredentials } from '../../../src/peers/handshake/cluster-credentials.ts';
import { ClusterToken, SignedRequest, TokenGate } from '../../../src/peers/handshake/cluster-token.ts';
import { acceptedProof } from '../../../src/peers/handshake/link-proof.ts';

const TOKEN = 'a-token';
const HEADERS = { Upgrade: 'metad-peer/5', 'x-metad-node': '1', 'x-metad-instance': 'i', 'x-metad-to': '2' };
const ANSWER = { 'x-metad-node': '2', 'x-metad-instance': 'j' };

function signed(gate: TokenGate, token = TOKEN, headers: Record<string, string> = HEADERS): SignedRequest {
  return new SignedRequest(token, gate.challenge(), headers);
}

test('both ends prove the token, and neither sends it', () => {
  const gate = new TokenGate([TOKEN]);
  const request = signed(gate);
  const answer = gate.open(request.headers)?.(ANSWER);
  expect(answer).toMatchObject(ANSWER);
  expect(request.isAnsweredBy(answer ?? {})).toBe(true);
  expect(JSON.stringify([request.headers, answer])).not.toContain(TOKEN);
});

test('another token is not accepted and proves nothing', () => {
  const gate = new TokenGate([TOKEN]);
  expect(gate.open(signed(gate, 'another').headers)).toBeNull();
  const other = new TokenGate(['another']);
  const request = signed(other);
  expect(other.open(request.headers)).toBeNull();
  const forged = new SignedRequest('another', other.challenge(), HEADERS);
  expect(request.isAnsweredBy(other.open(forged.headers)?.(ANSWER) ?? {})).toBe(false);
});

test("a recorded request can't be used again, nor with another gate", () => {
  const gate = new TokenGate([TOKEN]);
  const { headers } = signed(gate);
  expect(gate.open(headers)).not.toBeNull();
  expect(gate.open(headers)).toBeNull();
  expect(new TokenGate([TOKEN]).open(signed(gate).headers)).toBeNull();
});

test('while a token is changed, both are accepted, and each is answered with the same one', () => {
  const token = new ClusterToken(['old']);
  const request = new SignedRequest('old', token.gate?.challenge() ?? '', HEADERS);
  token.set(['new', 'old']);
  for (const asked of [request, new SignedRequest('new', token.gate?.challenge() ?? '', HEADERS)])
    expect(asked.isAnsweredBy(token.gate?.open(asked.headers)?.(ANSWER) ?? {})).toBe(true);
  token.set(['new']);
  const late = new SignedRequest('old', token.gate?.challenge() ?? '', HEADERS);
  expect(token.gate?.open(late.headers)).toBeNull();
});

test('a challenge is valid for ten seconds', () => {
  let now = 0;
  const gate = new TokenGate([TOKEN], () => now);
  const [inTime, late] = [signed(gate), signed(gate)];
  now = 10_000;
  expect(gate.open(inTime.headers)).not.toBeNull();
  now = 10_001;
  expect(gate.open(late.headers)).toBeNull();
  expect(gate.open(inTime.headers), 'a removed challenge is still invalid').toBeNull();
});

test('an answer is valid only for its own request, and a request is not valid as an answer', () => {
  const gate = new TokenGate([TOKEN]);
  const [one, other] = [signed(gate), signed(gate)];
  const answer = gate.open(one.headers)?.(ANSWER) ?? {};
  expect(other.isAnsweredBy(answer)).toBe(false);
  expect(one.isAnsweredBy(one.headers)).toBe(false);
  expect(one.isAnsweredBy({})).toBe(false);
});

test('any changed, added or missing header breaks the signature', async () => {
  const names = fc.constantFrom(
    'Upgrade',
    'x-metad-node',
    'x-metad-instance',
    'x-metad-to',
    'x-metad-cluster',
  );
  const values = fc.option(fc.stringMatching(/^[a-z0-9]{0,4}$/), { nil: undefined });
  await fc.assert(
    fc.property(names, values, (name, value) => {
      const gate = new TokenGate([TOKEN]);
      const request = signed(gate);
      const changed: Record<string, string> = { ...request.headers };
      if (value === undefined) delete changed[name];
      else changed[name] = value;
      const isSame = changed[name] === request.headers[name];
      expect(gate.open(changed) !== null).toBe(isSame);
      const answer: Record<string, string> = gate.open(signed(gate).headers)?.(ANSWER) ?? {};
      const own = signed(gate);
      const sign = gate.open(own.headers);
      const said = sign?.(ANSWER) ?? {};
      expect(own.isAnsweredBy({ ...said, [name]: 'changed' })).toBe(false);
      expect(own.isAnsweredBy(answer)).toBe(false);
    }),
  );
});

test('invalid headers are rejected', async () => {
  const gate = new TokenGate([TOKEN]);
  const { headers } = signed(gate);
  const text = fc.string({ maxLength: 200 });
  await fc.assert(
    fc.property(text, text, (challenge, proof) => {
      expect(gate.open({ ...headers, 'x-metad-challenge': challenge })).toBeNull();
      expect(gate.open({ ...headers, 'x-metad-proof': proof })).toBeNull();
      // Signed with the right token, but the challenge is invented.
      expect(gate.open(new SignedRequest(TOKEN, challenge, HEADERS).headers)).toBeNull();
    }),
  );
  expect(gate.open(headers)).not.toBeNull();
});

test.for([
  ['off', ['sharedKey', 'plain'], true],
  ['links', ['sharedKey'], false],
] as const)('after a start with TLS %s, a new token opens links %s', ([mode, ways, acceptsPlain]) => {
  const tls = (cluster: TlsMode): TlsConfig => {
    const off = { mode: 'off', certificate: null } as const;
    return { ca: null, ports: { metadata: off, manage: off, cluster: { mode: cluster, certificate: null } } };
  };
  const credentials = new ClusterCredentials({
    clusterTokens: mode === 'off' ? [] : ['old'],
    tls: tls(mode),
  });
  credentials.set({ clusterTokens: [TOKEN], tls: tls('links') });
  expect(credentials.waysToConnect(nodeId(2)).map((way) => way?.type ?? 'plain')).toEqual(ways);
  expect(credentials.checkLink(acceptedProof(new Duplex(), TOKEN), nodeId(2)) === null).toBe(acceptsPlain);
});

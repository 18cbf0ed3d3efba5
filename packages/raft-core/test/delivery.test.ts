import { deserialize, serialize } from 'node:v8';
import { expect, test } from 'vitest';
import {
  DEFAULT_RAFT_LIMITS,
  INITIAL_HARD_STATE,
  type LogId,
  logIndex,
  type Message,
  nodeId,
  type Payload,
  Raft,
  term,
  ZERO_LOG_ID,
} from '../src/index.ts';

const [LEADER, FOLLOWER] = [nodeId(1), nodeId(2)];
const ENVELOPE = { from: LEADER, to: FOLLOWER, term: term(1), round: 0 };
const membership = { configs: [[LEADER]], nodes: new Map([[LEADER, { addr: 'one' }]]) };
const at = (index: number): LogId => ({ term: term(1), leader: LEADER, index: logIndex(index) });
const SNAPSHOT: Message = {
  ...ENVELOPE,
  type: 'installSnapshot',
  snapshot: { last: at(9), membership, membershipLogId: at(1) },
};

function append(payload: Payload): Message {
  const entries = [{ ...at(1), payload }];
  return { ...ENVELOPE, type: 'appendEntries', previous: ZERO_LOG_ID, entries, committed: logIndex(0) };
}

function emptyNode(): Raft {
  const zero = { compacted: ZERO_LOG_ID, lastLog: ZERO_LOG_ID, applied: ZERO_LOG_ID };
  return new Raft(
    { ...DEFAULT_RAFT_LIMITS, id: FOLLOWER, random: () => 0.5 },
    { ...zero, hardState: INITIAL_HARD_STATE, memberships: [] },
    { entries: () => [], logId: () => undefined },
  );
}

test.for([
  [undefined, 'needs the last entry of the received data'],
  [at(5), 'ends at entry 5, but its message describes entry 9'],
  [at(12), 'ends at entry 12, but its message describes entry 9'],
] as const)('a snapshot whose data ends at %j is neither installed nor acknowledged', ([received, error]) => {
  const raft = emptyNode();
  expect(() => raft.step(SNAPSHOT, received)).toThrow(error);
  expect(raft.hasReady()).toBe(false);
});

test.for([
  ['a command', append({ type: 'command', data: Uint8Array.of(1) })],
  ['a membership', append({ type: 'membership', membership })],
  ['a snapshot', SNAPSHOT],
] as const)('%s is refused after JSON, and accepted after the encoding of node:v8', ([, message]) => {
  const raft = emptyNode();
  expect(() => raft.step(JSON.parse(JSON.stringify(message)), at(9))).toThrow('as happens in JSON');
  raft.step(deserialize(serialize(message)), at(9));
  expect(raft.ready().messages).toMatchObject([{ result: { type: 'accepted' } }]);
});

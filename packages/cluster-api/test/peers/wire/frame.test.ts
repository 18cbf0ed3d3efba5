import { createHash } from 'node:crypto';
import { version, type WriteResult } from '@metad/kv-store';
import { WireError } from '@metad/kv-store/internal';
import { SIGNING_ALGORITHMS } from '@metad/kv-store/internal/vm';
import { type LogId, logIndex, type Membership, type Message, nodeId, term } from '@metad/raft-core';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CallError } from '../../../src/peers/wire/call.ts';
import {
  decodeFrame,
  encodeFrame,
  encodeFrameParts,
  FRAME_HEADER_BYTES,
  type PeerFrame,
} from '../../../src/peers/wire/frame.ts';
import { PEER_PROTOCOL_VERSION } from '../../../src/peers/wire/protocol.ts';
import type { SnapshotFrame } from '../../../src/peers/wire/snapshot-frame.ts';
import {
  callOutcomes,
  calls,
  comparisonFrames,
  digestMarks,
  messages,
  snapshotFrames,
} from '../../support/peer-arbitraries.ts';

const signingRequests = fc.record({
  client: fc.string(),
  tenure: fc.string(),
  audience: fc.string(),
  algorithm: fc.constantFrom(...SIGNING_ALGORITHMS),
});
const tokenOutcomes = fc.oneof(
  fc.record({ type: fc.constant('ok' as const), value: fc.string() }),
  fc.record({
    type: fc.constant('problem' as const),
    problem: fc.record({ reason: fc.constantFrom('forbidden', 'unavailable'), message: fc.string() }),
  }),
);

const frames: fc.Arbitrary<PeerFrame> = fc.oneof(
  fc.record({ type: fc.constant('messages' as const), messages: fc.array(messages, { maxLength: 5 }) }),
  fc.record({ type: fc.constant('call' as const), id: fc.maxSafeNat(), call: calls }),
  fc.record({ type: fc.constant('answer' as const), id: fc.maxSafeNat(), outcome: callOutcomes }),
  fc.record({ type: fc.constant('tokenCall' as const), id: fc.maxSafeNat(), request: signingRequests }),
  fc.record({ type: fc.constant('tokenAnswer' as const), id: fc.maxSafeNat(), outcome: tokenOutcomes }),
  fc.record({ type: fc.constant('snapshot' as const), frame: snapshotFrames }),
  fc.record({ type: fc.constant('digests' as const), marks: fc.array(digestMarks, { maxLength: 3 }) }),
  fc.record({ type: fc.constant('comparison' as const), frame: comparisonFrames }),
  fc.record({ type: fc.constant('disk' as const), writableBytes: fc.maxSafeNat() }),
  fc.record({ type: fc.constant('ping' as const), sentAt: fc.maxSafeNat() }),
  fc.record({ type: fc.constant('pong' as const), sentAt: fc.maxSafeNat(), time: fc.maxSafeNat() }),
);

function bodyOf(frame: PeerFrame): Buffer {
  return encodeFrame(frame).subarray(FRAME_HEADER_BYTES);
}

test('a frame in parts has the same bytes, and a long chunk is not copied', async () => {
  await fc.assert(
    fc.property(frames, (frame) => {
      expect(Buffer.concat(encodeFrameParts(frame))).toEqual(encodeFrame(frame));
    }),
  );
  for (const length of [0, 1, 255, 256, 4096, 4097, 65_535, 65_536, 262_144]) {
    const bytes = Buffer.alloc(length, length);
    const frame: PeerFrame = { type: 'snapshot', frame: { type: 'chunk', id: 3, offset: 2 ** 33, bytes } };
    const parts = encodeFrameParts(frame);
    expect(Buffer.concat(parts).equals(encodeFrame(frame))).toBe(true);
    if (length > 65_535) expect(parts[1]).toBe(bytes);
    const fragment: PeerFrame = { type: 'fragment', isBacklogged: true, bytes };
    expect(Buffer.concat(encodeFrameParts(fragment)).equals(encodeFrame(fragment))).toBe(true);
    expect(encodeFrameParts(fragment).includes(bytes)).toBe(length > 4096);
  }
});

/** Fails unless `bytes` can be decoded or cause a WireError. */
function decodeOrRefuse(bytes: Uint8Array): void {
  try {
    decodeFrame(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(WireError);
  }
}

test('decoding returns every encoded frame unchanged, after its length', async () => {
  await fc.assert(
    fc.property(frames, (frame) => {
      const bytes = encodeFrame(frame);
      expect(bytes.readUInt32BE(0)).toBe(bytes.length - FRAME_HEADER_BYTES);
      expect(decodeFrame(bytes.subarray(FRAME_HEADER_BYTES))).toEqual(frame);
    }),
    { numRuns: 500 },
  );
});

test('a frame that waits to be sent keeps its bytes while others are encoded', async () => {
  await fc.assert(
    fc.property(fc.array(frames, { minLength: 2, maxLength: 8 }), (list) => {
      const waiting = list.map(bodyOf);
      expect(waiting.map(decodeFrame)).toEqual(list);
    }),
  );
});

test('random bytes always cause a WireError', async () => {
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), decodeOrRefuse), { numRuns: 5000 });
});

test('a frame with damaged bytes is decoded or causes a WireError, and nothing else', async () => {
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(frames, damage, (frame, changes) => {
      const bytes = Buffer.from(bodyOf(frame));
      for (const [at, value] of changes) bytes[at % bytes.length] = value;
      decodeOrRefuse(bytes);
    }),
    { numRuns: 3000 },
  );
});

test('a frame with a missing or an additional byte is rejected', async () => {
  await fc.assert(
    fc.property(frames, fc.nat(), (frame, at) => {
      const bytes = bodyOf(frame);
      expect(() => decodeFrame(bytes.subarray(0, at % bytes.length))).toThrow(WireError);
      expect(() => decodeFrame(Buffer.concat([bytes, Buffer.of(0)]))).toThrow(WireError);
    }),
  );
});

test('deep nesting is rejected before it is read', () => {
  expect(() => decodeFrame(Buffer.alloc(1_000_000, 0x91))).toThrow(WireError);
});

test('the wire format changes only together with its version', () => {
  const hash = createHash('sha256');
  for (const frame of SAMPLES) hash.update(encodeFrame(frame));
  // Nodes with the same version must understand each other. If this hash changes, raise PEER_PROTOCOL_VERSION.
  expect({ [PEER_PROTOCOL_VERSION]: hash.digest('hex') }).toEqual({
    5: 'fad20c084a39c2fbf47d4a9189d1c041a5db6d17b650310f0d9968392c766606',
  });
});

test.for<[PeerFrame, string]>([
  [{ type: 'fragment', isBacklogged: true, bytes: new Uint8Array([7]) }, '930fc3c40107'],
  [{ type: 'fragmentReceived' }, '9110'],
  [{ type: 'cancel', id: 3 }, '921103'],
  [
    { type: 'call', id: 3, call: { type: 'transferLeader', to: null, basedOn: { term: 1, index: 2 } } },
    '93010394a762617365644f6e010292ae7472616e736665724c6561646572c0',
  ],
  [
    { type: 'snapshot', frame: { type: 'compressedChunk', id: 1, offset: 2, bytes: Uint8Array.of(7) } },
    '920494060102c40107',
  ],
  [
    {
      type: 'pong',
      sentAt: 1,
      time: 2,
      speed: {
        delays: { disk: 3, network: 4, process: 5 },
        isSlow: true,
        canLead: false,
        priority: 6,
        isRateLimited: true,
        condition: {
          hasFullDisk: true,
          hasBrokenDisk: false,
          isDamaged: true,
          isLocked: false,
          missed: [nodeId(7)],
          faultTolerance: null,
        },
      },
    },
    '9406010298030405c3c206c396c3c2c3c29107c0',
  ],
])('the frames that are not among the samples keep their bytes, case %#', ([frame, hex]) => {
  expect(encodeFrame(frame).subarray(4).toString('hex')).toBe(hex);
  expect(decodeFrame(Buffer.from(hex, 'hex'))).toEqual(frame);
});

test.each(['awaitApplied', 'awaitAppliedByAll'] as const)('the call %s keeps its bytes', (type) => {
  const frame: PeerFrame = { type: 'call', id: 1, call: { type, index: logIndex(7) } };
  const body = Buffer.from([0x93, 1, 1, 0x92, 0xa0 + type.length, ...Buffer.from(type), 7]);
  expect(encodeFrame(frame).subarray(FRAME_HEADER_BYTES)).toEqual(body);
  expect(decodeFrame(body)).toEqual(frame);
});

test("a read index has the bytes of release 0.11.0, and the leader's note follows them", () => {
  const response = { type: 'readIndexResponse', ...ENVELOPE, reads: [4], index: logIndex(9) } as const;
  const note = { applied: logIndex(8), required: logIndex(5) };
  const body = (message: Message) =>
    encodeFrame({ type: 'messages', messages: [message] }).subarray(FRAME_HEADER_BYTES);
  expect([...body(response).subarray(-3)]).toEqual([0x91, 4, 9]);
  expect([...body({ ...response, note }).subarray(-5)]).toEqual([0x91, 4, 9, 8, 5]);
  expect(decodeFrame(body({ ...response, note }))).toEqual({
    type: 'messages',
    messages: [{ ...response, note }],
  });
});

test('the frames for invited learners keep their bytes', () => {
  const proof = { key: 'k', invitationKey: 'i', label: 'l', level: 4 };
  const frames: PeerFrame[] = [
    { type: 'call', id: 1, call: { type: 'admitLearner', ...proof } },
    { type: 'answer', id: 1, outcome: { type: 'refused', error: { type: 'forbidden', message: 'm' } } },
    { type: 'statusCall', id: 2 },
    { type: 'statusAnswer', id: 2, text: 't' },
  ];
  const bodies = frames.map((frame) => encodeFrame(frame).subarray(FRAME_HEADER_BYTES));
  expect(bodies.map((body) => decodeFrame(body))).toEqual(frames);
  expect(bodies.map((body) => body.toString('hex'))).toMatchInlineSnapshot(`
    [
      "93010195ac61646d69744c6561726e6572a16ba169a16c04",
      "93020192a77265667573656492a9666f7262696464656ea16d",
      "920a02",
      "930b02a174",
    ]
  `);
});

test.for<[PeerFrame, string]>([
  [
    { type: 'tokenCall', id: 2, request: { client: 'c', tenure: 't', audience: 'a', algorithm: 'ES256' } },
    '93080294a163a174a161a54553323536',
  ],
  [{ type: 'tokenAnswer', id: 2, outcome: { type: 'ok', value: 't' } }, '93090292a67369676e6564a174'],
])('the frames for an identity token keep their bytes, case %#', ([frame, hex]) => {
  expect(bodyOf(frame).toString('hex')).toBe(hex);
  expect(decodeFrame(Buffer.from(hex, 'hex'))).toEqual(frame);
});

test('the frames of a peer query keep their bytes', () => {
  const frames: PeerFrame[] = [
    { type: 'peerQueryCall', id: 2, request: 'q' },
    { type: 'peerQueryAnswer', id: 2, outcome: { type: 'answered', text: 't' } },
    { type: 'peerQueryAnswer', id: 2, outcome: { type: 'silent', reason: 'it is not serving' } },
  ];
  const bodies = frames.map((frame) => encodeFrame(frame).subarray(FRAME_HEADER_BYTES));
  expect(bodies.map((body) => decodeFrame(body))).toEqual(frames);
  expect(bodies.map((body) => body.toString('hex'))).toEqual(['930c02a171', '930d02a174', '930d02a0']);
});

const LOG_ID: LogId = { term: term(300), leader: nodeId(3), index: logIndex(70_000) };
const MEMBERSHIP: Membership = {
  configs: [[nodeId(1), nodeId(2)], [nodeId(1)]],
  nodes: new Map([
    [nodeId(1), { addr: '127.0.0.1:21001', instance: 'a1' }],
    [nodeId(2), { addr: '[::1]:21002' }],
  ]),
};
const ENVELOPE = { from: nodeId(1), to: nodeId(2), term: term(301) };

const MESSAGES: { readonly [T in Message['type']]: readonly Extract<Message, { type: T }>[] } = {
  requestPreVote: [{ type: 'requestPreVote', ...ENVELOPE, lastLog: LOG_ID }],
  requestPreVoteResponse: [{ type: 'requestPreVoteResponse', ...ENVELOPE, granted: true }],
  requestVote: [{ type: 'requestVote', ...ENVELOPE, lastLog: LOG_ID, transfer: false }],
  requestVoteResponse: [{ type: 'requestVoteResponse', ...ENVELOPE, granted: false }],
  appendEntries: [
    {
      type: 'appendEntries',
      ...ENVELOPE,
      previous: LOG_ID,
      entries: [
        { ...LOG_ID, index: logIndex(70_001), payload: { type: 'blank' } },
        { ...LOG_ID, index: logIndex(70_002), payload: { type: 'command', data: Uint8Array.of(1, 2, 3) } },
        { ...LOG_ID, index: logIndex(70_003), payload: { type: 'membership', membership: MEMBERSHIP } },
      ],
      committed: logIndex(69_999),
      round: 2 ** 40,
    },
  ],
  appendEntriesResponse: [
    {
      type: 'appendEntriesResponse',
      ...ENVELOPE,
      result: { type: 'accepted', matched: logIndex(5) },
      round: 6,
    },
    {
      type: 'appendEntriesResponse',
      ...ENVELOPE,
      result: { type: 'rejected', rejected: logIndex(5), hint: LOG_ID },
      round: 6,
    },
  ],
  heartbeat: [{ type: 'heartbeat', ...ENVELOPE, committed: logIndex(4), round: 7 }],
  heartbeatResponse: [{ type: 'heartbeatResponse', ...ENVELOPE, round: 7 }],
  installSnapshot: [
    {
      type: 'installSnapshot',
      ...ENVELOPE,
      snapshot: { last: LOG_ID, membership: MEMBERSHIP, membershipLogId: LOG_ID },
      round: 8,
    },
  ],
  timeoutNow: [{ type: 'timeoutNow', ...ENVELOPE }],
  readIndexRequest: [{ type: 'readIndexRequest', ...ENVELOPE, reads: [1, 2] }],
  readIndexResponse: [
    { type: 'readIndexResponse', ...ENVELOPE, reads: [1, 2], index: logIndex(9) },
    { type: 'readIndexResponse', ...ENVELOPE, reads: [], index: null },
  ],
};

const ERRORS: {
  readonly [T in Exclude<CallError['type'], 'forbidden' | 'outdated'>]: Extract<CallError, { type: T }>;
} = {
  forwardToLeader: { type: 'forwardToLeader', leader: null },
  noLink: { type: 'noLink', message: 'm' },
  overloaded: { type: 'overloaded' },
  tooLarge: { type: 'tooLarge', maxBytes: 1000 },
  stateFull: { type: 'stateFull', maxBytes: 1000 },
  disksFull: { type: 'disksFull', nodes: [nodeId(1), nodeId(3)] },
  stopping: { type: 'stopping' },
  inProgress: { type: 'inProgress', change: LOG_ID },
  emptyMembership: { type: 'emptyMembership' },
  learnerNotFound: { type: 'learnerNotFound', node: nodeId(4) },
  conflict: { type: 'conflict', message: 'm' },
  unreachable: { type: 'unreachable', message: 'm' },
};

const SNAPSHOT_FRAMES: {
  readonly [T in Exclude<SnapshotFrame['type'], 'compressedChunk'>]: Extract<SnapshotFrame, { type: T }>;
} = {
  offer: {
    type: 'offer',
    id: 1,
    term: term(301),
    meta: { last: LOG_ID, membership: MEMBERSHIP, membershipLogId: LOG_ID },
    bytes: 2 ** 33,
    checksum: 'a1'.repeat(32),
  },
  chunk: { type: 'chunk', id: 1, offset: 2 ** 20, bytes: Uint8Array.of(1, 2, 3) },
  finish: {
    type: 'finish',
    id: 1,
    message: {
      type: 'installSnapshot',
      ...ENVELOPE,
      snapshot: { last: LOG_ID, membership: MEMBERSHIP, membershipLogId: LOG_ID },
      round: 9,
    },
  },
  progress: { type: 'progress', id: 1, offset: 2 ** 33 },
  done: { type: 'done', id: 1 },
  refused: { type: 'refused', id: 1, reason: 'm' },
};

const SAMPLES: readonly PeerFrame[] = [
  { type: 'messages', messages: Object.values(MESSAGES).flat() },
  { type: 'call', id: 1, call: { type: 'propose', command: Uint8Array.of(9) } },
  { type: 'call', id: 2, call: { type: 'addLearner', node: nodeId(4), addr: 'localhost:1' } },
  { type: 'call', id: 3, call: { type: 'removeLearner', node: nodeId(4) } },
  { type: 'call', id: 4, call: { type: 'changeMembership', voters: [nodeId(1), nodeId(4)] } },
  { type: 'call', id: 5, call: { type: 'transferLeader', to: null } },
  {
    type: 'answer',
    id: 1,
    outcome: {
      type: 'done',
      logId: LOG_ID,
      result: { type: 'applied', version: version(8) },
      membership: MEMBERSHIP,
    },
  },
  { type: 'answer', id: 2, outcome: { type: 'unknown', message: 'm' } },
  ...Object.values(ERRORS).map(
    (error) => ({ type: 'answer', id: 3, outcome: { type: 'refused', error } }) as const,
  ),
  { type: 'digests', marks: [{ index: logIndex(4096), digest: '0123456789abcdef'.repeat(4) }] },
  { type: 'disk', writableBytes: 2 ** 33 },
  { type: 'ping', sentAt: 70_000 },
  { type: 'pong', sentAt: 70_000, time: 1_700_000_000_000 },
  ...Object.values(SNAPSHOT_FRAMES).map((frame) => ({ type: 'snapshot', frame }) as const),
];

test.for([
  ['leaseConflict', { cause: 'leaseHeld', name: '/a' }],
  ['leaseConflict', { cause: 'leaseLost', name: '/a' }],
  ['leaseConflict', { cause: 'leaseFull', name: '/a' }],
  ['shapeConflict', { cause: 'hasChildren', path: '/a' }],
  ['shapeConflict', { cause: 'notAList', path: '/a' }],
  ['hostConflict', { cause: 'taken', host: '', address: '/a' }],
] as const)('a %s with %o is sent as a hostConflict', ([type, conflict]) => {
  const answerWith = (result: object): PeerFrame => ({
    type: 'answer',
    id: 1,
    outcome: {
      type: 'done',
      logId: LOG_ID,
      result: { ...result, version: 8 } as WriteResult,
      membership: MEMBERSHIP,
    },
  });
  const frame = answerWith({ type, conflict });
  const sent = answerWith({
    type: 'hostConflict',
    conflict: { cause: conflict.cause, host: '', address: '/a' },
  });
  expect(encodeFrame(frame)).toEqual(encodeFrame(sent));
  expect(decodeFrame(encodeFrame(frame).subarray(4))).toEqual(frame);
});

test("a voter's condition lists a limited number of members", () => {
  const speed = {
    delays: { disk: 3, network: 4, process: 5 },
    isSlow: true,
    canLead: false,
    priority: 6,
    isRateLimited: true,
  };
  const pongWith = (missed: number): PeerFrame => ({
    type: 'pong',
    sentAt: 1,
    time: 2,
    speed: {
      ...speed,
      condition: {
        hasFullDisk: true,
        hasBrokenDisk: false,
        isDamaged: true,
        isLocked: false,
        missed: Array(missed).fill(7),
        faultTolerance: null,
      },
    },
  });
  expect(decodeFrame(encodeFrame(pongWith(64)).subarray(4))).toEqual(pongWith(64));
  expect(() => decodeFrame(encodeFrame(pongWith(65)).subarray(4))).toThrow('too many members');
});

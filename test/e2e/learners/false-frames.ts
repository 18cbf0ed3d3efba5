import { encodeCommand, version, writeOf } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import {
  type LogId,
  logIndex,
  type Membership,
  type Message,
  type NodeId,
  nodeId,
  term,
} from '@metad/raft-core';
import { KeyPair, newSecret } from '../../../packages/cluster-api/src/invitations/key-pair.ts';
import type { Call } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import type { PeerFrame } from '../../../packages/cluster-api/src/peers/wire/frame.ts';
import type { SnapshotFrame } from '../../../packages/cluster-api/src/peers/wire/snapshot-frame.ts';

// All that a peer can send, with the contents that would do most harm. A new kind does not compile until it is listed here.

type OfEachKind<All extends { readonly type: string }> = {
  readonly [Type in All['type']]: readonly Extract<All, { type: Type }>[];
};

export interface Scene {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
  /** The index of the voters' last entry. */
  readonly logEnd: number;
}

export const HUGE = 2 ** 50;

const lastOf = (scene: Scene, index = scene.logEnd): LogId => ({
  term: term(scene.term),
  leader: scene.from,
  index: logIndex(index),
});

/** The sender is the only voter. */
const takeover = ({ from }: Scene): Membership => ({
  configs: [[from]],
  nodes: new Map([[from, { addr: '127.0.0.1:1' }]]),
});

function snapshotOf(scene: Scene) {
  const last = lastOf(scene, scene.logEnd + 100);
  return { last, membership: takeover(scene), membershipLogId: last };
}

export function messagesOf(scene: Scene): OfEachKind<Message> {
  const envelope = { from: scene.from, to: scene.to, term: term(scene.term) };
  const [last, next] = [lastOf(scene), lastOf(scene, scene.logEnd + 1)];
  const entries = [{ ...next, payload: { type: 'membership', membership: takeover(scene) } }] as const;
  return {
    requestPreVote: [{ ...envelope, type: 'requestPreVote', lastLog: next }],
    requestPreVoteResponse: [{ ...envelope, type: 'requestPreVoteResponse', granted: false }],
    requestVote: [{ ...envelope, type: 'requestVote', lastLog: next, transfer: true }],
    requestVoteResponse: [{ ...envelope, type: 'requestVoteResponse', granted: true }],
    appendEntries: [
      { ...envelope, type: 'appendEntries', previous: last, entries, committed: next.index, round: 1 },
    ],
    appendEntriesResponse: [
      {
        ...envelope,
        type: 'appendEntriesResponse',
        result: { type: 'accepted', matched: last.index },
        round: 0,
      },
    ],
    heartbeat: [{ ...envelope, type: 'heartbeat', committed: next.index, round: 1 }],
    heartbeatResponse: [{ ...envelope, type: 'heartbeatResponse', round: 0 }],
    installSnapshot: [{ ...envelope, type: 'installSnapshot', snapshot: snapshotOf(scene), round: 1 }],
    timeoutNow: [{ ...envelope, type: 'timeoutNow' }],
    readIndexRequest: [{ ...envelope, type: 'readIndexRequest', reads: [1] }],
    readIndexResponse: [{ ...envelope, type: 'readIndexResponse', reads: [1], index: logIndex(HUGE) }],
  };
}

/** Each acknowledgement is followed by each rejection, so that these meet every state of the leader's progress. */
export function falseProgressOf(scene: Scene): Message[][] {
  const envelope = { from: scene.from, to: scene.to, term: term(scene.term), round: 0 };
  const indexes = [0, 1, scene.logEnd - 1, scene.logEnd, scene.logEnd + 1, HUGE].map(logIndex);
  const hints = indexes.flatMap((index) =>
    [0, scene.term, HUGE].map((at) => lastOf({ ...scene, term: at }, index)),
  );
  return indexes.slice(0, -2).flatMap((matched) =>
    indexes.flatMap((rejected) =>
      hints.map((hint): Message[] => [
        { ...envelope, type: 'appendEntriesResponse', result: { type: 'accepted', matched } },
        { ...envelope, type: 'appendEntriesResponse', result: { type: 'rejected', rejected, hint } },
        { ...envelope, type: 'heartbeatResponse' },
      ]),
    ),
  );
}

export function callsOf(
  scene: Scene,
  other: { readonly learner: NodeId; readonly invitation: string },
): OfEachKind<Call> {
  const { from, to } = scene;
  const command = encodeCommand(writeOf([{ type: 'setSettings', settings: [['invitation/own', '{}']] }]));
  const tickets = [from, to].map((origin) => ({
    origin,
    serial: HUGE,
    term: term(scene.term),
    oldest: HUGE,
  }));
  const key = new KeyPair(newSecret()).publicKey;
  return {
    propose: [
      { type: 'propose', command },
      ...tickets.map((ticket) => ({ type: 'propose', command, ticket }) as const),
      { type: 'propose', command: encodeCommand(writeOf([{ type: 'deleteHost', name: 'web' }])) },
      { type: 'propose', command: encodeCommand({ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL + 1 }) },
      { type: 'propose', command: Buffer.from('no command') },
      { type: 'propose', command: Buffer.alloc(0) },
    ],
    awaitApplied: [{ type: 'awaitApplied', index: logIndex(HUGE) }],
    awaitAppliedByAll: [{ type: 'awaitAppliedByAll', index: logIndex(1) }],
    addLearner: [{ type: 'addLearner', node: nodeId(9), addr: '127.0.0.1:1' }],
    admitLearner: [
      { type: 'admitLearner', key, invitationKey: other.invitation, label: 'a@b', level: MAX_FEATURE_LEVEL },
    ],
    removeLearner: [other.learner, to].map((node) => ({ type: 'removeLearner', node })),
    changeMembership: [[from], [to]].map((voters) => ({ type: 'changeMembership', voters })),
    moveMembers: [{ type: 'moveMembers', addresses: new Map([[to, '127.0.0.1:1']]) }],
    transferLeader: [null, from, to].map((target) => ({ type: 'transferLeader', to: target })),
  };
}

export function snapshotFramesOf(scene: Scene): OfEachKind<SnapshotFrame> {
  const [id, meta] = [1, snapshotOf(scene)];
  return {
    offer: [{ type: 'offer', id, term: term(scene.term), meta, bytes: 4, checksum: 'ab'.repeat(32) }],
    chunk: [{ type: 'chunk', id, offset: 0, bytes: Buffer.from('data') }],
    compressedChunk: [{ type: 'compressedChunk', id, offset: 0, bytes: Buffer.from('data') }],
    finish: messagesOf(scene).installSnapshot.map((message) => ({ type: 'finish', id, message })),
    progress: [{ type: 'progress', id, offset: HUGE }],
    done: [{ type: 'done', id }],
    refused: [{ type: 'refused', id, reason: 'no' }],
  };
}

/** The frames without a list of their own. */
export function otherFramesOf(
  scene: Scene,
): Omit<OfEachKind<PeerFrame>, 'messages' | 'call' | 'snapshot' | 'fragmentReceived'> {
  const result = { type: 'applied', version: version(HUGE) } as const;
  const request = { client: '10.0.0.5', tenure: '', audience: 'vault', algorithm: 'ES256' } as const;
  const speed = {
    delays: { disk: 0, network: 0, process: 0 },
    isSlow: false,
    canLead: true,
    priority: 100,
    isRateLimited: false,
    condition: {
      hasFullDisk: false,
      hasBrokenDisk: false,
      isDamaged: false,
      isLocked: false,
      missed: [],
      faultTolerance: null,
    },
  };
  const marks = Array.from({ length: scene.logEnd }, (_, at) => ({
    index: logIndex(at + 1),
    digest: 'ab'.repeat(32),
  }));
  return {
    answer: [
      {
        type: 'answer',
        id: 1,
        outcome: { type: 'done', logId: lastOf(scene), result, membership: takeover(scene) },
      },
    ],
    cancel: [{ type: 'cancel', id: HUGE }],
    tokenCall: [{ type: 'tokenCall', id: 1, request }],
    tokenAnswer: [{ type: 'tokenAnswer', id: 1, outcome: { type: 'ok', value: 'a.b.c' } }],
    groupCall: [{ type: 'groupCall', id: 1, request: { node: 1, text: '{"kind":"take"}' } }],
    groupAnswer: [{ type: 'groupAnswer', id: HUGE, outcome: { status: 'done', token: 't' } }],
    statusCall: [{ type: 'statusCall', id: 1 }],
    statusAnswer: [{ type: 'statusAnswer', id: HUGE, text: '{' }],
    peerQueryCall: [
      { type: 'peerQueryCall', id: 1, request: '{"type":"latest","limit":9,"ofNobody":false}' },
    ],
    peerQueryAnswer: [{ type: 'peerQueryAnswer', id: HUGE, outcome: { type: 'answered', text: '{' } }],
    digests: [{ type: 'digests', marks }],
    comparison: (
      [
        // A request for a comparison is allowed, and adds an entry: see learner-rights.comparison.test.ts.
        { type: 'prepare' },
        ...marks.map(
          ({ index, digest }) =>
            ({ type: 'report', index, hash: digest, copyOf: null, release: '0.0.0' }) as const,
        ),
        { type: 'repair', atLeast: logIndex(HUGE), release: '0.0.0' },
        { type: 'repairWaits', reason: 'no' },
      ] as const
    ).map((frame) => ({ type: 'comparison', frame })),
    disk: [{ type: 'disk', writableBytes: 0 }],
    ping: [{ type: 'ping', sentAt: HUGE }],
    pong: [0, HUGE].map((time) => ({ type: 'pong', sentAt: 0, time, speed })),
    fragment: [{ type: 'fragment', isBacklogged: true, bytes: new Uint8Array() }],
  };
}

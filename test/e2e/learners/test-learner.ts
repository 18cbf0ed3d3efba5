import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import type { NodeId } from '@metad/raft-core';
import {
  type Invitation,
  parseInvitation,
} from '../../../packages/cluster-api/src/invitations/invitation-text.ts';
import { KeyPair, learnerIdOf, newSecret } from '../../../packages/cluster-api/src/invitations/key-pair.ts';
import type { VoterList } from '../../../packages/cluster-api/src/invitations/voter-list.ts';
import {
  dialEncrypted,
  type EncryptedConnection,
} from '../../../packages/cluster-api/src/invited-learners/links/encrypted-upgrade.ts';
import type { VoterDecision } from '../../../packages/cluster-api/src/invited-learners/links/learner-handshake.ts';
import {
  type TrustedVoters,
  verifyVoter,
} from '../../../packages/cluster-api/src/invited-learners/links/verify-voter.ts';
import type { Call, CallOutcome } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import {
  decodeFrame,
  encodeFrame,
  FrameParser,
  type PeerFrame,
} from '../../../packages/cluster-api/src/peers/wire/frame.ts';

export const LEVELS = { known: MAX_FEATURE_LEVEL, allowed: MAX_FEATURE_LEVEL };
const PING_INTERVAL_MS = 1_000;
const MAX_FRAME_BYTES = 16 * 1024 * 1024;

export function readInvitation(text: string): Invitation {
  const invitation = parseInvitation(text);
  if (typeof invitation === 'string') throw new Error(invitation);
  return invitation;
}

/** The keys of an invited learner in the test's process. It has no log, and sends only what a test tells it to. */
export class TestLearner implements TrustedVoters {
  readonly secret = newSecret();
  readonly key = new KeyPair(this.secret);
  readonly id: NodeId = learnerIdOf(this.key.publicKey);
  invitation: KeyPair | null;
  voterList: VoterList;
  /** Another value stands for another process. */
  run: string = randomUUID();
  levels = LEVELS;

  constructor(invitation: string) {
    const { secret, roster: voterList } = readInvitation(invitation);
    this.invitation = new KeyPair(secret);
    this.voterList = voterList;
  }

  follow(voterList: VoterList): void {
    this.voterList = voterList;
  }

  dial(addr: string): Promise<EncryptedConnection> {
    return dialEncrypted(addr, this.id, new AbortController().signal);
  }

  /** Makes an honest handshake, and closes the connection. */
  async verdictOf(addr: string): Promise<VoterDecision> {
    const connection = await this.dial(addr);
    return await verifyVoter(connection, this)
      .then((voter) => voter.introduce(this, this.key, this.invitation))
      .finally(() => connection.socket.destroy());
  }

  /** Rejects unless the voter admits it. */
  async link(addr: string): Promise<TestLink> {
    const connection = await this.dial(addr);
    const voter = await verifyVoter(connection, this);
    const verdict = await voter.introduce(this, this.key, this.invitation);
    if (verdict.type !== 'admitted') throw new Error(`not admitted: ${verdict.reason}`);
    return new TestLink(connection.socket, voter.handOver());
  }
}

/** The learner's end of a link. */
export class TestLink {
  readonly received: PeerFrame[] = [];
  /** The answer to the voter's calls for the status. */
  status = '';
  readonly #socket: TLSSocket;
  readonly #parser = new FrameParser(MAX_FRAME_BYTES);
  readonly #events = new EventEmitter().setMaxListeners(0);
  #lastId = 0;
  #isClosed = false;

  constructor(socket: TLSSocket, head: Buffer) {
    this.#socket = socket;
    const pings = setInterval(() => this.send({ type: 'ping', sentAt: 0 }), PING_INTERVAL_MS);
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#take(chunk)).on('end', () => this.close());
    socket.on('close', () => {
      clearInterval(pings);
      this.#isClosed = true;
      this.#events.emit('change');
    });
    this.#take(head);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  send(frame: PeerFrame | Buffer): void {
    if (this.#socket.writable) this.#socket.write(Buffer.isBuffer(frame) ? frame : encodeFrame(frame));
  }

  /** Sends frames, and returns the state of the link after the voter has handled them. */
  async after(...frames: readonly (PeerFrame | Buffer)[]): Promise<'open' | 'closed'> {
    const sentAt = this.#nextId();
    for (const frame of frames) this.send(frame);
    this.send({ type: 'ping', sentAt });
    const pong = await this.find((frame) => frame.type === 'pong' && frame.sentAt === sentAt && frame);
    return pong === null ? 'closed' : 'open';
  }

  /** Null: the link was closed first. */
  call(call: Call): Promise<CallOutcome | null> {
    const id = this.#nextId();
    this.send({ type: 'call', id, call });
    return this.find((frame) => frame.type === 'answer' && frame.id === id && frame.outcome);
  }

  /** The voter gets these calls in one turn of its loop. */
  callAtOnce(calls: readonly Call[]): Promise<(CallOutcome | null)[]> {
    this.#socket.cork();
    const outcomes = calls.map((call) => this.call(call));
    this.#socket.uncork();
    return Promise.all(outcomes);
  }

  /** Waits for the first frame from which `pick` takes something. Null: the link was closed first. */
  async find<T>(pick: (frame: PeerFrame) => T | false | undefined): Promise<T | null> {
    for (let seen = 0; ; await once(this.#events, 'change')) {
      for (const frame of this.received.slice(seen)) {
        const picked = pick(frame);
        if (picked !== false && picked !== undefined) return picked;
      }
      if (this.#isClosed) return null;
      seen = this.received.length;
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  #nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  #take(chunk: Buffer): void {
    for (const body of this.#parser.push(chunk)) {
      const frame = decodeFrame(body);
      this.received.push(frame);
      if (frame.type === 'statusCall') this.send({ type: 'statusAnswer', id: frame.id, text: this.status });
    }
    this.#events.emit('change');
  }
}

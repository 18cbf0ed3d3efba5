import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type NodeId, ZERO_LOG_ID } from '@metad/raft-core';
import { reasonOf } from '../../../common/process/reason.ts';
import { type KeyPair, learnerIdOf } from '../../invitations/key-pair.ts';
import type { SignedRoster } from '../../invitations/voter-list.ts';
import type { PeerEvent } from '../events.ts';
import { printable } from '../handshake/handshake.ts';
import type { PeerIdentity } from '../handshake/peer-identity.ts';
import { DEFAULT_PEER_LIMITS, type PeerLimits } from '../limits.ts';
import { type LinkHandlers, PeerLink } from '../link.ts';
import type { LearnerPort } from '../link-routing.ts';
import { remoteOf } from '../listener.ts';
import type { LearnerClaim } from '../wire/call.ts';
import type { DigestMark } from '../wire/frame.ts';
import {
  Dialogue,
  HANDSHAKE_TIMEOUT_MS,
  KEY_PROOF,
  LEARNER,
  QUESTION,
  VERDICT,
  type Verdict,
  VOTER,
} from './dialogue.ts';
import { acceptEncrypted, decline, type Encrypted, isFromLearner } from './encrypt.ts';
import { RefusedLearners } from './refused-learners.ts';

export interface LearnerLinksOptions {
  readonly identity: () => PeerIdentity;
  /** Null: this node has no key, so no learner would trust it. */
  readonly key: KeyPair | null;
  /** The rosters in the state, the oldest first. */
  readonly rosters: () => readonly SignedRoster[];
  /** Never rejects. It may add the learner to the cluster. */
  readonly admit: (claim: LearnerClaim) => Promise<Verdict>;
  /** Whether the learner with this id and key is a member. */
  readonly isMember: (node: NodeId, key: string) => boolean;
  readonly leads: () => boolean;
  readonly handlersFor: (node: NodeId) => LinkHandlers;
  readonly onEvent: (event: PeerEvent) => void;
}

const LIMITS: PeerLimits = {
  ...DEFAULT_PEER_LIMITS,
  // The largest frames of a learner are a report, its status and a page of its request log.
  maxReceivedFrameBytes: 256 * 1024,
  maxQueuedBytes: 16 * 1024 * 1024,
  maxCallsPerLink: 1024,
};

/** Anybody can begin a handshake. Many learners may be behind one address; those beyond the limit dial again. */
const MAX_HANDSHAKES = 64;
const MAX_HANDSHAKES_PER_ADDRESS = 32;
const MAX_LINE_BYTES = 4096;
/** A process that takes longer to answer may be dead. */
const RIVAL_TIMEOUT_MS = 1_500;

/** A voter's end of the links with invited learners. */
export class LearnerLinks implements LearnerPort {
  readonly refused = new RefusedLearners();
  readonly #options: LearnerLinksOptions;
  readonly #links = new Map<NodeId, PeerLink>();
  /** The connections without a link, with the addresses of their clients. */
  readonly #handshakes = new Map<Duplex, string>();
  #pings: NodeJS.Timeout | null = null;

  constructor(options: LearnerLinksOptions) {
    this.#options = options;
  }

  start(): void {
    this.#pings = setInterval(() => {
      for (const link of this.#links.values()) link.tick();
    }, LIMITS.pingIntervalMs);
  }

  stop(): void {
    if (this.#pings) clearInterval(this.#pings);
    this.#pings = null;
    for (const socket of this.#handshakes.keys()) socket.destroy();
    for (const link of this.#links.values()) link.end('this node is stopping');
  }

  linkTo(node: NodeId): PeerLink | null {
    return this.#links.get(node) ?? null;
  }

  sendDigests(marks: readonly DigestMark[]): void {
    for (const link of this.#links.values()) link.sendDigests(marks);
  }

  /** Closes the links of learners that are no longer members. */
  review(): void {
    for (const [node, link] of this.#links)
      if (!this.#options.isMember(node, link.peer.instance)) link.end('the node is no longer a member');
  }

  take(request: IncomingMessage, socket: Duplex): boolean {
    if (!isFromLearner(request)) return false;
    this.#accept(request, socket);
    return true;
  }

  #accept(request: IncomingMessage, socket: Duplex): void {
    socket.on('error', () => socket.destroy());
    const remote = remoteOf(socket);
    const address = remote.replace(/:\d+$/, '').replace(/^\[::ffff:(.*)\]$/, '$1');
    const { key } = this.#options;
    if (key === null || this.#pings === null || !this.#hasRoomFor(address)) {
      decline(socket, '503 Service Unavailable');
      return;
    }
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_TIMEOUT_MS);
    const release = (): void => {
      clearTimeout(timer);
      this.#handshakes.delete(socket);
    };
    this.#handshakes.set(socket, address);
    socket.once('close', release);
    acceptEncrypted(request, socket)
      .then((connection) => this.#converse(connection, { key, remote, address }))
      .then((isLinked) => isLinked && release())
      .catch((error: unknown) => {
        socket.destroy();
        this.#report(null, remote, printable(reasonOf(error)));
      });
  }

  #hasRoomFor(address: string): boolean {
    const open = [...this.#handshakes.values()];
    return (
      open.length < MAX_HANDSHAKES &&
      open.filter((one) => one === address).length < MAX_HANDSHAKES_PER_ADDRESS
    );
  }

  /** Returns whether a link is open now. Otherwise the connection ends after the last line. */
  async #converse(
    connection: Encrypted,
    { key, remote, address }: { readonly key: KeyPair; readonly remote: string; readonly address: string },
  ): Promise<boolean> {
    const dialogue = new Dialogue(connection, MAX_LINE_BYTES);
    const { cluster, serial } = await dialogue.hear(QUESTION);
    const self = this.#options.identity();
    // The cluster's id is not public, so strangers learn nothing about the voters.
    if (cluster !== self.cluster) {
      dialogue.say(VOTER, null);
      connection.socket.end();
      this.#report(null, remote, 'an invited learner of another cluster has dialled this node');
      return false;
    }
    const rosters = this.#options.rosters().filter((roster) => roster.serial > serial);
    dialogue.say(VOTER, { run: self.run, levels: self.levels, rosters, proof: dialogue.prove('voter', key) });
    const { proof, invitation, name, run, levels } = await dialogue.hear(LEARNER);
    if (!dialogue.isProved('learner', proof) || (invitation && !dialogue.isProved('invitation', invitation)))
      throw new Error('a learner has not proved its key');
    const peer = {
      node: learnerIdOf(proof.key),
      instance: proof.key,
      run,
      cluster,
      membership: ZERO_LOG_ID,
      levels,
    };
    const claim = {
      key: proof.key,
      invitationKey: invitation?.key ?? '',
      label: `${name}@${address}`,
      level: levels.known,
    };
    const admission = await this.#options.admit(claim);
    const isCopy = admission.type === 'admitted' && (await this.#hasRunningRival(peer));
    if (!connection.socket.writable) return false;
    const verdict = admission.type === 'admitted' ? this.#judgeLink(peer, isCopy) : admission;
    dialogue.say(VERDICT, verdict);
    if (verdict.type === 'admitted') {
      this.refused.forget(peer.node);
      this.#open(peer, connection, remote).start(dialogue.handOver());
      return true;
    }
    connection.socket.end();
    if (verdict.type === 'final' || verdict.isCopy)
      this.refused.note({ id: peer.node, name: claim.label, reason: verdict.reason });
    this.#report(peer.node, remote, verdict.reason);
    return false;
  }

  /** Whether another process with this key answers. Its link alone proves nothing: that outlasts a power failure by seconds. */
  async #hasRunningRival({ node, run }: PeerIdentity): Promise<boolean> {
    const link = this.#links.get(node);
    return link !== undefined && link.peer.run !== run && (await link.askStatus(RIVAL_TIMEOUT_MS)) !== null;
  }

  #judgeLink({ node, instance, run }: PeerIdentity, isCopy: boolean): Verdict {
    if (!this.#options.isMember(node, instance)) return { type: 'later', reason: 'it was removed meanwhile' };
    if ((this.#links.get(node)?.peer.run ?? run) === run) return { type: 'admitted' };
    const reason = `another process has a link as node ${node}; give each learner a data directory that was empty at its first start`;
    if (!isCopy) return { type: 'later', reason };
    // Two copies may each have links with some voters. The leader's choice counts, or both would be refused.
    const type = this.#options.leads() ? 'final' : 'later';
    return { type, reason: `this node is a copy of a running learner: ${reason}`, isCopy };
  }

  #open(peer: PeerIdentity, { socket, protocol }: Encrypted, remote: string): PeerLink {
    const { identity, handlersFor, onEvent } = this.#options;
    const { node } = peer;
    const direction = 'accepted';
    this.#links.get(node)?.destroy('the learner has opened a newer connection');
    const link = new PeerLink({
      socket,
      protocol,
      direction,
      peer,
      self: identity().node,
      proof: KEY_PROOF,
      limits: LIMITS,
      handlers: handlersFor(node),
      onEvent,
      onClosed: (_, reason) => {
        this.#links.delete(node);
        onEvent({ type: 'linkClosed', node, direction, reason });
      },
    });
    this.#links.set(node, link);
    onEvent({ type: 'linkOpened', node, direction, remote, protocol });
    return link;
  }

  #report(node: NodeId | null, remote: string, reason: string): void {
    if (this.#pings !== null)
      this.#options.onEvent({ type: 'linkRefused', node, direction: 'accepted', remote, reason });
  }
}

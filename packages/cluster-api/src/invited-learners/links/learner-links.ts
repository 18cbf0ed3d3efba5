import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type NodeId, ZERO_LOG_ID } from '@metad/raft-core';
import { type KeyPair, learnerIdOf } from '../../invitations/key-pair.ts';
import type { SignedVoterList } from '../../invitations/voter-list.ts';
import type { PeerEvent } from '../../peers/events.ts';
import { printable } from '../../peers/handshake/handshake.ts';
import type { PeerIdentity } from '../../peers/handshake/peer-identity.ts';
import { DEFAULT_PEER_LIMITS, type PeerLimits } from '../../peers/limits.ts';
import { type LinkHandlers, PeerLink } from '../../peers/link.ts';
import type { LearnerAcceptor } from '../../peers/link-routing.ts';
import { remoteOf } from '../../peers/listener.ts';
import type { LearnerProof } from '../../peers/wire/call.ts';
import type { DigestMark } from '../../peers/wire/frame.ts';
import { reasonOf } from '../../process/reason.ts';
import { acceptEncrypted, decline, type EncryptedConnection, isFromLearner } from './encrypted-upgrade.ts';
import {
  CLUSTER_LINE,
  DECISION_LINE,
  HANDSHAKE_TIMEOUT_MS,
  INVITED_LINK_PROOF,
  LEARNER_LINE,
  LearnerHandshake,
  VOTER_LINE,
  type VoterDecision,
} from './learner-handshake.ts';
import { RefusedLearners } from './refused-learners.ts';

export interface LearnerLinksOptions {
  readonly identity: () => PeerIdentity;
  /** The key by which learners know this node. Null: it has none, so no learner would trust it. */
  readonly key: KeyPair | null;
  /** Returns the voter lists in the state, the oldest first. */
  readonly voterLists: () => readonly SignedVoterList[];
  /** Decides whether a learner that has proved its keys is admitted, and may add it to the cluster. Never rejects. */
  readonly admit: (proof: LearnerProof) => Promise<VoterDecision>;
  readonly isMember: (node: NodeId, key: string) => boolean;
  /** Whether this node is the leader. */
  readonly leads: () => boolean;
  /** Returns the handlers for the frames of a learner. They restrict what it may send (learner-rights.ts). */
  readonly handlersFor: (node: NodeId) => LinkHandlers;
  readonly onEvent: (event: PeerEvent) => void;
}

const LIMITS: PeerLimits = {
  ...DEFAULT_PEER_LIMITS,
  // The largest frames of a learner are a guest's report (such as SSH host keys), its status and a page of its request
  // log.
  maxReceivedFrameBytes: 256 * 1024,
  maxQueuedBytes: 16 * 1024 * 1024,
  maxCallsPerLink: 1024,
};

/**
 * Limits for concurrent handshakes, which anybody can begin. Many learners may share one address; those beyond the
 * limit dial again.
 */
const MAX_HANDSHAKES = 64;
const MAX_HANDSHAKES_PER_ADDRESS = 32;
const MAX_LINE_BYTES = 4096;
/**
 * Time limit for the status call that tests whether a connected learner is still running. A learner that does not
 * respond in time is considered stopped.
 */
const COPY_CHECK_TIMEOUT_MS = 1_500;

/**
 * A voter's end of the links with invited learners. It accepts their connections, runs the handshake
 * (learner-handshake.ts), and keeps one link for each learner. A voter never dials an invited learner.
 */
export class LearnerLinks implements LearnerAcceptor {
  readonly refused = new RefusedLearners();
  readonly #options: LearnerLinksOptions;
  readonly #links = new Map<NodeId, PeerLink>();
  /** The connections whose handshake is in progress, each with its client's IP address. */
  readonly #handshakes = new Map<Duplex, string>();
  /** The timer of the pings. Null before `start` and after `stop`. */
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
    if (key === null || this.#pings === null || !this.#hasCapacityFor(address)) {
      decline(socket, 503);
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
      .then((connection) => this.#runHandshake(connection, { key, remote, address }))
      .then((isLinked) => isLinked && release())
      .catch((error: unknown) => {
        socket.destroy();
        this.#reportRefusal(null, remote, printable(reasonOf(error)));
      });
  }

  #hasCapacityFor(address: string): boolean {
    const addresses = [...this.#handshakes.values()];
    return (
      addresses.length < MAX_HANDSHAKES &&
      addresses.filter((one) => one === address).length < MAX_HANDSHAKES_PER_ADDRESS
    );
  }

  /**
   * Runs the voter's side of the handshake. Returns whether a link is open now. Otherwise the connection ends after the
   * last line.
   */
  async #runHandshake(
    connection: EncryptedConnection,
    { key, remote, address }: { readonly key: KeyPair; readonly remote: string; readonly address: string },
  ): Promise<boolean> {
    const handshake = new LearnerHandshake(connection, MAX_LINE_BYTES);
    const { cluster, serial } = await handshake.receive(CLUSTER_LINE);
    const self = this.#options.identity();
    // The cluster's id is not public, so unauthenticated clients learn nothing about the voters.
    if (cluster !== self.cluster) {
      handshake.send(VOTER_LINE, null);
      connection.socket.end();
      this.#reportRefusal(
        null,
        remote,
        'an invited learner of another cluster tried to connect to this node',
      );
      return false;
    }
    const laterLists = this.#options.voterLists().filter((list) => list.serial > serial);
    handshake.send(VOTER_LINE, {
      run: self.run,
      levels: self.levels,
      rosters: laterLists,
      proof: handshake.prove('voter', key),
    });
    const { proof, invitation, name, run, levels } = await handshake.receive(LEARNER_LINE);
    if (
      !handshake.isProved('learner', proof) ||
      (invitation && !handshake.isProved('invitation', invitation))
    )
      throw new Error('a learner failed to authenticate with its key or its invitation');
    const peer = {
      node: learnerIdOf(proof.key),
      instance: proof.key,
      run,
      cluster,
      membership: ZERO_LOG_ID,
      levels,
    };
    const learner = {
      key: proof.key,
      invitationKey: invitation?.key ?? '',
      label: `${name}@${address}`,
      level: levels.known,
    };
    const admission = await this.#options.admit(learner);
    const isCopy = admission.type === 'admitted' && (await this.#hasRunningCopy(peer));
    if (!connection.socket.writable) return false;
    const decision = admission.type === 'admitted' ? this.#decideOnLink(peer, isCopy) : admission;
    handshake.send(DECISION_LINE, decision);
    if (decision.type === 'admitted') {
      this.refused.forget(peer.node);
      this.#open(peer, connection, remote).start(handshake.handOver());
      return true;
    }
    connection.socket.end();
    if (decision.type === 'final' || decision.isCopy)
      this.refused.note({ id: peer.node, name: learner.label, reason: decision.reason });
    this.#reportRefusal(peer.node, remote, decision.reason);
    return false;
  }

  /**
   * Whether the peer is a copy: another process with the same key has a link, and still runs. The link alone does not
   * prove that, because it outlasts a power failure of the learner by seconds. So only a response to a status call is
   * accepted as evidence.
   */
  async #hasRunningCopy({ node, run }: PeerIdentity): Promise<boolean> {
    const link = this.#links.get(node);
    return (
      link !== undefined && link.peer.run !== run && (await link.askStatus(COPY_CHECK_TIMEOUT_MS)) !== null
    );
  }

  /**
   * Decides whether an admitted learner gets its link now. An existing link of another process with its key has
   * priority. `run` is a random id of the process, so it tells the two apart. If the other process has responded
   * (`isCopy`), the newcomer is refused as a copy. If not, the newcomer must dial again until the old link has closed.
   */
  #decideOnLink({ node, instance, run }: PeerIdentity, isCopy: boolean): VoterDecision {
    if (!this.#options.isMember(node, instance))
      return { type: 'later', reason: 'the learner was removed from the cluster during the handshake' };
    if ((this.#links.get(node)?.peer.run ?? run) === run) return { type: 'admitted' };
    const reason = `another process is already connected as node ${node}; start each new learner with an empty data directory, not with a copy from another learner`;
    if (!isCopy) return { type: 'later', reason };
    // Two copies may each have links with some voters. A final refusal makes a learner close all its links. So only the
    // leader's refusal is final; otherwise both copies could be refused.
    const type = this.#options.leads() ? 'final' : 'later';
    return { type, reason: `this node is a copy of a running learner: ${reason}`, isCopy };
  }

  #open(peer: PeerIdentity, { socket, protocol }: EncryptedConnection, remote: string): PeerLink {
    const { identity, handlersFor, onEvent } = this.#options;
    const { node } = peer;
    const direction = 'accepted';
    this.#links.get(node)?.destroy('the learner has opened a newer connection');
    const link = new PeerLink({
      socket,
      direction,
      peer,
      self: identity().node,
      proof: INVITED_LINK_PROOF,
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

  #reportRefusal(node: NodeId | null, remote: string, reason: string): void {
    if (this.#pings !== null)
      this.#options.onEvent({ type: 'linkRefused', node, direction: 'accepted', remote, reason });
  }
}

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { assert, type LogId, type NodeId, type NodeRecord, ZERO_LOG_ID } from '@metad/raft-core';
import type { DialOutcome } from './dial.ts';
import { type DialResult, PeerDialer } from './dialer.ts';
import type { LinkDirection, PeerEvent } from './events.ts';
import { type LinkSecurity, PLAIN_LINKS } from './handshake/cluster-credentials.ts';
import type { ClusterToken } from './handshake/cluster-token.ts';
import { checkDuplicateProcess, type ExpectedPeer, isExpectedInstance } from './handshake/handshake.ts';
import type { LinkProof } from './handshake/link-proof.ts';
import type { Admission, PeerIdentity } from './handshake/peer-identity.ts';
import { DEFAULT_PEER_LIMITS, type PeerLimits } from './limits.ts';
import { PeerLink } from './link.ts';
import { type LearnerAcceptor, LinkRouting } from './link-routing.ts';
import { LinkTrust, mayRenew } from './link-trust.ts';
import { type AcceptedConnection, PeerListener } from './listener.ts';
import { MemberDials } from './member-dials.ts';
import type { IdentifyOutcome, PeerHandlers, PeerTransport } from './transport.ts';
import type { DigestMark } from './wire/frame.ts';
import { type ProtocolRange, SUPPORTED_PROTOCOLS } from './wire/protocol.ts';

export interface TcpTransportOptions {
  readonly handlers: PeerHandlers;
  readonly token: ClusterToken;
  /** Default: plain connections. */
  readonly security?: LinkSecurity;
  /** Default: this node takes no invited learners. */
  readonly learners?: LearnerAcceptor;
  readonly limits?: Partial<PeerLimits>;
  /** The peer protocols of this release, unless given. */
  readonly protocols?: ProtocolRange;
  /** For the log and the metrics. Must not throw. */
  readonly onEvent?: (event: PeerEvent) => void;
  /**
   * Returns the address to dial for a member whose recorded address is `recorded`. Called before each dial. Default:
   * `recorded`.
   */
  readonly locate?: (node: NodeId, recorded: string) => string;
}

export interface TcpTransport extends PeerTransport, Pick<LinkRouting, 'callMember'> {
  /**
   * Handles an incoming connection, from the 'upgrade' event of the cluster port's server. Answers every request and
   * never throws.
   */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void;
  /** Starts to dial and to accept connections. `identify` also works before this call. */
  start(): void;
  /**
   * Call it when tokens or certificates have changed. Closes links that are no longer trusted, and renews outdated
   * ones.
   */
  reviewLinks(): void;
  /** Whether an open link still uses an earlier token or certificate of this node. */
  hasOutdatedLinks(): boolean;
  /** Sends an additional ping, to measure the round trip. */
  ping(to: NodeId): void;
  /** How long this node has had no link with a member. Null if it has one, and for an invited learner. */
  awayMs(node: NodeId): number | null;
}

/**
 * Creates the transport of a trusted node, which is any node but an invited learner. Its connections are opened by an
 * HTTP Upgrade on the cluster port. Each node dials every other trusted member, so two nodes have a link in each
 * direction. Either link can carry all frames.
 */
export function createTcpTransport(options: TcpTransportOptions): TcpTransport {
  return new Transport(options);
}

class Transport extends LinkRouting implements TcpTransport {
  readonly #handlers: PeerHandlers;
  readonly #limits: PeerLimits;
  readonly #onEvent: (event: PeerEvent) => void;
  readonly #locate: (node: NodeId, recorded: string) => string;
  readonly #listener: PeerListener;
  readonly #dials: MemberDials;
  readonly #trust: LinkTrust;
  readonly #learners: LearnerAcceptor | null;
  readonly #peers = new Map<NodeId, Peer>();
  /** All links that are not closed yet, including those that are no longer used. */
  readonly #links = new Set<PeerLink>();
  /** The log id of the membership in effect. */
  #membership: LogId = ZERO_LOG_ID;
  #state: 'new' | 'running' | 'stopped' = 'new';
  #pings: NodeJS.Timeout | null = null;
  #onLastLinkClosed: (() => void) | null = null;

  constructor(options: TcpTransportOptions) {
    super();
    this.#learners = options.learners ?? null;
    this.#handlers = options.handlers;
    this.#limits = { ...DEFAULT_PEER_LIMITS, ...options.limits };
    this.#onEvent = options.onEvent ?? ((): void => undefined);
    this.#locate = options.locate ?? ((_node, recorded) => recorded);
    const { handlers, token, security = PLAIN_LINKS, protocols = SUPPORTED_PROTOCOLS } = options;
    const timeoutMs = this.#limits.dialTimeoutMs;
    this.#trust = new LinkTrust(token, security);
    this.#dials = new MemberDials({ handlers, token, security, protocols, timeoutMs });
    this.#listener = new PeerListener({
      handlers: { identity: (to) => this.#handlers.identity(to), admit: (peer) => this.#admitDialler(peer) },
      token,
      security,
      protocols,
      closeTimeoutMs: this.#limits.closeTimeoutMs,
      onEvent: this.#onEvent,
      onOpened: (identity, connection) => this.#accept(identity, connection),
    });
  }

  start(): void {
    assert(this.#state === 'new', 'a transport is started only once');
    this.#state = 'running';
    this.#listener.start();
    this.#learners?.start();
    this.#pings = setInterval(() => {
      this.#closeDistrusted();
      for (const link of this.#links) link.tick();
    }, this.#limits.pingIntervalMs);
    for (const peer of this.#peers.values()) peer.dialer?.start();
  }

  async stop(reason?: string): Promise<void> {
    this.#state = 'stopped';
    this.#listener.stop(reason);
    this.#learners?.stop();
    if (this.#pings) clearInterval(this.#pings);
    this.#dials.stop();
    for (const peer of this.#peers.values()) {
      peer.dialer?.stop();
      if (peer.linger) clearTimeout(peer.linger);
    }
    this.#peers.clear();
    for (const link of this.#links) {
      link.abandonCalls('this node is stopping');
      link.end('this node is stopping');
    }
    if (this.#links.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onLastLinkClosed = resolve;
    });
  }

  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    if (!this.#learners?.take(request, socket)) this.#listener.handle(request, socket, head);
  }

  reviewLinks(): void {
    this.#closeDistrusted();
    for (const peer of this.#peers.values()) {
      peer.dialer?.wake();
      this.#renewIfOutdated(peer);
    }
  }

  hasOutdatedLinks(): boolean {
    return [...this.#links].some((link) => this.#trust.isOutdated(link));
  }

  #closeDistrusted(): void {
    for (const link of this.#links) {
      const { direction, peer } = link;
      const reason = this.#trust.check(link.proof, peer.node);
      if (reason === null) continue;
      this.#onEvent({ type: 'linkDistrusted', node: peer.node, direction, reason });
      link.destroy(reason);
    }
  }

  #renewIfOutdated({ links: { dialled }, latestAcceptedProof, dialer }: Peer): void {
    if (dialled && this.#trust.needsRenewal(dialled, latestAcceptedProof)) dialer?.renew();
  }

  setPeers(records: ReadonlyMap<NodeId, NodeRecord>, membership: LogId): void {
    if (this.#state === 'stopped') return;
    this.#membership = membership;
    const self = this.#handlers.identity().node;
    for (const [node, record] of records) {
      if (node !== self) this.#trackMember(this.#getOrAddPeer(node), record);
    }
    for (const peer of this.#peers.values()) {
      if (!records.has(peer.node)) this.#releaseNonMember(peer, records);
    }
  }

  awayMs(node: NodeId): number | null {
    const peer = this.#peers.get(node);
    return peer === undefined || linkTo(peer) !== null ? null : performance.now() - peer.seenAt;
  }

  protected linkTo(node: NodeId): PeerLink | null {
    const peer = this.#peers.get(node);
    return peer ? linkTo(peer) : (this.#learners?.linkTo(node) ?? null);
  }

  protected dropped(node: NodeId): void {
    if (this.#peers.has(node) || this.#learners?.linkTo(node)) this.#reportUnreachable(node);
  }

  sendDigests(marks: readonly DigestMark[]): void {
    for (const peer of this.#peers.values()) linkTo(peer)?.sendDigests(marks);
    this.#learners?.sendDigests(marks);
  }

  sendWritableBytes(bytes: number): void {
    for (const peer of this.#peers.values()) linkTo(peer)?.sendWritableBytes(bytes);
  }

  identify(addr: string, timeoutMs: number): Promise<IdentifyOutcome> {
    return this.#dials.identify(addr, timeoutMs);
  }

  #getOrAddPeer(node: NodeId): Peer {
    const known = this.#peers.get(node);
    if (known) return known;
    const links = { dialled: null, accepted: null };
    const peer: Peer = {
      node,
      record: null,
      dialer: null,
      links,
      linger: null,
      latestAcceptedProof: null,
      lostRun: null,
      seenAt: performance.now(),
    };
    this.#peers.set(node, peer);
    return peer;
  }

  /** Records a member. Closes links with an outdated instance or address, and dials a new address. */
  #trackMember(peer: Peer, record: NodeRecord): void {
    if (peer.linger) clearTimeout(peer.linger);
    peer.linger = null;
    const { node } = peer;
    const hasNewAddress =
      !peer.record || this.#locate(node, peer.record.addr) !== this.#locate(node, record.addr);
    peer.record = record;
    for (const link of openLinks(peer)) {
      if (isExpectedInstance(link.peer, { instance: record.instance, membership: this.#membership }))
        continue;
      this.#detach(peer, link);
      link.destroy('the peer was replaced by a node with the same id and another data directory');
    }
    if (!hasNewAddress) return;
    peer.dialer?.stop();
    peer.dialer = new PeerDialer({ limits: this.#limits, open: (settle) => this.#dial(peer, settle) });
    const { dialled } = peer.links;
    if (dialled) {
      this.#detach(peer, dialled);
      dialled.end('the node has another address now');
    }
    if (this.#state === 'running') peer.dialer.start();
  }

  /**
   * Stops dialling a node that is not a member, and closes its links after `unlistedLingerMs`. An empty membership
   * closes no link: this node has not joined a cluster yet.
   */
  #releaseNonMember(peer: Peer, records: ReadonlyMap<NodeId, NodeRecord>): void {
    peer.record = null;
    peer.dialer?.stop();
    peer.dialer = null;
    this.#forgetIfUnused(peer);
    if (records.size === 0 || peer.linger || openLinks(peer).length === 0) return;
    peer.linger = setTimeout(() => {
      peer.linger = null;
      for (const link of openLinks(peer)) {
        this.#detach(peer, link);
        link.end('the node is no longer a member');
      }
    }, this.#limits.unlistedLingerMs);
  }

  #forgetIfUnused(peer: Peer): void {
    if (peer.record || openLinks(peer).length > 0) return;
    if (peer.linger) clearTimeout(peer.linger);
    this.#peers.delete(peer.node);
  }

  #dial(peer: Peer, settle: (result: DialResult) => void): () => void {
    const member = () => this.#dialledMember(peer);
    const { addr } = member().record;
    peer.latestAcceptedProof = null;
    return this.#dials.dial(member, (outcome) =>
      this.#settleDial(peer, addr, this.#trust.confirm(outcome), settle),
    );
  }

  #dialledMember({ node, record }: Peer): ExpectedPeer {
    assert(record !== null, 'only members are dialled');
    const addr = this.#locate(node, record.addr);
    return { node, record: { ...record, addr }, membership: this.#membership };
  }

  #settleDial(
    peer: Peer,
    remote: string,
    outcome: Exclude<DialOutcome, { type: 'identified' }>,
    settle: (result: DialResult) => void,
  ): void {
    const { node } = peer;
    if (outcome.type === 'opened') {
      // Must come first: opening the link processes data that has already arrived, which may close the link again.
      settle('linked');
      this.#closeOtherRun(peer, outcome.peer);
      this.#open(peer, outcome.peer, 'dialled', { ...outcome, remote });
      return;
    }
    const { type, reason } = outcome;
    settle(type);
    if (type === 'failed') {
      this.#onEvent({ type: 'dialFailed', node, remote, reason });
    } else {
      this.#onEvent({ type: 'linkRefused', node, direction: 'dialled', remote, reason });
      if (outcome.without !== null) this.#handlers.notMember(outcome.without);
      if (outcome.isOtherCluster) this.#handlers.otherCluster?.(node);
      if (outcome.movedTo !== undefined) this.#handlers.movedTo?.(outcome.movedTo);
    }
    // The peer is considered down only if no link is left and a new dial has failed. One closed link is not a sign of a
    // crash, because a proxy may carry only one of the two directions.
    if (openLinks(peer).length > 0) return;
    this.#reportUnreachable(node);
    this.#handlers.down?.(node);
  }

  /** Refuses a second process with the identity of a member, if the first one runs at the member's address. */
  #admitDialler(identity: PeerIdentity): Admission {
    const peer = this.#peers.get(identity.node);
    const recorded = { addr: peer?.record?.addr, membership: this.#membership };
    const duplicate = checkDuplicateProcess(identity, peer?.links.dialled?.peer, recorded);
    return duplicate ?? this.#handlers.admit(identity, 'accepted');
  }

  /** Closes the accepted link if it comes from a different process than the one that responds at the member's address. */
  #closeOtherRun({ links }: Peer, found: PeerIdentity): void {
    if (links.accepted && links.accepted.peer.run !== found.run)
      links.accepted.destroy("another process with the peer's node id runs at the peer's address");
  }

  #accept(identity: PeerIdentity, connection: AcceptedConnection): void {
    const peer = this.#getOrAddPeer(identity.node);
    const older = peer.links.accepted;
    // Unless it renews the link, a peer that connects again has given up the older one, even if this end has not noticed.
    if (older && !(older.peer.run === identity.run && mayRenew(connection.proof, older.proof)))
      older.destroy('the peer has opened a newer connection');
    peer.latestAcceptedProof = connection.proof;
    this.#open(peer, identity, 'accepted', connection);
    peer.dialer?.wake();
  }

  #open(peer: Peer, identity: PeerIdentity, direction: LinkDirection, connection: AcceptedConnection): void {
    const { remote, protocol } = connection;
    const link = new PeerLink({
      socket: connection.socket,
      proof: connection.proof,
      direction,
      self: this.#handlers.identity().node,
      peer: identity,
      limits: this.#limits,
      handlers: this.#handlers,
      onEvent: this.#onEvent,
      onClosed: (closed, reason) => this.#handleClosed(peer, closed, reason),
    });
    // The peer may have been removed from the map while it had no links.
    this.#peers.set(peer.node, peer);
    peer.links[direction]?.retire();
    peer.links[direction] = link;
    this.#links.add(link);
    this.#onEvent({ type: 'linkOpened', node: peer.node, direction, remote, protocol });
    link.start(connection.head);
    this.#renewIfOutdated(peer);
  }

  /** Stops using a link for sending. */
  #detach(peer: Peer, link: PeerLink): void {
    peer.links[link.direction] = null;
    if (link.direction === 'dialled') {
      // A short-lived link lengthens the pause before the next dial only if the previous lost link led to the same
      // process. Otherwise a peer that crashes soon after a restart would be dialled late, and reported as down late.
      peer.dialer?.linkLost(link.wasStable || link.peer.run !== peer.lostRun);
      peer.lostRun = link.peer.run;
    }
    this.#forgetIfUnused(peer);
  }

  #handleClosed(peer: Peer, link: PeerLink, reason: string): void {
    this.#links.delete(link);
    peer.seenAt = performance.now();
    this.#onEvent({ type: 'linkClosed', node: peer.node, direction: link.direction, reason });
    // A detached link was closed on purpose, not lost.
    if (peer.links[link.direction] === link) {
      this.#detach(peer, link);
      this.#reportUnreachable(peer.node);
    }
    if (this.#links.size === 0) this.#onLastLinkClosed?.();
  }

  #reportUnreachable(node: NodeId): void {
    if (this.#state !== 'stopped') this.#handlers.unreachable(node);
  }
}

/** The connections of this node with one other node. */
interface Peer {
  readonly node: NodeId;
  /** null: the node is not a member. */
  record: NodeRecord | null;
  dialer: PeerDialer | null;
  /** At most one link in each direction. */
  readonly links: Record<LinkDirection, PeerLink | null>;
  /**
   * The proof of the last link that the peer has opened since this node began its latest dial. It may show a new
   * certificate of the peer.
   */
  latestAcceptedProof: LinkProof | null;
  /** The random id (`run`) of the process at the other end of the last dialled link that was closed. */
  lostRun: string | null;
  /** When its last link was closed, or when this node first knew of it. */
  seenAt: number;
  /** Runs while links to a removed member stay open. */
  linger: NodeJS.Timeout | null;
}

function openLinks(peer: Peer): PeerLink[] {
  return [peer.links.dialled, peer.links.accepted].filter((link) => link !== null);
}

/**
 * Prefers the link that this node has opened. A peer without a known address is reached over the link that the peer has
 * opened.
 */
function linkTo(peer: Peer): PeerLink | null {
  return peer.links.dialled ?? peer.links.accepted;
}

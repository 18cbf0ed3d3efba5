import type { NodeId } from '@metad/raft-core';
import type { KeyPair } from '../../invitations/key-pair.ts';
import { hasKey } from '../../invitations/voter-list.ts';
import { type DialResult, PeerDialer } from '../../peers/dialer.ts';
import type { PeerEvent } from '../../peers/events.ts';
import { printable } from '../../peers/handshake/handshake.ts';
import { DEFAULT_PEER_LIMITS } from '../../peers/limits.ts';
import { PeerLink } from '../../peers/link.ts';
import { LinkRouting } from '../../peers/link-routing.ts';
import type { TcpTransport } from '../../peers/tcp-transport.ts';
import type { IdentifyOutcome, PeerHandlers } from '../../peers/transport.ts';
import { reasonOf } from '../../process/reason.ts';
import { dialEncrypted, type EncryptedConnection } from './encrypted-upgrade.ts';
import { HANDSHAKE_TIMEOUT_MS, INVITED_LINK_PROOF } from './learner-handshake.ts';
import { type TrustedVoters, type VerifiedVoter, verifyVoter } from './verify-voter.ts';

export interface VoterLinksOptions {
  readonly handlers: PeerHandlers;
  readonly trust: TrustedVoters;
  readonly key: KeyPair;
  readonly invitation: KeyPair | null;
  /** `HOST:PORT` addresses to dial besides those of the voter list, as long as any voter has no link. */
  readonly addresses: readonly string[];
  readonly hasCaughtUp: () => boolean;
  readonly onEvent: (event: PeerEvent) => void;
  /** Reports why a dial has failed, or with null that it has succeeded. */
  readonly onDial: (addr: string, problem: string | null) => void;
  /** Called when the cluster has refused this learner. The learner keeps dialling, because it may be admitted later. */
  readonly onRefused: (reason: string, isCopy: boolean) => void;
}

const ignore = (): void => undefined;
const LIMITS = DEFAULT_PEER_LIMITS;

/**
 * The transport of an invited learner. It dials each voter in its voter list, and no other member. It accepts no
 * connection, because an invited learner has no cluster port.
 */
export class VoterLinks extends LinkRouting implements TcpTransport {
  readonly #options: VoterLinksOptions;
  readonly #dialers = new Map<string, PeerDialer>();
  readonly #links = new Map<NodeId, PeerLink>();
  /**
   * The invitation's key. It is dropped at the first admission; otherwise a running learner would undo its removal by
   * joining again at once.
   */
  #invitation: KeyPair | null;
  #pings: NodeJS.Timeout | null = null;
  #isDialling = false;

  constructor(options: VoterLinksOptions) {
    super();
    this.#options = options;
    this.#invitation = options.invitation;
  }

  start(): void {
    this.#isDialling = true;
    this.#pings = setInterval(() => {
      for (const link of this.#links.values()) link.tick();
    }, LIMITS.pingIntervalMs);
    this.reviewLinks();
  }

  /** Stops dialling, but keeps the open links. A learner that leaves must not rejoin through a new link. */
  stopDialling(): void {
    this.#isDialling = false;
    this.reviewLinks();
  }

  async stop(): Promise<void> {
    if (this.#pings) clearInterval(this.#pings);
    this.stopDialling();
    this.#closeAll('this node is stopping');
  }

  /** Adjusts the dialers and the links to the voter list. Call it when that list has changed. */
  reviewLinks(): void {
    const { trust, addresses } = this.#options;
    const wanted = new Set(
      this.#isDialling ? [...trust.voterList.voters.map(({ addr }) => addr), ...addresses] : [],
    );
    for (const [addr, dialer] of this.#dialers) {
      if (wanted.delete(addr)) continue;
      dialer.stop();
      this.#dialers.delete(addr);
    }
    for (const addr of wanted) {
      const dialer = new PeerDialer({ limits: LIMITS, open: (settle) => this.#dial(addr, settle) });
      this.#dialers.set(addr, dialer);
      dialer.start();
    }
    for (const link of this.#links.values())
      if (!hasKey(trust.voterList, link.peer.instance)) link.destroy('the node is no longer a voter');
  }

  /** Always null. Only peer queries need this value, and an invited learner sends none. */
  awayMs(): null {
    return null;
  }

  protected linkTo(node: NodeId): PeerLink | null {
    return this.#links.get(node) ?? null;
  }

  protected dropped(node: NodeId): void {
    this.#options.handlers.unreachable(node);
  }

  #dial(addr: string, settle: (result: DialResult) => void): () => void {
    const attempt = new AbortController();
    const timer = setTimeout(() => attempt.abort(), HANDSHAKE_TIMEOUT_MS);
    const conclude = (result: DialResult): void => {
      clearTimeout(timer);
      if (result !== 'linked') attempt.abort();
      settle(result);
    };
    this.#connect(addr, attempt.signal, conclude).catch((error: unknown) => {
      const problem = attempt.signal.aborted
        ? 'the voter did not respond in time'
        : printable(reasonOf(error));
      if (this.#dialers.has(addr)) this.#options.onDial(addr, problem);
      conclude('failed');
    });
    return () => attempt.abort();
  }

  /**
   * Makes one attempt to open a link with the voter at `addr`. It concludes with 'refused' if no link is needed, or if
   * the cluster refuses this learner; in the second case all other links close too. It rejects on any other failure,
   * such as the voter's decision `later`.
   */
  async #connect(addr: string, signal: AbortSignal, conclude: (result: DialResult) => void): Promise<void> {
    const { handlers, trust, key, onDial, onRefused } = this.#options;
    const self = handlers.identity();
    // `PeerDialer` must not get the result before its call of `open` has returned.
    await Promise.resolve();
    // No dial is needed while all voters have links. The result 'refused' makes the dialer take its longest pause.
    if (trust.voterList.voters.every(({ id }) => this.#links.has(id))) return conclude('refused');
    const connection = await dialEncrypted(addr, self.node, signal);
    const voter = await verifyVoter(connection, trust);
    if (this.#links.has(voter.peer.node)) return conclude('refused');
    const decision = await voter.introduce(self, key, this.#invitation);
    if (decision.type === 'later' && !(decision.isCopy && this.#isNotServing()))
      throw new Error(decision.reason);
    if (decision.type !== 'admitted') {
      conclude('refused');
      this.#closeAll('the cluster has refused this node');
      return onRefused(printable(decision.reason), decision.isCopy === true);
    }
    this.#invitation = null;
    if (signal.aborted || !hasKey(trust.voterList, voter.peer.instance))
      throw new Error('the node is no longer a voter');
    onDial(addr, null);
    // Must come first: the link processes data that has already arrived, which may close it again.
    conclude('linked');
    this.#open(voter, connection, addr);
  }

  /**
   * Whether this learner has no link and has not caught up. Only then does it believe a follower that refuses it as a
   * copy: a second process with the same key. The real copy can reach a restarted follower first, and that must not
   * stop the learner that is serving.
   */
  #isNotServing(): boolean {
    return this.#links.size === 0 && !this.#options.hasCaughtUp();
  }

  #open({ peer, handOver }: VerifiedVoter, { socket, protocol }: EncryptedConnection, remote: string): void {
    const { handlers, onEvent } = this.#options;
    const { node } = peer;
    const direction = 'dialled';
    const dialer = this.#dialers.get(remote);
    this.#links.get(node)?.destroy('a newer connection has replaced it');
    const link = new PeerLink({
      socket,
      direction,
      peer,
      self: handlers.identity().node,
      proof: INVITED_LINK_PROOF,
      limits: LIMITS,
      handlers,
      onEvent,
      onClosed: ({ wasStable }, reason) => {
        this.#links.delete(node);
        onEvent({ type: 'linkClosed', node, direction, reason });
        handlers.unreachable(node);
        dialer?.linkLost(wasStable);
      },
    });
    this.#links.set(node, link);
    onEvent({ type: 'linkOpened', node, direction, remote, protocol });
    link.start(handOver());
  }

  #closeAll(reason: string): void {
    for (const link of this.#links.values()) link.destroy(reason);
  }

  // These methods of the transport do nothing here. The voter list, not the membership, says whom to dial. And voters
  // ignore digests and disk reports from this node.
  readonly setPeers = ignore;
  readonly sendDigests = ignore;
  readonly sendWritableBytes = ignore;
  readonly handleUpgrade = ignore;

  hasOutdatedLinks(): boolean {
    return false;
  }

  async identify(): Promise<IdentifyOutcome> {
    return { type: 'failed', reason: 'an invited learner dials only voters' };
  }
}

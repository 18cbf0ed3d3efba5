import type { NodeId } from '@metad/raft-core';
import { reasonOf } from '../../../common/process/reason.ts';
import type { KeyPair } from '../../invitations/key-pair.ts';
import { hasKey } from '../../invitations/voter-list.ts';
import { type DialResult, PeerDialer } from '../dialer.ts';
import type { PeerEvent } from '../events.ts';
import { printable } from '../handshake/handshake.ts';
import { DEFAULT_PEER_LIMITS } from '../limits.ts';
import { PeerLink } from '../link.ts';
import { LinkRouting } from '../link-routing.ts';
import type { TcpTransport } from '../tcp-transport.ts';
import type { IdentifyOutcome, PeerHandlers } from '../transport.ts';
import { HANDSHAKE_TIMEOUT_MS, KEY_PROOF } from './dialogue.ts';
import { dialEncrypted, type Encrypted } from './encrypt.ts';
import { type GreetedVoter, greetVoter, type Trust } from './greet-voter.ts';

export interface VoterLinksOptions {
  readonly handlers: PeerHandlers;
  readonly trust: Trust;
  readonly key: KeyPair;
  readonly invitation: KeyPair | null;
  /** `HOST:PORT` to dial besides those of the roster, while a voter has no link. */
  readonly addresses: readonly string[];
  readonly hasCaughtUp: () => boolean;
  readonly onEvent: (event: PeerEvent) => void;
  /** Reports why a dial has failed, or with null that it has succeeded. */
  readonly onDial: (addr: string, problem: string | null) => void;
  /** The cluster has refused this learner. It goes on dialling, as that may change. */
  readonly onRefused: (reason: string) => void;
}

const ignore = (): void => undefined;
const LIMITS = DEFAULT_PEER_LIMITS;

/** The transport of an invited learner. It dials the voters of its roster, and accepts no connection. */
export class VoterLinks extends LinkRouting implements TcpTransport {
  readonly #options: VoterLinksOptions;
  readonly #dialers = new Map<string, PeerDialer>();
  readonly #links = new Map<NodeId, PeerLink>();
  /** Dropped at the first admission. Otherwise a running learner would undo its removal at once. */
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

  /** Keeps the open links. A learner that leaves must not come back by a new one. */
  stopDialling(): void {
    this.#isDialling = false;
    this.reviewLinks();
  }

  async stop(): Promise<void> {
    if (this.#pings) clearInterval(this.#pings);
    this.stopDialling();
    this.#closeAll('this node is stopping');
  }

  /** Call it when the roster has changed. */
  reviewLinks(): void {
    const { trust, addresses } = this.#options;
    const wanted = new Set(
      this.#isDialling ? [...trust.roster.voters.map(({ addr }) => addr), ...addresses] : [],
    );
    for (const [addr, dialer] of this.#dialers) {
      if (wanted.delete(addr)) continue;
      dialer.stop();
      this.#dialers.delete(addr);
    }
    for (const addr of wanted) {
      const dialer = new PeerDialer({
        limits: LIMITS,
        random: Math.random,
        open: (settle) => this.#dial(addr, settle),
      });
      this.#dialers.set(addr, dialer);
      dialer.start();
    }
    for (const link of this.#links.values())
      if (!hasKey(trust.roster, link.peer.instance)) link.destroy('the node is no longer a voter');
  }

  /** An invited learner surveys nobody. */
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
      const problem = attempt.signal.aborted ? 'it has not answered in time' : printable(reasonOf(error));
      if (this.#dialers.has(addr)) this.#options.onDial(addr, problem);
      conclude('failed');
    });
    return () => attempt.abort();
  }

  async #connect(addr: string, signal: AbortSignal, conclude: (result: DialResult) => void): Promise<void> {
    const { handlers, trust, key, onDial, onRefused } = this.#options;
    const self = handlers.identity();
    // A dialer expects its result later.
    await Promise.resolve();
    if (trust.roster.voters.every(({ id }) => this.#links.has(id))) return conclude('refused');
    const connection = await dialEncrypted(addr, self.node, signal);
    const voter = await greetVoter(connection, trust);
    if (this.#links.has(voter.peer.node)) return conclude('refused');
    const verdict = await voter.introduce(self, key, this.#invitation);
    if (verdict.type === 'later' && !(verdict.isCopy && this.#isOutside())) throw new Error(verdict.reason);
    if (verdict.type !== 'admitted') {
      conclude('refused');
      this.#closeAll('the cluster has refused this node');
      return onRefused(printable(verdict.reason));
    }
    this.#invitation = null;
    if (signal.aborted || !hasKey(trust.roster, voter.peer.instance))
      throw new Error('it is no longer a voter');
    onDial(addr, null);
    // Must come first: the link processes data that has already arrived, which may close it again.
    conclude('linked');
    this.#open(voter, connection, addr);
  }

  /** A copy can get to a restarted follower first. That must not stop the learner that serves. */
  #isOutside(): boolean {
    return this.#links.size === 0 && !this.#options.hasCaughtUp();
  }

  #open({ peer, handOver }: GreetedVoter, { socket, protocol }: Encrypted, remote: string): void {
    const { handlers, onEvent } = this.#options;
    const { node } = peer;
    const direction = 'dialled';
    const dialer = this.#dialers.get(remote);
    this.#links.get(node)?.destroy('a newer connection has replaced it');
    const link = new PeerLink({
      socket,
      protocol,
      direction,
      peer,
      self: handlers.identity().node,
      proof: KEY_PROOF,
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

  // The roster, not the membership, says whom to dial. And voters take no digests or disk reports from this node.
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

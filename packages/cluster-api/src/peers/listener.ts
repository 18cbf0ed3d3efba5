import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { bindingOf } from '../tls/connect.ts';
import type { PeerEvent } from './events.ts';
import type { LinkSecurity } from './handshake/cluster-credentials.ts';
import { CHALLENGE, type ClusterToken } from './handshake/cluster-token.ts';
import { answerHead, checkUpgrade, type Refusal, type UpgradeDecision } from './handshake/handshake.ts';
import { acceptedProof, type LinkProof } from './handshake/link-proof.ts';
import { type Admission, identityHeaders, type PeerIdentity } from './handshake/peer-identity.ts';
import type { PeerHandlers } from './transport.ts';
import { type ProtocolRange, protocolName, protocolOffer } from './wire/protocol.ts';

export interface ListenerOptions {
  readonly handlers: Pick<PeerHandlers, 'identity'> & {
    readonly admit: (peer: PeerIdentity) => Admission;
  };
  readonly token: ClusterToken;
  readonly security: LinkSecurity;
  readonly protocols: ProtocolRange;
  /** How long a refused node may take to read the reason. */
  readonly closeTimeoutMs: number;
  readonly onEvent: (event: PeerEvent) => void;
  /** Called when a peer is accepted. The callee owns the socket. */
  readonly onOpened: (peer: PeerIdentity, connection: AcceptedConnection) => void;
}

export interface AcceptedConnection {
  readonly socket: Duplex;
  /** The first bytes that followed the handshake. */
  readonly head: Buffer;
  /** `IP:PORT` or `HOST:PORT` of the other end, for the log. */
  readonly remote: string;
  /** The newest peer protocol that both ends support. */
  readonly protocol: number;
  readonly proof: LinkProof;
}

/**
 * The accepting end of the handshake (handshake/handshake.ts): answers each Upgrade request on the cluster port, except
 * those of invited learners (invited/learner-links.ts). The connection may be any kind of duplex stream.
 */
export class PeerListener {
  readonly #options: ListenerOptions;
  readonly #closingSockets = new Set<Duplex>();
  #isRunning = false;
  #refusalWhileStopped = NOT_RUNNING;

  constructor(options: ListenerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#isRunning = true;
  }

  stop(reason = NOT_RUNNING.reason): void {
    this.#isRunning = false;
    this.#refusalWhileStopped = { ...NOT_RUNNING, reason };
    for (const socket of this.#closingSockets) socket.destroy();
  }

  /** Answers every request. Never throws, whatever is wrong with the request or its connection. */
  handle(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { handlers, onEvent, onOpened } = this.#options;
    // A connection that breaks needs no response. The 'close' event cleans up.
    socket.on('error', () => socket.destroy());
    const remote = remoteOf(socket);
    const decision = this.#decide(request, socket);
    switch (decision.type) {
      case 'accepted':
        socket.write(answerHead(101, this.#upgradeHeaders(decision)));
        onOpened(decision.peer, {
          socket,
          head,
          remote,
          protocol: decision.protocol,
          proof: acceptedProof(socket, decision.token),
        });
        return;
      case 'identify':
        this.#answer(socket, 200, decision.sign(identityHeaders(handlers.identity())));
        return;
      case 'challenge':
        this.#answer(socket, 401, { [CHALLENGE]: decision.challenge });
        return;
      case 'refused': {
        const { node, status, reason, headers, isOtherCluster } = decision;
        onEvent({
          type: 'linkRefused',
          node,
          direction: 'accepted',
          remote,
          reason,
          ...(isOtherCluster && { isOtherCluster }),
        });
        const offer = status === 426 && { Upgrade: protocolOffer(this.#options.protocols) };
        this.#answer(socket, status, { ...offer, ...headers }, reason);
        return;
      }
    }
  }

  #decide(request: IncomingMessage, socket: Duplex): UpgradeDecision {
    if (!this.#isRunning) return this.#refusalWhileStopped;
    const { handlers, protocols, token, security } = this.#options;
    return checkUpgrade({
      protocols,
      headers: request.headers,
      gate: token.gate,
      binding: bindingOf(socket),
      checkLink: (node) => security.checkLink(acceptedProof(socket, null), node),
      self: handlers.identity(),
      admit: (peer) => handlers.admit(peer),
    });
  }

  #upgradeHeaders({
    peer,
    protocol,
    sign,
  }: Extract<UpgradeDecision, { type: 'accepted' }>): Record<string, string> {
    const identity = identityHeaders(this.#options.handlers.identity(peer.node));
    return { Connection: 'Upgrade', ...sign({ Upgrade: protocolName(protocol), ...identity }) };
  }

  /** Sends a complete response and closes the connection. After `closeTimeoutMs` it is destroyed. */
  #answer(socket: Duplex, status: number, headers: Record<string, string>, text = ''): void {
    const body = text === '' ? '' : `${text}\n`;
    const head = answerHead(status, {
      ...headers,
      Connection: 'close',
      'Content-Type': 'text/plain; charset=utf-8',
      'Content-Length': String(Buffer.byteLength(body)),
    });
    const timer = setTimeout(() => socket.destroy(), this.#options.closeTimeoutMs);
    this.#closingSockets.add(socket);
    socket.on('close', () => {
      clearTimeout(timer);
      this.#closingSockets.delete(socket);
    });
    // Read and discard the rest of the request. Unread data would reset the connection before the client has read the
    // response.
    socket.on('end', () => socket.destroy());
    socket.resume();
    socket.end(head + body);
  }
}

const NOT_RUNNING: Refusal = {
  type: 'refused',
  status: 503,
  reason: 'this node is not accepting peer connections now: try again later',
  node: null,
};

export function remoteOf(socket: Duplex): string {
  if (!(socket instanceof Socket) || socket.remoteAddress === undefined) return 'unknown';
  const { remoteAddress, remotePort } = socket;
  return remoteAddress.includes(':') ? `[${remoteAddress}]:${remotePort}` : `${remoteAddress}:${remotePort}`;
}

import {
  type ClientRequest,
  request as httpRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
} from 'node:http';
import type { Duplex } from 'node:stream';
import { reasonOf } from '../process/reason.ts';
import { type Connection, connect, type WaysToConnect } from '../tls/connect.ts';
import { parseDialAddress } from '../user-input/address.ts';
import { ASK, CHALLENGE, SignedRequest } from './handshake/cluster-token.ts';
import { printable, readRefusal, TOKEN_ADVICE } from './handshake/handshake.ts';
import { dialledProof, type LinkProof } from './handshake/link-proof.ts';
import { type PeerIdentity, type RefusedPeer, readIdentity } from './handshake/peer-identity.ts';
import { chooseProtocol, explainOldOffer, type ProtocolRange } from './wire/protocol.ts';

export type DialOutcome =
  /** The connection is open. `head` holds the first bytes that followed the response. The caller owns the socket. */
  | {
      readonly type: 'opened';
      readonly peer: PeerIdentity;
      readonly socket: Duplex;
      readonly head: Buffer;
      readonly protocol: number;
      readonly proof: LinkProof;
    }
  /** The node was asked only for its identity, and has sent it. */
  | { readonly type: 'identified'; readonly peer: PeerIdentity }
  /** A node responded and refused this one. */
  | RefusedPeer
  /** No node responded, or it can't accept connections now. */
  | { readonly type: 'failed'; readonly reason: string };

export interface DialOptions {
  /** `host:port` */
  readonly addr: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The protocols that `headers` offer. */
  readonly protocols: ProtocolRange;
  /** The cluster token, or null: neither end has to prove one. */
  readonly token: string | null;
  /** The TLS settings to try, in order; see `connect`. Default: a plain connection. */
  readonly ways?: WaysToConnect;
  /** Time limit for the whole exchange. */
  readonly timeoutMs: number;
}

/**
 * Runs the dialling end of the handshake (handshake/handshake.ts): sends an HTTP Upgrade request, and reads the
 * response. With a cluster token, it first asks for a challenge on a separate connection.
 *
 * Calls `settle` once and asynchronously. The returned function cancels the dial and closes its connection; `settle` is
 * not called after that.
 */
export function dial(options: DialOptions, settle: (outcome: DialOutcome) => void): () => void {
  const { timeoutMs } = options;
  /** Closes the connection or the request of the current step. */
  let close = (): void => undefined;
  const timer = setTimeout(() => finish(failed(`no answer within ${timeoutMs} ms`)), timeoutMs);
  let isPending = true;
  const cancel = (): void => {
    if (!isPending) return;
    isPending = false;
    clearTimeout(timer);
    close();
  };
  const finish = (outcome: DialOutcome): void => {
    if (!isPending) {
      if (outcome.type === 'opened') outcome.socket.destroy();
      return;
    }
    // An open connection belongs to the caller. Any other is closed.
    if (outcome.type === 'opened') close = () => undefined;
    cancel();
    settle(outcome);
  };
  const target = parseDialAddress(options.addr);
  if (!target) {
    queueMicrotask(() => finish(failed(`"${printable(options.addr)}" is not an address; write HOST:PORT`)));
    return cancel;
  }
  const open = (ways: WaysToConnect, proceed: (connection: Connection) => void): void => {
    close = connect(target, ways, (outcome) => {
      if (outcome instanceof Error) finish(failed(printable(reasonOf(outcome))));
      else proceed(outcome);
    });
  };
  const sendRequest = ({ socket }: Connection, headers: Readonly<Record<string, string>>): ClientRequest => {
    const request = httpRequest({ ...target, path: '/', headers, createConnection: () => socket });
    const destroy = (): void => void request.destroy();
    request.on('error', (error) => {
      // Ignore the error of a request that a later step has replaced, such as the request for the challenge.
      if (close === destroy) finish(failed(printable(reasonOf(error))));
    });
    request.end();
    close = destroy;
    return request;
  };
  const askForUpgrade = (
    connection: Connection,
    headers: Readonly<Record<string, string>>,
    isProvenBy: ProofCheck,
  ): void => {
    const request = sendRequest(connection, headers);
    request.on('upgrade', (response, socket, head) => {
      const proof = dialledProof(socket, connection.way, options.token);
      finish(readUpgrade(response, { socket, head, proof }, options.protocols, isProvenBy));
    });
    request.on('response', (response) => readAnswer(response, options.protocols, isProvenBy, finish));
  };
  const { headers, token, ways = [null] } = options;
  open(ways, (first) => {
    if (token === null) {
      askForUpgrade(first, headers, () => true);
      return;
    }
    const request = sendRequest(first, {
      Connection: 'Upgrade',
      Upgrade: headers.Upgrade ?? '',
      [CHALLENGE]: ASK,
    });
    readChallenge(request, options.protocols, finish, (challenge) => {
      // This needs a new connection: the server closes the first one after its response.
      open([first.way], (second) => {
        const signed = new SignedRequest(token, challenge, headers, second.binding);
        askForUpgrade(second, signed.headers, (answer) => signed.isAnsweredBy(answer));
      });
      request.destroy();
    });
  });
  return cancel;
}

/** Whether the sender of these headers has proved that it knows the cluster token. */
type ProofCheck = (headers: IncomingHttpHeaders) => boolean;

function readChallenge(
  request: ClientRequest,
  offered: ProtocolRange,
  finish: (outcome: DialOutcome) => void,
  proceed: (challenge: string) => void,
): void {
  request.on('upgrade', (_, socket) => {
    socket.destroy();
    finish(UNPROVEN);
  });
  request.on('response', (response) => {
    const challenge = response.headers[CHALLENGE];
    if (typeof challenge === 'string') proceed(challenge);
    else readAnswer(response, offered, () => false, finish);
  });
}

const MAX_ANSWER_BYTES = 4096;

function readUpgrade(
  response: IncomingMessage,
  { socket, head, proof }: Pick<Extract<DialOutcome, { type: 'opened' }>, 'socket' | 'head' | 'proof'>,
  offered: ProtocolRange,
  isProvenBy: ProofCheck,
): DialOutcome {
  const peer = readIdentity(response.headers);
  const protocol = chooseProtocol(response.headers.upgrade, offered);
  const isProven = isProvenBy(response.headers);
  if (peer && protocol !== null && isProven) return { type: 'opened', peer, protocol, socket, head, proof };
  socket.destroy();
  if (!isProven) return UNPROVEN;
  return failed(
    peer
      ? 'the responding node chose a peer protocol that this node did not offer'
      : 'the response does not contain the identity of a node',
  );
}

/** Reads a response other than 101: an identity, or a refusal with its reason as text. */
function readAnswer(
  response: IncomingMessage,
  offered: ProtocolRange,
  isProvenBy: ProofCheck,
  finish: (outcome: DialOutcome) => void,
): void {
  const status = response.statusCode ?? 0;
  const peer = status === 200 ? readIdentity(response.headers) : null;
  if (peer) {
    finish(isProvenBy(response.headers) ? { type: 'identified', peer } : UNPROVEN);
    return;
  }
  // The text of an older release cannot name the upgrade step.
  const tooOld = status === 426 ? explainOldOffer(response.headers.upgrade, offered) : null;
  if (tooOld !== null) {
    finish({ type: 'refused', reason: tooOld, without: null });
    return;
  }
  // Trust the cause of a refusal only from a node that has proved the cluster token.
  const cause = readRefusal(isProvenBy(response.headers) ? response.headers : {});
  let text = '';
  const conclude = (): void => {
    const reason = `HTTP ${status}: ${printable(text) || 'no reason given'}`;
    if (status < 400 || status >= 500) finish(failed(reason));
    else finish({ type: 'refused', reason, ...cause });
  };
  response.setEncoding('utf8');
  response.on('data', (chunk: string) => {
    text += chunk;
    if (text.length > MAX_ANSWER_BYTES) conclude();
  });
  response.on('end', conclude);
  response.on('error', conclude);
}

const UNPROVEN: DialOutcome = {
  type: 'refused',
  reason: `the responding node did not prove that it has the cluster token: ${TOKEN_ADVICE}`,
  without: null,
};

function failed(reason: string): DialOutcome {
  return { type: 'failed', reason };
}

import type { Socket } from 'node:net';
import type { Answer } from './answer.ts';
import { type BudgetAccount, budgetAccountAt } from './budget.ts';

/** An HTTP request. The APIs depend on this interface, not on `node:http` or the Web's Request. */
export interface ApiRequest {
  readonly method: string;
  /** The request target, exactly as on the request line. */
  readonly target: string;
  /** The remote address of the connection. Undefined once the connection is closed. */
  readonly peerAddress: string | undefined;
  /** Set if the request arrived at the listener of one network. */
  readonly network?: string | undefined;
  /**
   * Set only for a gateway's connection: the fingerprint of the key with which the gateway has authenticated. The
   * cluster may not know this key.
   */
  readonly gatewayKey?: string | undefined;
  /** The connection, which provides the client's TLS details. Null for a request without a connection, as in tests. */
  readonly socket: Socket | null;
  /** The budget account that this request is charged to. It is computed at each access, as few requests need it. */
  readonly claimant: BudgetAccount;
  /** See `BudgetAccount.sharesConnection`. */
  readonly sharesConnection?: boolean;
  /** Returns a header. `name` is in lower case. Repeated headers are joined by commas. */
  header(name: string): string | undefined;
  /** Returns the name of an `X-Metad-` header that is not among these, in lower case. Gateways' streams don't need it. */
  metadHeaderBeyond?(known: ReadonlySet<string>): string | undefined;
  /** The unread body. It can be read once. */
  readonly body: BodySource;
  /**
   * Calls `listener` when the client disconnects before it has received the response. Returns a function that removes
   * the listener.
   */
  onGone(listener: () => void): () => void;
  /** Calls `listener` once, when the client has received the whole response or has disconnected. */
  onDone(listener: () => void): void;
  /** Returns a number that changes whenever the client takes more of the response. */
  sentMark?(): number;
  /** Cuts off the response. */
  disconnect?(): void;
}

export interface BodySource {
  /** The length in bytes that the client announced. 0 if it did not. */
  readonly announced: number;
  /** Whether the client waits for `100 Continue` before it sends the body. */
  readonly awaitsContinue: boolean;
  read(sink: BodySink): void;
}

export interface BodySink {
  /** Takes the next chunk. Returns false to stop reading. */
  take(chunk: Uint8Array): boolean;
  /** Called once, after the last chunk. */
  end(how: BodyEnd): void;
}

/** `brokenOff`: the client disconnected or was too slow. */
export type BodyEnd = 'read' | 'brokenOff';

/** A client that waits for a response, and may disconnect before it gets one. */
export type Requester = Pick<ApiRequest, 'claimant' | 'onGone'>;

/** Returns a requester with the same account, whose wait does not end when the client disconnects. */
export function neverGone({ claimant }: Requester): Requester {
  return { claimant, onGone: () => () => undefined };
}

/** The parts of a request that say who sent it. */
export type Sender = Pick<ApiRequest, 'peerAddress' | 'network' | 'gatewayKey' | 'header'>;

export type BudgetAccountOf = (request: Sender) => BudgetAccount;

/** Charges a request to the address of its connection, as the manage port and the cluster port do. */
export const accountOfPeer: BudgetAccountOf = ({ peerAddress = '' }) => budgetAccountAt(peerAddress);

/** Sends the response to one request. The caller calls either `answer` or `open`, exactly once. */
export interface ResponseWriter {
  answer(answer: Answer, requestId: string): void;
  /** Sends status 200 with these header fields. Names and values alternate. The events follow. */
  open(fields: readonly string[], requestId: string): EventSink;
}

/** Writes the events of one stream to its client. */
export interface EventSink {
  /** Always accepts the chunk. Returns false if the caller should write no more until `onceWritable` calls back. */
  write(chunk: string | Buffer): boolean;
  onceWritable(listener: () => void): void;
  /** Ends the stream after the chunks that were written. */
  end(): void;
  /** Closes the connection at once. */
  destroy(): void;
}

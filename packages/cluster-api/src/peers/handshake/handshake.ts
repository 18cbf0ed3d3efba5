import { type IncomingHttpHeaders, STATUS_CODES } from 'node:http';
import { compareLogId, type LogId, type NodeId, type NodeRecord } from '@metad/raft-core';
import { readNodeAddress } from '../../user-input/address.ts';
import {
  chooseProtocol,
  explainOldOffer,
  type ProtocolRange,
  protocolOffer,
  SUPPORTED_PROTOCOLS,
} from '../wire/protocol.ts';
import { ASK, CHALLENGE, type SignAnswer, type TokenGate } from './cluster-token.ts';
import type { Admission, PeerIdentity, RefusedPeer } from './peer-identity.ts';
import {
  identityHeaders,
  logIdText,
  REQUIRED_HEADERS,
  readIdentity,
  readLogIdText,
  readNode,
} from './peer-identity.ts';
import { addAdvice, moveAdvice, replaceAdvice } from './repair-advice.ts';

// A peer connection opens with an HTTP/1.1 Upgrade on the cluster port. The dialling node sends the protocols that it
// supports, its identity, and the node that it expects. The response contains the chosen protocol and the identity of
// the node that responds. Both prove the cluster token (cluster-token.ts), and check the other's identity before any
// frame is read.
//
// Besides the node id, an identity has an `instance` (a random id of the data directory) and a `run` (a random id of
// the process).

/** The purpose of a dial: a link to a certain member, or only the identity of the node that responds. */
export type DialPurpose = ({ readonly type: 'link' } & ExpectedPeer) | { readonly type: 'identify' };

export interface ExpectedPeer {
  readonly node: NodeId;
  readonly record: NodeRecord;
  /** The log id of the membership in effect, which contains the record. */
  readonly membership: LogId;
}

/** The accepting node's decision about an Upgrade request. `sign` signs the headers of the response. */
export type UpgradeDecision =
  /** `protocol` is the newest one that both nodes support. */
  | {
      readonly type: 'accepted';
      readonly peer: PeerIdentity;
      readonly protocol: number;
      /** The cluster token that the peer has proved. */
      readonly token: string | null;
      readonly sign: SignAnswer;
    }
  | { readonly type: 'identify'; readonly sign: SignAnswer }
  | { readonly type: 'challenge'; readonly challenge: string }
  | Refusal;

/** A refused Upgrade request. `reason` is one line that says what is wrong, and what to do about it. */
export interface Refusal {
  readonly type: 'refused';
  readonly status: 400 | 401 | 409 | 426 | 503;
  readonly reason: string;
  /** The refused node. Null if its identity was not read. */
  readonly node: NodeId | null;
  /** More headers of the response, signed. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly isOtherCluster?: true;
}

export function dialHeaders(
  self: PeerIdentity,
  purpose: DialPurpose,
  protocols: ProtocolRange = SUPPORTED_PROTOCOLS,
): Record<string, string> {
  const headers: Record<string, string> = {
    Connection: 'Upgrade',
    Upgrade: protocolOffer(protocols),
    ...identityHeaders(self),
  };
  if (purpose.type === 'identify') return { ...headers, [IDENTIFY]: '1' };
  headers[TO_NODE] = String(purpose.node);
  if (purpose.record.instance === undefined) return headers;
  return {
    ...headers,
    [TO_INSTANCE]: purpose.record.instance,
    [TO_MEMBERSHIP]: logIdText(purpose.membership),
  };
}

/**
 * Decides about an Upgrade request. It checks, in this order: the protocol version, the cluster token, the link's TLS,
 * the cluster id, and that this node is the one that the peer expects. `admit` is called last. A request for a
 * challenge ends before the token is checked, and a request for the identity right after.
 */
export function checkUpgrade(options: {
  readonly headers: IncomingHttpHeaders;
  /** Checks the proof of the cluster token. null: no token is needed. */
  readonly gate: TokenGate | null;
  /** The channel binding of the connection that carries the request; see `bindingOf`. */
  readonly binding?: string;
  /** Returns why the connection can't become a link to the node, or null. */
  readonly checkLink?: (node: NodeId) => string | null;
  readonly self: PeerIdentity;
  readonly admit: (peer: PeerIdentity) => Admission;
  readonly protocols?: ProtocolRange;
}): UpgradeDecision {
  const { headers, gate, binding, self, protocols = SUPPORTED_PROTOCOLS } = options;
  const protocol = chooseProtocol(headers.upgrade, protocols);
  if (protocol === null)
    return refuse(
      426,
      explainOldOffer(headers.upgrade, protocols) ?? noCommonProtocol(headers.upgrade, protocols),
    );
  if (headers[CHALLENGE] === ASK) {
    if (gate !== null) return { type: 'challenge', challenge: gate.challenge() };
    return refuse(401, `this node has no cluster token: ${TOKEN_ADVICE}`);
  }
  const proved = gate === null ? { token: null, sign: leaveUnsigned } : gate.verify(headers, binding);
  if (proved === null) return refuse(401, `the cluster token is missing or wrong: ${TOKEN_ADVICE}`);
  const { token, sign } = proved;
  if (headers[IDENTIFY] !== undefined) return { type: 'identify', sign };
  const peer = readIdentity(headers);
  if (!peer)
    return refuse(400, `a peer must send its identity in the headers ${REQUIRED_HEADERS.join(', ')}`);
  const securityProblem = options.checkLink?.(peer.node) ?? null;
  if (securityProblem !== null) return refuse(401, securityProblem, peer.node);
  // The cluster is checked before the instance. A restored node also has another data directory, but the advice to
  // replace it would be wrong.
  const clusterMismatch = checkSameCluster(self, peer);
  if (clusterMismatch !== null)
    return {
      ...refuse(409, clusterMismatch, peer.node),
      headers: sign({ [OTHER_CLUSTER]: '1' }),
      isOtherCluster: true,
    };
  const mismatch = checkExpectedIdentity(headers, self) ?? checkSameId(peer, self);
  if (mismatch !== null) return refuse(409, mismatch, peer.node);
  const admission = options.admit(peer);
  if (admission.type === 'refused') {
    const refusal = refuse(409, printable(admission.reason), peer.node);
    const { without, movedTo } = admission;
    if (movedTo !== undefined) return { ...refusal, headers: sign({ [MOVED_TO]: movedTo }) };
    return without === null
      ? refusal
      : { ...refusal, headers: sign({ [MEMBERSHIP_WITHOUT_PEER]: logIdText(without) }) };
  }
  return { type: 'accepted', peer, protocol, token, sign };
}

/** Checks the identity of the node that has answered a dial. Returns the reason for a refusal, or null. */
export function checkAnswer(peer: PeerIdentity, expected: ExpectedPeer): string | null {
  const { node, record, membership } = expected;
  if (peer.node !== node) return wrongNode(peer.node, node);
  return isExpectedInstance(peer, { instance: record.instance, membership }) ? null : wrongInstance(node);
}

/**
 * Returns the reason for a refusal if the peer belongs to another cluster, or null. The reason appears in the logs of
 * both nodes.
 */
export function checkSameCluster(
  self: Pick<PeerIdentity, 'node' | 'cluster'>,
  { node, cluster }: PeerIdentity,
): string | null {
  if (self.cluster === null || cluster === null || self.cluster === cluster) return null;
  return (
    `node ${node} belongs to another cluster than node ${self.node}. If a restore has replaced the cluster of node ${node}, ` +
    `stop node ${node}, ${addAdvice(node)}. If the cluster of node ${node} is still in use, node ${self.node} has taken the address of a ` +
    'member of that cluster: run metadctl check health on that cluster'
  );
}

/** Reads why the dialling node was refused. The caller must have verified the signature of the headers. */
export function readRefusal(headers: IncomingHttpHeaders): Omit<RefusedPeer, 'type' | 'reason'> {
  const without = readLogIdText(headers[MEMBERSHIP_WITHOUT_PEER]);
  const movedTo = readNodeAddress(String(headers[MOVED_TO]));
  if (movedTo !== null) return { without, movedTo };
  return headers[OTHER_CLUSTER] === undefined ? { without } : { without, isOtherCluster: true };
}

export function answerHead(status: number, headers: Record<string, string>): string {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n`;
}

/** Shortens text from another process to one line that is safe to log. */
export function printable(text: string): string {
  const line = text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\s]+/gu, ' ').trim();
  return line.length > MAX_REASON_CHARS ? `${line.slice(0, MAX_REASON_CHARS)}…` : line;
}

const TO_NODE = 'x-metad-to';
const TO_INSTANCE = 'x-metad-to-instance';
const TO_MEMBERSHIP = 'x-metad-to-membership';
const IDENTIFY = 'x-metad-identify';
const OTHER_CLUSTER = 'x-metad-other-cluster';
const MOVED_TO = 'x-metad-moved-to';
/** In a refusal: the log id of a committed membership that does not contain the dialling node. */
const MEMBERSHIP_WITHOUT_PEER = 'x-metad-without';
export const TOKEN_ADVICE = 'start both nodes with the same cluster_token';
const leaveUnsigned: SignAnswer = (headers) => headers;
const MAX_REASON_CHARS = 1000;

function noCommonProtocol(offer: string | undefined, protocols: ProtocolRange): string {
  const offered = printable(offer ?? '') || 'nothing';
  return (
    `this node supports ${protocolOffer(protocols)}, but the peer offers ${offered}: their releases are too far apart; ` +
    'upgrade the older one, through an intermediate release if necessary'
  );
}

/** Returns a reason if this node is not the node and the instance that the dialling node expects, or null. */
function checkExpectedIdentity(headers: IncomingHttpHeaders, self: PeerIdentity): string | null {
  const expected = readNode(headers[TO_NODE]);
  if (expected === null)
    return `a peer must send the id of the node that it expects in the header ${TO_NODE}`;
  if (expected !== self.node) return wrongNode(self.node, expected);
  const instance = headers[TO_INSTANCE];
  if (instance === undefined || instance === self.instance) return null;
  const membership = readLogIdText(headers[TO_MEMBERSHIP]);
  const isExpected =
    typeof instance === 'string' && membership !== null && isExpectedInstance(self, { instance, membership });
  if (isExpected) return null;
  return `${wrongInstance(self.node)}${self.cluster === null ? '; if the cluster was restored from a backup, skip the removal and only add the node' : ''}`;
}

function checkSameId(peer: PeerIdentity, self: PeerIdentity): string | null {
  if (peer.node !== self.node) return null;
  return peer.run === self.run
    ? `node ${self.node} has connected to itself: ${addressAdvice}`
    : `two processes have the id ${self.node}: start the newer one with another id and its own data directory`;
}

const addressAdvice = `the membership lists another node at this node's address; correct that entry with metadctl member move ID=HOST:PORT (list all moved nodes in a single command)`;

function wrongNode(found: NodeId, expected: NodeId): string {
  return `this is node ${found}, not node ${expected}: ${moveAdvice(expected)}`;
}

function wrongInstance(node: NodeId): string {
  return `node ${node} has a different data directory from the one recorded in the membership: ${replaceAdvice(node)}`;
}

function refuse(status: Refusal['status'], reason: string, node: NodeId | null = null): Refusal {
  return { type: 'refused', status, reason, node };
}

/** The data directory that a membership records for a node. */
export interface ExpectedInstance {
  /** Undefined if the membership contains no instance. */
  readonly instance: string | undefined;
  /** The log id of that membership, which is the one in effect. */
  readonly membership: LogId;
}

/**
 * Whether a peer runs on the data directory that the membership records for its id. A peer that knows a later
 * committed membership is also accepted. Otherwise a node that was away while a data directory was replaced would
 * refuse the new one forever, and with it the log entry that records it. A replaced directory knows only earlier
 * memberships, and an empty one knows none.
 */
export function isExpectedInstance(
  peer: Pick<PeerIdentity, 'instance' | 'membership'>,
  expected: ExpectedInstance,
): boolean {
  if (expected.instance === undefined || expected.instance === peer.instance) return true;
  return compareLogId(peer.membership, expected.membership) > 0;
}

/**
 * Refuses a peer if another process with the same instance runs at the member's recorded address (`atAddress`). One of
 * the two has a copy of the data directory, and both would vote. Returns null if no such process is known.
 */
export function checkDuplicateProcess(
  peer: PeerIdentity,
  atAddress: PeerIdentity | undefined,
  { addr, membership }: { readonly addr: string | undefined; readonly membership: LogId },
): RefusedPeer | null {
  if (atAddress === undefined || atAddress.instance !== peer.instance || atAddress.run === peer.run)
    return null;
  const { node } = peer;
  const reason =
    `node ${node} is running twice: at ${addr}, and here on a copy of its data directory; stop this process and never start ` +
    `that copy again. If you want to move the node here instead, stop the other process and ${moveAdvice(node)}`;
  const knowsBetter = addr !== undefined && compareLogId(membership, peer.membership) > 0;
  return { type: 'refused', reason, without: null, ...(knowsBetter && { movedTo: addr }) };
}

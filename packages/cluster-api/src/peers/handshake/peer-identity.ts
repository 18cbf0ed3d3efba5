import type { IncomingHttpHeaders } from 'node:http';
import { MAX_FEATURE_LEVEL, MIN_FEATURE_LEVEL, type PeerDisk } from '@metad/kv-store/internal';
import { OLDEST_RELEASE } from '@metad/metad-api/internal/releases';
import { type LogId, logIndex, type NodeId, nodeId, term, ZERO_LOG_ID } from '@metad/raft-core';
import { KEY } from '../../invitations/key-pair.ts';
import { UPGRADE_STEP } from '../wire/protocol.ts';
import { decodeFoundingView, encodeFoundingView, type FoundingView } from './founding-view.ts';

// The HTTP headers that carry a `PeerIdentity`. Their names are part of the peer protocol.
export const NODE = 'x-metad-node';
const INSTANCE = 'x-metad-instance';
const RUN = 'x-metad-run';
const CLUSTER = 'x-metad-cluster';
const MEMBERSHIP = 'x-metad-membership';
const FOUNDING = 'x-metad-founding';
const KNOWN_LEVEL = 'x-metad-known-level';
const ALLOWED_LEVEL = 'x-metad-allowed-level';
const PUBLIC_KEY = 'x-metad-key';
const REMEMBERS = 'x-metad-remembers';
export const REQUIRED_HEADERS = [NODE, INSTANCE, RUN, KNOWN_LEVEL, ALLOWED_LEVEL];

/** The identity of a node. Both ends of a peer connection exchange it before any frame is read. */
export interface PeerIdentity {
  readonly node: NodeId;
  /**
   * A random id of the data directory. An empty directory gets a new one, and a copied directory has the same one.
   */
  readonly instance: string;
  /** A random id of the process. It tells two processes with copies of one data directory apart. */
  readonly run: string;
  /** The id of the node's cluster. null on a node that has not joined or bootstrapped one yet. */
  readonly cluster: string | null;
  /** The log id of the last membership that the node knows to be committed, or ZERO_LOG_ID. */
  readonly membership: LogId;
  readonly levels: SupportedLevels;
  /** The public key by which invited learners know this node. Absent if it has none. */
  readonly key?: string;
  /** Present while the node bootstraps a cluster. */
  readonly founding?: FoundingView;
  /** How much data the sender last knew to be on the receiver's disk. A receiver that has less was rolled back. */
  readonly remembers?: PeerDisk;
}

export interface SupportedLevels {
  /** The highest level that its release knows. */
  readonly known: number;
  /** The highest level that the cluster may rise to. An operator can limit it below `known`. */
  readonly allowed: number;
}

/**
 * The feature levels that this node supports. `max_feature_level` limits what the cluster may rise to, not what this
 * node can read.
 */
export function supportedLevels(maxFeatureLevel: number | null): SupportedLevels {
  return {
    known: MAX_FEATURE_LEVEL,
    allowed: Math.min(maxFeatureLevel ?? MAX_FEATURE_LEVEL, MAX_FEATURE_LEVEL),
  };
}

/**
 * Returns the reason for refusing a peer whose release is older than `OLDEST_RELEASE`, or else null. Such a peer may
 * support the same peer protocol, but it would stop at the entry that raises the cluster to `MIN_FEATURE_LEVEL`.
 */
export function explainOldRelease({ node, levels }: Pick<PeerIdentity, 'node' | 'levels'>): string | null {
  if (levels.known >= MIN_FEATURE_LEVEL) return null;
  return `node ${node} runs a release before ${OLDEST_RELEASE}: ${UPGRADE_STEP}`;
}

/** Whether this node accepts a link with a peer whose identity it knows. */
export type Admission = { readonly type: 'admitted' } | RefusedPeer;

export interface RefusedPeer {
  readonly type: 'refused';
  readonly reason: string;
  /** The log id of a committed membership that does not contain the peer, if that is the reason. Otherwise null. */
  readonly without: LogId | null;
  /** Set if the two nodes belong to different clusters. */
  readonly isOtherCluster?: true;
  /** Where the refused node's member runs, according to a later membership than the refused node knows. */
  readonly movedTo?: string;
}

export function identityHeaders(identity: PeerIdentity): Record<string, string> {
  const { node, instance, run, cluster, membership, levels, key, founding, remembers } = identity;
  const headers: Record<string, string> = {
    [NODE]: String(node),
    [INSTANCE]: instance,
    [RUN]: run,
    [MEMBERSHIP]: logIdText(membership),
    [KNOWN_LEVEL]: String(levels.known),
    [ALLOWED_LEVEL]: String(levels.allowed),
  };
  if (cluster !== null) headers[CLUSTER] = cluster;
  if (key !== undefined) headers[PUBLIC_KEY] = key;
  if (founding !== undefined) headers[FOUNDING] = encodeFoundingView(founding);
  if (remembers !== undefined) headers[REMEMBERS] = peerDiskText(remembers);
  return headers;
}

/** Returns null if one of the `REQUIRED_HEADERS` is missing or malformed. */
export function readIdentity(headers: IncomingHttpHeaders): PeerIdentity | null {
  const node = readNode(headers[NODE]);
  const instance = headers[INSTANCE];
  const run = headers[RUN];
  const cluster = headers[CLUSTER] ?? null;
  const levels = readLevels(headers);
  if (
    node === null ||
    levels === null ||
    !isRandomId(instance) ||
    !isRandomId(run) ||
    (cluster !== null && !isRandomId(cluster))
  )
    return null;
  const membership = readLogIdText(headers[MEMBERSHIP]) ?? ZERO_LOG_ID;
  const identity = { node, instance, run, cluster, membership, levels };
  const founding = decodeFoundingView(headers[FOUNDING]);
  const remembers = readPeerDiskText(headers[REMEMBERS]);
  const key = KEY.safeParse(headers[PUBLIC_KEY]).data;
  return { ...identity, ...(key && { key }), ...(founding && { founding }), ...(remembers && { remembers }) };
}

export function readNode(value: string | string[] | undefined): NodeId | null {
  return typeof value === 'string' && /^[1-9]\d{0,14}$/.test(value) ? nodeId(Number(value)) : null;
}

function readLevels(headers: IncomingHttpHeaders): SupportedLevels | null {
  const [known, allowed] = [readLevel(headers[KNOWN_LEVEL]), readLevel(headers[ALLOWED_LEVEL])];
  return known === null || allowed === null ? null : { known, allowed: Math.min(known, allowed) };
}

function readLevel(value: string | string[] | undefined): number | null {
  return typeof value === 'string' && /^[1-9]\d{0,2}$/.test(value) ? Number(value) : null;
}

export function logIdText({ term, leader, index }: LogId): string {
  return `${term}.${leader}.${index}`;
}

export function readLogIdText(value: string | string[] | undefined): LogId | null {
  const match = typeof value === 'string' ? /^(\d{1,15})\.(\d{1,15})\.(\d{1,15})$/.exec(value) : null;
  if (!match) return null;
  const leader = Number(match[2]);
  return {
    term: term(Number(match[1])),
    leader: leader === 0 ? ZERO_LOG_ID.leader : nodeId(leader),
    index: logIndex(Number(match[3])),
  };
}

function peerDiskText({ instance, mark }: PeerDisk): string {
  return `${instance} ${mark.term}.${mark.matched}.${mark.committed}`;
}

function readPeerDiskText(value: string | string[] | undefined): PeerDisk | null {
  const match =
    typeof value === 'string' ? /^([\w.:-]{1,128}) (\d{1,15})\.(\d{1,15})\.(\d{1,15})$/.exec(value) : null;
  if (!match) return null;
  const [, instance = '', markTerm, matched, committed] = match;
  const mark = {
    term: term(Number(markTerm)),
    matched: logIndex(Number(matched)),
    committed: logIndex(Number(committed)),
  };
  return { instance, mark };
}

/** Whether the value is an instance, run or cluster id. */
function isRandomId(value: string | string[] | undefined): value is string {
  return typeof value === 'string' && /^[\w.:-]{1,128}$/.test(value);
}

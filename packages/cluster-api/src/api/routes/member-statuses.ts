import { setTimeout } from 'node:timers/promises';
import type { Silence } from '@metad/metad-api/client';
import { isTooOld } from '@metad/metad-api/internal/releases';
import { isVoter, type NodeId, type NodeRecord } from '@metad/raft-core';
import type { InvitedLearners } from '../../invited-learners/invited-learners.ts';
import type { Node } from '../../node/consensus/node.ts';
import type { SlownessWatch } from '../../node/slowness/slowness-watch.ts';
import { HeadersTimeoutError, readStart, sendRequest } from '../../peers/client-request.ts';
import type { LinkSecurity } from '../../peers/handshake/cluster-credentials.ts';
import type { ClusterToken } from '../../peers/handshake/cluster-token.ts';
import { printable, TOKEN_ADVICE } from '../../peers/handshake/handshake.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import { UPGRADE_STEP } from '../../peers/wire/protocol.ts';
import { reasonOf } from '../../process/reason.ts';
import { readLearnerStatus } from './learner-status.ts';
import type { MemberStatus, NodeStatus } from './status-schema.ts';

/** A member that takes longer is shown without its own status. */
const STATUS_TIMEOUT_MS = 1_500;
const PONG_CHECK_MS = 20;
/** More than the size of a member's status in a very large cluster. */
const MAX_STATUS_BYTES = 256 * 1024;

/** The connection errors that mean that nothing is listening at the address. */
const DOWN: ReadonlySet<unknown> = new Set(['ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH', 'ENETUNREACH']);

/** Has the reason, from `servingOf`, for which a damaged node refuses a request. */
export const SERVING_HEADER = 'X-Metad-Serving';

/**
 * The reasons for which a damaged member refuses to give its status. Its credentials are in the damaged state, so it
 * accepts only the cluster token.
 */
const REFUSALS = new Map<unknown, Silence>([
  ['damaged', { cause: 'failed', detail: 'its state is damaged', damage: 'repairing' }],
  ['quarantined', { cause: 'failed', detail: 'it is in quarantine', damage: 'quarantined' }],
]);

type StatusOutcome = { readonly status: MemberStatus } | Silence;

export interface MemberStatusesParts {
  readonly node: Pick<Node, 'id' | 'status'>;
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  readonly pings: Pick<SlownessWatch, 'ping' | 'hasResponded'>;
  readonly clusterToken: Pick<ClusterToken, 'value'>;
  readonly security: Pick<LinkSecurity, 'waysToConnect'>;
  readonly learners: Pick<InvitedLearners, 'links'>;
}

/**
 * Returns `ownStatus`, the status of this node, and then the status of each member that responds. The field `silent` of
 * the first status lists the unreachable members, each with the cause. Members without a peer link are queried too,
 * because a quarantined node has no links but can still report its status.
 */
export async function readMemberStatuses(
  parts: MemberStatusesParts,
  ownStatus: NodeStatus,
): Promise<MemberStatus[]> {
  const { node } = parts;
  const ask = async (id: NodeId, { addr, invitation }: NodeRecord): Promise<StatusOutcome> => {
    if (invitation !== undefined) return await askLearner(id, ownStatus, parts);
    const askedAt = performance.now();
    parts.pings.ping(id);
    const answer = await readStatus(id, addr, parts);
    if ('status' in answer) return findImpostor(answer.status, id, ownStatus) ?? answer;
    const isUnreached = answer.cause === 'down' || answer.cause === 'timeout';
    return isUnreached && (await respondsOnLink(id, askedAt, parts)) ? { ...answer, responds: true } : answer;
  };
  const others = [...node.status().membership.membership.nodes].filter(([id]) => id !== node.id);
  const answers = await Promise.all(others.map(async ([id, record]) => [id, await ask(id, record)] as const));
  const unreachable = answers.flatMap(([id, answer]) => ('status' in answer ? [] : [[id, answer] as const]));
  const statuses = answers.flatMap(([, answer]) => ('status' in answer ? [answer.status] : []));
  return [{ ...ownStatus, silent: Object.fromEntries(unreachable) }, ...statuses];
}

/** Whether a voter has responded to a ping since `askedAt`. It then works, although new connections to it fail. */
async function respondsOnLink(id: NodeId, askedAt: number, parts: MemberStatusesParts): Promise<boolean> {
  if (!isVoter(parts.node.status().membership.membership, id)) return false;
  while (parts.transport.linkedPeer(id) !== null) {
    if (parts.pings.hasResponded(id, askedAt)) return true;
    if (performance.now() - askedAt >= STATUS_TIMEOUT_MS) break;
    await setTimeout(PONG_CHECK_MS);
  }
  return false;
}

async function askLearner(
  id: NodeId,
  ownStatus: NodeStatus,
  { node, learners }: MemberStatusesParts,
): Promise<StatusOutcome> {
  const text = await learners.links.linkTo(id)?.askStatus(STATUS_TIMEOUT_MS);
  if (typeof text !== 'string') return { cause: text === null ? 'timeout' : 'noLink' };
  const status = readLearnerStatus(text, {
    id,
    voterStatus: ownStatus,
    membership: node.status().membership.membership,
  });
  return status === null ? { cause: 'failed', detail: 'its status is malformed' } : { status };
}

/** Checks that the node that responded at a member's address is that member. Returns the mismatch, or null. */
function findImpostor(found: MemberStatus, id: NodeId, ownStatus: NodeStatus): Silence | null {
  if (found.cluster && ownStatus.cluster && found.cluster !== ownStatus.cluster)
    return { cause: 'otherCluster' };
  if (found.id !== id) return { cause: 'otherNode', detail: printable(String(found.id)) };
  const recorded = ownStatus.instances[id];
  // An instance is the id of a data directory. If the responding node knows a later membership than this node, that
  // membership may record its new data directory.
  const isExpectedDisk =
    !recorded || recorded === found.instance || membershipIndexOf(found) > membershipIndexOf(ownStatus);
  return isExpectedDisk ? null : { cause: 'otherDisk' };
}

function membershipIndexOf({ membership_config: config }: MemberStatus): number {
  return config.log_id?.index ?? 0;
}

async function readStatus(
  id: NodeId,
  addr: string,
  { clusterToken, security }: MemberStatusesParts,
): Promise<StatusOutcome> {
  const token = clusterToken.value;
  // Another program may listen at the member's address. The cluster token is sent only after the server has
  // authenticated itself, by a certificate with the member's id or by the TLS key derived from the token. A `way` of
  // null is a connection without TLS.
  const ways = security.waysToConnect(id).filter((way) => way !== null || token === null);
  if (ways.length === 0) return { cause: 'noTls' };
  const signal = AbortSignal.timeout(2 * STATUS_TIMEOUT_MS);
  try {
    const answer = await sendRequest(new URL(`http://${addr}/metrics`), {
      method: 'GET',
      headers: token === null ? {} : { authorization: `Bearer ${token}` },
      headersTimeoutMs: STATUS_TIMEOUT_MS,
      silenceTimeoutMs: STATUS_TIMEOUT_MS,
      signal,
      ways,
    });
    const text = await readStart(answer, MAX_STATUS_BYTES);
    if (answer.statusCode === 401)
      return token === null ? { cause: 'noToken' } : { cause: 'failed', detail: TOKEN_ADVICE };
    const refusal = REFUSALS.get(answer.headers[SERVING_HEADER.toLowerCase()]);
    if (refusal !== undefined) return refusal;
    if (answer.statusCode === 503 && answer.headers['content-type']?.startsWith('text/plain'))
      return { cause: 'failed', detail: `it responds "${printable(text.trim().slice(0, 200))}"` };
    const status: unknown = answer.statusCode === 200 ? JSON.parse(text)?.Ok : null;
    if (!isStatus(status))
      return {
        cause: 'failed',
        detail: `its address returned HTTP ${answer.statusCode} without a valid node status`,
      };
    // Such a member has no links, and its status is missing fields that clients rely on.
    if (typeof status.release !== 'string' || isTooOld(status.release))
      return { cause: 'failed', detail: `its release is too old for this cluster: ${UPGRADE_STEP}` };
    return { status };
  } catch (error) {
    if (error instanceof HeadersTimeoutError || signal.aborted) return { cause: 'timeout' };
    if (Object(error).code === 'EAI_AGAIN') return { cause: 'timeout', detail: printable(reasonOf(error)) };
    if (Object(error).code === 'ENOTFOUND') return { cause: 'down', detail: printable(reasonOf(error)) };
    const isDown = error instanceof Error && 'code' in error && DOWN.has(error.code);
    return isDown ? { cause: 'down' } : { cause: 'failed', detail: printable(reasonOf(error)) };
  }
}

/** A member may run a later release, so its fields are passed on unchecked. */
function isStatus(found: unknown): found is MemberStatus {
  const config: unknown = Object(found).membership_config;
  return typeof config === 'object' && config !== null && !Array.isArray(config);
}

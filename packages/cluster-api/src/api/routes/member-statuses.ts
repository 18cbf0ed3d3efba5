import { FIRST_FEATURE_LEVEL } from '@metad/kv-store';
import { parseJsonBody } from '@metad/metad-api/internal';
import { isVoter, type NodeId } from '@metad/raft-core';
import type { Node } from '../../node/consensus/node.ts';
import { readStart, sendRequest } from '../../peers/client-request.ts';
import type { LinkSecurity } from '../../peers/handshake/cluster-credentials.ts';
import type { ClusterToken } from '../../peers/handshake/cluster-token.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import type { BigJson } from './openraft-json.ts';

/** A member that takes longer is shown without its own status. */
const PATIENCE_MS = 1_500;
/** Longer than the status of a member in a very large cluster. */
const MAX_STATUS_BYTES = 256 * 1024;

function isRecord(value: BigJson): value is { readonly [name: string]: BigJson } {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}

/** The fields that members of release 0.1.0 don't report. */
const FIRST_RELEASE = {
  version: null,
  release: '0.1.0',
  links: {},
  fault_tolerance: null,
  waits_for: null,
  disk_free_bytes: null,
  disk_short: false,
  writable_bytes: {},
};

/** The fields of a status that are equal on all members that have caught up. */
const SHARED = new Set([
  'cluster',
  'current_term',
  'current_leader',
  'last_log_index',
  'membership_config',
  'feature_level',
  'removed',
]);

export interface MemberStatusesParts {
  readonly node: Pick<Node, 'id' | 'state' | 'status'>;
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  readonly clusterToken: Pick<ClusterToken, 'value'>;
  readonly security: Pick<LinkSecurity, 'waysTo'>;
}

/** Asks each connected member for its status. Members that don't answer are missing. `own` is the status of this node. */
export async function readMemberStatuses(parts: MemberStatusesParts, own: BigJson): Promise<BigJson[]> {
  const { node, transport, clusterToken } = parts;
  const { nodes } = node.status().membership.membership;
  const linked = [...nodes].filter(([id]) => id !== node.id && transport.linkedPeer(id) !== null);
  const statuses = await Promise.all(
    linked.map(async ([id, { addr }]) => {
      const isFirstRelease = transport.linkedPeer(id)?.levels.known === FIRST_FEATURE_LEVEL;
      return isFirstRelease && clusterToken.value !== null
        ? inferStatus(id, own, parts)
        : readStatus(id, addr, parts);
    }),
  );
  return statuses.filter((status) => status !== null);
}

/**
 * Release 0.1.0 has no TLS, so asking it would reveal the token. This node knows the member's role, but not its progress. The log
 * of this node stands for that of the leader, which is true only after this node has caught up.
 */
function inferStatus(id: NodeId, own: BigJson, { node }: MemberStatusesParts): BigJson {
  if (!node.state.caughtUp || !isRecord(own)) return null;
  const { leader, membership } = node.status();
  const role = isVoter(membership.membership, id) ? 'Follower' : 'Learner';
  return {
    ...Object.fromEntries(
      Object.entries(own).map(([name, value]) => [name, SHARED.has(name) ? value : null]),
    ),
    ...FIRST_RELEASE,
    id,
    inferred: true,
    state: leader === id ? 'Leader' : role,
    max_feature_level: FIRST_FEATURE_LEVEL,
  };
}

async function readStatus(
  id: NodeId,
  addr: string,
  { clusterToken, security }: MemberStatusesParts,
): Promise<BigJson> {
  const token = clusterToken.value;
  // Another program may listen there. It gets the token only after it has proved itself.
  const ways = security.waysTo(id).filter((way) => way !== null || token === null);
  if (ways.length === 0) return null;
  try {
    const answer = await sendRequest(new URL(`http://${addr}/metrics`), {
      method: 'GET',
      headers: token === null ? {} : { authorization: `Bearer ${token}` },
      headersTimeoutMs: PATIENCE_MS,
      silenceTimeoutMs: PATIENCE_MS,
      signal: AbortSignal.timeout(2 * PATIENCE_MS),
      ways,
    });
    const document = parseJsonBody(await readStart(answer, MAX_STATUS_BYTES));
    const status = document.type === 'ok' ? okOf(document.value as BigJson) : null;
    return isRecord(status) ? { ...FIRST_RELEASE, ...status } : null;
  } catch {
    // The member fails just now. The links of this node will say so soon.
    return null;
  }
}

/** The part of an answer that is also in the list of all members. */
export function okOf(answer: BigJson): BigJson {
  return answer !== null && typeof answer === 'object' && 'Ok' in answer ? answer.Ok : null;
}

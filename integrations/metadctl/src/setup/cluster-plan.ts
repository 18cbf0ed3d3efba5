import { parseDialAddress } from '@metad/cluster-api/internal';
import type { ClusterStatus } from '@metad/metad-api/client';
import {
  type ClusterRecord,
  type RecordedLearner,
  type RecordedNode,
  readRecord,
  refuseDuringRestore,
} from '../access/cluster-record.ts';
import { conflict, unavailable } from '../framework/command-error.ts';
import type { ClusterContext } from './cluster-context.ts';
import { type Access, askEach, isStatus, type Plan } from './form-cluster.ts';
import { type KeyDirectory, lackOfKeys } from './key-directory.ts';
import { CLUSTER_PORT, endpointOf } from './node-settings.ts';

// Decides which node each address is. Changes nothing.

type Sources = Access & { readonly context: ClusterContext };

/** Plans a new cluster, or the repetition of an earlier `init`. */
export async function planCluster(addresses: readonly string[], sources: Sources): Promise<Plan> {
  const { keys, context } = sources;
  context.refuseLostKeys();
  const saved = readRecord(keys.path);
  refuseDuringRestore(saved);
  // The record is written before any key, so these tokens are not from `init`.
  if (saved === null && keys.hasTokens)
    throw conflict(
      `${keys.path} has the tokens of an existing cluster. To add nodes to it, pass --add. For another cluster, pass --dir with a different directory`,
    );
  const planned: ClusterRecord = saved ?? {
    nodes: addresses.map((address, at) => ({ id: at + 1, address })),
  };
  const wasFounded = planned.cluster !== undefined || planned.founded_on !== undefined;
  const member = wasFounded ? await findMember(planned, sources) : undefined;
  const record = member === undefined ? planned : updated(planned, member);
  const known = record.nodes;
  const nodes = known.filter(({ address }) => addresses.includes(address));
  const plan = { record, nodes, wasReady: planned.cluster !== undefined, hasMember: member !== undefined };
  const unknown = addresses.filter((address) => !nodes.some((node) => node.address === address));
  if (record.cluster !== undefined) {
    if (unknown.length === 0) return plan;
    const [list, words] = [unknown.join(', '), unknown.join(' ')];
    const otherwise =
      member === undefined
        ? `If all data is lost, run metadctl cluster restore BACKUP ${addresses.join(' ')}`
        : `To add a node, run metadctl init --add ${words}`;
    throw conflict(
      `the cluster has no node at ${list}. If a node has moved there, run metadctl cluster move ${words}. ${otherwise}`,
    );
  }
  if (unknown.length > 0 || nodes.length < known.length)
    throw conflict(
      `${keys.path} is for a cluster of ${known.map(({ address }) => address).join(' ')}; specify exactly these addresses. ` +
        'If no machine has been set up yet, you can instead remove this directory and its metadctl context, and begin again',
    );
  context.refuseKnownMachines(nodes);
  return plan;
}

/** Plans further nodes for a cluster that runs. It may have been set up by hand. */
export async function planAdditions(
  addresses: readonly string[],
  sources: Sources,
): Promise<Plan & { readonly voters: readonly number[] }> {
  const { keys, context } = sources;
  context.refuseLostKeys();
  if (!keys.hasTokens) throw lackOfKeys(keys.path);
  const saved = readRecord(keys.path) ?? { nodes: [] };
  refuseDuringRestore(saved);
  const member = await findMember(saved, sources);
  if (member === undefined)
    throw unavailable(
      '--add: no member of the cluster responds; start the nodes, check that no firewall blocks port 9611, and run metadctl status',
    );
  return {
    ...withNodesAt(addresses, updated(saved, member), keys),
    wasReady: true,
    hasMember: true,
    voters: member.membership_config.membership.configs.flat(),
  };
}

/**
 * Returns the node at each address. A node that is not in the record gets an id that was never used, and is not a
 * member yet.
 */
export function withNodesAt(addresses: readonly string[], record: ClusterRecord, keys: KeyDirectory) {
  const others = [...(record.non_members ?? [])];
  const nodes = addresses.map((address) => {
    const known = [...record.nodes, ...others];
    const found = known.find((node) => node.address === address);
    if (found !== undefined) return found;
    const node = { id: Math.max(0, ...known.map(({ id }) => id), ...keys.usedIds()) + 1, address };
    others.push(node);
    return node;
  });
  return { nodes, record: { ...record, non_members: others } };
}

/**
 * Queries the known endpoints and `more`, and returns the status of the member that has applied the most entries. It
 * prefers the recorded cluster, but accepts another one, because a restore by hand gives the cluster a new id.
 */
export async function findMember(
  record: ClusterRecord,
  sources: Sources,
  more: readonly string[] = [],
): Promise<ClusterStatus | undefined> {
  // An invited learner is untrusted, and must not get the manage token. TLS would not prevent that, because the learner
  // has a valid certificate for its address.
  const learners = [...sources.keys.learnerKeys().keys()].map((address) => endpointOf({ address }));
  const further = more.filter((endpoint) => !learners.includes(endpoint));
  const endpoints = [...new Set([...sources.context.endpoints, ...record.nodes.map(endpointOf), ...further])];
  const answers = await askEach(endpoints, sources);
  const members = answers
    .filter(isStatus)
    .filter((status) => !status.removed && !status.left_behind && membersOf(status).length > 0)
    .sort((a, b) => (b.last_applied?.index ?? 0) - (a.last_applied?.index ?? 0));
  return members.find(({ cluster }) => cluster === record.cluster) ?? members[0];
}

/** Updates the record from a member's status. Members may have been added or moved, or a backup restored, by hand. */
export function updated(record: ClusterRecord, status: ClusterStatus): ClusterRecord {
  const cluster = status.cluster ?? record.cluster;
  const hasLeft = ({ id }: RecordedLearner) =>
    id !== undefined && cluster === record.cluster && status.invited?.[id] === undefined;
  const learners = record.learners?.filter((learner) => !hasLeft(learner));
  return { ...withMembers(record, membersOf(status)), cluster, learners };
}

/** The nodes that are no members any more keep their ids. */
export function withMembers(record: ClusterRecord, nodes: readonly RecordedNode[]): ClusterRecord {
  const others = [...record.nodes, ...(record.non_members ?? [])].filter(
    (node) => !nodes.some(({ id, address }) => id === node.id || address === node.address),
  );
  return { ...record, nodes: [...nodes], non_members: others.length > 0 ? others : undefined };
}

/** Leaves out the invited learners, and the members whose cluster port is not the one that `init` sets. */
function membersOf({ membership_config: { membership }, invited }: ClusterStatus): RecordedNode[] {
  return Object.entries(membership.nodes).flatMap(([id, { addr }]) => {
    const found = parseDialAddress(addr);
    if (found?.port !== CLUSTER_PORT || invited?.[id] !== undefined) return [];
    const isVoter = membership.configs.flat().includes(Number(id));
    return [{ id: Number(id), address: found.host, ...(!isVoter && { votes: false as const }) }];
  });
}

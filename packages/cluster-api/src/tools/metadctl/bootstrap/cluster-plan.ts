import type { ClusterStatus } from '@metad/metad-api/client';
import { parseDialAddress } from '../../../common/values/address.ts';
import { CommandError, conflict, EXIT } from '../framework/command-error.ts';
import { type ClusterRecord, type RecordedNode, readRecord } from '../setup/cluster-record.ts';
import type { ClusterContext } from './cluster-context.ts';
import { type Access, askEach, isStatus, type Plan } from './form-cluster.ts';
import { endpointOf } from './node-settings.ts';

// Decides which node each address is. Changes nothing.

type Sources = Access & { readonly context: ClusterContext };

/** Plans a new cluster, or the repetition of an earlier `init`. */
export async function planCluster(addresses: readonly string[], sources: Sources): Promise<Plan> {
  const { keys, context } = sources;
  context.refuseLostKeys();
  const saved = readRecord(keys.path);
  // The record is written before any key, so these tokens are not from `init`.
  if (saved === null && keys.hasTokens)
    throw conflict(
      `${keys.path} has the tokens of an existing cluster. To add nodes to it, pass --add. For another cluster, pass --dir`,
    );
  const planned = saved ?? { nodes: addresses.map((address, at) => ({ id: at + 1, address })) };
  const wasFounded = planned.cluster !== undefined || planned.founded_on !== undefined;
  const member = wasFounded ? await findMember(planned, sources) : undefined;
  const record = member === undefined ? planned : updated(planned, member);
  const known = member === undefined ? record.nodes : membersOf(member);
  const nodes = known.filter(({ address }) => addresses.includes(address));
  const plan = { record, nodes, wasReady: planned.cluster !== undefined, hasMember: member !== undefined };
  const unknown = addresses.filter((address) => !nodes.some((node) => node.address === address));
  if (record.cluster !== undefined) {
    if (unknown.length === 0) return plan;
    throw conflict(
      `the cluster has no node at ${unknown.join(', ')}; to add one, run metadctl init --add ${unknown.join(' ')}`,
    );
  }
  if (unknown.length > 0 || nodes.length < known.length)
    throw conflict(
      `${keys.path} is for a cluster of ${known.map(({ address }) => address).join(' ')}; name exactly these. ` +
        'If no machine has been set up yet, you may remove this directory and its context, and begin again',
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
  if (!keys.hasTokens)
    throw new CommandError(`${keys.path} has no keys of a cluster; name their directory with --dir`);
  const saved = readRecord(keys.path) ?? { nodes: [] };
  const member = await findMember(saved, sources);
  if (member === undefined)
    throw new CommandError('--add: no member of the cluster answers; run metadctl status', EXIT.unavailable);
  const record = updated(saved, member);
  const known = [...record.nodes];
  for (const address of addresses) {
    if (known.some((node) => node.address === address)) continue;
    known.push({ id: Math.max(...known.map(({ id }) => id), ...keys.usedIds()) + 1, address });
  }
  return {
    record: { ...record, nodes: known },
    nodes: known.filter(({ address }) => addresses.includes(address)),
    wasReady: true,
    hasMember: true,
    voters: member.membership_config.membership.configs.flat(),
  };
}

async function findMember(record: ClusterRecord, sources: Sources): Promise<ClusterStatus | undefined> {
  const endpoints = [...new Set([...sources.context.endpoints, ...record.nodes.map(endpointOf)])];
  const answers = endpoints.length === 0 ? [] : await askEach(endpoints, sources);
  const members = answers
    .filter(isStatus)
    .filter((status) => !status.removed && membersOf(status).length > 0);
  return members.find(({ id, current_leader }) => id === current_leader) ?? members[0];
}

/** Members may have been added or moved, or a backup restored, without `init`. Nodes that are no members keep their ids. */
function updated(record: ClusterRecord, status: ClusterStatus): ClusterRecord {
  const members = membersOf(status);
  const others = record.nodes.filter(
    (node) => !members.some(({ id, address }) => id === node.id || address === node.address),
  );
  return { ...record, nodes: [...members, ...others], cluster: status.cluster ?? record.cluster };
}

/** All but the invited learners. */
function membersOf({ membership_config, invited }: ClusterStatus): RecordedNode[] {
  return Object.entries(membership_config.membership.nodes).flatMap(([id, { addr }]) => {
    const address = parseDialAddress(addr)?.host;
    return address === undefined || invited?.[id] !== undefined ? [] : [{ id: Number(id), address }];
  });
}

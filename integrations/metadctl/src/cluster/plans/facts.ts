import type { ClusterRecord, RecordedNode } from '../../access/cluster-record.ts';

// The result of a survey, and what follows from it. Nothing in this folder does I/O.

export interface NodeData {
  readonly cluster: string;
  readonly version: number;
  /** Commands in the log of a stopped node that its version does not count yet. */
  readonly unapplied: number;
  /** The term of the last entry in its log, if that is known. */
  readonly lastTerm?: number | undefined;
  /** The ids of the voters. There are two lists while they change. */
  readonly configs: readonly (readonly number[])[];
  /** Without the invited learners. */
  readonly members: readonly RecordedNode[];
}

export interface NodeFacts {
  readonly address: string;
  readonly id: number;
  /** The same at each address of a machine. Only SSH finds it. */
  readonly machine?: string | undefined;
  /** An invited learner is untrusted, so it has no data, links or successor here. */
  readonly isLearner: boolean;
  /** Whether it has the cluster token of the key directory, and trusts its CA. A learner has both if its key is there. */
  readonly hasToken: boolean;
  readonly hasAuthority: boolean;
  /** False for a process that is running but can no longer vote, for example in quarantine. */
  readonly runs: boolean;
  readonly isEnabled: boolean;
  /** The members that it is connected to. Null: it has not said. */
  readonly links: readonly number[] | null;
  /** Null if it has none. If `isUnreadable`, it is null or has no true version. */
  readonly data: NodeData | null;
  readonly isUnreadable: boolean;
  /** Whether its data directory has the mark of a retirement or a quarantine, with which it does not start. */
  readonly isBarred: boolean;
  /** The cluster for which a restore has retired its data. */
  readonly successor: { readonly cluster: string; readonly voters: readonly string[] } | null;
  /** The clusters whose restored data wait beside its own. `moving`: such data are half moved into their place. */
  readonly staged: readonly string[] | 'moving';
  /** Why its settings would not start. */
  readonly fault: string | null;
  readonly needsCertificate: boolean;
  /** Why the operator can't use the node's manage port, although the port responds on the node's own machine. */
  readonly portFault: string | null;
  /** Whether apt may not upgrade its package. */
  readonly isHeld: boolean;
  /** The IP address in its settings, if its machine still has that. */
  readonly boundAddress: string | null;
}

export interface Survey {
  /** The key directory, for messages. */
  readonly keys: string;
  readonly addresses: readonly string[];
  /** A machine that SSH has not reached is here too, if its manage port has responded. */
  readonly nodes: readonly NodeFacts[];
  /** The machines that SSH has not reached, each with the reason. Their nodes may well run. */
  readonly unreached: ReadonlyMap<string, string>;
}

export function nodeAt({ nodes }: Survey, address: string): NodeFacts | undefined {
  return nodes.find((node) => node.address === address);
}

/** The one address by which plans name a machine that has several, as during a move or behind a load balancer. */
export function mainAddress(survey: Survey, address: string): string {
  const { machine, id, data } = nodeAt(survey, address) ?? {};
  const isSame = (one: NodeFacts) =>
    machine ? one.machine === machine : data && one.runs && one.data?.cluster === data.cluster;
  const twins = survey.nodes.filter((one) => one.machine && one.id === id && isSame(one));
  return twins.map((one) => one.address).sort()[0] ?? address;
}

/** Whether a node may be of the operator's cluster. The key directory may be older than any one of these signs. */
export function isRelated(node: NodeFacts, clusters: readonly (string | null | undefined)[]): boolean {
  const isNamed = node.data !== null && clusters.includes(node.data.cluster);
  return !node.isLearner && (node.hasToken || node.hasAuthority || isNamed);
}

/** The machines that may have a cluster with these keys. Removed members can't have one, so they are left out. */
export function addressesIn(record: ClusterRecord, contextHosts: readonly string[]): string[] {
  const nodes = [...record.nodes, ...(record.restore?.unfinished?.old_nodes ?? [])];
  return [...nodes.map(({ address }) => address), ...(record.not_retired ?? []), ...contextHosts];
}

/** The additional machines that a survey must query once it has found this node. */
export function addressesNamedBy({ data, successor }: NodeFacts): string[] {
  return [...(data?.members.map(({ address }) => address) ?? []), ...(successor?.voters ?? [])];
}

/**
 * Whether a node runs, and the survey can't rule out that its cluster has a quorum. A voter that was not reached is
 * assumed to be running, unless every voter that does run says that it has no link to it.
 */
export function mayHaveQuorum({ runs, data, isUnreadable }: NodeFacts, survey: Survey): boolean {
  if (!runs || data === null) return runs && isUnreadable;
  const running = survey.nodes.filter((one) => one.runs && one.data?.cluster === data.cluster);
  const alive = new Set(running.flatMap(({ id, links }) => [id, ...(links ?? [])]));
  const hasToldLinks = (id: number) => running.some((one) => one.id === id && one.links !== null);
  const isBlind = data.configs.flat().some((id) => alive.has(id) && !hasToldLinks(id));
  const wasReached = (id: number) => {
    const address = data.members.find((member) => member.id === id)?.address ?? '';
    return survey.addresses.includes(address) && !survey.unreached.has(address);
  };
  const mayRun = (id: number) => alive.has(id) || (isBlind && !wasReached(id));
  return data.configs.length > 0 && data.configs.every((ids) => 2 * ids.filter(mayRun).length > ids.length);
}

export function listAddresses(nodes: readonly Pick<NodeFacts, 'address'>[]): string {
  return nodes.map(({ address }) => address).join(', ');
}

/** The stopped nodes of a cluster that an operator may start. One with links has a process, which is in quarantine. */
export function listStartable({ nodes }: Survey, cluster: string | undefined): string {
  const stopped = nodes.filter(({ runs, links, isBarred }) => !runs && links === null && !isBarred);
  return listAddresses(stopped.filter(({ data }) => data && data.cluster === (cluster ?? data.cluster)));
}

export function describeSurvey(survey: Survey): string[] {
  return [...Map.groupBy(survey.addresses, (one) => mainAddress(survey, one))].map(([address, all]) => {
    const [node, silence] = [nodeAt(survey, address), survey.unreached.get(address)];
    if (node === undefined) return silence?.split('\n')[0] ?? `${address}: no node is set up on this machine`;
    const { id, data, runs, successor, isBarred, isUnreadable, portFault, fault } = node;
    const state = runs ? 'runs' : successor ? 'is retired' : isBarred ? 'is quarantined' : 'is stopped';
    if (node.isLearner) return `${address}: an invited learner ${state}`;
    const content = data && `version ${data.version} of the cluster ${data.cluster}`;
    return (
      `${all.join(' = ')}: node ${id} ${state}, with ${content ?? (isUnreadable ? 'unreadable data' : 'no data')}` +
      (portFault === null ? '' : `; a request from this machine to its manage port failed: ${portFault}`) +
      (fault === null ? '' : `; it would not start: ${fault}`)
    );
  });
}

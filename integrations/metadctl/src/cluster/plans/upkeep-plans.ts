import { type ClusterView, listNodes } from '../../../../operator-shared/src/cluster-view.ts';
import { type ClusterRecord, type Holder, type RecordedNode, votersOf } from '../../access/cluster-record.ts';
import { CommandError, conflict } from '../../framework/command-error.ts';
import type { NodeFacts, Survey } from './facts.ts';
import { changeable, expectNode, futureVoter, type Plan, risksOfStarting } from './plan.ts';

// The planners of the commands that keep the present cluster.

export interface Chosen {
  readonly holder: Holder;
  readonly node: NodeFacts;
}

/** The named addresses, or else those of all members and learners. */
export function addressesOrAll(named: readonly string[], { nodes, learners = [] }: ClusterRecord) {
  // A learner without an id has never joined, and its machine may not exist.
  const holders = [...nodes, ...learners.filter(({ id }) => id !== undefined)];
  return named.length > 0 ? named : holders.map(({ address }) => address);
}

/** Returns the nodes at {@link addressesOrAll}, which must all have been reached. */
export function chooseNodes(
  survey: Survey,
  named: readonly string[],
  record: ClusterRecord,
  { certifies = false } = {},
): Chosen[] {
  const all = addressesOrAll(named, record);
  if (all.length === 0)
    throw new CommandError(
      'the key directory lists no nodes, and no node responds; specify the addresses of the nodes',
    );
  return all.map((address) => {
    const others = named.length > 0 ? '' : all.filter((one) => one !== address).join(' ');
    const advice =
      others && `\nTo continue without this machine, specify the other machines' addresses: ${others}`;
    const node = expectNode(survey, address, { certifies, advice });
    const holder = node.isLearner
      ? record.learners?.find((one) => one.address === address)
      : { id: node.id, address };
    if (holder === undefined)
      throw conflict(
        `${address} is a learner that the key directory does not list; to set it up again and record it there, run metadctl cluster add-learner ${address}`,
      );
    return { holder, node };
  });
}

export function planRenewal(survey: Survey, named: readonly string[], record: ClusterRecord) {
  const chosen = chooseNodes(survey, named, record, { certifies: true });
  const nodes = chosen.map(({ node }) => node);
  const steps = nodes.map(
    ({ address, runs }) => `give ${address} a new certificate${runs ? '' : ', and start its node'}`,
  );
  return { chosen, steps, risks: risksOfStarting(nodes, survey) };
}

export interface UpgradeRequest {
  readonly chosen: readonly Chosen[];
  /** Those that do not run the release yet. */
  readonly outdated: readonly Chosen[];
  readonly release: string;
  readonly leader: number | undefined;
  readonly healthy: readonly number[];
}

export function planUpgrade(survey: Survey, { chosen, outdated, release, leader, healthy }: UpgradeRequest) {
  for (const { node } of outdated)
    if (node.isHeld)
      throw conflict(
        `${node.address}: the package is on hold; to allow the upgrade, run apt-mark unhold metad there`,
      );
  // First the members that are down, which cost no quorum, and last the leader, so that the lead changes only once.
  const rankOf = ({ node }: Chosen): number =>
    node.isLearner ? 1 : node.id === leader ? 3 : healthy.includes(node.id) ? 2 : 0;
  const due = outdated.toSorted((a, b) => rankOf(a) - rankOf(b));
  const done = chosen.filter((one) => !due.includes(one));
  const steps = [
    ...(due.length > 0 ? [`take a backup into ${survey.keys}/backups`] : []),
    ...done.map(({ node }) => `make sure that ${node.address} is healthy with ${release}`),
    ...due.map(({ node }) => `install ${release} at ${node.address}, which restarts its node`),
  ];
  const nodes = chosen.map(({ node }) => node);
  return { due, done, steps, risks: risksOfStarting(nodes, survey) };
}

/** `node` takes the place of `old`. At the same address, they are the same. */
export function planReplacement(
  survey: Survey,
  { old, node }: { readonly old: RecordedNode; readonly node: RecordedNode },
  { members, voters, asked }: Pick<ClusterView, 'members' | 'voters' | 'asked'>,
) {
  const [{ id }, { address }] = [old, node];
  const isMember = (wanted: number) => members.some((one) => one.id === wanted);
  const works = (wanted: number) =>
    members.some((one) => one.id === wanted && one.isWorking && one.damage === null);
  if (old.votes === false && !works(id))
    throw conflict(
      `node ${id} is a learner, and this command replaces only voters; remove it with metadctl member remove ${id}`,
    );
  if (node.id !== id && voters.includes(id) && voters.includes(node.id))
    throw conflict(`${address} already belongs to voter ${node.id}; choose another machine`);
  // If neither node is a member, an even number of voters means that one is missing, as after `member remove` or an
  // interrupted run. With an odd number, there is nothing to replace.
  if (!isMember(id) && !isMember(node.id) && voters.length % 2 === 1)
    throw conflict(`node ${id} is not a member; to add a voter, run metadctl init --add ${address}`);
  const present = futureVoter(survey, address);
  if (present !== undefined && present.id !== node.id)
    throw conflict(
      `${address} already has a different node, node ${present.id}. If that node has moved there, run metadctl cluster move ${address}`,
    );
  // A node that works has its data from the cluster: it needs no repair, or an earlier run has added it.
  const empties = !works(node.id);
  const removes = empties && isMember(node.id);
  const risks: string[] = [];
  const dead = members.filter((one) => one.isVoter && !works(one.id));
  if (node.id !== id && works(id) && dead.length > 0)
    risks.push(
      `Node ${id} is healthy, but will be removed. This command does not replace the voters that are failing: ${listNodes(dead)}.`,
    );
  if (empties && present?.data && present.data.cluster !== asked.cluster && !present.isBarred)
    risks.push(
      `${address} has version ${present.data.version} of another cluster, ${present.data.cluster}. That data will be set aside and no longer served.`,
    );
  const steps = [
    `set up node ${node.id} at ${address}`,
    ...(removes ? [`remove node ${node.id} from the cluster`] : []),
    ...(empties && present ? [`set the data at ${address} aside`] : []),
    `let node ${node.id} vote${node.id === id ? '' : ` in place of node ${id}`}, once it has all data`,
  ];
  return { empties, removes, steps, risks };
}

export interface MoveRequest {
  readonly addresses: readonly string[];
  readonly members: readonly RecordedNode[];
  /** The members that respond at their recorded address. */
  readonly answering: readonly RecordedNode[];
  readonly isForced: boolean;
}

/** The `live` nodes still serve at their old address, so they restart one at a time. The other `moved` ones do so together. */
export function planMove(survey: Survey, { addresses, members, answering, isForced }: MoveRequest) {
  const nodes = addresses.map((address) => expectNode(survey, address, { certifies: true }));
  const risks = risksOfStarting(nodes, survey);
  const moved: RecordedNode[] = [];
  for (const { id, address, runs, boundAddress } of nodes.filter(({ isLearner }) => !isLearner)) {
    const known = members.find((one) => one.id === id);
    if (known === undefined)
      throw conflict(`the node at ${address} is not a member; metadctl status lists the members`);
    if (moved.some((one) => one.id === id))
      throw conflict(
        `${address} and another address that you specified both lead to node ${id}; specify only one address for each node`,
      );
    // A node that only the operator can't reach may still serve, so it must not be restarted together with others.
    const isUnseen = runs && (boundAddress ?? address) !== address && !answering.some((one) => one.id === id);
    if (isUnseen && !isForced)
      throw conflict(
        `node ${id} runs at ${boundAddress}, but does not respond there; see metadctl status. To restart it anyway, pass --force`,
      );
    moved.push({ ...known, address });
  }
  if (members.some((old) => addresses.includes(old.address) && !moved.some(({ id }) => id === old.id)))
    throw conflict(
      'one of the addresses that you specified is still registered to another member; specify the new address of that member too',
    );
  const live = moved.filter(({ id, address }) =>
    answering.some((one) => one.id === id && one.address !== address),
  );
  const learners = nodes.filter(({ isLearner }) => isLearner).map(({ address }) => address);
  const steps = [
    ...moved
      .filter((node) => !live.includes(node))
      .map(({ id, address }) => `configure node ${id} to run at ${address}`),
    ...live.map(
      ({ id, address }) =>
        `restart node ${id} at ${address}, if the cluster keeps its quorum and the gateways can reach another voter`,
    ),
    ...learners.map((address) => `restart the learner at ${address}`),
  ];
  return { moved, live, learners, steps, risks };
}

export function planLearner(
  survey: Survey,
  { nodes, non_members }: ClusterRecord,
  request: { readonly address: string; readonly hypervisors: readonly string[]; readonly isForced: boolean },
): Plan {
  const { address, hypervisors, isForced } = request;
  if (non_members?.some((node) => node.address === address) && !isForced)
    throw conflict(
      `${address} was a voter, so metadctl contexts that still list this address would send their tokens to the untrusted learner; choose another address, or pass --force`,
    );
  const present = changeable(survey, address, { certifies: true });
  if (present?.isLearner === false || nodes.some((node) => node.address === address))
    throw conflict(
      `${address} has the keys of a voter, which a learner must not have; choose another machine`,
    );
  const steps = [
    `set up an invited learner at ${address}, and wait until it has all data`,
    ...hypervisors.map((one) => `configure the gateway at ${one} to prefer the learner`),
  ];
  return { steps, risks: [] };
}

/** `losesKey`: the key in the key directory opens the present backups, but no key at hand opens the planned ones. */
export function planSchedule(survey: Survey, record: ClusterRecord, target: string, losesKey: boolean): Plan {
  const risk = `${survey.keys}/backup.key decrypts the existing backups, but will not decrypt the new ones. To check that your own private key will decrypt them, pass it with --identity.`;
  return {
    risks: losesKey ? [risk] : [],
    steps: [
      `store one backup in ${target} with the new settings`,
      ...votersOf(record).map(
        ({ address }) => `install the new settings at ${address}, if that backup has succeeded`,
      ),
    ],
  };
}

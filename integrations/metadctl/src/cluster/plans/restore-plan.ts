import { MIN_SKIP } from '@metad/kv-store/internal';
import type { ClusterRecord } from '../../access/cluster-record.ts';
import { type CommandError, conflict, unavailable } from '../../framework/command-error.ts';
import {
  describeSurvey,
  isRelated,
  listAddresses,
  listStartable,
  mainAddress,
  mayHaveQuorum,
  type NodeFacts,
  nodeAt,
  type Survey,
} from './facts.ts';
import { futureVoter, type Plan } from './plan.ts';

export interface BackupFacts {
  readonly cluster: string | null;
  readonly version: number;
  /** The term of its last log entry. Undefined if an earlier release has begun the restore. */
  readonly term?: number | undefined;
  /** Whether it has writes that its node did not know to be committed. */
  readonly hasUncommitted?: boolean | undefined;
}

export interface RestoreRequest {
  readonly record: ClusterRecord;
  /** The machines of the new voters. The first gets the backup. */
  readonly voters: readonly string[];
  /** Undefined before it is read, and if release 0.7.0 has begun the restore. */
  readonly backup: BackupFacts | undefined;
  /** The id of the new cluster, once the first machine has its data. */
  readonly restored: string | undefined;
  readonly isForced: boolean;
}

export interface RestorePlan extends Plan {
  /** The machines whose nodes stop for good before the new cluster starts. */
  readonly retire: readonly string[];
  /** The new voters that set their data aside. */
  readonly empty: readonly string[];
  /** The machines that may have an old node, which the command can't retire. */
  readonly notRetired: readonly string[];
  /** The risks that are certain losses: the survey has seen data that is missing from the backup. */
  readonly losses: readonly string[];
  /** How to avoid these losses, if there is a way. */
  readonly advice: string | null;
  /** The highest version that guests are known to have seen. */
  readonly floor: number;
}

/** Whether the first machine of an unfinished restore still has the restored data, and is to stay a voter. */
export function canContinue(survey: Survey, record: ClusterRecord, voters: readonly string[]): boolean {
  const first = nodeAt(survey, record.nodes[0]?.address ?? '');
  if (!record.restore?.unfinished || first === undefined || !voters.includes(first.address)) return false;
  const { staged, data, isBarred } = first;
  const { cluster = '' } = record;
  return staged === 'moving' || staged.includes(cluster) || (data?.cluster === cluster && !isBarred);
}

export function planRestore(survey: Survey, request: RestoreRequest): RestorePlan {
  const { record, voters, backup, restored } = request;
  const isRestored = (node: NodeFacts | undefined) =>
    restored !== undefined &&
    node !== undefined &&
    ((node.data?.cluster === restored && !node.isBarred) ||
      (node.staged === 'moving' && node.id === record.nodes[0]?.id));
  const old = survey.nodes.filter(
    (node) =>
      mainAddress(survey, node.address) === node.address &&
      isRelated(node, [record.cluster, backup?.cluster]) &&
      (node.data !== null || node.isUnreadable) &&
      !isRestored(node),
  );
  const live = old.filter((node) => mayHaveQuorum(node, survey));
  if (live.length > 0 && !request.isForced) throw quorumRefusal(survey, record);
  for (const address of voters) {
    const fault = futureVoter(
      survey,
      address,
      '\nTo use other machines, specify their addresses.',
    )?.portFault;
    if (fault)
      throw unavailable(
        `${address}: the node is running, but a request to its manage port failed: ${fault}\nOpen port 9611 for this machine, and check that ${survey.keys} has the current manage-token.`,
      );
  }
  // Nodes with other keys may be those of another site, whose backup is only copied here.
  const own = old.filter(
    ({ hasToken, data }) => hasToken || (data !== null && data.cluster === record.cluster),
  );
  const reached = own.filter(({ address }) => !survey.unreached.has(address));
  const retire = reached.filter(({ runs, successor }) => runs || successor === null);
  const silent = silentIn(survey).filter((one) => !isRestored(nodeAt(survey, one)));
  const foreign = old.filter((node) => !own.includes(node) && !node.isBarred).map(({ address }) => address);
  const empty = voters.filter((address) => !isRestored(nodeAt(survey, address)));
  const open = own.filter(({ successor }) => restored === undefined || successor?.cluster !== restored);
  const losing = open.filter((node) => lossAt(node, live.includes(node), backup));
  const losses = losing.flatMap((node) => lossAt(node, live.includes(node), backup) ?? []);
  return {
    retire: retire.map(({ address }) => address),
    empty,
    notRetired: [...new Set([...silent, ...foreign])],
    floor: Math.max(record.restore?.version ?? 0, ...own.map(({ data }) => data?.version ?? 0)),
    losses,
    advice: adviceOn(losing, survey, record),
    risks: [
      ...losses,
      ...open
        .filter(({ isUnreadable, isBarred }) => isUnreadable && !isBarred)
        .map(({ address }) => `The data at ${address} can't be read, and may be newer than the backup.`),
      ...foreign.map((one) => `The node at ${one} has other keys, so it will not be retired.`),
      ...silent.map(
        (one) =>
          `${one} was not reached, so it will not be retired. It may have newer writes, and if the old nodes still run, there will be two clusters.`,
      ),
    ],
    steps: [
      ...(restored === undefined ? [`restore the backup into a new folder at ${voters[0]}`] : []),
      ...retire.map(
        ({ id, address }) =>
          `stop node ${id} at ${address}, and mark its data as retired so that it cannot restart`,
      ),
      `start the new cluster at ${voters[0]}`,
      ...voters.slice(1).map((address) => `make ${address} a voter of the new cluster`),
      'set up the learners and the scheduled backups again, and take a backup',
    ],
  };
}

function adviceOn(losing: readonly NodeFacts[], survey: Survey, record: ClusterRecord): string | null {
  if (losing.length > 0 && record.restore?.unfinished)
    return 'To keep the old cluster instead, run metadctl cluster restore --abandon.';
  if (losing.every(({ isBarred }) => isBarred)) return null;
  const stopped = listStartable(survey, record.cluster);
  const start = stopped && `start the stopped nodes at ${stopped}. If that gives no quorum, `;
  return `To keep those writes, ${start}save the newest data with metadctl backup FILE --from-survivors, and restore that file: see "Recover from the surviving copies" in docs/operations/incidents.md.`;
}

function silentIn(survey: Survey): string[] {
  return [...survey.unreached.keys()].filter((one) => mainAddress(survey, one) === one);
}

function quorumRefusal(survey: Survey, { restore }: ClusterRecord): CommandError {
  const advice = restore?.unfinished
    ? 'To go back to the cluster from before the unfinished restore, run metadctl cluster restore --abandon.'
    : `If the cluster works but you can't reach it, check the firewall, and whether ${survey.keys} is an old copy.`;
  return conflict(
    'the cluster has a quorum, or may have one. A restore drops all writes since the backup; if you want that, pass --force\n' +
      [...describeSurvey(survey).map((line) => `  ${line}`), advice].join('\n'),
  );
}

/** The operator agrees to this very text, so it changes only if the loss does. */
function lossAt(node: NodeFacts, isLive: boolean, backup: RestoreRequest['backup']): string | null {
  const { id, address, data, successor } = node;
  const name = `Node ${id} at ${address}`;
  if (isLive) return `${name} may still take writes. All of them since the backup will be lost.`;
  if (data === null) return null;
  const has = `${name} has version ${data.version}`;
  if (backup === undefined) return `${has}. Its writes since the backup will be lost.`;
  if (data.cluster !== backup.cluster && (successor === null || data.version > backup.version))
    return `${has} of the cluster ${data.cluster}, but the backup is of another cluster. The writes that the backup lacks will be lost.`;
  if (data.version > backup.version)
    return `${has}, but the backup has only version ${backup.version}. The writes in between will be lost.`;
  // One of the entries may skip versions.
  const maySkip =
    data.unapplied > 0 && data.cluster === backup.cluster && backup.version - data.version >= MIN_SKIP;
  if (maySkip || data.version + data.unapplied > backup.version)
    return `${has}, and further entries in its log. Any writes among them will be lost.`;
  if (data.cluster !== backup.cluster || backup.term === undefined) return null;
  // A log from a later term has all committed writes of the backup. So the backup's further versions never committed,
  // and the node may have given their numbers to other writes.
  if ((data.lastTerm ?? 0) > backup.term && (data.version < backup.version || backup.hasUncommitted))
    return `${has}, but its log is from a later term than the backup, so it may have acknowledged writes that will be lost.`;
  return node.isBarred && successor === null && data.lastTerm !== backup.term
    ? `${name} is quarantined, and may have the only copy of acknowledged writes, which will be lost.`
    : null;
}

/** The plan starts no node, because a machine that was not reached may still run the new cluster. */
export function planAbandon(survey: Survey, record: ClusterRecord) {
  const { restore, cluster } = record;
  if (restore?.unfinished === undefined)
    throw conflict(`${survey.keys} has no unfinished restore, so there is nothing to abandon`);
  const isNew = ({ data }: NodeFacts) => data !== null && data.cluster === cluster;
  const own = survey.nodes.filter(
    (one) => one.hasToken && one.machine && mainAddress(survey, one.address) === one.address,
  );
  const isBlank = (one: NodeFacts) =>
    record.nodes.some(({ address }) => mainAddress(survey, address) === one.address) &&
    one.data === null &&
    !one.isUnreadable;
  const empty = own.filter((one) => isNew(one) || isBlank(one) || one.staged === 'moving');
  const served = own.filter(isNew);
  return {
    empty: empty.map(({ address }) => address),
    takeBack: own.map(({ address }) => address),
    // These machines may hold the new cluster or an earlier one, so later commands must query them.
    notRetired: [...new Set([...(record.not_retired ?? []), ...silentIn(survey)])],
    risks: [
      ...(restore.unfinished.before === undefined && served.length > 0
        ? [
            'This restore was started with release 0.7.0, so you must move the old data back yourself, from the folders old-… in the data directories.',
          ]
        : []),
      ...served.map(
        ({ address, data }) =>
          `The new cluster has started at ${address} with version ${restore.version}, and has version ${data?.version} now. Its writes will be lost, and guests that have seen it will get lower versions.`,
      ),
      ...silentIn(survey).map((one) =>
        survey.nodes.some((node) => node.address === one && isNew(node))
          ? `${one} runs the new cluster, and can't be stopped without SSH. Its writes will be lost. Turn it off before you start an old node, or there will be two clusters.`
          : `${one} was not reached. It may still be running the new cluster, or its old node may remain retired and unable to start.`,
      ),
    ],
    steps: [
      ...empty.map(({ address }) => `stop the new node at ${address}, and set its data aside`),
      ...(own.length > 0
        ? [`reinstate any old data that this restore retired at ${listAddresses(own)}`]
        : []),
      `point ${survey.keys} and the context at the old cluster again`,
    ],
  };
}

import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal/feature-level';
import { OLDEST_RELEASE, UPGRADE_STEP } from '@metad/metad-api/internal/releases';
import {
  type ClusterView,
  countsForWrites,
  describeObstacles,
  describeTolerance,
  isStuck,
  listNodes,
  type Member,
  spareVoters,
} from './cluster-view.ts';
import { findDataFault, findDissent, findRepairFaults, findUncomparedFault } from './comparisons.ts';
import { findExpiryFaults } from './expiries.ts';
import { findGuestSettingFaults, findServeStaleFaults } from './guest-settings.ts';
import { findInvitedFaults, findRefusedFaults } from './invited-learner-checks.ts';
import { findBackupFaults } from './last-backup.ts';
import {
  BAD_DISK,
  checkMembers,
  endTransactionRemedy,
  FAR_BEHIND,
  type Fault,
  FULL_DISK,
  hasWrongClock,
  joinFaults,
  QUARANTINED,
  STALE,
  STATUS_HIDDEN,
  STUCK,
  UNREACHABLE,
} from './member-checks.ts';
import { findShortTimeouts } from './round-trips.ts';
import { findSlowFault } from './slow-nodes.ts';
import { formatBytes, printable } from './text.ts';

// The health tests and warnings of a cluster. They are derived from the view in cluster-view.ts and the checks in
// member-checks.ts. `metadctl check health`, `status --wait`, the `member` commands and the console all use these three
// files, and decide nothing about health by themselves.

/** The result of one test, or one warning. `metadctl check health` prints it as JSON, so the field names are public. */
export interface Finding extends Partial<Fault> {
  readonly test: string;
  readonly passed: boolean;
  /** A warning is treated as passed, so it does not change the exit code. */
  readonly warning?: true;
  /** What a test has found although nothing is wrong. */
  readonly note?: string;
}

/** Each test returns what is wrong and what to do, or null. */
const TESTS: Readonly<Record<string, (view: ClusterView) => Fault | null>> = {
  leader: findLeaderFault,
  writes: findWriteFault,
  connections: (view) => checkMembers(UNREACHABLE, view, view.members.filter(isUnexplained)),
  current: (view) => checkMembers(STALE, view),
  quarantine: (view) => checkMembers([QUARANTINED], view),
  data: findDataFault,
  failures: findToleranceFault,
  lag: (view) => checkMembers([FAR_BEHIND], view),
  disks: (view) => checkMembers(BAD_DISK, view),
  releases: (view) => findUpgradeFault(view) ?? findMixedReleases(view),
  threads: (view) => checkMembers([STUCK], view),
  strays: findForeignNodes,
};

/** Runs all tests. They all pass only if the cluster takes writes, and each of `members` responds and is current. */
export function testCluster(view: ClusterView): Finding[] {
  const nonMember = findNonMemberFault(view);
  // The node's list of members is out of date, so the other tests would blame the wrong nodes.
  if (nonMember !== null) return ['leader', 'connections'].map((test) => findingOf(test, nonMember));
  // Without the statuses of these members, the other tests would give the wrong advice.
  if (view.tooOld.length > 0) return [findingOf('releases', findUpgradeFault(view))];
  // Without a link or a status from the voters, the other tests would take a working cluster for lost.
  if (isQuarantinedAndBlind(view))
    return [
      findingOf('connections', {
        fault: `node ${view.asked.id} is in quarantine (it has stopped serving, because its data can't be trusted), and can't read the status of the other nodes without a cluster token`,
        remedy: 'specify another member in --endpoints',
      }),
      findingOf('quarantine', checkMembers([QUARANTINED], view)),
    ];
  return Object.entries(TESTS).map(([test, findFault]) => findingOf(test, findFault(view)));
}

function isQuarantinedAndBlind({ asked, members }: ClusterView): boolean {
  return asked.state === 'Shutdown' && members.some(({ noAnswer }) => noAnswer?.cause === 'noToken');
}

export function findingOf(test: string, found: Fault | null): Finding {
  return { test, passed: found === null, ...found };
}

/** Returns a fault if the queried node is no longer a member: it was removed, or left behind by a restore. */
export function findNonMemberFault(view: ClusterView): Fault | null {
  const { id, removed, left_behind, waits_for, serving, current_term, current_leader } = view.asked;
  if (left_behind)
    return {
      fault: `node ${id} is left over from an earlier cluster: the nodes that it knows as voters now belong to a different cluster, for example after a restore`,
      remedy: `start node ${id} with --standby (instead of initial_cluster) and a new, empty data directory. Do not delete the old directory. Then run metadctl member add ${id} ADDRESS against a voter of the new cluster`,
    };
  if (waits_for && serving === 'catchingUp' && current_term > 0 && current_leader === null)
    return {
      fault: `node ${id} reports: ${printable(waits_for)}`,
      remedy: 'follow that advice, which "Copies of a node" in docs/operations/add-a-node.md explains',
    };
  if (!removed && !hasMissedRemoval(view)) return null;
  return {
    fault: `node ${id} was removed from the cluster`,
    remedy: `specify a current member in --endpoints. Stop node ${id}, or add it again with metadctl member add`,
  };
}

/** Whether the queried node has lost its leader, and the newest membership of the current members omits it. */
function hasMissedRemoval({ asked, members }: ClusterView): boolean {
  if (asked.current_leader !== null || asked.state === 'Shutdown') return false;
  const current = members.flatMap(({ status }) => (status?.stale === false ? status.membership_config : []));
  const indexOf = ({ log_id }: typeof asked.membership_config) => log_id?.index ?? 0;
  const [newest] = current.sort((a, b) => indexOf(b) - indexOf(a));
  if (newest === undefined || indexOf(newest) < indexOf(asked.membership_config)) return false;
  return !(asked.id in newest.membership.nodes);
}

export function findLeaderFault(view: ClusterView): Fault | null {
  const { asked, leader, members } = view;
  if (leader !== null) return null;
  const unresponsiveLeaders = members.filter(({ role, isConnected }) => role === 'leader' && isConnected);
  const cause = checkMembers([...STATUS_HIDDEN, ...UNREACHABLE], view, unresponsiveLeaders);
  if (cause !== null)
    return { ...cause, fault: `${listNodes(unresponsiveLeaders)} is the leader, but ${cause.fault}` };
  return {
    fault: `node ${asked.id} finds no leader, so nothing can be written through it`,
    remedy: view.hasQuorum
      ? 'wait a few seconds for an election. If no leader is elected, repair the network between the voters'
      : quorumRemedy(view),
  };
}

/**
 * Returns a fault if the cluster can't take writes: it has no quorum or no working leader, or the state or too many
 * disks are full.
 */
function findWriteFault(view: ClusterView): Fault | null {
  const { asked, leader, members, hasQuorum } = view;
  if (!hasQuorum) return { fault: describeTolerance(view), remedy: quorumRemedy(view) };
  if (leader === null) {
    // A node that is current has passed a read barrier. That proves a working leader, even if the node cannot read the
    // leader's status.
    const hasWorkingLeader =
      !asked.stale && members.some((member) => member.role === 'leader' && member.isWorking);
    return hasWorkingLeader ? null : findLeaderFault(view);
  }
  if (leader.stale && !isStuck({ status: leader }))
    return {
      fault: `node ${leader.id} is the leader, but can't commit writes`,
      remedy: leader.state_locked
        ? endTransactionRemedy(`node ${leader.id}`)
        : `check the disk and the network of node ${leader.id}, or run metadctl transfer-leader`,
    };
  const { state_bytes: used, max_state_bytes: limit } = leader;
  if (limit && (used ?? 0) >= limit)
    return {
      fault: `the cluster's replicated state is full: the leader, node ${leader.id}, allows ${formatBytes(limit)}`,
      remedy: 'delete data, or raise max_state_size on all voters',
    };
  if (spareVoters(view, countsForWrites) >= 0) return null;
  const full = checkMembers(
    [FULL_DISK],
    view,
    members.filter((member) => member.isVoter),
  );
  return full
    ? { ...full, fault: `too few voters have enough free space to accept writes: ${full.fault}` }
    : { fault: describeTolerance(view), remedy: obstacleRemedy(view) };
}

/** Returns a fault if the cluster could not survive the failure of another voter. */
function findToleranceFault(view: ClusterView): Fault | null {
  const { voters, members, hasQuorum, faultTolerance } = view;
  // A cluster with one voter never tolerates a failure. Its operator has chosen that, so it is not a fault.
  if (faultTolerance > 0 || voters.length < 2) return null;
  const fault = describeTolerance(view);
  if (!hasQuorum) return { fault, remedy: quorumRemedy(view) };
  if (view.leader === null && view.asked.current_leader === null) return findLeaderFault(view);
  if (members.some((member) => member.isVoter && !countsForWrites(member)))
    return { fault, remedy: obstacleRemedy(view) };
  const missing = members.filter((member) => member.isVoter && (member.isStale || member.damage !== null));
  if (missing.length > 0) return { fault, remedy: bringBackRemedy(missing) };
  const cutOff = members.filter(
    ({ isVoter, status }) => isVoter && voters.some((id) => status?.links[id] === false),
  );
  if (cutOff.length > 1) return { fault, remedy: `fix the network between ${listNodes(cutOff)}` };
  if (voters.length === 2)
    return { fault, remedy: 'add nodes with metadctl member add until the cluster has three voters' };
  return { fault, remedy: 'check again in a few seconds: a voter has just stopped responding to the leader' };
}

/**
 * Whether the checks for a missing status or link apply to this member. A damaged member may refuse to give its status
 * although its link and token are fine. So it is checked only if it has no link, and is not in quarantine.
 */
function isUnexplained({ damage, isConnected, role }: Member): boolean {
  return damage === null || (!isConnected && role !== 'quarantined');
}

function bringBackRemedy(voters: readonly Member[]): string {
  const down = voters.filter(
    ({ noAnswer, isWorking }) => noAnswer?.cause === 'down' && !noAnswer.detail && !isWorking,
  );
  const others = voters.filter((voter) => !down.includes(voter));
  return [
    ...(down.length > 0 ? [`start ${listNodes(down)}`] : []),
    ...(others.length > 0
      ? [`follow the advice for ${listNodes(others)} in the other tests of metadctl check health`]
      : []),
  ].join(', and ');
}

function obstacleRemedy({ members }: ClusterView): string {
  const missing = members.filter((member) => member.isVoter && !countsForWrites(member));
  const late = missing.filter(({ obstacle }) => obstacle === 'snapshot' || obstacle === 'behind');
  const wait = `wait for ${listNodes(late)} to catch up, and stop no voter meanwhile: ${describeObstacles(late)}`;
  return [bringBackRemedy(missing.filter((voter) => !late.includes(voter))), late.length > 0 ? wait : '']
    .filter(Boolean)
    .join(', and ');
}

function quorumRemedy({ asked, members }: ClusterView): string {
  const missing = members.filter((member) => member.isVoter && !member.isWorking);
  if (missing.every(({ status }) => status !== null)) return bringBackRemedy(missing);
  // A member is current only if a quorum has recently confirmed that.
  const current = members.filter(({ status }) => status?.stale === false && status.current_leader !== null);
  if (current.length > 0)
    return `${bringBackRemedy(missing)}. However, ${listNodes(current)} reached a quorum within the last seconds, so first check again, and check the network of node ${asked.id}`;
  return (
    `${bringBackRemedy(missing)}. If those nodes are running, node ${asked.id} is cut off: repair its network. If their addresses have ` +
    'changed, run metadctl member move. If a majority is lost for good, save the newest data with metadctl backup FILE --from-survivors URL..., ' +
    'and then restore that backup: see "A lost majority" in docs/operations/incidents.md'
  );
}

/** Returns a fault if the release of a member, or the cluster's feature level, is too old for this release. */
export function findUpgradeFault({ tooOld, leader }: ClusterView): Fault | null {
  if (tooOld.length > 0)
    return {
      fault: `the release on ${listNodes(tooOld)} is older than ${OLDEST_RELEASE}`,
      remedy: UPGRADE_STEP,
    };
  // A member that is catching up may report an earlier level, so only the leader's level is used.
  if (leader === null || leader.feature_level >= MIN_FEATURE_LEVEL) return null;
  return {
    fault: `the cluster has feature level ${leader.feature_level}, but this release needs level ${MIN_FEATURE_LEVEL}`,
    remedy: `remove the setting max_feature_level from all nodes, and restart them one at a time. Upgrade no node until all members run, and metadctl status shows feature level ${MIN_FEATURE_LEVEL}`,
  };
}

function findMixedReleases({ members }: ClusterView): Fault | null {
  const answering = members.filter(({ status }) => status !== null);
  const releases = [...Map.groupBy(answering, ({ status }) => status?.release)];
  if (releases.length < 2) return null;
  const list = releases.map(([release, nodes]) => `${release} (${listNodes(nodes)})`).join(', ');
  return {
    fault: `the nodes run different releases: ${list}`,
    remedy: 'upgrade all nodes to the newest release',
  };
}

/** Returns a fault if nodes of other clusters try to connect to members of this one. The status calls them `strays`. */
function findForeignNodes({ members }: ClusterView): Fault | null {
  const foreignNodes = new Map(
    members.flatMap(({ status }) => status?.strays ?? []).map(({ id, host }) => [id, host]),
  );
  return joinFaults(
    [...foreignNodes].map(([id, host]) => ({
      fault: `node ${id} on ${host} belongs to another cluster, but treats nodes of this cluster as its peers and tries to connect to them`,
      remedy:
        `stop node ${id} if it is left over from before a restore. To add it to this cluster, start it with --standby (instead of initial_cluster) and a new, empty data directory. Do not delete the old directory. Then ` +
        `run metadctl member add ${id} ADDRESS. If the other cluster is still in use, correct the member addresses in that cluster instead`,
    })),
  );
}

/** Returns the warnings: problems that leave the cluster working. `guestFaults` comes from `readGuestFaults`. */
export function warningsOf(view: ClusterView, guestFaults: readonly Fault[] = []): Finding[] {
  if (findNonMemberFault(view) !== null) return [];
  const hiddenStatusFault =
    view.leader === null ? null : checkMembers(STATUS_HIDDEN, view, view.members.filter(isUnexplained));
  const hiddenStatusWarning = hiddenStatusFault && {
    ...hiddenStatusFault,
    fault: `${hiddenStatusFault.fault}. Their health is inferred from the leader's status`,
  };
  return [
    ...guestFaults.map((fault) => warningOf('guests', fault)),
    ...(hiddenStatusWarning === null ? [] : [warningOf('current', hiddenStatusWarning)]),
    ...view.members
      .flatMap((member) => findSlowFault(member, view) ?? [])
      .map((fault) => warningOf('slow', fault)),
    ...findPassedOver(view).map((fault) => warningOf('leader', fault)),
    ...findShortTimeouts(view).map((fault) => warningOf('timeouts', fault)),
    ...findGuestSettingFaults(view).map((fault) => warningOf('proxies', fault)),
    ...findServeStaleFaults(view).map((fault) => warningOf('security', fault)),
    ...view.members.flatMap((member) => warningsAbout(member, view)),
    ...[...findRefusedFaults(view), ...findInvitedFaults(view)].map((fault) => warningOf('learners', fault)),
    ...findRepairFaults(view).map((fault) => warningOf('repair', fault)),
    ...[findDissent(view), findUncomparedFault(view)].flatMap((fault) =>
      fault ? warningOf('comparison', fault) : [],
    ),
    ...findExpiryFaults(view).map((fault) => warningOf('expiry', fault)),
    ...findBackupFaults(view).map((fault) => warningOf('backups', fault)),
  ];
}

/** Returns a fault for each voter that does not lead despite a higher priority, for a lasting reason. */
export function findPassedOver({ leader }: ClusterView): Fault[] {
  return Object.entries(leader?.passed_over ?? {}).map(([id, cause]) => {
    const situation = `node ${id} has a higher leader_priority than the leader, but`;
    return cause === 'cutsOff'
      ? {
          fault: `${situation} has no contact with a member that the leader serves`,
          remedy: `fix the network of node ${id}. The log of node ${leader?.id} says which member would be cut off`,
        }
      : {
          fault: `${situation} has repeatedly lost the leadership or failed to take it over`,
          remedy: `check the disk and the network of node ${id} for stalls. It gets the leadership again within 8 minutes`,
        };
  });
}

export function warningOf(test: string, { fault, remedy }: Fault): Finding {
  return { test, passed: true, warning: true, fault, remedy };
}

const OVERLOAD_REMEDIES = {
  read: 'Let those clients request patches or smaller paths, or add a learner',
  write: 'Let those clients send fewer large writes at the same time',
};

function warningsAbout({ id, status, role }: Member, { asked, members }: ClusterView): Finding[] {
  if (status === null) return [];
  const warn = (test: string, fault: string, remedy: string) =>
    warningOf(test, { fault: `node ${id}: ${fault}`, remedy });
  const warnings = (status.exposures ?? []).map(({ fault, remedy }) => warn('security', fault, remedy));
  for (const [kind, remedy] of Object.entries(OVERLOAD_REMEDIES))
    if (status.overloaded.includes(kind))
      warnings.push(
        warn(
          'overload',
          `it has refused ${kind}s because of overload in the last 30 s, so their clients must retry`,
          `search the log of node ${id} for "refused a ${kind} because of overload" to find the clients and paths. ${remedy}`,
        ),
      );
  if (status.blocked_wal_bytes) {
    const fault = `a long read transaction blocks checkpoints, so the write-ahead log has grown to ${formatBytes(status.blocked_wal_bytes)}, and will fill the disk`;
    warnings.push(
      warn(
        'checkpoints',
        fault,
        `unless a backup or a consistency check is running, ${endTransactionRemedy(`node ${id}`)}`,
      ),
    );
  }
  if (status.dropped_log_lines) {
    const fault = `${status.dropped_log_lines} log lines were dropped since the node started`;
    warnings.push(warn('log', fault, 'check the program that reads its log, such as journald'));
  }
  if (status.config_invalid) {
    const fault =
      'its settings, keys or tokens have changed, and are now invalid, so the node would fail at the next start';
    warnings.push(
      warn(
        'config',
        fault,
        `read the log of node ${id} to see which file is invalid, and correct that file before you restart the node`,
      ),
    );
  }
  const skewMs = status.clock_skew_ms ?? 0;
  if (hasWrongClock({ status })) {
    const seconds = Math.round(Math.abs(skewMs) / 1000);
    const fault =
      skewMs > 0
        ? `its clock is ${seconds} s ahead of the cluster's time`
        : `its clock is ${seconds} s behind the cluster's time`;
    warnings.push(
      warn('clocks', fault, `check NTP on node ${id}. If its clock is right, check NTP on the voters`),
    );
  }
  // The test `connections` covers the links of the queried node. Each other link is reported once, by the end
  // with the lower id.
  const isOtherReachable = (other: Member) =>
    other.id !== asked.id && other.status !== null && other.isConnected;
  const unlinked = members.filter(
    (other) => other.id > id && isOtherReachable(other) && status.links[other.id] === false,
  );
  if (id !== asked.id && role !== 'quarantined' && unlinked.length > 0)
    warnings.push(
      warn('links', `it has no connection to ${listNodes(unlinked)}`, 'fix the network between them'),
    );
  return warnings;
}

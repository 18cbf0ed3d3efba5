import {
  type ClusterView,
  describeCuts,
  describeObstacles,
  describeTolerance,
  findPreferredVoter,
  isInvited,
  isStuck,
  listNodes,
  type Member,
} from '../../../operator-shared/src/cluster-view.ts';
import { ageOf, lastComparisonOf, summarizeComparison } from '../../../operator-shared/src/comparisons.ts';
import { findPassedOver } from '../../../operator-shared/src/health.ts';
import {
  chooseRows,
  describeMissingStatus,
  isUnwell,
  summarizeInvited,
} from '../../../operator-shared/src/invited-learner-checks.ts';
import {
  backupPlacesOf,
  describeBackup,
  describePlace,
  lastBackupOf,
} from '../../../operator-shared/src/last-backup.ts';
import { formatLoad, isBusy } from '../../../operator-shared/src/load.ts';
import { awaitsSnapshot, isServing } from '../../../operator-shared/src/member-checks.ts';
import { formatRoundTrip, roundTripOf } from '../../../operator-shared/src/round-trips.ts';
import { slowNoteOf, slownessOf } from '../../../operator-shared/src/slow-nodes.ts';
import { formatBytes, printable } from '../../../operator-shared/src/text.ts';
import { findRestoreFindings } from '../../../operator-shared/src/unconfirmed-restore.ts';
import { formatDocument, formatTable, type OutputForm } from '../framework/output.ts';

interface StatusOptions {
  readonly output: OutputForm;
  /** Whether the table has a row for each invited learner, however many there are. */
  readonly showsAll: boolean;
  /** Whether the queried node belongs to a working cluster. Only then is the fault tolerance shown. */
  readonly isWorking: boolean;
}

const HEADINGS = [
  'NODE',
  'ADDRESS',
  'ROLE',
  'VERSION',
  'APPLIED',
  'LAG',
  'LEVEL',
  'RELEASE',
  'FREE',
  'RTT',
  'CPU',
  'READS/S',
  'WAITING',
  '',
];

export function formatStatus(view: ClusterView, layout: StatusOptions): string {
  const { asked, leader, members, invited, voters, isChanging, faultTolerance } = view;
  // A node has finished an erase once its `cleared_version` has reached the version of that erase.
  const lastEraseVersion = Math.max(...members.map(({ status }) => status?.erased_version ?? 0));
  const all = [...members, ...invited];
  const document = {
    cluster: asked.cluster,
    leader: leader?.id ?? asked.current_leader,
    voters,
    changing: isChanging,
    fault_tolerance: faultTolerance,
    last_comparison: lastComparisonOf(view),
    last_backup: lastBackupOf(view),
    backup_places: backupPlacesOf(view),
    members: all.map((member) => documentOf(member, view, lastEraseVersion)),
  };
  return formatDocument(document, layout.output, {
    table: () => tableOf(view, lastEraseVersion, layout),
    value: () => all.map(({ id, role }) => `${id} ${role}`).join('\n'),
  });
}

function tableOf(
  view: ClusterView,
  lastEraseVersion: number,
  { showsAll, isWorking }: StatusOptions,
): string {
  const { members, invited, isChanging } = view;
  const isErasing = ({ status }: Member) => status !== null && status.cleared_version < lastEraseVersion;
  const shown = showsAll
    ? invited
    : chooseRows(view, (one) => isUnwell(one, view) || isErasing(one) || isBusy(one));
  const rows = [...members, ...shown].map((member) => rowOf(member, view, lastEraseVersion));
  const omittedCount = invited.length - shown.length;
  const slow = members.filter((member) => slownessOf(member) !== null);
  const busy = [...members, ...invited].filter(isBusy);
  const late = view.members.filter(
    ({ isVoter, obstacle }) => isVoter && (obstacle === 'snapshot' || obstacle === 'behind'),
  );
  const passedOver = findPassedOver(view).map(({ fault }) => fault);
  const isOutranked = findPreferredVoter(members, view.leader) !== undefined;
  const backup = lastBackupOf(view);
  return [
    formatTable([HEADINGS, ...rows]).replace(/ +$/gm, ''),
    ...(omittedCount > 0
      ? [`${summarizeInvited(view)}; --all shows the ${omittedCount} omitted from this table`]
      : []),
    ...(slow.length > 0
      ? [`requests that depend on ${listNodes(slow)} are delayed; metadctl check health shows what to do`]
      : []),
    ...(busy.length > 0
      ? [`the load is high on ${listNodes(busy)}; if that lasts for several minutes, add a learner`]
      : []),
    ...findRestoreFindings(view).map(({ fault }) => `${fault} with metadctl confirm-restore`),
    ...passedOver,
    ...(isOutranked && passedOver.length === 0
      ? [
          'a voter with a higher priority will become the leader after it has been healthy for 10 s; if that voter has failed repeatedly, it must stay healthy for up to 8 minutes',
        ]
      : []),
    ...(isChanging ? ['a change of the voters is in progress'] : []),
    `last comparison: ${describeComparison(view)}`,
    ...(backup === null ? [] : [`last backup: ${describeBackup(backup)}`]),
    ...backupPlacesOf(view).map((place) => `  in ${printable(place.name)}: ${describePlace(place)}`),
    ...describeCuts(view.members.filter(({ isVoter }) => isVoter)),
    ...(late.length > 0 ? [describeObstacles(late)] : []),
    ...(isWorking ? [describeTolerance(view)] : []),
  ].join('\n');
}

function describeComparison(view: ClusterView): string {
  const comparison = lastComparisonOf(view);
  return comparison === null ? 'none yet' : `${ageOf(comparison)}, ${summarizeComparison(comparison, view)}`;
}

/** Returns one member as `-o json` prints it. */
function documentOf(member: Member, view: ClusterView, lastEraseVersion: number) {
  const { id, address, role, isVoter, isConnected, status, lag, isStale } = member;
  return {
    id,
    address,
    role,
    voter: isVoter,
    connected: isConnected,
    version: status?.version ?? null,
    applied: status?.last_applied?.index ?? null,
    lag,
    round_trip_ms: roundTripOf(member, view),
    leader_priority: status?.leader_priority ?? null,
    stale: status && isStale,
    slow: slownessOf(member),
    delays_ms: status?.delays_ms ?? null,
    load: status?.load ?? null,
    damage: member.damage,
    last_repair: status?.last_repair ?? null,
    feature_level: status?.feature_level ?? null,
    max_feature_level: status?.max_feature_level ?? null,
    release: status?.release ?? null,
    disk_free_bytes: status?.disk_free_bytes ?? null,
    disk_short: status?.disk_short ?? null,
    stuck_threads: status?.stuck_threads ?? null,
    dropped_log_lines: status?.dropped_log_lines ?? null,
    erase_finished: status && status.cleared_version >= lastEraseVersion,
    ...(status?.old_data && { old_data: status.old_data }),
    ...(isInvited(member) && {
      invitation: member.invitation,
      absent: member.isAbsent,
      absent_ms: member.absentMs,
      remove_after_ms: member.removeAfterMs,
    }),
  };
}

/** Says why the member gives no status, or no data. */
function describeAbsence(member: Member, view: ClusterView): string | null {
  if (member.damage !== null) return 'damaged';
  if (isInvited(member)) return describeMissingStatus(member, view);
  if (!member.isConnected) return `node ${view.asked.id} is not connected to it`;
  return member.status === null ? `does not respond, but node ${view.asked.id} is connected to it` : null;
}

function rowOf(member: Member, view: ClusterView, lastEraseVersion: number): string[] {
  const { id, address, role, status, lag, isStale } = member;
  const start = [String(id), printable(address), role];
  const absence = describeAbsence(member, view);
  if (status === null)
    return [
      ...start,
      '-',
      '-',
      String((isInvited(member) ? lag : null) ?? '-'),
      ...HEADINGS.slice(HEADINGS.indexOf('LEVEL'), -1).map(() => '-'),
      absence ?? '',
    ];
  const slowNote = slowNoteOf(member);
  const { version, last_applied, feature_level: level, max_feature_level: max } = status;
  return [
    ...start,
    String(version),
    String(last_applied?.index ?? '-'),
    String(lag ?? '-'),
    max > level ? `${level}, allows ${max}` : String(level),
    status.release,
    formatBytes(status.disk_free_bytes),
    formatRoundTrip(member, view) ?? '-',
    ...(formatLoad(member) ?? ['-', '-', '-']),
    [
      ...(member.isVoter && status.leader_priority ? [`priority ${status.leader_priority}`] : []),
      ...(absence === null ? [] : [absence]),
      ...status.stuck_threads.map((name) => `${name} thread stuck`),
      ...(status.dropped_log_lines ? [`${status.dropped_log_lines} log lines dropped`] : []),
      ...(isStale && isServing(member) && !isStuck({ status }) ? ['stale'] : []),
      ...(status.serving === 'lastKnown' ? ['serves its last known data'] : []),
      ...(awaitsSnapshot(member, view) ? ['waiting for a snapshot'] : []),
      ...(status.sync_fault ? [printable(status.sync_fault)] : []),
      ...(slowNote === null ? [] : [slowNote]),
      ...(status.disk_short ? ['disk nearly full'] : []),
      ...(status.old_data && lastEraseVersion > 0
        ? [`earlier data in ${printable(status.old_data.join(' '))}`]
        : []),
      ...(status.cleared_version < lastEraseVersion
        ? [`erase not finished${status.rewrite ? `: ${printable(status.rewrite)}` : ''}`]
        : []),
    ].join(', '),
  ];
}

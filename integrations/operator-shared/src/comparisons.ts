import type { ClusterStatus, ComparedNode, Comparison } from '@metad/metad-api/client';
import { type ClusterView, listNodes, type Member, spareVoters } from './cluster-view.ts';
import { checkMembers, DAMAGED, type Fault, isServing, type MemberCheck } from './member-checks.ts';
import { formatSpan, plural, printable } from './text.ts';

// Evaluates the consistency checks of the nodes' rows, for health, `status`, `check data` and the console.

export const DISPUTE_REMEDY = 'follow "Nodes have different data" in docs/operations/incidents.md';

/** For how long a repair is a warning. The alert MetadStateRepaired lasts as long. */
const RECENT_REPAIR_MS = 86_400_000;

/** A member, with the result of one consistency check. */
export type Compared = Member & ComparedNode;

const ABSENT: ComparedNode = { verdict: 'absent', hash: null, unconfirmed_copy_of: null };

/**
 * Joins a consistency check with the current members. A member that has joined since the check is considered absent.
 */
export function compared<M extends Member>(
  members: readonly M[],
  { nodes }: Comparison,
): (M & ComparedNode)[] {
  return members.map((member) => ({ ...member, ...(nodes[member.id] ?? ABSENT) }));
}

export function having<Node extends ComparedNode>(verdict: Node['verdict'], nodes: readonly Node[]): Node[] {
  return nodes.filter((node) => node.verdict === verdict);
}

/**
 * Returns the newest consistency check that a trusted member knows: a node that was cut off or quarantined still
 * reports an older one. Of several views of it, the one with the most reports is used.
 */
export function lastComparisonOf({ asked, members }: ClusterView): Comparison | null {
  const known = [asked, ...members.map(({ status }) => status)].flatMap((status) => status?.comparison ?? []);
  return known.sort((a, b) => b.index - a.index || countReports(b) - countReports(a))[0] ?? null;
}

function countReports({ nodes }: Comparison): number {
  return Object.values(nodes).filter(({ verdict }) => verdict !== 'absent').length;
}

/** The learners that differ from a lone voter. Nobody can tell which side is right, so they keep their data. */
export function dissentersOf(comparison: Comparison, { voters, members, invited }: ClusterView): Compared[] {
  const isLoneVoter = voters.length === 1 && comparison.nodes[voters[0] ?? 0]?.verdict === 'agrees';
  return isLoneVoter ? having('disputed', compared([...members, ...invited], comparison)) : [];
}

/**
 * Returns `comparison.result`, but turns `disputed` into `incomplete` if only invited learners differ: they are not
 * trusted, and could report any hash. A dispute between a lone voter and its learners stays `disputed`.
 */
export function resultOf(comparison: Comparison, view: ClusterView): Comparison['result'] {
  if (comparison.result !== 'disputed' || dissentersOf(comparison, view).length > 0) return comparison.result;
  const hashes = compared(view.members, comparison).flatMap(({ verdict, hash }) =>
    verdict === 'absent' ? [] : [hash],
  );
  return hashes.some((hash) => hash === null || hash !== hashes[0]) ? 'disputed' : 'incomplete';
}

/** The beginning of a hash, which is enough to tell nodes apart. */
export function shortHash(hash: string): string {
  return printable(hash.slice(0, 12));
}

/** Says which nodes have the same rows: `9f86d081884c on node 1, node 2; a corrupt state on node 3`. */
function describeGroups(nodes: readonly Compared[]): string {
  const reported = nodes.filter(({ verdict }) => verdict !== 'absent');
  return [...Map.groupBy(reported, ({ hash }) => hash)]
    .map(([hash, group]) => `${hash === null ? 'a corrupt state' : shortHash(hash)} on ${listNodes(group)}`)
    .join('; ');
}

/**
 * Formats the age of a consistency check. It has no seconds, so that `status --watch` does not print it again and
 * again.
 */
export function ageOf({ time }: Comparison): string {
  const ms = Date.now() - Date.parse(time);
  return ms < 60_000 ? 'just now' : `${formatSpan(ms)} ago`;
}

/** Says in a few words what a consistency check has found: `3 nodes agree; absent: node 4`. */
export function summarizeComparison(comparison: Comparison, view: ClusterView): string {
  const members = compared(view.members, comparison);
  const all = [...members, ...compared(view.invited, comparison)];
  const agreeing = having('agrees', all);
  const found = {
    equal: plural(agreeing.length, 'node agrees', 'nodes agree'),
    alone: `${listNodes(agreeing)} had no other node to compare with`,
    outvoted: `${listNodes(having('outvoted', all)) || 'a former member'} differed from the others`,
    disputed: `no majority confirmed the data of ${listNodes(having('disputed', members)) || listNodes(dissentersOf(comparison, view))}`,
    incomplete: 'too few voters took part',
  }[resultOf(comparison, view)];
  const absent = having('absent', members);
  return absent.length === 0 ? found : `${found}; absent: ${listNodes(absent)}`;
}

/**
 * Returns a fault if members are damaged, or if the last consistency check has found a difference that still exists.
 */
export function findDataFault(view: ClusterView): Fault | null {
  const comparison = lastComparisonOf(view);
  const checks = comparison === null ? [DAMAGED] : [DAMAGED, stillOutvoted(comparison)];
  const [dispute, damage] = [comparison && findDispute(comparison, view), checkMembers(checks, view)];
  // If both exist, give only the remedy for the dispute: the repair waits until the dispute is resolved.
  const found =
    dispute && damage ? { ...dispute, fault: `${dispute.fault}; ${damage.fault}` } : (dispute ?? damage);
  return found && { ...found, remedy: remedyWithoutWitnesses(comparison, view) ?? found.remedy };
}

/**
 * A repair needs a quorum of intact voters (the witnesses) that confirm the data. If too many voters are known to be
 * damaged for that, no node repairs itself, and this returns what the operator must do. Otherwise it returns null.
 */
export function remedyWithoutWitnesses(comparison: Comparison | null, view: ClusterView): string | null {
  const voters = view.members
    .filter(({ isVoter }) => isVoter)
    .map((member) => ({ ...member, ...(comparison?.nodes[member.id] ?? ABSENT) }));
  const whole = voters.filter((one) => isServing(one) && (one.verdict === 'absent' || one.hash !== null));
  if (spareVoters(view, ({ id }) => whole.some((one) => one.id === id)) >= 0) return null;
  if (whole.length === 0) return 'follow "A corrupt state" in docs/operations/incidents.md';
  const model = whole.find(({ isConnected }) => isConnected);
  if (model === undefined) return `start ${listNodes(whole)}, and run metadctl check health again`;
  if (new Set(whole.flatMap(({ hash }) => hash ?? [])).size > 1) return DISPUTE_REMEDY;
  return `run metadctl check data --trust ${model.id}, which overwrites differing nodes with the data of node ${model.id}. --trust is needed because too few voters are intact to confirm a repair`;
}

/** Returns a fault if learners differ from a lone voter. */
export function findDissent(view: ClusterView): Fault | null {
  const comparison = lastComparisonOf(view);
  const learners = comparison === null ? [] : dissentersOf(comparison, view);
  if (learners.length === 0) return null;
  return {
    fault: `the data of ${listNodes(learners)} differs from the data of the only voter, and either side may be damaged`,
    remedy: DISPUTE_REMEDY,
  };
}

function findDispute(comparison: Comparison, view: ClusterView): Fault | null {
  if (resultOf(comparison, view) !== 'disputed' || dissentersOf(comparison, view).length > 0) return null;
  const groups = describeGroups(compared(view.members, comparison));
  return {
    fault: `no majority of the voters has the same data, so clients may get wrong responses (${groups})`,
    remedy: DISPUTE_REMEDY,
  };
}

/**
 * Finds the members that the consistency check has outvoted, and that are not repaired yet. Each node judges only
 * itself, by the hashes that it has received. So an outvoted node that has missed some of them goes on serving its
 * wrong data.
 */
function stillOutvoted({ index, nodes }: Comparison): MemberCheck {
  // A node that reports no consistency check has restarted since, and is considered repaired. If it had found itself
  // outvoted, it would still be damaged after the restart, and `DAMAGED` would report it.
  const isMended = ({ comparison: own, last_repair: repair }: ClusterStatus) =>
    !own || (own.index === index && Date.parse(repair?.time ?? '') >= Date.parse(own.time));
  return {
    has: ({ id, role, status }) =>
      nodes[id]?.verdict === 'outvoted' && role !== 'quarantined' && (status === null || !isMended(status)),
    describe: ({ nodes: names }) => ({
      fault: `the data of ${names} differed from the data of the majority in the last consistency check`,
      remedy: `make sure that ${names} is running and connected to the voters, and run metadctl check data. By default, a node repairs itself when that check shows that its data differs from the majority`,
    }),
  };
}

export function wasRepairedLately({ status }: Member): boolean {
  return Date.now() - Date.parse(status?.last_repair?.time ?? '') < RECENT_REPAIR_MS;
}

export function findRepairFaults({ members }: ClusterView): Fault[] {
  return members.filter(wasRepairedLately).flatMap(({ id, status }) => {
    if (!status?.last_repair) return [];
    const { time, reason, cause, kept_file: file } = status.last_repair;
    const age = formatSpan(Math.max(0, Date.now() - Date.parse(time)));
    if (cause === 'deletedFile')
      return {
        fault: `node ${id} saved its state database in a new file ${age} ago: ${printable(reason)}`,
        remedy: `find out what deletes or replaces files in the data directory of node ${id}, such as a cleanup job`,
      };
    const kept = file === null ? '' : `. It keeps the replaced state in ${printable(file)}`;
    return {
      fault: `node ${id} replaced its state database ${age} ago. The problem before that repair was: ${printable(reason)}${kept}`,
      remedy:
        cause === 'lostWrites'
          ? 'copy that file now, and list the lost writes: see "The majority was wrong" in docs/operations/incidents.md'
          : `check the disk and the memory of node ${id}`,
    };
  });
}

const UNCOMPARED: readonly MemberCheck[] = [
  {
    has: ({ isVoter, status }) => isVoter && typeof status?.unconfirmed_copy_of === 'number',
    describe: ({ nodes }) => ({
      fault: `no consistency check has confirmed the snapshot installed on ${nodes}. Until a check confirms it, the cluster can't use this data to identify a damaged voter`,
      remedy: 'run metadctl check data while all voters are running',
    }),
  },
  {
    has: ({ status }) => status?.comparison_overdue === true,
    describe: ({ nodes }) => ({
      fault: `no consistency check has confirmed the data of ${nodes} in time, so damage there would go unnoticed`,
      remedy: 'run metadctl check data while all voters are running',
    }),
  },
];

/** Returns a fault if members serve rows that should have been confirmed by now. */
export function findUncomparedFault(view: ClusterView): Fault | null {
  return checkMembers(UNCOMPARED, view, view.members.filter(isServing));
}

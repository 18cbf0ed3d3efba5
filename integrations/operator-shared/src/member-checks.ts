import { type ClusterView, isStatusHidden, isStuck, listNodes, type Member } from './cluster-view.ts';
import { formatBytes, printable } from './text.ts';

// Lists each problem that a member of the cluster can have, with its remedy. health.ts builds its tests from these
// checks, and metadctl uses them to say why it is waiting for a member. In a list of checks, the order matters: the
// first match is used.

/** What is wrong, and what the operator should do. Both are sentence parts, without a final full stop. */
export interface Fault {
  readonly fault: string;
  readonly remedy: string;
}

/** The members in which one check has found its problem, with the text pieces for its message. */
interface AffectedMembers {
  readonly members: readonly Member[];
  /** `node 2, node 3` */
  readonly nodes: string;
  /** For a command: the id and address of the only member, or placeholders. */
  readonly id: string;
  readonly address: string;
  /** ` --learner`, if none of them votes. */
  readonly learner: string;
  /** Whether the cluster has the quorum that a change of its members needs. */
  readonly hasQuorum: boolean;
}

export interface MemberCheck {
  readonly has: (member: Member, view: ClusterView) => boolean;
  readonly describe: (affected: AffectedMembers, view: ClusterView) => Fault;
}

/**
 * Runs the checks on the members, and joins the results into one fault. Each member is reported under the first problem
 * that it has. Returns null if no member has any.
 */
export function checkMembers(
  checks: readonly MemberCheck[],
  view: ClusterView,
  members = view.members,
): Fault | null {
  const groups = Map.groupBy(members, (member) => checks.find(({ has }) => has(member, view)));
  return joinFaults(
    [...groups].flatMap(([check, group]) => check?.describe(affectedMembersOf(group, view), view) ?? []),
  );
}

export function joinFaults(faults: readonly Fault[]): Fault | null {
  if (faults.length === 0) return null;
  return {
    fault: faults.map(({ fault }) => fault).join('; '),
    remedy: [...new Set(faults.map(({ remedy }) => remedy))].join('. Also, '),
  };
}

function affectedMembersOf(members: readonly Member[], { hasQuorum }: ClusterView): AffectedMembers {
  const only = members.length === 1 ? members[0] : undefined;
  return {
    members,
    nodes: listNodes(members),
    id: String(only?.id ?? 'ID'),
    address: only?.address ?? 'ADDRESS',
    learner: members.some(({ isVoter }) => isVoter) ? '' : ' --learner',
    hasQuorum,
  };
}

function detailsOf(
  { members }: AffectedMembers,
  detail: (member: Member) => string | null | undefined,
): string {
  return [...new Set(members.map(detail))].join(', ');
}

const hasNoAnswerCause =
  (cause: NonNullable<Member['noAnswer']>['cause']) =>
  ({ noAnswer }: Member): boolean =>
    noAnswer?.cause === cause;

/**
 * Says how to replace a member. `metadctl cluster replace` does it for a voter that was installed from the system
 * packages. A learner, or a voter installed otherwise, needs the manual `steps`.
 */
function replaceRemedy({ id, learner }: AffectedMembers, steps: string): string {
  return learner === ''
    ? `run metadctl cluster replace ${id} [ADDRESS]. If metad was not installed from a package, ${steps}`
    : steps;
}

const NEEDS_QUORUM = 'A member can be replaced or removed only while the cluster has a quorum';

function rebuildRemedy(affected: AffectedMembers): string {
  const { nodes, id, address, learner } = affected;
  const steps = `start ${nodes} with --standby (instead of initial_cluster) and a new, empty data directory. Do not delete the old directory. Then run metadctl member replace ${id} ${id} ${address}${learner}`;
  const remedy = replaceRemedy(affected, steps);
  return affected.hasQuorum ? remedy : `${remedy}. ${NEEDS_QUORUM}`;
}

function ifLostRemedy(affected: AffectedMembers): string {
  const { id, learner, hasQuorum } = affected;
  if (!hasQuorum) return NEEDS_QUORUM;
  return learner === ''
    ? `If a voter is lost for good, ${replaceRemedy(affected, 'use metadctl member replace')}`
    : `If a learner is lost for good, run metadctl member remove ${id}`;
}

const DOWN: MemberCheck['describe'] = (affected, { asked }) => ({
  fault: `node ${asked.id} can't reach ${affected.nodes}`,
  remedy: `start ${affected.nodes}. ${ifLostRemedy(affected)}`,
});

function isSilent(member: Member): boolean {
  return member.status === null && !isStatusHidden(member) && member.noAnswer?.damage === undefined;
}

/** The reasons why the queried node has no status from a member, or no link with it. */
export const UNREACHABLE: readonly MemberCheck[] = [
  {
    has: hasNoAnswerCause('otherCluster'),
    describe: (affected, { asked }) => ({
      fault: `a node of another cluster responds at the address of ${affected.nodes}`,
      remedy:
        `decide which cluster to keep. To keep the cluster of node ${asked.id}, ${rebuildRemedy(affected)}. ` +
        `To keep the other cluster, for example after a restore, stop node ${asked.id} and add it to that cluster with an empty data directory`,
    }),
  },
  {
    has: hasNoAnswerCause('otherNode'),
    describe: (affected) => {
      const { nodes, id, address, learner, members } = affected;
      const found = detailsOf(affected, ({ noAnswer }) => noAnswer?.detail);
      return {
        fault: `node ${found} responds at the address of ${nodes}`,
        remedy:
          `run metadctl member replace ${id} ${members.length === 1 ? found : 'NEW_ID'} ${address}${learner} if the responding node is meant to replace ${nodes}. ` +
          `If ${nodes} has only moved, run metadctl member move ${id}=HOST:PORT instead`,
      };
    },
  },
  {
    has: hasNoAnswerCause('otherDisk'),
    describe: (affected) => ({
      fault: `${affected.nodes} is not using the data directory with which it joined the cluster`,
      remedy: `start ${affected.nodes} with its original data directory. If that directory is lost, ${rebuildRemedy(affected)}`,
    }),
  },
  {
    // `noToken`: the queried node has no cluster token, and the member has returned 401. Either the member has a
    // cluster token, which explains the missing link. Or it demands a credential, and the link is missing for an
    // unknown reason. With a link, `noToken` only hides the status (`STATUS_HIDDEN`).
    has: ({ noAnswer, isConnected }) => noAnswer?.cause === 'noToken' && !isConnected,
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} has no connection to ${nodes}, and can't query the cause without a cluster token`,
      remedy: `check the /ready endpoint of ${nodes} to see whether it is in quarantine (it has disconnected, because its data can't be trusted). If not, compare its cluster token with that of node ${asked.id}`,
    }),
  },
  {
    has: ({ noAnswer }) => noAnswer?.cause === 'failed' && noAnswer.damage === undefined,
    describe: (affected, { asked }) => ({
      fault: `node ${asked.id} can't talk to ${affected.nodes}: ${detailsOf(affected, ({ noAnswer }) => noAnswer?.detail)}`,
      remedy: `read the log of ${affected.nodes}. If it shows no other cause, compare the cluster token and the certificates of ${affected.nodes} with those of node ${asked.id}`,
    }),
  },
  {
    has: ({ noAnswer, isWorking }) =>
      isWorking && (noAnswer?.cause === 'timeout' || noAnswer?.cause === 'down'),
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} can't open a connection to ${nodes}, although the cluster has contact with ${nodes}`,
      remedy: `check DNS on node ${asked.id}, and the network and the firewalls between node ${asked.id} and ${nodes}`,
    }),
  },
  {
    // With these causes, only a failed lookup has a detail.
    has: ({ noAnswer }) =>
      (noAnswer?.cause === 'timeout' || noAnswer?.cause === 'down') && Boolean(noAnswer.detail),
    describe: (affected, { asked }) => ({
      fault: `node ${asked.id} can't resolve the name of ${affected.nodes}: ${detailsOf(affected, ({ noAnswer }) => noAnswer?.detail)}`,
      remedy: `check the name servers of node ${asked.id}, and the DNS records of ${affected.nodes}. In Kubernetes, a pod has a record only while it exists`,
    }),
  },
  {
    has: hasNoAnswerCause('timeout'),
    describe: (affected, { asked }) => ({
      fault: `node ${asked.id} gets no response from ${affected.nodes}`,
      remedy:
        `check that each affected machine is running, and that the network passes packets both ways. ` +
        `Resume or restart a process that is paused or hangs. ${ifLostRemedy(affected)}`,
    }),
  },
  // Voters and learners have a check each, so that they are grouped apart: their remedies differ.
  { has: (member) => isSilent(member) && member.isVoter, describe: DOWN },
  { has: isSilent, describe: DOWN },
  {
    // A node in quarantine closes its links on purpose. `QUARANTINED` reports it.
    has: ({ isConnected, role }, { asked }) =>
      !isConnected && role !== 'quarantined' && asked.state !== 'Shutdown',
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} has no connection to ${nodes}, although both ends are running`,
      remedy: `fix the network between node ${asked.id} and ${nodes}. If one refuses the other, their logs say why`,
    }),
  },
];

export const QUARANTINED: MemberCheck = {
  has: ({ role }) => role === 'quarantined',
  describe: (affected) => ({
    fault: [
      `the data of ${affected.nodes} differs from that of the other nodes, or was rolled back`,
      ...affected.members.flatMap(({ id, damage }) => (damage ? `node ${id}: ${printable(damage)}` : [])),
    ].join('; '),
    remedy:
      `first save the data of ${affected.nodes}, which may be the only copy of acknowledged writes: see "Recover from the surviving copies" in docs/operations/incidents.md. ` +
      `To rebuild the node afterward, ${rebuildRemedy(affected)}`,
  }),
};

export const DAMAGED: MemberCheck = {
  has: ({ damage, role }) => damage !== null && role !== 'quarantined',
  describe: ({ members }) => ({
    fault: members
      .map(({ id, damage }) => `node ${id} serves nothing until it is repaired: ${printable(damage ?? '')}`)
      .join('; '),
    remedy:
      'wait, because a damaged node repairs itself. If that takes more than a few minutes, follow "A damaged node" in ' +
      'docs/operations/incidents.md',
  }),
};

/** A member that is in quarantine or damaged serves nothing, and applies nothing. So it is neither stale nor behind. */
export function isServing({ role, damage }: Member): boolean {
  return role !== 'quarantined' && damage === null;
}

const HANGING_DISK: MemberCheck = {
  has: ({ status }) => Boolean(status?.sync_fault),
  describe: (affected, { voters }) => ({
    fault: `on ${affected.nodes}: ${detailsOf(affected, ({ status }) => status?.sync_fault)}`,
    // A change of the members needs a quorum of voters that can write.
    remedy:
      2 * affected.members.filter(({ isVoter }) => isVoter).length >= voters.length
        ? `check the disk of ${affected.nodes}. The cluster has no quorum of working disks, so it cannot replace a member. If the fault persists, restore the cluster from a backup: see docs/operations/backup-and-restore.md`
        : `check the disk of ${affected.nodes}. If it stays broken, ${replaceRemedy(affected, 'use metadctl member replace')}`,
  }),
};

export const FULL_DISK: MemberCheck = {
  has: ({ status }) => status?.disk_short === true,
  describe: ({ nodes, members }) => ({
    fault: `the disk is nearly full on ${nodes} (${members.map(({ status }) => formatBytes(status?.disk_free_bytes ?? 0)).join(', ')} free)`,
    remedy: members.some(({ status }) => status?.blocked_wal_bytes)
      ? `${endTransactionRemedy(nodes)}. Do not delete data first, because that takes more space until then`
      : `remove other files from the disk of ${nodes}, enlarge the disk, or delete data from the cluster`,
  }),
};

export function endTransactionRemedy(nodes: string): string {
  return `end the transaction that another process, such as a sqlite3 shell, has open on the state database of ${nodes}. fuser -v DATA_DIR/state*.db lists the processes. If there is no such transaction, a write needs a damaged row: follow "A corrupt state" in docs/operations/incidents.md`;
}

const LOCKED_STATE: MemberCheck = {
  has: ({ status }) => status?.state_locked === true,
  describe: ({ nodes }) => ({
    fault: `${nodes} cannot apply writes, because another process holds the write lock of the state database`,
    remedy: endTransactionRemedy(nodes),
  }),
};

export const BAD_DISK: readonly MemberCheck[] = [HANGING_DISK, LOCKED_STATE, FULL_DISK];

export const STUCK: MemberCheck = {
  has: isStuck,
  describe: ({ nodes }) => ({
    fault: `a thread of ${nodes} is stuck, so its clients get no response`,
    remedy: `restart ${nodes}`,
  }),
};

/** A clock with NTP is far better than this. */
const LARGE_SKEW_MS = 5_000;

export function hasWrongClock({ status }: Pick<Member, 'status'>): boolean {
  return Math.abs(status?.clock_skew_ms ?? 0) > LARGE_SKEW_MS;
}

const WAIT_OR_CHECK = (nodes: string): string =>
  `wait for ${nodes} to catch up if there was a recent restart. Otherwise check the disk of ${nodes}, and the network to the leader`;

/** A member this far behind the leader has a problem, whatever the clients write just now. */
const LARGE_LAG = 10_000;

export const FAR_BEHIND: MemberCheck = {
  has: (member) => (member.lag ?? 0) > LARGE_LAG && isServing(member),
  describe: ({ nodes, members }) => ({
    fault: members.length === 1 ? `${nodes} is far behind the leader` : `${nodes} are far behind the leader`,
    remedy: WAIT_OR_CHECK(nodes),
  }),
};

export function awaitsSnapshot({ id }: Member, { leader }: ClusterView): boolean {
  return leader?.snapshots_to?.includes(id) === true;
}

function staleBy(
  has: MemberCheck['has'],
  remedy: (affected: AffectedMembers, view: ClusterView) => string,
): MemberCheck {
  return {
    has: (member, view) => member.isStale && isServing(member) && has(member, view),
    describe: (affected, view) => ({
      fault: `${affected.nodes} ${affected.members.length === 1 ? 'is' : 'are'} stale, so clients ${
        affected.members.every(({ status }) => status?.serving === 'catchingUp')
          ? 'are refused'
          : 'may be refused or get old data'
      }`,
      remedy: remedy(affected, view),
    }),
  };
}

/**
 * The causes of a stale member: one without a recent confirmation that it has all committed writes. The last check
 * matches any stale member.
 */
export const STALE: readonly MemberCheck[] = [
  ...[STUCK, ...BAD_DISK].map(({ has, describe }) => staleBy(has, (...args) => describe(...args).remedy)),
  staleBy(
    (_, { leader, hasQuorum }) => leader === null || !hasQuorum,
    () => 'first make sure that the cluster has a quorum and a leader',
  ),
  staleBy(
    ({ status }, { leader }) => status !== null && leader !== null && status.links[leader.id] === false,
    ({ nodes }, { leader }) => `fix the network between ${nodes} and the leader, node ${leader?.id}`,
  ),
  staleBy(
    awaitsSnapshot,
    ({ nodes }, { leader }) =>
      `wait for node ${leader?.id} to send a snapshot to ${nodes}. If that takes too long, check the log and the snapshot_rate_limit of node ${leader?.id}`,
  ),
  staleBy(
    () => true,
    ({ nodes }) => WAIT_OR_CHECK(nodes),
  ),
];

/** Members that are connected, but whose status can't be read. The cause is the cluster's settings, not the member. */
export const STATUS_HIDDEN: readonly MemberCheck[] = [
  {
    has: (member) => isStatusHidden(member) && member.noAnswer?.cause === 'noToken',
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} can't read the status of ${nodes}, because the cluster has credentials but no cluster token`,
      remedy: 'set cluster_token_file on all nodes',
    }),
  },
  {
    has: isStatusHidden,
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} can't read the status of ${nodes}, because it sends the cluster token only over TLS`,
      remedy: 'turn tls_cluster on for all nodes',
    }),
  },
];

/** Every reason why a member has not caught up, the most specific one first. */
export const NOT_CAUGHT_UP: readonly MemberCheck[] = [
  QUARANTINED,
  DAMAGED,
  ...UNREACHABLE,
  STUCK,
  ...STALE,
  {
    has: ({ lag }) => lag !== null,
    describe: ({ nodes }) => ({ fault: `${nodes} is behind the leader`, remedy: WAIT_OR_CHECK(nodes) }),
  },
  ...STATUS_HIDDEN,
];

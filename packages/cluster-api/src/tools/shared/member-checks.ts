import { type ClusterView, isClosed, isStuck, listNodes, type Member } from './cluster-view.ts';
import { formatBytes } from './text.ts';

export interface Fault {
  readonly fault: string;
  readonly remedy: string;
}

/** The members that have one ailment. */
interface Patients {
  readonly members: readonly Member[];
  /** `node 2, node 3` */
  readonly nodes: string;
  /** For a command: the id and address of the only member, or placeholders. */
  readonly id: string;
  readonly address: string;
  /** ` --learner`, if none of them votes. */
  readonly learner: string;
}

/** One way in which a member can be unwell. */
export interface Ailment {
  readonly has: (member: Member, view: ClusterView) => boolean;
  readonly describe: (patients: Patients, view: ClusterView) => Fault;
}

/** Describes each member by the first of the ailments that it has. Returns null if none has any. */
export function diagnose(
  ailments: readonly Ailment[],
  view: ClusterView,
  members = view.members,
): Fault | null {
  const groups = Map.groupBy(members, (member) => ailments.find(({ has }) => has(member, view)));
  return joinFaults(
    [...groups].flatMap(([ailment, group]) => ailment?.describe(patientsOf(group), view) ?? []),
  );
}

export function joinFaults(faults: readonly Fault[]): Fault | null {
  if (faults.length === 0) return null;
  return {
    fault: faults.map(({ fault }) => fault).join('; '),
    remedy: [...new Set(faults.map(({ remedy }) => remedy))].join('. Also, '),
  };
}

function patientsOf(members: readonly Member[]): Patients {
  const only = members.length === 1 ? members[0] : undefined;
  return {
    members,
    nodes: listNodes(members),
    id: String(only?.id ?? 'ID'),
    address: only?.address ?? 'ADDRESS',
    learner: members.some(({ isVoter }) => isVoter) ? '' : ' --learner',
  };
}

function detailsOf({ members }: Patients, detail: (member: Member) => string | null | undefined): string {
  return [...new Set(members.map(detail))].join(', ');
}

const silentBy =
  (cause: NonNullable<Member['silence']>['cause']) =>
  ({ silence }: Member): boolean =>
    silence?.cause === cause;

export const START_EMPTY = 'with --standby and a new, empty data directory (keep the old one)';

function rebuild({ nodes, id, address, learner }: Patients): string {
  return `start ${nodes} ${START_EMPTY}, and run metadctl member replace ${id} ${id} ${address}${learner}`;
}

function ifLost({ id, learner }: Patients): string {
  return learner === ''
    ? `If a voter is lost for good, run metadctl member replace ${id} NEW_ID ADDRESS`
    : `If a learner is lost for good, run metadctl member remove ${id}`;
}

const DOWN: Ailment['describe'] = (patients, { asked }) => ({
  fault: `node ${asked.id} can't reach ${patients.nodes}`,
  remedy: `start ${patients.nodes}. ${ifLost(patients)}`,
});

export const UNREACHABLE: readonly Ailment[] = [
  {
    has: silentBy('otherCluster'),
    describe: (patients, { asked }) => ({
      fault: `a node of another cluster answers at the address of ${patients.nodes}`,
      remedy:
        `decide which cluster stays. To keep that of node ${asked.id}, ${rebuild(patients)}. ` +
        `To keep the other one, as after a restore, stop node ${asked.id} and add it there with an empty data directory`,
    }),
  },
  {
    has: silentBy('otherNode'),
    describe: (patients) => {
      const { nodes, id, address, learner, members } = patients;
      const found = detailsOf(patients, ({ silence }) => silence?.detail);
      return {
        fault: `node ${found} answers at the address of ${nodes}`,
        remedy:
          `run metadctl member replace ${id} ${members.length === 1 ? found : 'NEW_ID'} ${address}${learner}. ` +
          `If ${nodes} has only moved, run metadctl member move ${id}=HOST:PORT instead`,
      };
    },
  },
  {
    has: silentBy('otherDisk'),
    describe: ({ nodes, id, address, learner }) => ({
      fault: `${nodes} runs on another data directory than the one that joined the cluster`,
      remedy:
        `start ${nodes} on its own data directory. If that is lost, keep it running on an empty one, and run ` +
        `metadctl member replace ${id} ${id} ${address}${learner}`,
    }),
  },
  {
    // A node without the token that the other one demands gets no link either.
    has: ({ silence, isConnected }) =>
      silence?.cause === 'failed' || (silence?.cause === 'noToken' && !isConnected),
    describe: (patients, { asked }) => ({
      fault: `node ${asked.id} can't talk to ${patients.nodes}: ${detailsOf(patients, ({ silence }) => silence?.detail ?? 'it asks for a token')}`,
      remedy: `compare the cluster token and the certificates of ${patients.nodes} with those of node ${asked.id}. Their logs say more`,
    }),
  },
  {
    has: silentBy('timeout'),
    describe: (patients, { asked }) => ({
      fault: `node ${asked.id} gets no answer from ${patients.nodes}`,
      remedy:
        `check that the machine of ${patients.nodes} runs, and that the network passes packets both ways. ` +
        `Resume or restart a process that is paused or hangs. ${ifLost(patients)}`,
    }),
  },
  { has: (member) => member.status === null && !isClosed(member) && member.isVoter, describe: DOWN },
  { has: (member) => member.status === null && !isClosed(member), describe: DOWN },
  {
    // A node in quarantine closes its links. It has a test of its own.
    has: ({ isConnected, role }, { asked }) =>
      !isConnected && role !== 'quarantined' && asked.state !== 'Shutdown',
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} has no link with ${nodes}, although both ends run`,
      remedy: `repair the network between node ${asked.id} and ${nodes}. If one refuses the other, their logs say why`,
    }),
  },
];

export const QUARANTINED: Ailment = {
  has: ({ role }) => role === 'quarantined',
  describe: (patients) => ({
    fault: `the data of ${patients.nodes} differs from that of the others, or was set back`,
    remedy: rebuild(patients),
  }),
};

const HANGING_DISK: Ailment = {
  has: ({ status }) => Boolean(status?.sync_fault),
  describe: (patients) => ({
    fault: `on ${patients.nodes}: ${detailsOf(patients, ({ status }) => status?.sync_fault)}`,
    remedy: `check the disk of ${patients.nodes}. If it stays broken, replace the node with metadctl member replace`,
  }),
};

export const FULL_DISK: Ailment = {
  has: ({ status }) => status?.disk_short === true,
  describe: ({ nodes, members }) => ({
    fault: `nearly full on ${nodes} (${members.map(({ status }) => formatBytes(status?.disk_free_bytes ?? 0)).join(', ')} free)`,
    remedy: `remove other files from the disk of ${nodes}, enlarge it, or delete data`,
  }),
};

export const BAD_DISK: readonly Ailment[] = [HANGING_DISK, FULL_DISK];

export const STUCK: Ailment = {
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

const WAIT_OR_LOOK = (nodes: string): string =>
  `wait, if ${nodes} has just started. Otherwise check the disk of ${nodes}, and its network to the leader`;

/** A member this far behind the leader has a problem, whatever the clients write just now. */
const LARGE_LAG = 10_000;

export const FAR_BEHIND: Ailment = {
  has: ({ lag, role }) => lag !== null && lag > LARGE_LAG && role !== 'quarantined',
  describe: ({ nodes }) => ({ fault: `${nodes} is far behind`, remedy: WAIT_OR_LOOK(nodes) }),
};

/** A stale member with this cause. A member in quarantine serves nothing, so it is not stale. */
function staleBy(has: Ailment['has'], remedy: (patients: Patients, view: ClusterView) => string): Ailment {
  return {
    has: (member, view) => member.isStale && member.role !== 'quarantined' && has(member, view),
    describe: (patients, view) => ({
      fault: `${patients.nodes} ${patients.members.length === 1 ? 'is' : 'are'} stale, so clients may get old data`,
      remedy: remedy(patients, view),
    }),
  };
}

export const STALE: readonly Ailment[] = [
  ...[STUCK, ...BAD_DISK].map(({ has, describe }) => staleBy(has, (...args) => describe(...args).remedy)),
  staleBy(
    (_, { leader, hasQuorum }) => leader === null || !hasQuorum,
    () => 'give the cluster a leader with a quorum first',
  ),
  staleBy(
    ({ status }, { leader }) => status !== null && leader !== null && status.links[leader.id] === false,
    ({ nodes }, { leader }) => `repair the network between ${nodes} and the leader, node ${leader?.id}`,
  ),
  staleBy(
    () => true,
    ({ nodes }) => WAIT_OR_LOOK(nodes),
  ),
];

/** The settings, not the member, are the cause. */
export const CLOSED: readonly Ailment[] = [
  {
    has: (member) => isClosed(member) && member.silence?.cause === 'noToken',
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} can't read the status of ${nodes}, because the cluster has credentials but no cluster token`,
      remedy: 'set cluster_token_file on all nodes',
    }),
  },
  {
    has: isClosed,
    describe: ({ nodes }, { asked }) => ({
      fault: `node ${asked.id} can't read the status of ${nodes}, because it sends the cluster token only over TLS`,
      remedy: 'turn tls_cluster on for all nodes',
    }),
  },
];

/** Every reason why a member has not caught up, the most specific one first. */
export const LATE: readonly Ailment[] = [
  QUARANTINED,
  ...UNREACHABLE,
  STUCK,
  ...STALE,
  {
    has: ({ lag }) => lag !== null,
    describe: ({ nodes }) => ({ fault: `${nodes} is behind the leader`, remedy: WAIT_OR_LOOK(nodes) }),
  },
  ...CLOSED,
];

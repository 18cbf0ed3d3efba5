import type { ClusterView } from './cluster-view.ts';
import { describeTolerance, isStuck, listNodes, type Member } from './cluster-view.ts';
import { formatBytes } from './text.ts';

/** A member this far behind the leader has a problem, whatever the clients write just now. */
const LARGE_LAG = 10_000;

interface Test {
  readonly name: string;
  /** Returns what is wrong and what to do, or null. */
  readonly findFault: (view: ClusterView) => Fault | null;
}

export interface Fault {
  readonly fault: string;
  readonly remedy: string;
}

export interface Finding extends Partial<Fault> {
  readonly test: string;
  readonly passed: boolean;
  /** A warning counts as passed, so it does not change the exit code. */
  readonly warning?: true;
}

/** The result of each test of the cluster. */
export function testCluster(view: ClusterView): Finding[] {
  return TESTS.map(({ name, findFault }) => findingOf(name, findFault(view)));
}

export function findingOf(test: string, found: Fault | null): Finding {
  return { test, passed: found === null, ...found };
}

export function warningsOf({ id, status }: Member): Finding[] {
  const warn = (test: string, { fault, remedy }: Fault): Finding => ({
    test,
    passed: true,
    warning: true,
    fault: `node ${id}: ${fault}`,
    remedy,
  });
  const exposures = (status?.exposures ?? []).map((exposure) => warn('security', exposure));
  if (!status?.dropped_log_lines) return exposures;
  const fault = `${status.dropped_log_lines} lines were dropped since the start`;
  return [
    ...exposures,
    warn('log', { fault, remedy: 'check the program that reads its log, such as journald' }),
  ];
}

const TESTS: readonly Test[] = [
  { name: 'leader', findFault: findLeaderFault },
  {
    name: 'connections',
    findFault: ({ asked, members }) =>
      faultOf(
        members.filter(({ isConnected }) => !isConnected),
        (nodes) => ({
          fault: `node ${asked.id} can't reach ${nodes}`,
          remedy: 'start each of these nodes, or replace it with metadctl member replace. Its log says more',
        }),
      ),
  },
  {
    name: 'quarantine',
    findFault: ({ members }) =>
      faultOf(
        members.filter(({ role }) => role === 'quarantined'),
        (nodes) => ({
          fault: `the data of ${nodes} differs from that of the others`,
          remedy: 'start it with an empty data directory, and run metadctl member replace',
        }),
      ),
  },
  {
    name: 'failures',
    findFault: (view) =>
      // A single node is a cluster by choice.
      view.faultTolerance === 0 && view.voters.length > 1
        ? {
            fault: describeTolerance(view),
            remedy:
              view.voters.length === 2
                ? 'add nodes with metadctl member add until three vote'
                : 'start the missing voters, or replace them with metadctl member replace',
          }
        : null,
  },
  {
    name: 'lag',
    findFault: ({ members }) =>
      faultOf(
        members.filter(({ lag }) => lag !== null && lag > LARGE_LAG),
        (nodes) => ({
          fault: `${nodes} is far behind`,
          remedy: 'wait, if it has just started. Otherwise look for a slow disk or network',
        }),
      ),
  },
  {
    name: 'disks',
    findFault: ({ members }) =>
      faultOf(
        members.filter(({ status }) => status?.disk_short),
        (nodes, full) => ({
          fault: `nearly full on ${nodes} (${full.map(freeOn).join(', ')} free)`,
          remedy: 'remove other files from the disk, enlarge it, or delete data',
        }),
      ),
  },
  {
    name: 'releases',
    findFault: ({ members }) => {
      const releases = [...new Set(members.flatMap(({ status }) => status?.release ?? []))];
      return releases.length < 2
        ? null
        : {
            fault: `the nodes run different ones: ${releases.join(', ')}`,
            remedy: 'upgrade all nodes to the newest',
          };
    },
  },
  {
    name: 'threads',
    findFault: ({ members }) =>
      faultOf(members.filter(isStuck), (nodes) => ({
        fault: `a thread of ${nodes} is stuck, so its clients get no response`,
        remedy: 'restart each of these nodes',
      })),
  },
];

function findLeaderFault({ asked, leader, members }: ClusterView): Fault | null {
  if (leader !== null) return null;
  const silent = members.find(({ role, isConnected }) => role === 'leader' && isConnected);
  if (silent !== undefined)
    return {
      fault: `node ${asked.id} follows node ${silent.id}, but gets no status from it`,
      remedy: `check that node ${silent.id} does not hang, and that all nodes have a cluster token`,
    };
  return {
    fault: 'there is none, so nothing can be written',
    remedy:
      'start a majority of the voters. If their addresses have changed, run metadctl member move. If they are lost for good, ' +
      'restore a backup',
  };
}

function faultOf(
  members: readonly Member[],
  describe: (nodes: string, members: readonly Member[]) => Fault,
): Fault | null {
  return members.length === 0 ? null : describe(listNodes(members), members);
}

function freeOn({ status }: Member): string {
  return formatBytes(status?.disk_free_bytes ?? 0);
}

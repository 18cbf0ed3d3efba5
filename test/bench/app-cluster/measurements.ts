import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { residentMib } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { type Following, Members } from './members.ts';
import { type AppServer, type ServerName, startAppServer } from './servers.ts';
import { changeWrite, joinWrite, type Layout, MIN_ENTRY_BYTES, setUpWrites, type Write } from './workload.ts';

export interface Case extends Layout, Partial<Pick<Following, 'path' | 'accept' | 'query'>> {
  /** The original Metad does not run this case. */
  readonly isMetadOnly?: boolean;
  /** The members request patches. etcd runs only these cases. */
  readonly usesPatches?: boolean;
  /** The members join one by one, instead of one value changing. */
  readonly grows?: boolean;
}

export interface Run extends Pick<SuiteOptions, 'dir' | 'seconds' | 'passes'> {
  readonly name: ServerName;
  readonly workload: Case;
  readonly count: number;
}

interface Cost {
  readonly cpuMs: number;
  /** From sending the last write until the last member has received it. */
  readonly lastMs: number;
  readonly bytes: number;
}

export interface Result extends Cost {
  readonly failed: number;
  readonly firstFailure: string | null;
  readonly peakMib: number;
}

const JOINS_PER_SECOND = 10;
/** A server that sends nothing and is almost idle for this long will not deliver the change anymore. */
const STALL_MS = 2000;
const STALL_CPU_SHARE = 0.05;
/** How long each server runs before the next one gets its turn. */
const TURN_MS = 250;
/** The load generator has one file descriptor for each member of each running server, and may be limited to 20,000. */
const MAX_CONNECTIONS = 19_800;

interface Subject {
  readonly run: Run;
  readonly server: AppServer;
  readonly members: Members;
  /** The last change that was written. */
  change: number;
  costs: Cost[];
}

/**
 * Measures each run on a new process of its server, and returns the medians. If possible, the servers take turns, so that
 * a change of the machine's speed affects all of them alike.
 */
export async function measureRuns(runs: readonly Run[]): Promise<Result[]> {
  // One change of whole documents takes the original Metad so long that the other servers would cool down.
  const mayTakeTurns =
    runs.some(({ workload }) => workload.usesPatches) &&
    runs.reduce((sum, { count }) => sum + count, 0) <= MAX_CONNECTIONS;
  const results: Result[] = [];
  for (const group of mayTakeTurns ? [runs] : runs.map((run) => [run]))
    results.push(...(await measureTogether(group)));
  return results;
}

async function measureTogether(runs: readonly Run[]): Promise<Result[]> {
  await using started = new AsyncDisposableStack();
  const subjects: Subject[] = [];
  for (const run of runs) {
    const { name, dir, workload, count } = run;
    const server = await startAppServer(name, dir, setUpWrites(workload, count, workload.grows ? 0 : count));
    started.defer(() => end(server.child, 'SIGKILL'));
    const members = new Members(followingOf(run, server));
    started.defer(() => members.close());
    const subject: Subject = { run, server, members, change: 0, costs: [] };
    if (workload.grows) subject.costs.push(await measureGrowth(run, server, members));
    else await addMembers(subject);
    subjects.push(subject);
  }
  const changing = subjects.filter(({ run }) => !run.workload.grows);
  for (const isWarmUp of [true, false]) await takeTurns(changing, isWarmUp);
  return subjects.map(({ server, members: { failed, firstFailure }, costs }) => {
    const medianOf = (figure: keyof Cost): number => median(costs.map((cost) => cost[figure]));
    const [cpuMs, lastMs, bytes] = [medianOf('cpuMs'), medianOf('lastMs'), medianOf('bytes')];
    return { cpuMs, lastMs, bytes, failed, firstFailure, peakMib: residentMib(server).peak };
  });
}

function followingOf({ name, workload, count }: Run, { port }: AppServer): Following {
  const { path = '/self', accept = 'application/json', query = '', rules, grows = false } = workload;
  const common = { port, path, minBytes: (workload.change === 'own' ? 1 : count) * MIN_ENTRY_BYTES };
  if (workload.usesPatches) {
    const changesFrom = name === 'etcd' ? name : 'metad';
    const maxChangeBytes = workload.change === 'many' ? common.minBytes : undefined;
    return {
      ...common,
      accept,
      changesFrom,
      maxChangeBytes,
      sendsVersion: false,
      hasPrivateTokens: rules === 'private',
    };
  }
  if (name === 'floor')
    return { ...common, accept: 'application/json', sendsVersion: true, hasPrivateTokens: false };
  // A long poll of /self on the original Metad returns the version from before the change, so a client that passes it on
  // gets the change a second time. The version is needed only if a write can happen between two polls.
  const sendsVersion = name !== 'original' || grows;
  return { ...common, accept, query, sendsVersion, hasPrivateTokens: rules === 'private' };
}

async function addMembers({ run: { workload, count }, server, members }: Subject): Promise<void> {
  const version = await server.version();
  for (let member = 0; member < count; member += 1) {
    await members.add(member, version);
    // These members begin with the whole document. Thousands of such responses at once would exceed the node's budget.
    if (workload.usesPatches && (member % 50 === 49 || member === count - 1)) await members.untilReady();
  }
  await server.clock.untilIdle();
}

/** Replaces the costs of the subjects. Ends when each subject has had its seconds and its passes. */
async function takeTurns(subjects: readonly Subject[], isWarmUp: boolean): Promise<void> {
  const spentMs = new Map<Subject, number>();
  const needsMore = (one: Subject): boolean =>
    one.costs.length < (isWarmUp ? 1 : one.run.passes) || (spentMs.get(one) ?? 0) < 1000 * one.run.seconds;
  for (const subject of subjects) subject.costs = [];
  while (subjects.some(needsMore))
    for (const subject of subjects) {
      const { run, server, members } = subject;
      const startedAt = performance.now();
      do {
        subject.change += 1;
        const write = changeWrite(run.workload, run.count, subject.change);
        subject.costs.push(await costOf(server, members, subject.change, () => sentAt(server, write)));
      } while (performance.now() - startedAt < Math.min(TURN_MS, 1000 * run.seconds));
      spentMs.set(subject, (spentMs.get(subject) ?? 0) + performance.now() - startedAt);
    }
}

/** Returns the totals. Each member begins to poll when its entry has been written. */
function measureGrowth({ workload, count }: Run, server: AppServer, members: Members): Promise<Cost> {
  return costOf(server, members, 1, async () => {
    const join = async (member: number, change?: number): Promise<number> => {
      const at = await sentAt(server, joinWrite(workload, member, change));
      await members.add(member);
      return at;
    };
    const turnOf = (member: number): Promise<void> => sleep((1000 * member) / JOINS_PER_SECOND);
    // The writes keep their schedule even if the server is slow to acknowledge them. Only the last one waits for all
    // others, so that a response with its mark has every entry.
    const earlier = Array.from({ length: count - 1 }, (_, member) => turnOf(member).then(() => join(member)));
    await Promise.all([...earlier, turnOf(count - 1)]);
    return join(count - 1, 1);
  });
}

async function sentAt(server: AppServer, write: Write): Promise<number> {
  const at = performance.now();
  await server.write(write);
  return at;
}

/** The measurement ends when the server is idle, so that it includes the members' next long polls. */
async function costOf(
  server: AppServer,
  members: Members,
  change: number,
  write: () => Promise<number>,
): Promise<Cost> {
  const [cpuBefore, bytesBefore] = [server.clock.ms(), members.bytes];
  const writtenAt = await write();
  const watchdog = onStall(server, members, () => members.reread(change));
  const lastMs = (await members.untilAllHave(change).finally(() => clearInterval(watchdog))) - writtenAt;
  await server.clock.untilIdle();
  return { cpuMs: server.clock.ms() - cpuBefore, lastMs, bytes: members.bytes - bytesBefore };
}

function onStall({ child, clock }: AppServer, members: Members, listener: () => void): NodeJS.Timeout {
  let [cpuMs, bytes] = [clock.ms(), members.bytes];
  return setInterval(() => {
    if ((child.exitCode ?? child.signalCode) !== null) return;
    if (members.bytes === bytes && clock.ms() - cpuMs < STALL_CPU_SHARE * STALL_MS) listener();
    [cpuMs, bytes] = [clock.ms(), members.bytes];
  }, STALL_MS);
}

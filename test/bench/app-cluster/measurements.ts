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

/** Measures one case on a new process of one server. */
export async function measureCase(run: Run): Promise<Result> {
  const { name, dir, workload, count } = run;
  const server = await startAppServer(name, dir, setUpWrites(workload, count, workload.grows ? 0 : count));
  const members = new Members(followingOf(run, server));
  try {
    const cost = await (workload.grows ? measureGrowth : measureChanges)(run, server, members);
    const { failed, firstFailure } = members;
    return { ...cost, failed, firstFailure, peakMib: residentMib(server).peak };
  } finally {
    members.close();
    await end(server.child, 'SIGKILL');
  }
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

/** Returns the medians for one changed value. */
async function measureChanges(run: Run, server: AppServer, members: Members): Promise<Cost> {
  const { workload, count, seconds, passes } = run;
  const version = await server.version();
  for (let member = 0; member < count; member += 1) {
    await members.add(member, version);
    // These members begin with the whole document. Thousands of such responses at once would exceed the node's budget.
    if (workload.usesPatches && (member % 50 === 49 || member === count - 1)) await members.untilReady();
  }
  await server.clock.untilIdle();
  let change = 0;
  const repeat = async (atLeast: number): Promise<Cost[]> => {
    const costs: Cost[] = [];
    for (
      const endsAt = performance.now() + 1000 * seconds;
      costs.length < atLeast || performance.now() < endsAt;
    ) {
      change += 1;
      costs.push(
        await costOf(server, members, change, () => sentAt(server, changeWrite(workload, count, change))),
      );
    }
    return costs;
  };
  await repeat(1);
  const costs = await repeat(passes);
  const medianOf = (figure: keyof Cost): number => median(costs.map((cost) => cost[figure]));
  return { cpuMs: medianOf('cpuMs'), lastMs: medianOf('lastMs'), bytes: medianOf('bytes') };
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

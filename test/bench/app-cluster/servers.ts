import type { ChildProcess } from 'node:child_process';
import { send } from '../../../examples/learner-capacity/fleet.ts';
import { CpuClock } from '../cpu-clock.ts';
import { etcdVersion, startSingleEtcd } from '../etcd.mjs';
import { FleetNode, originalVersion, startEmptyOriginal, urlOf } from '../fleet/servers.ts';
import { startBare } from '../processes.mjs';
import { COMPARED_RELEASE } from '../suites/last-release.ts';
import { etcdPutOf } from './change-messages.ts';
import { addressOf, type Write } from './workload.ts';

interface Process {
  readonly port: number;
  readonly manage: number;
  readonly child: ChildProcess;
}

const STARTERS = {
  metad: (dir: string) => FleetNode.start(dir),
  [COMPARED_RELEASE]: (dir: string) => FleetNode.startPrevious(dir),
  original: startEmptyOriginal,
  etcd: startSingleEtcd,
  floor: async () => {
    const { port, child } = await startBare('app-floor.ts', {});
    return { port, manage: port, child };
  },
} satisfies Record<string, (dir: string) => Promise<Process>>;

export type ServerName = keyof typeof STARTERS;
export const SERVER_NAMES = Object.keys(STARTERS) as ServerName[];

/** The last release is left out, because it needs minutes for one change with 1,000 members. */
export function defaultServers(): ServerName[] {
  const original = originalVersion() === null ? [] : (['original'] as const);
  return ['metad', ...original, 'floor', ...(etcdVersion() === null ? [] : (['etcd'] as const))];
}

export interface AppServer extends Process {
  readonly clock: CpuClock;
  write(write: Write): Promise<void>;
  /** The version that a long poll needs to wait for the next change. */
  version(): Promise<string>;
}

/** Starts a new process, and sends it the `writes`. */
export async function startAppServer(
  name: ServerName,
  dir: string,
  writes: Iterable<Write>,
): Promise<AppServer> {
  const { port, manage, child }: Process = await STARTERS[name](dir);
  const server: AppServer = {
    port,
    manage,
    child,
    clock: new CpuClock(child),
    write: ({ path, document }) => send('PUT', `${urlOf(manage)}/v1/${path}`, document),
    async version() {
      const response = await fetch(`${urlOf(port)}/self/env`, {
        headers: { 'X-Forwarded-For': addressOf(0) },
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`${name} refused the first read: ${response.status} ${text}`);
      return response.headers.get('x-metad-version') ?? '';
    },
  };
  if (name === 'etcd') {
    // The cost of a watch does not depend on the keys that stay the same, so etcd starts empty.
    const write = (one: Write) => send('POST', `${urlOf(port)}/v3/kv/put`, etcdPutOf(one));
    return { ...server, write, version: async () => '' };
  }
  for (const write of writes) {
    await server.write(write);
    // The original Metad acknowledges a write before it can be read.
    await server.clock.untilIdle();
  }
  return server;
}

import { readFileSync } from 'node:fs';
import { until } from '../cells.mjs';
import { end } from '../processes.mjs';
import type { Node } from './products.ts';
import type { Proxies } from './proxies.ts';

interface Scene {
  readonly nodes: readonly Node[];
  readonly leader: Node;
  readonly proxies: Proxies;
}

export interface Fault {
  readonly name: string;
  readonly needsProxies?: true;
  readonly killsAll?: true;
  /** Runs under load, before the clock starts. */
  prepare?(scene: Scene): Promise<unknown>;
  /** After this, the old leader cannot commit a new write. */
  inject(scene: Scene): unknown;
  heal?(scene: Scene): unknown;
}

export const CRASH: Fault = {
  name: 'crash',
  inject: ({ leader }) => leader.child().kill('SIGKILL'),
  heal: async ({ leader }) => {
    await end(leader.child(), 'SIGKILL');
    leader.restart();
  },
};

export const FAULTS: readonly Fault[] = [
  CRASH,
  {
    name: 'hang',
    inject: ({ leader }) => {
      leader.child().kill('SIGSTOP');
      // Unlike with SIGKILL, the threads continue until one of them has handled the signal.
      const isStopped = (): boolean =>
        readFileSync(`/proc/${leader.child().pid}/stat`, 'utf8').includes(') T ');
      return until(isStopped, { everyMs: 1, what: 'a stopped leader' });
    },
    heal: ({ leader }) => leader.child().kill('SIGCONT'),
  },
  {
    name: 'cut',
    needsProxies: true,
    inject: ({ leader, proxies }) => proxies.cut(leader),
    heal: ({ proxies }) => proxies.heal(),
  },
  {
    name: 'restart of all',
    killsAll: true,
    prepare: ({ nodes }) => killNodes(nodes),
    inject: ({ nodes }) => {
      for (const node of nodes) node.restart();
    },
  },
];

export function killNodes(nodes: readonly Node[]): Promise<unknown> {
  return Promise.all(nodes.map((node) => end(node.child(), 'SIGKILL')));
}

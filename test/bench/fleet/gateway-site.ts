import type { ChildProcess } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import {
  addGateways,
  buildFleet,
  buildPreviousFleet,
  GuestFleet,
  registerGuests,
} from '../../harness/guest-fleet.ts';
import { buildPreviousRelease } from '../../harness/previous-release.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { until } from '../cells.mjs';
import { metricsOf, startCluster, startNode, untilReady } from '../cluster.mjs';
import { cpuSeconds, end } from '../processes.mjs';

export const GUESTS_PER_GATEWAY = 100;
export const LIMIT_MS = 10 * 60_000;

export interface Node {
  readonly manage: number;
  readonly metadata: number;
  readonly child: ChildProcess;
}

interface Cluster {
  readonly nodes: readonly [Node, Node, ...Node[]];
  leader(): Promise<Node>;
  addLearner(flags: readonly string[]): Promise<Node>;
}

export interface SiteOptions {
  readonly guests: number;
  /** Default: one for each 100 guests. Without any, the guests use the metadata ports. */
  readonly gateways?: number | undefined;
  /** Whether the nodes and the gateways run the previous release. */
  readonly isPrevious?: boolean;
  /** Lowers the nodes' priority. Real gateways and guests don't wait for the processors of the nodes. */
  readonly niceness?: number;
}

/** Three voters, with registered guests and the keys of their gateways. */
export interface Site extends Pick<Cluster, 'nodes' | 'leader'>, AsyncDisposable {
  addLearner(): Promise<void>;
  start(node: Node): Promise<void>;
  /** Kills all nodes, and starts them again. */
  restart(): Promise<void>;
  /** Starts that part of the gateways and guests. Resolves when they find all nodes current. */
  openFleet(part?: number): Promise<GuestFleet>;
  /** Returns the CPU time of all nodes during an action, in ms. */
  cpuOf(action: () => Promise<unknown>): Promise<number>;
}

export async function startSite(dir: string, options: SiteOptions): Promise<Site> {
  const { guests, gateways = Math.ceil(guests / GUESTS_PER_GATEWAY), isPrevious } = options;
  mkdirSync(dir, { recursive: true });
  const { flags, ca } = await writeManageCertificate(dir);
  const program = await (isPrevious ? buildPreviousFleet() : buildFleet());
  const script = isPrevious ? buildPreviousRelease().metad : undefined;
  const cluster = (await startCluster(dir, { flags, script, collects: true })) as unknown as Cluster;
  const { nodes, leader } = cluster;
  await until(async () => /^metad_feature_level \d\d/m.test(await metricsOf(nodes[0])), {
    what: 'level 10',
  });
  await registerGuests(nodes[0].manage, guests);
  const keys = await addGateways(nodes[0].manage, gateways);
  const admit = async (node: Node): Promise<void> => {
    await untilReady(node);
    if (options.niceness === undefined) return;
    for (const thread of readdirSync(`/proc/${node.child.pid}/task`))
      setPriority(Number(thread), options.niceness);
  };
  const start = (node: Node): Promise<void> => {
    startNode(node, flags);
    return admit(node);
  };
  const kill = async (): Promise<void> =>
    void (await Promise.all(nodes.map(({ child }) => end(child, 'SIGKILL'))));
  const used = (): number => nodes.reduce((total, { child: { pid } }) => total + cpuSeconds({ pid }), 0);
  return {
    nodes,
    leader,
    start,
    addLearner: async () => admit(await cluster.addLearner(flags)),
    async restart() {
      await kill();
      await Promise.all(nodes.map(start));
    },
    async openFleet(part = 1) {
      const fleet = new GuestFleet(program, {
        nodes,
        keys: keys.slice(0, Math.ceil(gateways * part)),
        ca: readFileSync(ca, 'utf8'),
        guests: Math.round(guests * part),
        vmOf: (n) => ({
          name: `vm-${n}`,
          uuid: `00000000-0000-4000-8000-${n.toString(16).padStart(12, '0')}`,
        }),
      });
      await untilCalm(fleet);
      return fleet;
    },
    async cpuOf(action) {
      const before = used();
      await action();
      return (used() - before) * 1000;
    },
    [Symbol.asyncDispose]: kill,
  };
}

export function untilCalm(fleet: GuestFleet): Promise<void> {
  const isCalm = async () => Object.keys((await fleet.report()).states).every((one) => one === 'current');
  return until(isCalm, { what: 'current nodes', everyMs: 200, limitMs: LIMIT_MS });
}

import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@metad/raft-core/simulation';
import type { Cluster } from '../../harness/cluster.ts';
import type { Totals } from '../load/totals.ts';
import { loseDisk, setBackDisk } from './lost-disks.ts';
import type { PeerNetwork } from './peer-network.ts';
import type { SlowNodes, Slowness } from './slow-nodes.ts';
import type { SmallDisk } from './small-disk.ts';

/** The faults of processes, of connections and of whole disks. */
export const NODE_FAULTS = [
  ...(['leader', 'follower', 'again', 'two', 'all'] as const),
  ...(['stopLeader', 'stopFollower'] as const),
  ...(['pauseLeader', 'pauseFollower'] as const),
  ...(['cutLeader', 'cutFollower', 'deafLeader', 'muteLeader', 'cutAll'] as const),
  ...(['loseDisk', 'setBackDisk'] as const),
];

/** Faults that need nodes on small disks. */
export const DISK_FAULTS = ['fullLeader', 'fullFollower', 'fullAll'] as const;

/** Faults that need `SlowNodes`. */
export const SLOW_FAULTS = ['slowDisk', 'slowLinks', 'narrowLinks', 'starved', 'killBesideSlowDisk'] as const;

export type Fault = (typeof NODE_FAULTS | typeof DISK_FAULTS | typeof SLOW_FAULTS)[number];

/** Whether two of the three nodes work throughout this fault. */
export function keepsMajority(name: Fault): boolean {
  return name !== 'two' && name !== 'all' && name !== 'cutAll' && name !== 'fullAll';
}

/** Maximum time until a starting node is killed again. About as long as a start takes. */
const MAX_START_MS = 800;
/** A slow fault lasts this much longer than the others, so that it often includes a leadership transfer. */
const MIN_SLOW_MS = 7_000;
/** The few syncs of an election still fit in the election timeout. */
const ELECTION_SYNC_MS = 300;

export interface FaultOptions {
  readonly cluster: Cluster;
  readonly random: Random;
  readonly tally: Totals;
  readonly network: PeerNetwork;
  /** The small disks by node id. */
  readonly disks?: ReadonlyMap<number, SmallDisk>;
  readonly slow?: SlowNodes;
  /**
   * Maximum duration of a fault. If it exceeds the election timeout, another node leads meanwhile. With a
   * short log, the affected node then needs a snapshot.
   */
  readonly maxFaultMs: number;
}

/** Causes a fault. Resolves once all processes run again, but they may not be ready yet. */
export async function causeFault(name: Fault, options: FaultOptions): Promise<void> {
  const { cluster, random, tally } = options;
  const [first = 0, second = 0] = random.shuffled(cluster.ids);
  switch (name) {
    case 'leader':
      return killAndStart([await cluster.leader()], options);
    case 'follower':
      return killAndStart([await follower(options)], options);
    case 'again':
      return killTwice(first, options);
    case 'two':
      return killAndStart([first, second], options);
    case 'all':
      return killAndStart(cluster.ids, options);
    case 'stopLeader':
      return stopAndStart(await cluster.leader(), options);
    case 'stopFollower':
      return stopAndStart(await follower(options), options);
    case 'pauseLeader':
      return pause(await cluster.leader(), options);
    case 'pauseFollower':
      return pause(await follower(options), options);
    case 'cutFollower':
      return cut([await follower(options)], options);
    case 'cutLeader':
      return cut([await cluster.leader()], options);
    case 'cutAll':
      return cut(cluster.ids, options);
    case 'deafLeader':
      return cutOneWay(await cluster.leader(), 'deaf', options);
    case 'muteLeader':
      return cutOneWay(await cluster.leader(), 'mute', options);
    case 'loseDisk':
      tally.lostDisks += 1;
      return loseDisk(cluster, first);
    case 'setBackDisk':
      tally.lostDisks += 1;
      return setBackDisk(cluster, first);
    case 'fullLeader':
      return fillDisks([await cluster.leader()], options);
    case 'fullFollower':
      return fillDisks([await follower(options)], options);
    case 'fullAll':
      return fillDisks(cluster.ids, options);
    case 'slowDisk':
      return slowDown('disk', options, 200 + random.below(600));
    case 'slowLinks':
      return slowDown('network', options, 100 + random.below(300));
    case 'narrowLinks':
      return slowDown('bandwidth', options);
    case 'starved':
      return slowDown('process', options);
    case 'killBesideSlowDisk':
      return killBesideSlowDisk(options);
  }
}

/** Hits the leader in two of three cases. */
async function slowDown(how: Slowness, options: FaultOptions, amount?: number): Promise<void> {
  const { cluster, random, tally, maxFaultMs } = options;
  const slow = slowNodesOf(options);
  tally.slowNodes += 1;
  slow.slowDown(await (random.chance(2 / 3) ? cluster.leader() : follower(options)), how, amount);
  await sleep(MIN_SLOW_MS + random.below(maxFaultMs));
  slow.heal();
}

async function killBesideSlowDisk(options: FaultOptions): Promise<void> {
  const slow = slowNodesOf(options);
  options.tally.slowNodes += 1;
  slow.slowDown(await follower(options), 'disk', ELECTION_SYNC_MS);
  await killAndStart([await options.cluster.leader()], options);
  slow.heal();
}

function slowNodesOf({ slow }: FaultOptions): SlowNodes {
  if (slow === undefined) throw new Error('this fault needs the option `slow`');
  return slow;
}

async function follower({ cluster, random }: FaultOptions): Promise<number> {
  const leader = await cluster.leader();
  return random.pick(cluster.ids.filter((id) => id !== leader)) ?? 0;
}

async function killAndStart(ids: readonly number[], options: FaultOptions): Promise<void> {
  const { random, maxFaultMs } = options;
  await kill(ids, options);
  await sleep(random.below(maxFaultMs));
  for (const id of random.shuffled(ids)) {
    options.cluster.launch(id);
    if (random.chance(0.5)) await sleep(random.below(MAX_START_MS));
  }
}

/** Kills the node again during its start. */
async function killTwice(id: number, options: FaultOptions): Promise<void> {
  await killAndStart([id], options);
  await sleep(options.random.below(MAX_START_MS));
  await killAndStart([id], options);
}

/** Stops a node with SIGTERM, as in an upgrade. */
async function stopAndStart(id: number, { cluster, random, tally, maxFaultMs }: FaultOptions): Promise<void> {
  const exit = await cluster.stop(id);
  if (exit.code !== 0) throw new Error(`node ${id} did not stop cleanly: ${JSON.stringify(exit)}`);
  tally.stops += 1;
  tally.readLog(cluster.process(id).log);
  await sleep(random.below(maxFaultMs));
  cluster.launch(id);
}

async function pause(id: number, { cluster, random, tally, maxFaultMs }: FaultOptions): Promise<void> {
  tally.pauses += 1;
  cluster.pause(id);
  await sleep(random.below(maxFaultMs));
  cluster.resume(id);
}

/** Isolates each of these nodes. The other nodes stay connected. */
async function cut(
  ids: readonly number[],
  { cluster, network, random, tally, maxFaultMs }: FaultOptions,
): Promise<void> {
  tally.partitions += 1;
  const others = cluster.ids.filter((id) => !ids.includes(id));
  network.part(...ids.map((id) => [id]), others);
  await sleep(random.below(maxFaultMs));
  network.heal();
}

async function cutOneWay(
  id: number,
  how: 'deaf' | 'mute',
  { cluster, network, random, tally, maxFaultMs }: FaultOptions,
): Promise<void> {
  tally.partitions += 1;
  for (const other of cluster.ids.filter((other) => other !== id)) {
    if (how === 'deaf') network.block(other, id);
    else network.block(id, other);
  }
  await sleep(random.below(maxFaultMs));
  network.heal();
}

/** Fills the disks, possibly kills a node meanwhile, and then makes room again. */
async function fillDisks(ids: readonly number[], options: FaultOptions): Promise<void> {
  const { disks, random, tally, maxFaultMs } = options;
  for (const id of ids) disks?.get(id)?.fill();
  tally.fullDisks += ids.length;
  await sleep(random.below(maxFaultMs));
  if (random.chance(0.5)) await killAndStart(ids.slice(0, 1), options);
  for (const id of ids) disks?.get(id)?.clear();
}

async function kill(ids: readonly number[], { cluster, tally }: FaultOptions): Promise<void> {
  await Promise.all(
    ids.map(async (id) => {
      const exit = await cluster.process(id).end('SIGKILL');
      if (exit.signal !== 'SIGKILL') throw new Error(`node ${id} had already ended: ${JSON.stringify(exit)}`);
      tally.kills += 1;
      tally.readLog(cluster.process(id).log);
    }),
  );
}

import {
  addressOf,
  type Block,
  type FleetHost,
  hostOf,
  nameOf,
  SHARED_PATH,
  send,
} from '../../../examples/learner-capacity/fleet.ts';
import { PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { CpuClock } from '../cpu-clock.ts';
import { rotate, type SuiteOptions, untilIdle } from '../fleet/comparison.ts';
import { Connection, isSuccess, PROXY } from '../fleet/connection.ts';
import { type Question, requestsOf, sourceOf } from '../fleet/requests.ts';
import { FleetNode, SELF_AS_JSON, urlOf } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const CONNECTIONS = 32;
/** Enough for the compiler to finish its work during the warm-up. */
const WAKES = 40;
/** The distance between the numbers of two cases' hosts. */
const HOSTS_PER_CASE = 2 ** 19;
const PROFILE = { cloudInit: { 'user-data': `#cloud-config\n${'# padding\n'.repeat(100)}` } };
const BOOT = ['', 'instance-id', 'hostname', 'local-ipv4'].map((name) => `/latest/meta-data/${name}`);

type Node = Pick<FleetNode, 'port' | 'manage' | 'child'>;

/** Each case has hosts of its own. The first third of them only warms up the nodes, and must outlast V8's compilers. */
interface Case {
  readonly hosts: number;
  readonly describe?: (n: number) => FleetHost;
  /** Returns the CPU time of each node for one host, in microseconds. */
  run(nodes: readonly Node[], hosts: Block): Promise<number[]>;
}

const read =
  (question: Question): Case['run'] =>
  (nodes, hosts) =>
    readOnce(nodes, hosts, question);
const self = (accept: string): Case['run'] => read({ type: 'read', path: '/self', accept });
const poll =
  (options: PollOptions): Case['run'] =>
  (nodes, hosts) =>
    wakeAll(nodes, hosts, options);
const fromOwnAddress = (n: number): FleetHost => ({ ...hostOf(n), addresses: [sourceOf(n)] });
const withProfile = (host: FleetHost) => ({ ...host, profiles: ['web'] });

export const CASES: Readonly<Record<string, Case>> = {
  'first read, open connection': { hosts: 45_000, run: read(SELF_AS_JSON) },
  'first read, new connection': {
    hosts: 15_000,
    describe: fromOwnAddress,
    run: read({ type: 'crawl', paths: ['/self'] }),
  },
  'first read, text': { hosts: 22_500, run: self('text/plain') },
  'first read, YAML': { hosts: 22_500, run: self('application/yaml') },
  'cached read': { hosts: 9000, run: readCached },
  'wake and poll, shared value': { hosts: 1500, run: poll({ usesPatches: false, isOwn: false }) },
  'wake and poll, shared value, patch': { hosts: 1500, run: poll({ usesPatches: true, isOwn: false }) },
  'wake and poll, own value': { hosts: 1500, run: poll({ usesPatches: false, isOwn: true }) },
  'wake and poll, own value, patch': { hosts: 1500, run: poll({ usesPatches: true, isOwn: true }) },
  // These come last, because the first profile adds a query to the reads of all hosts.
  'first read, host with a profile': {
    hosts: 4500,
    describe: (n) => withProfile(hostOf(n)),
    run: read(SELF_AS_JSON),
  },
  'five boot files': {
    hosts: 6000,
    describe: (n) => withProfile(fromOwnAddress(n)),
    run: read({ type: 'crawl', paths: [...BOOT, '/latest/user-data'] }),
  },
};

/** Sends the same requests to this build and to the previous release at the same moment, so noise affects both alike. */
export async function measureReadCosts({ dir, scale, only = '' }: SuiteOptions): Promise<void> {
  // A consistency check would begin at another time on each node.
  const flags = ['--compare_interval', '0'];
  const nodes = [await FleetNode.start(dir, 1, flags), await FleetNode.startPrevious(dir, flags)];
  for (const node of nodes) {
    await node.register({ from: 0, count: 1 });
    await send('PUT', `${urlOf(node.manage)}/v1/profiles/web`, PROFILE);
    await send('PUT', `${urlOf(node.manage)}/v1/data/profiles/web`, { port: '8080', workers: '4' });
  }
  const rows: string[][] = [];
  for (const [i, [name, { hosts, describe, run }]] of Object.entries(CASES).entries()) {
    if (!name.includes(only)) continue;
    const [from, third] = [1 + i * HOSTS_PER_CASE, Math.ceil((hosts * scale) / 3)];
    await Promise.all(nodes.map((node) => node.register({ from, count: 3 * third }, describe)));
    await untilIdle(nodes);
    await run(nodes, { from, count: third });
    const [own = 0, previous = 0] = await run(nodes, { from: from + third, count: 2 * third });
    rows.push([name, digits(own, 1), digits(previous, 1), digits(own / previous, 2)]);
  }
  printTable(['CPU µs per host', 'metad', PREVIOUS_RELEASE.version, 'ratio'], rows);
  for (const { child } of nodes) await end(child, 'SIGKILL');
}

export async function cpuOf(
  nodes: readonly Node[],
  count: number,
  work: () => Promise<unknown>,
): Promise<number[]> {
  const clocks = nodes.map(({ child }) => new CpuClock(child));
  const untilAllIdle = () => Promise.all(clocks.map((clock) => clock.untilIdle()));
  await untilAllIdle();
  const before = clocks.map((clock) => clock.ms());
  await work();
  await untilAllIdle();
  return clocks.map((clock, i) => (1000 * (clock.ms() - (before[i] ?? 0))) / count);
}

async function expectSuccess(response: Promise<Buffer>): Promise<Buffer> {
  const bytes = await response;
  if (!isSuccess(bytes)) throw new Error(`a read failed: ${bytes.toString('latin1', 0, 400)}`);
  return bytes;
}

export function readOnce(
  nodes: readonly Node[],
  { from, count }: Block,
  question: Question,
): Promise<number[]> {
  let next = 0;
  const runClient = async (): Promise<void> => {
    const kept = question.type === 'read' ? nodes.map(({ port }) => new Connection(port)) : null;
    while (next < count) {
      // A prime step visits each host once, in an order that is unlike that of the rows.
      const host = from + ((next++ * 7919) % count);
      for (const request of requestsOf(question, host)) {
        const connections = kept ?? nodes.map(({ port }) => new Connection(port, sourceOf(host)));
        await Promise.all(rotate(connections, host).map((one) => expectSuccess(one.ask(request))));
        if (kept === null) for (const one of connections) one.close();
      }
    }
    for (const one of kept ?? []) one.close();
  };
  return cpuOf(nodes, count, () => Promise.all(Array.from({ length: CONNECTIONS }, runClient)));
}

export async function readCached(nodes: readonly Node[], hosts: Block): Promise<number[]> {
  const readAll = () => readOnce(nodes, hosts, SELF_AS_JSON);
  await readAll();
  await readAll();
  const passes = [await readAll(), await readAll(), await readAll()];
  return nodes.map((_, i) => passes.reduce((sum, pass) => sum + (pass[i] ?? 0), 0) / passes.length);
}

interface PollOptions {
  readonly usesPatches: boolean;
  /** Whether a write changes a value of each host, instead of one value that all hosts see. */
  readonly isOwn: boolean;
}

let writes = 0;

/** The figure includes the write, and each host's next long poll. */
async function wakeAll(nodes: readonly Node[], hosts: Block, options: PollOptions): Promise<number[]> {
  const numbers = Array.from({ length: hosts.count }, (_, i) => hosts.from + i);
  const followers = numbers.flatMap((n) =>
    rotate(nodes, n).map(({ port }) => new Follower(port, n, options)),
  );
  await Promise.all(followers.map((one) => one.next()));
  const wake = async (): Promise<void> => {
    writes += 1;
    const value = { release: `r${writes}` };
    const [path, document] = options.isOwn
      ? ['/nodes', Object.fromEntries(numbers.map((n) => [nameOf(n), value]))]
      : [SHARED_PATH, value];
    await Promise.all([
      ...rotate(nodes, writes).map(({ manage }) => send('PUT', `${urlOf(manage)}/v1/data${path}`, document)),
      ...followers.map((one) => one.next()),
    ]);
  };
  const total = nodes.map(() => 0);
  // The first wakes fill the caches.
  for (let count = -2; count < WAKES; count += 1) {
    const costs = await cpuOf(nodes, WAKES * hosts.count, wake);
    if (count >= 0) for (const [i, cost] of costs.entries()) total[i] = (total[i] ?? 0) + cost;
  }
  for (const one of followers) one.close();
  return total;
}

/** A host that sends its next long poll as soon as it has a response. */
class Follower {
  readonly #connection: Connection;
  readonly #host: number;
  readonly #usesPatches: boolean;
  #response: Promise<Buffer>;

  constructor(port: number, host: number, { usesPatches }: PollOptions) {
    this.#connection = new Connection(port, PROXY);
    this.#host = host;
    this.#usesPatches = usesPatches;
    this.#response = this.#ask(usesPatches ? 'patch=true' : 'wait=false');
  }

  async next(): Promise<void> {
    const start = (await expectSuccess(this.#response)).toString('latin1', 0, 800);
    const since = this.#usesPatches
      ? `patch=true&base=${/"cursor":"([^"]+)"/.exec(start)?.[1]}`
      : `prev_version=${/X-Metad-Version: (\d+)/i.exec(start)?.[1]}`;
    this.#response = this.#ask(`wait=true&timeout=600&${since}`);
  }

  close(): void {
    this.#connection.close();
  }

  #ask(query: string): Promise<Buffer> {
    const headers = `Host: localhost\r\nAccept: application/json\r\nX-Forwarded-For: ${addressOf(this.#host)}`;
    return this.#connection.ask(`GET /self?${query} HTTP/1.1\r\n${headers}\r\n\r\n`);
  }
}

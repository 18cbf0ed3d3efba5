import { type ChildProcess, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  addressOf,
  type Block,
  batchesOf,
  hostOf,
  nameOf,
  register,
  SHARED_PATH,
  SHARED_VALUES,
  send,
} from '../../../examples/learner-capacity/fleet.ts';
import { reservePorts } from '../../harness/ports.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { until } from '../cells.mjs';
import { metricsOf, startNode, statusOf, untilReady } from '../cluster.mjs';
import { etcdVersion } from '../etcd.mjs';
import { end, start } from '../processes.mjs';
import type { Question } from './requests.ts';

export const SELF_AS_JSON: Question = { type: 'read', path: '/self', accept: 'application/json' };

/** One process that answers the hosts. */
export interface Server {
  readonly name: string;
  readonly port: number;
  readonly child: ChildProcess;
  /** Default: the question of the measurement. */
  readonly question?: Question;
  register?(hosts: Block): Promise<void>;
}

export const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

/** A durable node. Only 127.0.0.1 is a proxy, so that hosts can have the other loopback addresses. */
export class FleetNode implements Server {
  name = 'metad';
  /** For `startNode`. */
  options: { readonly script?: string } = {};
  readonly id: number;
  readonly dir: string;
  readonly metadata: number;
  readonly manage: number;
  readonly cluster: number;
  declare child: ChildProcess;
  #flags: string[] = [];

  private constructor(id: number, dir: string, [metadata = 0, manage = 0, cluster = 0]: number[]) {
    this.id = id;
    this.dir = join(dir, `node-${id}`);
    [this.metadata, this.manage, this.cluster] = [metadata, manage, cluster];
  }

  static async start(dir: string, id = 1, flags: string[] = []): Promise<FleetNode> {
    const node = new FleetNode(id, dir, await reservePorts(3));
    node.#flags = flags;
    await node.#start();
    return node;
  }

  static async startPrevious(dir: string, flags: string[] = []): Promise<FleetNode> {
    const release = PREVIOUS_RELEASE.version;
    const node = new FleetNode(1, join(dir, release), await reservePorts(3));
    [node.name, node.options] = [`metad ${release}`, { script: buildPreviousRelease().metad }];
    node.#flags = flags;
    await node.#start();
    return node;
  }

  get port(): number {
    return this.metadata;
  }

  register(hosts: Block, describe = hostOf): Promise<void> {
    return register(urlOf(this.manage), hosts, describe);
  }

  async metric(name: string): Promise<number> {
    return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(await metricsOf(this))?.[1]);
  }

  /** Empties all caches of the process. */
  async restart(): Promise<void> {
    await end(this.child, 'SIGTERM');
    await this.#start();
  }

  async #start(): Promise<void> {
    startNode(this, ['--trusted_proxies', '127.0.0.1', ...this.#flags]);
    await untilReady(this);
  }
}

/** Resident memory now, and its maximum so far. */
export function residentMib({ child }: Pick<Server, 'child'>): {
  readonly now: number;
  readonly peak: number;
} {
  const status = readFileSync(`/proc/${child.pid}/status`, 'utf8');
  const mib = (field: string): number => Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
  return { now: mib('VmRSS'), peak: mib('VmHWM') };
}

/** The programs on the PATH that can do the same work. */
export async function startPeers(dir: string): Promise<Server[]> {
  return [await startOriginal(), await startEtcd(dir)].filter((peer) => peer !== null);
}

const ORIGINAL = process.env.BENCH_ORIGINAL || 'yunify-metad';

/** The version of the original Metad, or null if it is not installed. */
export function originalVersion(): string | null {
  const { status, stdout } = spawnSync(ORIGINAL, ['-version'], { encoding: 'utf8' });
  if (status === 0) return /\d+\.\d+\S*/.exec(stdout)?.[0] ?? '';
  if (process.env.BENCH_ORIGINAL) throw new Error(`BENCH_ORIGINAL: cannot run ${ORIGINAL} -version`);
  return null;
}

/** It keeps everything in memory, without etcd behind it. */
export async function startEmptyOriginal(): Promise<{ port: number; manage: number; child: ChildProcess }> {
  if (originalVersion() === null)
    throw new Error('the original Metad is not installed; set BENCH_ORIGINAL to the path of its binary');
  const [port = 0, manage = 0] = await reservePorts(2);
  const listen = ['-listen', `127.0.0.1:${port}`, '-listen_manage', `127.0.0.1:${manage}`];
  const child = start(ORIGINAL, ['-backend', 'local', '-xff', '-log_level', 'error', ...listen]);
  await until(async () => (await statusOf(`${urlOf(manage)}/health`)) === 200, { what: ORIGINAL });
  return { port, manage, child };
}

export async function startOriginal(): Promise<Server | null> {
  const version = originalVersion();
  if (version === null) return null;
  const { port, manage, child } = await startEmptyOriginal();
  const url = urlOf(manage);
  await send('PUT', `${url}/v1/data${SHARED_PATH}`, SHARED_VALUES);
  return {
    name: `yunify/metad ${version}`,
    port,
    child,
    async register(hosts) {
      for (const numbers of batchesOf(hosts)) {
        const by = (key: (n: number) => string, part: 'data' | 'mapping' | 'rules') =>
          Object.fromEntries(numbers.map((n) => [key(n), hostOf(n)[part]]));
        await send('PUT', `${url}/v1/data/nodes`, by(nameOf, 'data'));
        await send('PUT', `${url}/v1/mapping`, by(addressOf, 'mapping'));
        await send('PUT', `${url}/v1/rule`, by(addressOf, 'rules'));
      }
    },
  };
}

/** A transaction of etcd has at most 128 operations. */
const HOSTS_PER_TRANSACTION = 10;

/** One member, read through its JSON gateway. It knows no mappings and checks no rules. */
async function startEtcd(dir: string): Promise<Server | null> {
  const version: string | null = etcdVersion();
  if (version === null) return null;
  const [port = 0, peer = 0] = await reservePorts(2);
  const url = urlOf(port);
  const child = start('etcd', [
    ...['--data-dir', join(dir, 'etcd'), '--log-level', 'error', '--listen-peer-urls', urlOf(peer)],
    ...['--listen-client-urls', url, '--advertise-client-urls', url],
  ]);
  await until(async () => (await statusOf(`${url}/health`)) === 200, { what: 'etcd' });
  return {
    name: version.replace(' Version:', ''),
    port,
    child,
    question: { type: 'ranges' },
    register: (hosts) => registerInEtcd(url, hosts),
  };
}

/** Stores each value of the hosts under a key of its own. The shared values come with host 0. */
export async function registerInEtcd(url: string, hosts: Block): Promise<void> {
  const putsOf = (path: string, values: Readonly<Record<string, string>>) =>
    Object.entries(values).map(([key, value]) => ({
      request_put: { key: btoa(`${path}/${key}`), value: btoa(value) },
    }));
  const put = (success: object[]) => send('POST', `${url}/v3/kv/txn`, { success });
  if (hosts.from === 0) await put(putsOf(SHARED_PATH, SHARED_VALUES));
  for (const numbers of batchesOf(hosts, HOSTS_PER_TRANSACTION))
    await put(numbers.flatMap((n) => putsOf(`/nodes/${nameOf(n)}`, hostOf(n).data)));
}

import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { register, send } from '../../../examples/learner-capacity/fleet.ts';
import { reservePorts } from '../../harness/ports.ts';
import { until } from '../cells.mjs';
import { METAD, metricsOf, startCluster, startNode, statusOf, untilReady } from '../cluster.mjs';
import { urlOf } from '../fleet/servers.ts';
import { end, start } from '../processes.mjs';

/** Small, because all learners share the memory and the disk of one machine. */
export const LEARNER_FLAGS = ['--cache_size', '8MiB', '--disk_reserve', '1MiB'];
/** Real learners have their own cores. Without this, a hundred starts would take those of the voters. */
export const LEARNER_NICENESS = 10;

const SHORT_LOG_ENTRIES = 100;
const JOIN_LIMIT_MS = 15 * 60_000;
const JOIN_POLL_MS = 50;
const TCP_ESTABLISHED = '01';

export interface Member {
  readonly metadata: number;
  readonly manage: number;
  readonly child: ChildProcess & { readonly log: string };
}

/** Three voters with default settings and a compacted log, and their invited learners. */
export class InvitedCluster {
  readonly voters: readonly Member[];
  readonly learners: Member[] = [];
  readonly leader: () => Promise<Member>;
  readonly #dir: string;

  private constructor(dir: string, voters: readonly Member[], leader: () => Promise<Member>) {
    this.#dir = dir;
    this.voters = voters;
    this.leader = leader;
  }

  static async start(dir: string, hosts: number): Promise<InvitedCluster> {
    const flags = ['--snapshot_log_entries', String(SHORT_LOG_ENTRIES), '--snapshot_keep_entries', '10'];
    const { nodes, leader, stop } = await startCluster(dir, { flags });
    const voters = nodes as unknown as Member[];
    const url = urlOf((await leader()).manage);
    await register(url, { from: 0, count: hosts });
    for (let n = 0; n < 2 * SHORT_LOG_ENTRIES; n += 1) await send('PUT', `${url}/v1/data/filler`, String(n));
    for (const node of voters) {
      const isCompacted = async () =>
        (await metricOf(node, 'metad_raft_log_entries')) < 2 * SHORT_LOG_ENTRIES;
      await until(isCompacted, { what: 'a compacted log' });
    }
    // With so short a log, a newcomer would need another snapshot after each one.
    await stop();
    for (const node of nodes) startNode(node);
    for (const node of nodes) await untilReady(node);
    return new InvitedCluster(dir, voters, () => until(leader, { what: 'a leader' }));
  }

  /** Starts all learners at once, with one invitation. Resolves when the last is ready. */
  async join(count: number): Promise<void> {
    const file = join(this.#dir, 'invitation');
    writeFileSync(file, await invite(await this.leader()), { mode: 0o600 });
    const ports: number[] = await reservePorts(2 * count);
    for (let n = 0; n < count; n += 1) {
      const [metadata = 0, manage = 0] = ports.slice(2 * n);
      const child = start('nice', [
        ...['-n', String(LEARNER_NICENESS), process.execPath, METAD, ...LEARNER_FLAGS],
        ...['--invitation_file', file, '--data_dir', join(this.#dir, `learner-${n}`)],
        ...['--listen', `127.0.0.1:${metadata}`, '--listen_manage', `127.0.0.1:${manage}`],
        ...['--xff', '--log_level', 'warn'],
      ]);
      this.learners.push({ metadata, manage, child });
    }
    for (const { manage, child } of this.learners) {
      const isReady = async (): Promise<boolean> => {
        if (child.exitCode !== null || child.signalCode !== null)
          throw new Error(`a learner has ended:\n${child.log}`);
        return (await statusOf(`${urlOf(manage)}/ready`)) === 200;
      };
      await until(isReady, { what: 'a ready learner', limitMs: JOIN_LIMIT_MS, everyMs: JOIN_POLL_MS });
    }
  }

  /** The TCP connections between any two members, as the kernel lists them. */
  countLinks(): number {
    const sockets = new Set([...this.voters, ...this.learners].flatMap(openFilesOf));
    const ends = readFileSync('/proc/net/tcp', 'utf8')
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter((fields) => fields[3] === TCP_ESTABLISHED && sockets.has(`socket:[${fields[9]}]`));
    const pairs = new Set(ends.map(([, local, remote]) => `${local} ${remote}`));
    return ends.filter(([, local, remote]) => pairs.has(`${remote} ${local}`)).length / 2;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.learners, ...this.voters].map(({ child }) => end(child, 'SIGKILL')));
  }
}

/** Creates an invitation for any number of learners. */
export async function invite({ manage }: Pick<Member, 'manage'>): Promise<string> {
  const url = `${urlOf(manage)}/v1/cluster/invitations`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify({ uses: null }) });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${url}: ${response.status} ${text}`);
  return JSON.parse(text).Ok.invitation;
}

/** The value of one series. A counter that has counted nothing may be missing. */
export async function metricOf(member: Member, series: string): Promise<number> {
  const lines: string[] = (await metricsOf(member)).split('\n');
  return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length) ?? 0);
}

function openFilesOf({ child }: Member): string[] {
  const folder = `/proc/${child.pid}/fd`;
  return readdirSync(folder).flatMap((fd) => {
    try {
      return readlinkSync(join(folder, fd));
    } catch (error) {
      // The process has closed it meanwhile.
      if (Object(error).code === 'ENOENT') return [];
      throw error;
    }
  });
}

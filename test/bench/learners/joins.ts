import type { ChildProcess } from 'node:child_process';
import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { addressOf, nameOf } from '../../../examples/learner-capacity/fleet.ts';
import { reservePorts } from '../../harness/ports.ts';
import { until } from '../cells.mjs';
import { METAD, startNode, statusOf, untilReady } from '../cluster.mjs';
import { CpuClock } from '../cpu-clock.ts';
import { urlOf } from '../fleet/servers.ts';
import { cpuSeconds, end, start } from '../processes.mjs';
import { invite, type Member, metricOf } from './invited-cluster.ts';

const WAIT = { limitMs: 15 * 60_000, everyMs: 50 };

/** The cost of learners that start at the same time, until the last one serves. */
export interface Join {
  readonly seconds: number;
  /** The mean of the learners. */
  readonly learnerCpuSeconds: number;
  readonly leaderCpuSeconds: number;
  readonly snapshotsTaken: number | null;
}

/** The data directory and the ports of a sole voter that has stopped. */
export interface StoppedVoter {
  readonly id: number;
  readonly dir: string;
  readonly metadata: number;
  readonly manage: number;
  readonly cluster: number;
}

interface NewLearner {
  readonly child: ChildProcess;
  serves(): Promise<boolean>;
}

/**
 * Starts the voter, and lets one group of invited learners after the other join it. Restores the voter's data afterwards.
 * `script` starts the previous release instead of this one.
 */
export async function joinMetad(
  stopped: StoppedVoter,
  { groups, hosts, script }: { readonly groups: number[]; readonly hosts: number; readonly script?: string },
): Promise<Join[]> {
  const scratch = mkdtempSync(join(dirname(stopped.dir), 'join-'));
  cpSync(stopped.dir, join(scratch, 'voter'), { recursive: true });
  const voter = { ...stopped, options: { script } } as unknown as StoppedVoter & Member;
  startNode(voter);
  await untilReady(voter);
  const invitation = join(scratch, 'invitation');
  writeFileSync(invitation, await invite(voter), { mode: 0o600 });
  // The consistency check after a start is no cost of a join.
  const isChecked = async () => (await metricOf(voter, 'metad_comparison_timestamp_seconds')) > 0;
  await until(isChecked, { ...WAIT, everyMs: 500, what: 'the first consistency check' });
  const startLearner = ([metadata = 0, manage = 0]: number[]): NewLearner => ({
    child: start(script ? 'sh' : process.execPath, [
      ...[script ?? METAD, '--invitation_file', invitation, '--data_dir', join(scratch, String(manage))],
      ...['--listen', `127.0.0.1:${metadata}`, '--listen_manage', `127.0.0.1:${manage}`, '--xff'],
    ]),
    serves: async () =>
      (await statusOf(`${urlOf(metadata)}/self/node/ip`, { 'X-Forwarded-For': addressOf(hosts - 1) })) ===
      200,
  });
  const taken = () => metricOf(voter, 'metad_snapshots_total{event="taken"}');
  const joins: Join[] = [];
  for (const count of groups) {
    const ports: number[] = await reservePorts(2 * count);
    const before = await taken();
    const startAll = () => Array.from({ length: count }, (_, n) => startLearner(ports.slice(2 * n)));
    joins.push({ ...(await measure(voter.child, startAll)), snapshotsTaken: (await taken()) - before });
  }
  await end(voter.child, 'SIGKILL');
  rmSync(stopped.dir, { recursive: true });
  renameSync(join(scratch, 'voter'), stopped.dir);
  rmSync(scratch, { recursive: true });
  return joins;
}

/** Adds a learner to a sole member of etcd. The learner serves once a serializable read finds the last host. */
export async function joinEtcd(
  leader: { readonly port: number; readonly child: ChildProcess },
  { dir, hosts }: { readonly dir: string; readonly hosts: number },
): Promise<Join> {
  const [client = '', peer = ''] = (await reservePorts(2)).map(urlOf);
  const post = (url: string, body: object) =>
    fetch(url, { method: 'POST', body: JSON.stringify(body) }).then(
      (response) => response.json() as Promise<{ count?: string; members?: EtcdMember[] }>,
      () => null,
    );
  const addition = { peerURLs: [peer], isLearner: true };
  const add = async () => (await post(`${urlOf(leader.port)}/v3/cluster/member/add`, addition))?.members;
  const members: EtcdMember[] = await until(add, { everyMs: 200, what: 'a new etcd member' });
  const read = { key: btoa(`/nodes/${nameOf(hosts - 1)}/ip`), serializable: true };
  const startLearner = (): NewLearner => ({
    child: start('etcd', [
      ...['--name', 'new', '--data-dir', join(dir, 'etcd-learner'), '--log-level', 'error'],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--initial-cluster', members.map(({ name = 'new', peerURLs }) => `${name}=${peerURLs[0]}`).join()],
      ...['--initial-cluster-state', 'existing'],
    ]),
    serves: async () => (await post(`${client}/v3/kv/range`, read))?.count === '1',
  });
  return { ...(await measure(leader.child, () => [startLearner()])), snapshotsTaken: null };
}

interface EtcdMember {
  readonly name?: string;
  readonly peerURLs: readonly string[];
}

async function measure(
  leader: ChildProcess,
  startAll: () => NewLearner[],
): Promise<Omit<Join, 'snapshotsTaken'>> {
  await new CpuClock(leader).untilIdle();
  const [leaderBefore, startedAt] = [cpuSeconds({ pid: leader.pid }), performance.now()];
  const learners = startAll();
  const cpu = await Promise.all(
    learners.map(async ({ child, serves }) => {
      await until(serves, { ...WAIT, what: 'a learner that serves' });
      return cpuSeconds({ pid: child.pid });
    }),
  );
  const seconds = (performance.now() - startedAt) / 1000;
  const leaderCpuSeconds = cpuSeconds({ pid: leader.pid }) - leaderBefore;
  await Promise.all(learners.map(({ child }) => end(child, 'SIGKILL')));
  return { seconds, leaderCpuSeconds, learnerCpuSeconds: cpu.reduce((sum, one) => sum + one) / cpu.length };
}

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { replaceUnnoticed } from '../../harness/disks.ts';
import { metadctl, metadctlOk, type Ran } from '../../harness/metadctl.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { commandsIn } from '../../system/document.ts';

// One story, as an operator sees it: two of three nodes are damaged differently, and the runbooks are followed as written.

const PAGE = 'docs/operations/incidents.md';
const FLAGS = ['--compare_interval', '0', '--drain_time', '0'];
const VALUES = { dns: '10.0.0.40', ntp: '10.0.0.90' };

const cluster = useCluster();
let home = '';

beforeAll(async () => {
  await cluster.form(3, ...FLAGS);
  await cluster.client().data.merge('/site', VALUES);
  await cluster.converged();
  home = cluster.scratch('home');
});

function endpoints(): string {
  return cluster.ids.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join();
}

function run(line: string): Promise<Ran> {
  return metadctl(...line.split(' '), '--endpoints', endpoints());
}

/** Runs a block of the page. Two functions translate its addresses and paths. Rejects if a command fails. */
function follow(block: string): Promise<string> {
  const translations = cluster.ids.flatMap((id) => {
    const { ports, dataDir } = cluster.node(id);
    return [
      `set -- "\${@/https:\\/\\/10.0.0.${id}:9611/127.0.0.1:${ports.manage}}"`,
      `set -- "\${@/root@10.0.0.${id}:\\/var\\/lib\\/metad/${dataDir}}"`,
    ];
  });
  const script = `exec 2>&1; set -e
    metadctl() { ${translations.join('; ')}; '${process.execPath}' '${METADCTL}' "$@"; }
    scp() { ${translations.join('; ')}; cp $1 "$2"; }
    ${block}`;
  const env = { PATH: process.env.PATH, HOME: home, METADCTL_ENDPOINTS: endpoints() };
  return new Promise((resolve, reject) => {
    execFile('bash', ['-c', script], { cwd: home, env }, (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${block} has failed:\n${output}`)),
    );
  });
}

/** Changes a value in the file of a stopped node, so that only a comparison can tell. */
async function damage(id: number, value: string): Promise<void> {
  await cluster.stop(id);
  const file = join(cluster.node(id).dataDir, 'state.db');
  replaceUnnoticed(file, value, `${value.slice(0, -1)}1`);
  await cluster.start(id, ...FLAGS);
  await metadctlOk('status', '--wait', '--endpoints', endpoints());
}

async function siteAt(id: number): Promise<unknown> {
  return JSON.parse(await metadctlOk('get', '/site', '-o', 'json', ...cluster.endpoints(id)));
}

/** A node that has just started may miss the first comparison. */
function checkAll(line = 'check data'): Promise<Ran> {
  return waitUntil(async () => {
    const ran = await run(line);
    return !ran.output.includes('absent') && ran;
  }, 'a comparison of all nodes');
}

test('a new cluster is healthy before its first comparison, and all nodes agree in it', async () => {
  expect((await run('status --wait')).output).toContain('\nlast comparison: none yet\n');
  await waitUntil(async () => (await run('check health')).code === 0, 'a healthy cluster');
  const { code, output } = await checkAll();
  expect(output).toMatch(
    /^NODE +ROLE +VERDICT +HASH\n1 +\w+ +agrees +(\w{12})\n2 +\w+ +agrees +\1\n3 +\w+ +agrees +\1\nall 3 nodes have the same data\n$/,
  );
  expect(code).toBe(0);
  expect((await run('status')).output).toMatch(/^last comparison: (just now|\dm ago), 3 nodes agree$/m);
  expect((await run(`backup ${home}/good.backup`)).output).toMatch(
    /^wrote .*, confirmed by nodes [\d, ]+ and \d, verified\n/,
  );
});

test('--trust changes nothing while a majority agrees, and takes only a voter', async () => {
  expect(await run('check data --trust 2 --yes')).toMatchObject({
    output: expect.stringContaining('--trust has no effect'),
  });
  expect(await run('check data --trust 9')).toEqual({
    code: 2,
    output: 'metadctl: --trust: node 9 is not a voter; the voters are 1, 2, 3\n',
  });
  expect(await run('check data --yes')).toMatchObject({ code: 2 });
});

test('without a majority, the checks fail and lead to the runbook, and backups go on', async () => {
  await damage(2, VALUES.dns);
  await damage(3, VALUES.ntp);
  const checked = await checkAll('check data -o json');
  expect(checked.code).toBe(1);
  const { result, nodes } = JSON.parse(checked.output.replace(/^metadctl: .*/m, ''));
  expect(result).toBe('disputed');
  expect(new Set(nodes.map(({ hash }: { hash: string }) => hash)).size).toBe(3);

  expect(await run('check health')).toEqual({
    code: 1,
    output: expect.stringMatching(
      /^FAILED +data: no majority .*\w{12} on node 1; \w{12} on node 2; \w{12} on node 3\)\n.*"Nodes have different data"/m,
    ),
  });
  expect(await run(`backup ${home}/doubtful.backup`)).toEqual({
    code: 0,
    output: expect.stringMatching(
      /warning: no quorum has confirmed .*\nwrote .*, unconfirmed, file verified\n/,
    ),
  });
});

test('--trust replaces nothing unless the operator agrees', async () => {
  const plan = /\nThis replaces the data of node 2, node 3\.\n/;
  expect(await run('check data --trust 1 --dry-run')).toEqual({
    code: 0,
    output: expect.stringMatching(plan),
  });
  expect(await run('check data --trust 1')).toEqual({ code: 2, output: expect.stringMatching(plan) });
  expect(await siteAt(2)).toEqual({ ...VALUES, dns: '10.0.0.41' });
});

test('"Nodes have different data" shows the paths, and repairs the nodes', async () => {
  const [check = '', list = '', trust = '', ...others] = commandsIn(PAGE, '## Nodes have different data');
  expect(others).toEqual([]);
  expect((await follow(check)).match(/ disputed /g)).toHaveLength(3);
  expect(await follow(list)).toMatch(/\/site\/dns.*\/site\/ntp/s);
  expect(await follow(trust)).toMatch(/\nall 3 nodes have the same data\n$/);
  for (const id of cluster.ids) expect(await siteAt(id)).toEqual(VALUES);
  const health = await waitUntil(async () => {
    const ran = await run('check health');
    return ran.code === 0 && ran.output;
  }, 'a healthy cluster');
  expect(health.match(/(?<=^WARNING +repair: )node \d(?=.*keeps the replaced state in \S+\.db$)/gm)).toEqual([
    'node 2',
    'node 3',
  ]);
});

test('"The majority was wrong" brings back the state that a repair has replaced', async () => {
  await waitUntil(() => existsSync(join(cluster.node(3).dataDir, 'damaged-state.db')), 'the kept state');
  const [block = ''] = commandsIn(PAGE, '## The majority was wrong');
  expect(await follow(block)).toContain('/site/ntp: differs\n');
  expect(await metadctl('verify', join(home, 'damaged-state.db'))).toEqual({
    code: 1,
    output: expect.stringContaining("is a node's state file, not a backup"),
  });
  const { dataDir, addr } = await cluster.add(4);
  const flags = ['--data_dir', dataDir, '--id', '4', '--advertise_cluster', addr];
  expect(await metadctlOk('restore', join(home, 'metad.backup'), ...flags)).toContain('\n  unconfirmed: ');
  await cluster.start(4, ...FLAGS);
  await metadctlOk('confirm-restore', '--yes', ...cluster.endpoints(4));
  expect(await siteAt(4)).toEqual({ ...VALUES, ntp: '10.0.0.91' });
  expect(await metadctl('check', 'data', ...cluster.endpoints(4))).toEqual({
    code: 0,
    output: expect.stringMatching(
      /\nnode 4 has no other node to compare its data with\. Its database passes SQLite's checks/,
    ),
  });
});

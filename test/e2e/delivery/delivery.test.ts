import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { versionOf } from '../../harness/http.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// readers, requests and rollout on two voters and an invited learner. The tests build on each other.

const LEARNER = 11;
const HOSTS = { 'web-1': '10.0.0.1', 'web-2': '10.0.0.2', 'web-3': '10.0.0.3' };

const cluster = useCluster();
let version = 0;

function run(line: string, node = 1): Promise<Ran> {
  return metadctl(...line.split(' '), ...cluster.endpoints(node));
}

async function ok(line: string, node = 1): Promise<string> {
  const ran = await run(line, node);
  expect(ran).toMatchObject({ code: 0 });
  return ran.output;
}

const readAt = (node: number, address: string, path = '/self') =>
  cluster.metadata(node, `${path}?min_version=${version}`, address);

beforeAll(async () => {
  await cluster.form(2, '--access_log', '--log_level', 'warn');
  const manage = cluster.client([1]);
  await cluster.addInvited(LEARNER, (await manage.cluster.invite()).invitation);
  await cluster.start(LEARNER);
  await manage.data.merge('/roles/web', { port: '80', secret: 'x' });
  for (const [name, address] of Object.entries(HOSTS))
    ({ version } = await manage.hosts.put(name, { addresses: [address], mapping: { role: '/roles/web' } }));
});

test('readers and a dry run say whom a value reaches', async () => {
  version = Number(await ok('host edit web-3 --forbid /roles/web/secret -o value'));
  expect(await ok('readers /roles/web/secret -o value')).toBe('10.0.0.1\n10.0.0.2\n');
  expect(await ok('readers /roles')).toMatch(
    /^web-3 +10\.0\.0\.3 +role +allow \/roles\/web +\/roles\/web\/port$/m,
  );
  expect(await ok('readers /roles --limit 1')).toContain('there may be more readers');
  expect(await ok('readers /none')).toBe('Nobody can see a value at or below /none.\n');
  expect(await ok('put /roles/web/secret y --dry-run')).toMatch(/\nThis change affects 2 hosts\.\n$/);
  expect((await run('delete /roles/*')).output).toContain('"This change affects 3 hosts. Remove 2 values?"');
  expect(await ok(`undo ${version} --dry-run`)).toContain('This change affects 1 host.');
});

test('each voter lists the requests of all members, as plain text', async () => {
  expect(await ok('host show web-3')).toMatch(/last asked: +never\n/);
  await readAt(LEARNER, HOSTS['web-3'], '/self/role/secret');
  await readAt(2, '10.0.0.77', '/%1b[2J');
  for (const voter of [1, 2]) {
    expect(await ok('requests web-3', voter)).toMatch(
      new RegExp(
        `ago +${cluster.idOf(LEARNER)} +10.0.0.3 +web-3 +GET /self/role/secret +404 +${version} +1 +the rule`,
      ),
    );
    expect(await ok('requests --unknown', voter)).toMatch(
      /\n.* 10\.0\.0\.77 +- +GET \/\\u\{1b\}\[2J +404 .*no host.*\n$/,
    );
  }
  expect(await ok('host show web-3')).toMatch(
    /last asked: +\w+ ago at node \d+, for \/self\/role\/secret: 404\n/,
  );
  expect(await run('requests web-9')).toMatchObject({
    code: 3,
    output: expect.stringContaining('no host is called'),
  });
  await expect(cluster.client([1]).audience.requests({ host: 'web-9' })).rejects.toThrow(
    'there is no host "web-9"',
  );
  expect((await cluster.manage(LEARNER, 'GET', '/v1/requests')).status).toBe(403);
  await waitUntil(() => cluster.process(2).log.includes('"path":"/%1B[2J"'), 'a line of the access log');
  expect(cluster.process(LEARNER).log).not.toContain('"access"');
});

test('unknown clients are listed by address, whenever and wherever they have asked', async () => {
  await readAt(1, '10.0.0.9');
  await readAt(LEARNER, '10.0.0.100');
  expect(await ok('requests --unknown -o value')).toBe('10.0.0.9\n10.0.0.77\n10.0.0.100\n');
});

test('rollout waits for the hosts that are behind, wherever they ask next', async () => {
  const seen = versionOf(await readAt(LEARNER, HOSTS['web-1']));
  await readAt(1, HOSTS['web-2']);
  const waiting = cluster.metadata(LEARNER, `/self?wait=true&prev_version=${seen}`, HOSTS['web-1']);
  version = Number(await ok('put /roles/web/port 81 -o value'));
  await waiting;
  const late = await run(`rollout ${version} --timeout 1s`, 2);
  expect(late.code).toBe(1);
  expect(late.output).toMatch(
    /^behind +web-2 +10\.0\.0\.2 +1 +\/self +\d+ +\w+ ago\nTo see .* run metadctl requests HOST\. .*\n.*1 delivered, 1 behind, 1 idle/m,
  );
  const done = run(`rollout ${version} --wait`);
  await readAt(2, HOSTS['web-2']);
  expect(await done).toEqual({
    code: 0,
    output: `Version ${version}: 2 delivered, 0 behind, 1 idle, 0 unknown.\n`,
  });
  expect((await run('rollout 999')).code).toBe(3);
});

test('rollout fails at once for a version that was undone before a host read it, and names the undo', async () => {
  const missed = await ok('put /roles/web/port 82 -o value');
  const undone = Number(await ok(`undo ${Number(missed)} --yes -o value`));
  await cluster.metadata(1, `/self?min_version=${undone}`, HOSTS['web-2']);
  const { code, output } = await run(`rollout ${Number(missed)} --timeout 10m`);
  expect(code).toBe(1);
  expect(output).toMatch(new RegExp(`^behind +web-2 .* version ${undone} has replaced the change$`, 'm'));
  expect(output).toContain(`Track the newer version with metadctl rollout ${undone}`);
  expect(await ok(`rollout ${version} --wait`)).toContain('2 delivered');
});

test('after a write that changed nothing, a request waits for the readers of its path', async () => {
  const manage = cluster.client([2]);
  await manage.hosts.put('db', { addresses: ['10.0.0.5'], mapping: { role: '/roles/db' } });
  await cluster.metadata(1, '/self?consistency=linearizable', '10.0.0.5');
  const write = (node: number) => cluster.client([node]).data.merge('/roles/db', { password: 'new' });
  expect(await write(1)).not.toHaveProperty('isUnchanged');
  const { version: newest } = await manage.data.merge('/elsewhere', '1');
  for (const node of [1, 2]) expect(await write(node)).toMatchObject({ version: newest, isUnchanged: true });
  expect(await ok(`rollout ${newest} --path /roles/db`)).toMatch(/^behind +db /m);
  const waiting = manage.audience.rollout(newest, { path: '/roles/db', waitSeconds: 60 });
  await cluster.metadata(LEARNER, `/self?min_version=${newest}`, '10.0.0.5');
  expect(await waiting).toMatchObject({ complete: true, counts: { delivered: 1 } });
});

test('a host that stops asking stays behind, however long the wait outlasts --active', async () => {
  await cluster
    .client([1])
    .hosts.put('canary', { addresses: ['10.0.0.4'], mapping: { role: '/roles/canary' } });
  const changed = (await cluster.client([1]).data.merge('/roles/canary', { port: '1' })).version;
  // A refusal delivers nothing.
  const ask = () => cluster.metadata(1, '/self?wait=true&timeout=x', '10.0.0.4');
  const looks = async () =>
    (await cluster.manage(1, 'GET', '/metrics')).text
      .match(/^metad_http_requests_total.*rollout.*/gm)
      ?.join();
  const before = await looks();
  await ask();
  const waiting = run(`rollout ${changed} --active 2s --timeout 4s`);
  await waitUntil(() => ask().then(async () => (await looks()) !== before), 'the first look');
  const { code, output } = await waiting;
  expect([code, output]).toEqual([1, expect.stringMatching(/^behind +canary /m)]);
  const isIdle = async () => (await ok(`rollout ${changed} --active 2s`)).includes('0 behind, 1 idle');
  await waitUntil(isIdle, 'a later command to leave it out');
});

test('a member that is down is named, and its restart leaves its hosts unknown', async () => {
  const id = cluster.idOf(LEARNER);
  const overwritten = version;
  version = Number(await ok('put /roles/web/port 83 -o value'));
  await readAt(1, HOSTS['web-2']);
  await cluster.stop(LEARNER);
  const { code, output } = await run(`rollout ${version} --timeout 1s -o value`);
  expect(code).toBe(1);
  expect(output).toMatch(
    new RegExp(`warning: node ${id} did not respond.*\nweb-1\nweb-3\n.*\n.*0 behind and 2 unknown`),
  );
  expect(output).toContain(`start or repair the node, or run metadctl member remove ${id}`);
  // The member has now been away for longer than this period.
  expect(await ok(`rollout ${version} --active 1s`)).toContain('2 unknown');
  await cluster.start(LEARNER);
  await readAt(LEARNER, HOSTS['web-1']);
  const restarted = new RegExp(
    `^unknown +web-3 .*node ${id} has restarted and lost its request log\n.*--active.*\n.*2 delivered`,
    'm',
  );
  await waitUntil(async () => restarted.test(await ok(`rollout ${version}`)), 'the link to the learner');
  await ok(`rollout ${version} --applied`);
  // The second of these responses is built from the cache. Neither shows the overwritten value.
  for (const name of ['web-2', 'web-1'] as const) await readAt(LEARNER, HOSTS[name], '/self/role/port');
  expect(await ok(`rollout ${overwritten}`)).toMatch(/^unknown +web-1 /m);
});

test('a removed member takes its requests with it', async () => {
  await ok(`member remove ${cluster.idOf(LEARNER)}`);
  expect(await ok(`rollout ${version}`)).toMatch(/^unknown +web-1 .*a node was removed or demoted/m);
});

test('after a restore, the rollout of an earlier version names that of the restore', async () => {
  const backup = join(cluster.scratch('backup'), 'backup.db');
  await ok(`backup ${backup}`);
  await cluster.add(3);
  await cluster.start(3, '--trust_backup', '--restore', backup);
  const unkept = versionOf(await cluster.metadata(3, '/self?consistency=linearizable', HOSTS['web-1']));
  const { audience } = cluster.client([3]);
  expect(await audience.rollout(version)).toMatchObject({ exact: false, unkept });
  expect((await audience.rollout(unkept)).counts).toMatchObject({ delivered: 1, behind: 0, idle: 0 });
});

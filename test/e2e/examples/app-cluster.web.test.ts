import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { ScriptProcess } from '../../harness/script-process.ts';
import { ROOT } from '../../runner/parts.ts';
import { LINUX_ONLY, LONG_ONLY, skipFor } from '../../runner/skips.ts';

const EXAMPLE = join(ROOT, 'examples/app-cluster');
const MEMBERS = [1, 2, 3, 4];
const PATIENTLY = { timeout: 20_000, interval: 25 };
const hasNginx = !spawnSync('nginx', ['-v'], { env: { PATH: `${process.env.PATH}:/usr/sbin` } }).error;

const cluster = useCluster();

test('four nginx servers list their live peers, and a bad release reaches only one of them', {
  ...LINUX_ONLY,
  ...skipFor(missingGo ?? (hasNginx ? null : 'nginx is missing')),
  ...LONG_ONLY,
}, async () => {
  const [AGENT] = await Promise.all([buildAgent(), cluster.form(3)]);
  const ctl = (...args: string[]) => metadctlOk(...args, ...cluster.endpoints(1));
  await ctl('apply', join(EXAMPLE, 'web/shop'), '--yes');
  const [port] = await cluster.ports(1);
  const env = {
    AGENT,
    MEMBERS_DIR: cluster.scratch('members'),
    MANAGE: `http://127.0.0.1:${cluster.node(1).ports.manage}`,
    METADATA_PORTS: cluster.ids.map((id) => cluster.node(id).ports.metadata).join(),
    WEB_PORT: String(port),
  };
  const members = MEMBERS.map((n) => new ScriptProcess(join(EXAMPLE, 'web.ts'), [String(n)], env));
  onTestFinished(async ({ task }) => {
    await Promise.all(members.map((member) => member.end('SIGTERM')));
    if (task.result?.state === 'fail') for (const { log } of members) console.error(log);
  });
  const fileOf = (n: number, name: string) => join(env.MEMBERS_DIR, `web-${n}`, name);
  const pageOf = async (n: number) => {
    const response = await fetch(`http://127.0.2.${n}:${port}/`, { headers: { connection: 'close' } });
    return `${response.status} ${await response.text()}`;
  };
  const untilServed = async (what: string, release: number, live: readonly number[]) => {
    const began = performance.now();
    const page = `200 release ${release}, live: ${live.map((n) => `web-${n}`).join(' ')}\n`;
    await expect.poll(() => Promise.all(live.map(pageOf)), PATIENTLY).toEqual(live.map(() => page));
    console.info(`${what}: ${Math.round(performance.now() - began)} ms`);
  };
  const manage = cluster.client();
  const untilFree = () =>
    expect.poll(async () => (await manage.groups.page()).items[0]?.holders, PATIENTLY).toEqual([]);
  await untilServed('start', 1, MEMBERS);
  await untilFree();

  writeFileSync(fileOf(4, 'drain'), '');
  await untilServed('a failed check', 1, [1, 2, 3]);
  rmSync(fileOf(4, 'drain'));
  await untilServed('a passed check', 1, MEMBERS);
  await untilFree();

  const bad = await manage.data.merge('/clusters/shop', { release: 2, status: 500 });
  const rollout = await metadctl(
    'rollout',
    String(bad.version),
    '--applied',
    '--wait',
    ...cluster.endpoints(1),
  );
  const [, broken] = /failed +web-(\d) .*it holds a reload slot of the group shop/.exec(rollout.output) ?? [];
  expect(rollout).toMatchObject({ code: 1, output: expect.stringContaining(`are held by web-${broken}`) });
  await expect
    .poll(() => ctl('group', 'show', 'shop'), PATIENTLY)
    .toMatch(new RegExp(`web-${broken} +absent +- +taken`));
  expect((await Promise.all(MEMBERS.map(pageOf))).map((page) => page.split(',')[0])).toEqual(
    MEMBERS.map((n) => (String(n) === broken ? '500 release 2' : '200 release 1')),
  );

  const fix = await manage.data.merge('/clusters/shop', { release: 3, status: 200 });
  await untilServed('the fix', 3, MEMBERS);
  await ctl('rollout', String(fix.version), '--wait', '--min-applied', '4');
  await untilFree();

  process.kill(Number(readFileSync(fileOf(2, 'agent.pid'), 'utf8')), 'SIGKILL');
  await untilServed('a killed member', 3, [1, 3, 4]);
  const last = await manage.data.merge('/clusters/shop', { release: 4 });
  expect(await ctl('rollout', String(last.version), '--applied', '--wait')).toMatch(/^absent +web-2 /m);
});

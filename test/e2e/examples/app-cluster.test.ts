import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { ScriptProcess } from '../../harness/script-process.ts';
import { ROOT } from '../../runner/parts.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';

const EXAMPLE = join(ROOT, 'examples/app-cluster');
const VOTERS = [1, 2, 3];
const LEARNER = 4;
const PATIENTLY = { timeout: 60_000 };

const cluster = useCluster();

test('the members of an application list their peers while it grows and the leader crashes', {
  ...LINUX_ONLY,
  ...skipFor(missingGo),
}, async () => {
  const [AGENT] = await Promise.all([buildAgent(), cluster.form(VOTERS.length)]);
  await cluster.add(LEARNER);
  const leader = await cluster.leader();
  const survivor = leader === 1 ? 2 : 1;
  const MEMBERS_DIR = cluster.scratch('members');
  const MANAGE = [leader, ...VOTERS.filter((id) => id !== leader)]
    .map((id) => `http://127.0.0.1:${cluster.node(id).ports.manage}`)
    .join(',');
  const members = new Map<number, ScriptProcess>();
  onTestFinished(async ({ task }) => {
    await Promise.all([...members.values()].map((member) => member.end('SIGTERM')));
    if (task.result?.state === 'fail') for (const { log } of members.values()) console.error(log);
  });

  const start = (n: number, nodes: readonly number[]): void => {
    const METADATA_PORTS = nodes.map((id) => cluster.node(id).ports.metadata).join(',');
    const env = { AGENT, MANAGE, MEMBERS_DIR, METADATA_PORTS };
    members.set(n, new ScriptProcess(join(EXAMPLE, 'member.ts'), [String(n)], env));
  };
  const fileOf = (n: number): string => readFileSync(join(MEMBERS_DIR, `db-${n}/peers.conf`), 'utf8');
  const expectFiles = async (ports: Readonly<Record<number, string>> = {}): Promise<void> => {
    const numbers = [...members.keys()];
    for (const member of members.values())
      await expect.poll(() => member.log, PATIENTLY).toContain('has joined');
    const stored = await cluster.manage(
      survivor,
      'GET',
      '/v1/data/clusters/db/hosts?consistency=linearizable',
    );
    const entries = json(stored) as Record<string, { token: string }>;
    const expected = numbers.map((own) => {
      const peers = numbers
        .filter((n) => n !== own)
        .map((n) => `peer ip=127.0.1.${n} name=db-${n} port=${ports[n] ?? 7000}\n`);
      return `name db-${own}\ntoken ${entries[`db-${own}`]?.token}\n${peers.join('')}`;
    });
    await expect.poll(() => numbers.map(fileOf), PATIENTLY).toEqual(expected);
  };

  // An agent begins at a random node. The learner starts late, so that two agents are certain to wait at the leader.
  start(1, [leader, LEARNER]);
  start(2, [leader, LEARNER]);
  start(3, cluster.ids);
  await expectFiles();
  const withoutToken = (text: string): string => text.replace(/^token \w+$/m, 'token');
  const [, shown = ''] =
    /peers\.conf\n(.*?) *```/s.exec(readFileSync(join(EXAMPLE, 'README.md'), 'utf8')) ?? [];
  expect(withoutToken(fileOf(1))).toBe(withoutToken(shown.replace(/^ +/gm, '')));

  await cluster.start(LEARNER, '--join', cluster.node(leader).addr);
  start(4, [LEARNER]);
  await expectFiles();

  await cluster.kill9(leader);
  start(5, cluster.ids);
  start(6, cluster.ids);
  await cluster.client(VOTERS).data.merge('/clusters/db/hosts/db-2', { port: '7001' });
  await expectFiles({ 2: '7001' });

  expect(await members.get(3)?.end('SIGINT')).toEqual({ code: 0, signal: null });
  members.delete(3);
  await expectFiles({ 2: '7001' });
  expect((await cluster.manage(survivor, 'GET', '/v1/hosts/db-3?consistency=linearizable')).status).toBe(404);
});

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { commandsIn } from '../../system/document.ts';

const cluster = useCluster();

test("the manual's curl loop makes a rollout pass and fail", async () => {
  await cluster.form(1);
  const manage = cluster.client();
  await manage.hosts.put('web', { addresses: ['127.0.0.1'], mapping: { role: '/roles/web' } });
  await manage.data.merge('/roles/web', 'first');
  const folder = cluster.scratch('guest');
  const [loop = ''] = commandsIn('docs/operations/delivery.md', '### Applied versions');
  const local = loop.replace('10.0.0.1', `127.0.0.1:${cluster.node(1).ports.metadata}`);
  expect(local).not.toBe(loop);
  writeFileSync(join(folder, 'loop.sh'), `cd ${folder}\n${local}`);
  writeFileSync(join(folder, 'apply.sh'), '! grep bad "$1" && cp "$1" role');
  const guest = new ScriptProcess(join(folder, 'loop.sh'), [], { no_proxy: '*' });
  onTestFinished(() => guest.signal('SIGKILL'));
  const role = () => readFileSync(join(folder, 'role'), 'utf8');
  await waitUntil(() => role() === 'first', 'the first value');

  for (const [value, code] of [
    ['second', 0],
    ['bad', 1],
  ] as const) {
    const { version } = await manage.data.merge('/roles/web', value);
    const ran = await metadctl('rollout', `${version}`, '--wait', '--applied', ...cluster.endpoints(1));
    expect([ran.code, role()], ran.output).toEqual([code, 'second']);
  }
});

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const IDS = [1, 2, 3];
const flagsOf = (id: number) => (id === 2 ? ['--leader_priority', '100'] : []);
const ctl = (...args: string[]) => metadctlOk(...args, ...cluster.endpoints(1));
const untilPreferredLeads = () =>
  waitUntil(async () => (await cluster.leader()) === 2, 'the preferred voter to lead', 120_000);

test('a priority takes effect after a rolling upgrade, and after a restore', {
  ...skipFor(whyNoPreviousRelease()),
  timeout: 600_000,
}, async () => {
  for (const id of IDS) cluster.install(id, buildPreviousRelease().metad);
  await cluster.form(3);
  for (const id of [2, 1, 3]) {
    await cluster.stop(id);
    cluster.install(id, METAD);
    await cluster.start(id, ...flagsOf(id));
    await cluster.write(id, 'upgraded', `${id}`);
  }
  await untilPreferredLeads();
  const backup = join(cluster.scratch('backup'), 'metad.backup');
  await ctl('backup', backup);

  await cluster.kill9(...IDS);
  for (const id of IDS) rmSync(cluster.node(id).dataDir, { recursive: true });
  await cluster.start(1, '--trust_backup', '--restore', backup);
  for (const id of [3, 2]) {
    cluster.launch(id, '--standby', ...flagsOf(id));
    await cluster.listening(id);
    await ctl('member', 'add', `${id}`, cluster.node(id).addr);
  }
  await untilPreferredLeads();
  expect(await cluster.read(2, 'upgraded')).toBe('3');
  expect(await ctl('status')).not.toContain('higher priority');

  expect(await ctl('transfer-leader', '3')).toContain('node 2 has a higher leader_priority than node 3');
  expect(await ctl('status')).toContain('a voter with a higher priority will become the leader');
  await untilPreferredLeads();
});

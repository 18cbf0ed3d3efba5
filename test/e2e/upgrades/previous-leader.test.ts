import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();
const OPTIONS = { ...skipFor(whyNoPreviousRelease()), timeout: 900_000 };

test('membership commands work with a leader of the previous release', OPTIONS, async () => {
  cluster.install(1, buildPreviousRelease().metad);
  await cluster.form(1);
  for (const id of [2, 3]) {
    await cluster.add(id, '--standby');
    cluster.launch(id);
  }
  const through = (id: number, ...args: string[]) => metadctlOk(...args, ...cluster.endpoints(id));
  await through(1, 'member', 'add', '2', cluster.node(2).addr);
  await through(2, 'member', 'add', '3', cluster.node(3).addr);
  await through(2, 'member', 'demote', '3');
  await through(2, 'member', 'remove', '3');
  expect(await through(2, 'transfer-leader', '2')).toContain('node 2 leads');
  const { configs, nodes } = (await cluster.metrics(2)).Ok.membership_config.membership;
  expect([configs, Object.keys(nodes)]).toEqual([[[1, 2]], ['1', '2']]);
});

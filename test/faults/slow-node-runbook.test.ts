import { expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { metadctl, metadctlOk } from '../harness/metadctl.ts';
import { skipFor } from '../runner/skips.ts';
import { compilePreload } from './causes/preload.ts';
import { SlowDisks } from './causes/slow-disks.ts';

// Follows "A slow node" in docs/operations/incidents.md with real nodes.

const preload = compilePreload('slow-disk');
const WITH_PRELOAD = skipFor('missing' in preload ? preload.missing : null);
const cluster = useCluster();

const run = (...args: string[]) => metadctlOk(...args, ...cluster.endpoints(1));

/** Repeats the command until it succeeds with the expected output. */
function expectOutput(args: readonly string[], output: RegExp): Promise<void> {
  return expect
    .poll(() => metadctl(...args, ...cluster.endpoints(1)), { interval: 500, timeout: 60_000 })
    .toEqual({ code: 0, output: expect.stringMatching(output) });
}

test('an operator finds a slow node, moves the leadership, and replaces the node', WITH_PRELOAD, async () => {
  if ('missing' in preload) return;
  const disks = new SlowDisks(cluster, [3], preload.library);
  await cluster.form(3);
  await expectOutput(['transfer-leader', '1'], /node 1 leads/);
  disks.set(3, 250);

  await expectOutput(['check', 'health'], /node 3 has a slow disk: an fsync takes \d+ ms, compared with/);
  await expectOutput(['status', '--wait'], /^3 .* slow disk \(\d+ ms\)\nrequests that depend on .*node 3/m);
  const { members } = JSON.parse(await run('status', '-o', 'json'));
  expect(members[2]).toMatchObject({ slow: { cause: 'disk' }, delays_ms: { disk: expect.any(Number) } });

  await expectOutput(['transfer-leader', '3'], /node 3 has a slow disk .* will transfer the leadership/);
  await expectOutput(['transfer-leader', '1'], /^node 1 leads\n$/);

  const { addr } = await cluster.add(4);
  cluster.launch(4, '--standby');
  await run('member', 'replace', '3', '4', addr);
  await expectOutput(['check', 'health'], /^(?!.*slow)/s);
});

import { rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import {
  compareAll,
  damage,
  repaired,
  replaceUnnoticed,
  stateFileOf,
  statusOf,
} from '../../harness/disks.ts';
import { send } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// What an operator is told about damaged nodes that may not repair themselves. The cluster has no token, so a node whose
// state is set aside refuses its status.

const FLAGS = ['--drain_time', '0', '--compare_interval', '0'];
const NO_REPAIR = [...FLAGS, '--auto_repair=false'];
const [RIGHT, WRONG] = ['10.0.0.40', '10.0.0.41'];

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(3, ...FLAGS);
  await cluster.write(1, 'dns', RIGHT);
  await compareAll(cluster);
});

async function readyText(id: number): Promise<string> {
  return (await send({ port: cluster.node(id).ports.manage, path: '/ready' })).text;
}

test('an outvoted node says why it gives no backup', async () => {
  await damage(cluster, 2, (file) => replaceUnnoticed(file, RIGHT, WRONG), ...NO_REPAIR);
  await cluster.ready(2);
  await waitUntil(async () => {
    await cluster.client([1]).cluster.compare();
    return (await readyText(2)).includes('quarantined');
  }, 'the quarantine');
  const file = join(cluster.scratch('backups'), 'local.backup');
  const refusal = await metadctl('backup', file, '--local', ...cluster.endpoints(2));
  expect(refusal.output).toContain("in quarantine, and its data can't be trusted");
});

test('the node repairs itself once the operator allows it, and logs where the replaced state stays', async () => {
  const { dataDir } = cluster.node(2);
  await cluster.stop(2);
  rmSync(join(dataDir, 'quarantined.txt'));
  const node = cluster.launch(2, ...FLAGS);
  await cluster.ready(2);
  await waitUntil(async () => {
    await cluster.client([1]).cluster.compare();
    return (await statusOf(cluster, 2)).last_repair;
  }, 'the repair');
  await repaired(cluster, 2);
  expect(await cluster.read(2, 'dns')).toBe(RIGHT);
  const kept = `"kept":${JSON.stringify(join(dataDir, 'damaged-state.db'))}`;
  await waitUntil(() => node.log.includes(kept), 'the log line of the repair');
});

test('an invited learner is told to join by an invitation again', async () => {
  const invitation = await metadctlOk('member', 'invite', '-o', 'value', ...cluster.endpoints(1));
  await cluster.addInvited(4, invitation.trim());
  await cluster.start(4, ...NO_REPAIR);
  await cluster.stop(4);
  replaceUnnoticed(stateFileOf(cluster, 4), RIGHT, WRONG);
  await cluster.start(4, ...NO_REPAIR);
  const text = await waitUntil(async () => {
    await cluster.client([1]).cluster.compare();
    const now = await readyText(4);
    return now.includes('quarantined') && now;
  }, 'the quarantine');
  await cluster.stop(4);
  expect(text).toContain('an invitation that is not used up');
  expect(text).not.toContain('--standby');
});

test('health and check data name the quarantine of a node that is corrupt soon after a repair, and blame no token', async () => {
  await damage(cluster, 2, (file) => truncateSync(file, 10_000), ...FLAGS);
  const health = await waitUntil(async () => {
    const { output } = await metadctl('check', 'health', ...cluster.endpoints(1));
    return /^ok +connections$/m.test(output) && /^FAILED +quarantine/m.test(output) && output;
  }, 'a failed test of the quarantine, and no other complaint about the node');
  expect(health).toMatch(/quarantine: .*node 2: its state is damaged.*\n.*member replace 2 2/);
  expect(await metadctl('check', 'data', ...cluster.endpoints(1))).toEqual({
    code: 1,
    output: expect.stringContaining('In quarantine: node 2;'),
  });
});

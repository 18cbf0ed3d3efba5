import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Each test follows the remedy in the message of a node whose key file is empty.

const [VOTER, LEARNER] = [1, 11];
const cluster = useCluster();

async function startWithNewInvitation(): Promise<void> {
  const client = cluster.client([VOTER]);
  const { invitation } = await waitUntil(() => client.cluster.invite(), 'an invitation');
  await cluster.addInvited(LEARNER, invitation);
  await cluster.start(LEARNER);
}

/** Returns the output of the failed start. */
async function startWithEmpty(id: number, name: string): Promise<string> {
  await cluster.kill9(id);
  writeFileSync(join(cluster.node(id).dataDir, name), '');
  expect(await cluster.launch(id).exited).toEqual({ code: 1, signal: null });
  return cluster.process(id).log;
}

beforeAll(async () => {
  await cluster.form(1);
  await startWithNewInvitation();
});

test('a voter generates a new key and keeps its data', async () => {
  await cluster.client([VOTER]).data.merge('/', { kept: 'yes' });
  await cluster.kill9(LEARNER);
  expect(await startWithEmpty(VOTER, 'node-key')).toMatch(
    /node-key is damaged.*delete the file.*a new invitation/,
  );
  rmSync(join(cluster.node(VOTER).dataDir, 'node-key'));
  // Even an invitation from the first moment after the start must have the new key.
  await Promise.all([cluster.start(VOTER), startWithNewInvitation()]);
  expect((await cluster.manage(VOTER, 'GET', '/v1/data/kept')).text).toContain('yes');
});

test('an invited learner joins again', async () => {
  const id = cluster.idOf(LEARNER);
  expect(await startWithEmpty(LEARNER, 'learner-key')).toMatch(
    /learner-key is damaged.*metadctl member remove/,
  );
  await metadctlOk('member', 'remove', `${id}`, ...cluster.endpoints(VOTER));
  rmSync(cluster.node(LEARNER).dataDir, { recursive: true });
  await startWithNewInvitation();
  expect(cluster.idOf(LEARNER)).not.toBe(id);
});

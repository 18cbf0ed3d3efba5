import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { beforeAll, expect, test } from 'vitest';
import { issueAuthority, issueNode } from '../../../integrations/metadctl/src/certificates/issue.ts';
import type { Credentials } from '../../../integrations/metadctl/src/certificates/sign.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { SecretFiles } from '../../harness/secret-files.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { TestLearner } from './test-learner.ts';

// Invited learners outlast the secrets and the voters of a cluster with certificates. The tests build on each other.

const [OLD_TOKEN, NEW_TOKEN] = ['d4'.repeat(16), 'e5'.repeat(16)];
const [EARLY, LATE] = [11, 12];
const GUEST = '10.0.0.5';
const FLAGS = ['--tls_cluster', 'only', '--tls_manage', 'both', '--snapshot_keep_entries', '0'];

const cluster = useCluster();
const files = new SecretFiles(cluster);
const oldAuthority = await issueAuthority({ name: 'old', days: 2 });
const newAuthority = await issueAuthority({ name: 'new', days: 2 });
const pem = ({ certificate }: Credentials) => certificate.toString();
let invitation: string;

async function certificateOf(id: number, authority: Credentials) {
  const own = await issueNode(authority, { id: nodeId(id), addresses: [], days: 1 });
  return { cert: pem(own), key: own.key.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

async function addVoter(id: number, authority: Credentials, token: string): Promise<void> {
  const secrets = { ...(await certificateOf(id, authority)), ca: pem(authority), token };
  await cluster.add(id, ...FLAGS, ...files.write(id, secrets));
}

/** Writes through the voter, and reads that on the learner. */
async function expectToFollow(learner: number, voter: number): Promise<void> {
  const value = crypto.randomUUID();
  await cluster.client([voter]).data.merge('/nodes/web/value', value);
  const read = async () => json(await cluster.metadata(learner, '/self/node/value', GUEST));
  await waitUntil(async () => (await read()) === value, `the write on learner ${learner}`);
}

beforeAll(async () => {
  await addVoter(1, oldAuthority, OLD_TOKEN);
  await cluster.start(1);
  const manage = cluster.client([1]);
  await manage.hosts.put('web', { addresses: [GUEST] });
  ({ invitation } = await manage.cluster.invite({ uses: null }));
});

test('a learner joins at a port that takes only TLS, and gets the snapshot that it needs', async () => {
  expect((await send({ port: cluster.node(1).ports.cluster, path: '/health' })).status).toBe(400);
  await cluster.client([1]).cluster.takeSnapshot();
  await waitUntil(() => cluster.process(1).log.includes('"compacted the log"'), 'the compaction');
  await cluster.addInvited(EARLY, invitation);
  await cluster.start(EARLY);
  await expectToFollow(EARLY, 1);
  await expect.poll(() => cluster.process(EARLY).log).toContain('"installed a snapshot"');
});

test('its link stays open through a rotation of the CA and of the cluster token', async () => {
  const watcher = await new TestLearner(invitation).link(cluster.node(1).addr);
  for (const step of [
    { ca: pem(oldAuthority) + pem(newAuthority), token: `${OLD_TOKEN}\n${NEW_TOKEN}` },
    { ...(await certificateOf(1, newAuthority)), token: `${NEW_TOKEN}\n${OLD_TOKEN}` },
    { ca: pem(newAuthority), token: NEW_TOKEN },
  ]) {
    expect(await files.reload(1, step)).toMatch(/^reloaded/);
    await expectToFollow(EARLY, 1);
  }
  expect(await watcher.after()).toBe('open');
  watcher.close();
});

test('it follows when the only voter is replaced by one at another address', async () => {
  await addVoter(2, newAuthority, NEW_TOKEN);
  cluster.launch(2, '--standby');
  const { cluster: api } = cluster.client([1]);
  await waitUntil(() => api.addLearner(2, cluster.node(2).addr).then(() => true), 'node 2 as a member');
  await api.setVoters([2]);
  const saved = join(cluster.node(EARLY).dataDir, 'voters.json');
  await waitUntil(() => readFileSync(saved, 'utf8').includes(cluster.node(2).addr), 'the new address');
  await cluster.kill9(1);
  await cluster.ready(2);
  await expectToFollow(EARLY, 2);
});

test('an invitation from before all that works with the new address', async () => {
  await cluster.addInvited(LATE, invitation);
  await cluster.start(LATE, '--join', cluster.node(2).addr);
  await expectToFollow(LATE, 2);
  await cluster.stop(LATE);
});

test('after a restore, a learner says why it has no link', async () => {
  const backup = join(cluster.scratch('backup'), 'backup');
  await metadctlOk('backup', backup, ...cluster.endpoints(2));
  await cluster.kill9(2);
  const { addr, dataDir } = cluster.node(2);
  rmSync(dataDir, { recursive: true });
  await cluster.start(2, '--trust_backup', '--restore', backup);
  const advice = `could not connect to the voter at ${addr}: the voter belongs to another cluster; after a restore, start this learner with a new invitation`;
  await waitUntil(() => cluster.process(EARLY).log.includes(advice), 'the advice');
});

test('the restored cluster has only new invitations, and they need an empty directory', async () => {
  const { cluster: api } = cluster.client([2]);
  expect(await api.invitations()).toEqual([]);
  const made = await api.invite();
  await cluster.addInvited(LATE, made.invitation);
  expect(await cluster.launch(LATE).exited).toEqual({ code: 1, signal: null });
  await expect
    .poll(() => cluster.process(LATE).log)
    .toMatch(/the invitation is for a different cluster .* use an empty data_dir/);
  expect(await new TestLearner(made.invitation).verdictOf(cluster.node(2).addr)).toEqual({
    type: 'admitted',
  });
});

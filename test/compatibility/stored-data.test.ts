import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { MIN_SKIP, verifyBackup } from '@metad/kv-store/internal';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { stateFileOf } from '../harness/disks.ts';
import { send, versionOf } from '../harness/http.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import type { Node } from '../harness/node-set.ts';
import { Database } from '../harness/sqlite.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { readReleases } from './release.ts';
import { type Answers, HISTORY, LEASED_VALUE, manage, readAnswer, TOKEN_FLAGS } from './sample-state.ts';

const CLIENTS = 'manage /v1/clients';
/** The feature level that introduced consistency checks. */
const COMPARISON_LEVEL = 6;

/** Up to 0.10.0, the list of networks had `holdUnregistered` only on request, so the recorded responses omit it. */
function withHold(answer: Answers[string]): Answers[string] {
  const { networks } = answer.body as { networks: { name: string }[] };
  const completed = networks.map((one) => (one.name === 'held' ? { ...one, holdUnregistered: true } : one));
  return { ...answer, body: { ...Object(answer.body), networks: completed } };
}

describe.for(readReleases())('written by $name', ({ name, archive, state }) => {
  const cluster = useCluster();
  const files = cluster.scratch('files');
  const { [HISTORY]: history, ...recorded } = state.answers;
  // Up to 0.10.0, the list of clients had MAC addresses only on request.
  const allClients = recorded[`${CLIENTS}?macs=true`];
  const content = allClients === undefined ? recorded : { ...recorded, [CLIENTS]: allClients };

  beforeAll(() => {
    execFileSync('tar', ['-xzf', archive, '-C', files]);
  });

  async function expectContent(node: Node): Promise<void> {
    for (const [question, answer] of Object.entries(content)) {
      const isNetworkList = question === 'manage /v1/networks' && answer.status === 200;
      expect(await readAnswer(node, question), question).toEqual(isNetworkList ? withHold(answer) : answer);
    }
  }

  async function acceptsCredential({ ports }: Node): Promise<boolean> {
    const headers = { Authorization: `Bearer ${state.token}` };
    return (await send({ port: ports.manage, path: '/v1/data', headers })).status === 200;
  }

  test('the data directory of a killed node opens whole, and takes writes', async () => {
    const node = await cluster.add(1, ...TOKEN_FLAGS);
    renameSync(join(files, 'data'), node.dataDir);
    await cluster.start(1);
    expect({ history: await readAnswer(node, HISTORY) }).toMatchObject({ history });
    expect(await acceptsCredential(node)).toBe(state.token !== null);
    // The node has a new address, so it may already have signed a new list of voters. No other write may have followed.
    const version = versionOf(await manage(node, 'GET', '/v1/data'));
    const db = new Database(stateFileOf(cluster, 1), { readonly: true });
    const later = db
      .prepare('SELECT version, author, changes FROM history WHERE version > ? AND version <= ?')
      .all(state.version, version);
    db.close();
    expect(later).toEqual(version === state.version ? [] : [{ version, author: 'node 1', changes: '[]' }]);
    if (state.lease) {
      expect((await manage(node, 'GET', LEASED_VALUE)).status).toBe(200);
      expect((await manage(node, 'DELETE', state.lease)).status).toBe(200);
    }
    await expectContent(node);
    // From level 10 on, a cluster that starts again skips versions.
    const written = versionOf(await manage(node, 'PUT', '/v1/data/new', 'value'));
    expect(written).toBeGreaterThan(state.version + (state.lease ? MIN_SKIP : 0));
    await cluster.stop(1);
    await metadctlOk('verify', node.dataDir);
  });

  test('a backup from before comparisons counts as unconfirmed', () => {
    const { featureLevel, confirmedBy } = verifyBackup(join(files, 'backup'));
    if (featureLevel < COMPARISON_LEVEL) expect(confirmedBy).toEqual([]);
  });

  test('a restore warns if it drops the need for session tokens', async () => {
    const output = await metadctlOk('restore', join(files, 'backup'), '--data_dir', join(files, 'plain'));
    expect(output.includes('WARNING: session tokens are no longer required')).toBe(name === '0.2.0');
  });

  test('a backup is restored whole, without its credentials', async () => {
    const node = await cluster.add(2, ...TOKEN_FLAGS);
    const flags = ['--id', '2', '--data_dir', node.dataDir, '--advertise_cluster', node.addr];
    await metadctlOk('restore', join(files, 'backup'), '--keep_sessions', ...flags);
    await cluster.start(2);
    expect(await cluster.metadata(2, '/', '192.0.2.1')).toMatchObject({ status: 503 });
    expect(await manage(node, 'DELETE', '/v1/restore-hold')).toMatchObject({ status: 200 });
    if (state.lease) expect((await manage(node, 'PUT', state.lease)).status).toBe(412);
    await waitUntil(
      async () => (await manage(node, 'GET', LEASED_VALUE)).status === 404,
      'the end of the lease',
    );
    await expectContent(node);
    expect(await acceptsCredential(node)).toBe(false);
    expect(versionOf(await manage(node, 'PUT', '/v1/data/new', 'value'))).toBeGreaterThan(state.version);
  });
});

import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { untilHighestLevel } from '../faults/feature-level.ts';
import { useCluster } from '../harness/cluster.ts';
import { json, versionOf } from '../harness/http.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { readResponses } from './host-responses.ts';
import { extract } from './release.ts';

// README.md describes the archives.

describe('the hosts of 0.2.0, which have no host records', () => {
  const cluster = useCluster();

  test('get the same responses, and are listed as hosts', async () => {
    const files = extract('0.2.0', 'hosts', cluster.scratch('files'));
    renameSync(join(files, 'data'), (await cluster.add(1)).dataDir);
    await cluster.start(1);
    await untilHighestLevel(cluster);
    expect(await readResponses(cluster, 1)).toEqual(
      JSON.parse(readFileSync(join(files, 'responses.json'), 'utf8')),
    );

    const { hosts } = json(await cluster.manage(1, 'GET', '/v1/hosts')) as { hosts: { differs: object }[] };
    expect(hosts.map((host) => ({ ...host, differs: Object.keys(host.differs) }))).toMatchObject([
      { name: 'db', addresses: ['10.0.0.2', 'fd00::2'], instanceId: 'i-0123', differs: [] },
      { name: 'plain', addresses: ['10.0.0.3'], differs: [] },
      { name: 'split', addresses: ['10.0.0.4', '10.0.0.5'], instanceId: 'split', differs: ['10.0.0.5'] },
      { name: 'web', addresses: ['10.0.0.1'], instanceId: 'web', differs: [] },
    ]);
    await metadctlOk('host', 'edit', 'plain', '--path', 'role=/roles/web', ...cluster.endpoints(1));
    expect(json(await cluster.metadata(1, '/self/role/port', '10.0.0.3'))).toBe('80');
  });
});

describe('the table layout of 0.3.0', () => {
  const cluster = useCluster();
  const MANY = Object.fromEntries(Array.from({ length: 11_000 }, (_, i) => [i, `${i}`]));
  const read = async (id: number, path: string) => json(await cluster.manage(id, 'GET', `/v1/data${path}`));
  const undo = async (id: number, version: number) =>
    expect(await cluster.manage(id, 'POST', '/v1/undo', { version, expose: true })).toMatchObject({
      status: 200,
    });

  async function expectWorking(id: number): Promise<void> {
    expect(await read(id, '/value')).toBe('x'.repeat(100_000));
    expect((await cluster.manage(id, 'GET', '/v1/hosts/web')).status).toBe(200);
    await undo(id, versionOf(await cluster.manage(id, 'DELETE', '/v1/data/many')));
    expect(await read(id, '/many')).toEqual(MANY);
    await cluster.stop(id);
    await metadctlOk('verify', cluster.node(id).dataDir);
  }

  test('a data directory opens, and its large deletion can be undone', async () => {
    const files = extract('0.3.0', 'large-deletion', cluster.scratch('files'));
    renameSync(join(files, 'data'), (await cluster.add(1)).dataDir);
    await cluster.start(1);
    await undo(1, await cluster.version(1));
    await expectWorking(1);
  });

  test('a backup is restored', async () => {
    const files = extract('0.3.0', 'large-deletion', cluster.scratch('files'));
    await cluster.add(2);
    await cluster.start(2, '--trust_backup', '--restore', join(files, 'backup'));
    expect((await cluster.manage(2, 'GET', '/v1/data/many')).status).toBe(404);
    expect((await cluster.manage(2, 'PUT', '/v1/data/many', MANY)).status).toBe(200);
    await expectWorking(2);
  });
});

describe('the log that 0.8.0 left in a power cut, which has no sync marks', () => {
  const cluster = useCluster();

  test('opens with every acknowledged write', async () => {
    const files = extract('0.8.0', 'power-cut', cluster.scratch('files'));
    await metadctlOk('verify', join(files, 'data'));
    renameSync(join(files, 'data'), (await cluster.add(1)).dataDir);
    await cluster.start(1);
    await cluster.write(1, 'new', 'value');
    const content = await cluster.readAll(1);
    for (let i = 0; i < 50; i += 1) expect(content.get(`written/${i}`)).toBe(`${i}`);
  });
});

describe('the backup folder of 0.5.0, which has no markers', () => {
  const cluster = useCluster();

  test('is restored, and accepts new backups', async () => {
    const files = extract('0.5.0', 'backup-folder', cluster.scratch('files'));
    const folder = join(files, 'backups/');
    const { dataDir, addr } = await cluster.add(1);
    const flags = [
      '--identity',
      join(files, 'backup.key'),
      '--data_dir',
      dataDir,
      '--advertise_cluster',
      addr,
    ];
    await metadctlOk('restore', folder, ...flags);
    await cluster.start(1);
    await untilHighestLevel(cluster);
    expect(await cluster.read(1, 'value')).toBe('first');
    expect(await metadctlOk('backup', folder, ...cluster.endpoints(1))).toContain(
      'recorded it in the cluster',
    );
    expect(JSON.parse(await metadctlOk('backups', folder, '--output', 'json'))).toHaveLength(2);
  });
});

describe.for(['0.2.0', '0.5.0'])('the certificates of %s', (release) => {
  const cluster = useCluster();

  test('work together with a new certificate from the same CA', async () => {
    const pki = join(extract(release, 'pki', cluster.scratch('files')), 'pki');
    const pairOf = (name: string, prefix: string) => [
      `${prefix}cert`,
      join(pki, `${name}.crt`),
      `${prefix}key`,
      join(pki, `${name}.key`),
    ];
    const ca = join(pki, 'ca.crt');
    await metadctlOk('cert', 'node', '--dir', pki, '--id', '2', '--address', '127.0.0.1');
    for (const id of [1, 2])
      await cluster.add(id, ...pairOf(`node-${id}`, '--tls_'), '--tls_ca', ca, '--tls_manage', 'both');
    await cluster.form(2);
    const endpoint = `https://127.0.0.1:${cluster.node(1).ports.manage}`;
    await metadctlOk('put', '/key', 'value', '--endpoints', endpoint, '--ca', ca, ...pairOf('ann', '--'));
    expect(json(await cluster.manage(2, 'GET', '/v1/data/key'))).toBe('value');
  });
});

import { once } from 'node:events';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import net from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { json, versionOf } from '../../harness/http.ts';
import { metadctl, metadctlFailure, metadctlOk, metadctlProcess } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, type Write, WriteStream } from '../../harness/write-stream.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// Backups as an operator uses them: take one from a running node, verify it, and restore it into a new
// cluster.

const CLIENT = '10.0.0.7';
const cluster = useCluster();
let folder: string;
let file: string;
/** The writes that were acknowledged before the backup was requested. */
let before: readonly Write[];
let versionBefore: number;

beforeAll(async () => {
  folder = cluster.scratch('backups');
  file = join(folder, 'metad.backup');
  await cluster.form(1);
  await cluster.manage(1, 'PUT', '/v1/data', { nodes: { web: { ip: '10.0.0.7' } } });
  await cluster.manage(1, 'PUT', '/v1/mapping', { [CLIENT]: { node: '/nodes/web' } });
  await cluster.manage(1, 'PUT', '/v1/rule', { [CLIENT]: [{ path: '/', mode: 1 }] });
});

function endpoint(id: number): readonly string[] {
  return cluster.endpoints(id);
}

/** The number in the output line `name`. */
function shown(output: string, name: string): number {
  const [, value] = new RegExp(`^  ${name} +(\\d+)$`, 'm').exec(output) ?? [];
  if (value === undefined) throw new Error(`there is no ${name} in ${output}`);
  return Number(value);
}

describe('a backup', () => {
  test('is taken during writes, and contains everything acknowledged before', async () => {
    const stream = new WriteStream(cluster, 'meanwhile');
    await waitUntil(() => stream.acknowledged.length > 100, 'a hundred writes');
    before = [...stream.acknowledged];
    versionBefore = await cluster.version(1);
    // A process of its own leaves this one free to write.
    const { code, output } = await metadctlProcess({}, 'backup', file, ...endpoint(1));
    const acknowledged = stream.acknowledged.length;
    await stream.stop();
    expect(code, output).toBe(0);
    expect(output).toContain(`wrote ${file}: `);
    expect(shown(output, 'version')).toBeGreaterThanOrEqual(versionBefore);
    expect(shown(output, 'leaves')).toBeGreaterThanOrEqual(before.length);
    expect(acknowledged, 'the node accepted writes meanwhile').toBeGreaterThan(before.length);
    expect(readdirSync(folder)).toEqual(['metad.backup']);
    expect(readdirSync(cluster.node(1).dataDir).filter((name) => name.startsWith('backup'))).toEqual([]);
  });

  test('replaces a file only with --force', async () => {
    const found = readFileSync(file);
    expect(await metadctlFailure('backup', file, ...endpoint(1))).toMatch(/exists; .*--force/);
    expect(readFileSync(file).equals(found)).toBe(true);
    const other = join(folder, 'other.backup');
    writeFileSync(other, 'something else');
    await metadctlOk('backup', other, '--force', ...endpoint(1));
    expect(await metadctlOk('verify', other)).toContain(`${other} is intact`);
  });

  test('is described by metadctl verify', async () => {
    const output = await metadctlOk('verify', file);
    expect(output).toMatch(/^ {2}mappings +1 names$/m);
    expect(output).toMatch(/^ {2}rules +for 1 clients$/m);
    expect(output).toMatch(/^ {2}cluster +[0-9a-f-]{36}$/m);
    expect(output).toMatch(/^ {2}level +11$/m);
    expect(output).toMatch(/^ {2}digest +[0-9a-f]{64}$/m);
    expect(output).toContain(`1=${cluster.node(1).addr}`);
  });

  test('with a damaged byte or a missing end is refused', async () => {
    const bytes = readFileSync(file);
    const damaged = join(folder, 'damaged.backup');
    for (const share of [0.001, 0.5, 0.999]) {
      const copy = Buffer.from(bytes);
      const at = Math.floor(copy.length * share);
      copy[at] = (copy[at] ?? 0) ^ 0x10;
      writeFileSync(damaged, copy);
      expect(await metadctlFailure('verify', damaged), `byte ${at}`).toContain(damaged);
    }
    writeFileSync(damaged, bytes);
    truncateSync(damaged, bytes.length - 4096);
    expect(await metadctlFailure('verify', damaged)).toContain(damaged);
    const target = join(folder, 'from-damaged');
    expect(await metadctlFailure('restore', damaged, '--data_dir', target)).toContain(damaged);
    expect(readdirSync(folder)).not.toContain('from-damaged');
  });

  test('of a standby is refused, and the existing file is kept', async () => {
    await cluster.add(8, '--standby');
    cluster.launch(8);
    await cluster.listening(8);
    const found = readFileSync(file);
    const refused = await metadctl('backup', file, '--force', '--local', ...endpoint(8));
    expect(refused).toEqual({
      code: 5,
      output: expect.stringMatching(
        /^metadctl: .*returned status 503: this node has nothing to back up.*\n$/,
      ),
    });
    expect(readFileSync(file).equals(found)).toBe(true);
    await cluster.stop(8);
  });

  test('that does not exist is reported equally by every command', async () => {
    const missing = join(folder, 'missing.backup');
    const sentence = `cannot read ${missing}: there is no such file`;
    const target = ['--data_dir', join(folder, 'from-missing')];
    expect(await metadctlFailure('verify', missing)).toBe(`metadctl: ${sentence}\n`);
    expect(await metadctlFailure('restore', missing, ...target)).toBe(`metadctl: ${sentence}\n`);
    await cluster.add(9);
    const process = cluster.launch(9, '--restore', missing);
    expect(await process.exited).toMatchObject({ code: 1 });
    expect(process.log).toContain(`"msg":"${sentence}"`);
    expect(await metadctlFailure('restore', folder, ...target)).toContain('has no backups');
    expect(readdirSync(folder)).not.toContain('from-missing');
  });

  test('of an unreachable node or with an invalid flag fails with the reason', async () => {
    const [port] = await cluster.ports(1);
    const nowhere = `http://127.0.0.1:${port}`;
    expect(await metadctl('backup', join(folder, 'x'), '--endpoints', nowhere)).toEqual({
      code: 5,
      output: expect.stringMatching(/^metadctl: .*ECONNREFUSED/),
    });
    expect(await metadctl('backup', join(folder, 'x'), '--endpont', nowhere)).toMatchObject({ code: 2 });
    expect(await metadctl('restore', file)).toMatchObject({ code: 2 });
    expect(readdirSync(folder).filter((name) => /^(x|metad-backup-)/.test(name))).toEqual([]);
  });
});

describe('an existing data directory', () => {
  let version: number;

  test('is neither overwritten nor verified while its node runs', async () => {
    const { dataDir } = cluster.node(1);
    expect(await metadctlFailure('restore', file, '--data_dir', dataDir)).toContain(dataDir);
    expect(await metadctlFailure('verify', dataDir)).toMatch(/in use by a running node/);
    await cluster.write(1, 'still', 'served');
    version = await cluster.version(1);
  });

  test('can be verified while its node is stopped', async () => {
    const { dataDir } = cluster.node(1);
    await cluster.stop(1);
    const output = await metadctlOk('verify', dataDir);
    expect(output).toContain(`${dataDir} is intact: the data directory of node 1`);
    expect(shown(output, 'version')).toBe(version);
  });

  test('is not overwritten by a restore while its node is stopped', async () => {
    const { dataDir } = cluster.node(1);
    expect(await metadctlFailure('restore', file, '--data_dir', dataDir)).toContain(
      `${dataDir} already contains the data of a node; choose an empty directory, or stop that node`,
    );
    const process = cluster.launch(1, '--restore', file);
    expect(await process.exited).toMatchObject({ code: 1 });
    expect(process.log).toMatch(/start metad without --restore/);
    await cluster.start(1);
    expect(await cluster.read(1, 'still')).toBe('served');
  });
});

describe('metad --restore', () => {
  test('restores nothing if a port is in use, and can be repeated', async () => {
    await cluster.add(2);
    const other = net.createServer();
    await new Promise<void>((resolve) => other.listen(cluster.node(2).ports.metadata, '127.0.0.1', resolve));
    const refused = cluster.launch(2, '--restore', file);
    expect(await refused.exited).toMatchObject({ code: 1 });
    expect(refused.log).toMatch(/the port is already in use/);
    await new Promise((resolve) => other.close(resolve));
    await cluster.start(2, '--restore', file);
    expect(cluster.process(2).log).toContain('metadctl confirm-restore');
    expect(await cluster.metadata(2, '/self', CLIENT)).toMatchObject({ status: 503 });
    await metadctlOk('confirm-restore', '--yes', ...endpoint(2));
  });

  test('makes a new cluster with the same data, mappings and rules', async () => {
    expect(findLoss(before, await cluster.readAll(2))).toEqual([]);
    expect(json(await cluster.metadata(2, '/self', CLIENT))).toEqual({ node: { ip: '10.0.0.7' } });
    expect(await cluster.metadata(2, '/nodes/web', '10.9.9.9')).toMatchObject({ status: 404 });
  });

  test('continues at a version higher than any before, so that no client waits forever', async () => {
    const old = await cluster.version(1);
    const restored = await cluster.version(2);
    expect(restored).toBeGreaterThan(old);
    const waiting = `/self/node/ip?wait=true&prev_version=${old}`;
    const answer = await cluster.metadata(2, waiting, CLIENT);
    expect([answer.status, versionOf(answer)]).toEqual([200, restored]);
    const next = cluster.metadata(2, `/self/node/ip?wait=true&prev_version=${restored}`, CLIENT);
    const written = versionOf(await cluster.manage(2, 'PUT', '/v1/data/nodes/web/ip', '10.0.0.8'));
    expect(written).toBeGreaterThan(restored);
    expect(versionOf(await next)).toBe(written);
    expect(json(await next)).toBe('10.0.0.8');
  });

  test('is refused on an existing data directory', async () => {
    await cluster.stop(2);
    const process = cluster.launch(2, '--restore', file);
    expect(await process.exited).toMatchObject({ code: 1 });
    await cluster.start(2);
    expect(json(await cluster.metadata(2, '/self/node/ip', CLIENT))).toBe('10.0.0.8');
  });

  test('increases the version again for a backup of a restored cluster', async () => {
    const second = join(folder, 'second.backup');
    await metadctlOk('backup', second, ...endpoint(2));
    const { addr, dataDir } = await cluster.add(3);
    const output = await metadctlOk(
      ...['restore', second, '--data_dir', dataDir, '--id', '3', '--advertise_cluster', addr],
    );
    expect(output).toContain(`with node 3, at version`);
    await cluster.start(3);
    expect(await cluster.version(3)).toBeGreaterThan(await cluster.version(2));
    expect(await cluster.readAll(3)).toEqual(await cluster.readAll(2));
    await cluster.kill9(2, 3);
  });

  test.for([0, 3 * 2 ** 40 + 17, 2 ** 52, 2 ** 53 - 2 ** 40 - 1])(
    'starts above --after_version %i',
    async (after) => {
      const dataDir = join(folder, `after-${after}`);
      const output = await metadctlOk('restore', file, '--data_dir', dataDir, '--after_version', `${after}`);
      const version = Number(/new cluster \S+ with node 1, at version (\d+)\n/.exec(output)?.[1]);
      expect(version).toBeGreaterThan(Math.max(after, 2 ** 40));
      expect(version).toBeLessThan(2 ** 53 - 2 ** 39);
      expect(shown(await metadctlOk('verify', dataDir), 'version')).toBe(version);
    },
  );

  test.for(['-1', '1.5', '', `${2 ** 53 - 2 ** 40}`])('refuses --after_version "%s"', async (after) => {
    const flags = ['--data_dir', join(folder, 'refused'), '--after_version', after];
    expect(await metadctl('restore', file, ...flags)).toEqual({
      code: 2,
      output: expect.stringContaining('expected an integer from 0 to'),
    });
  });
});

describe('a restored node', LONG_ONLY, () => {
  const grown = useCluster();

  test('grows into a cluster of three, whose new nodes get a snapshot', async () => {
    await grown.add(1);
    await grown.start(1, '--trust_backup', '--restore', file);
    const version = await grown.version(1);
    for (const id of [2, 3]) {
      await grown.add(id, '--standby');
      grown.launch(id);
      await grown.listening(id);
      expect(await grown.addLearner(1, id)).toHaveProperty('Ok');
      await grown.ready(id);
    }
    expect(await grown.changeMembership(1, [1, 2, 3])).toHaveProperty('Ok');
    await expectNoFalseAlarm(grown);
    await grown.kill9(1);
    expect(findLoss(before, await grown.readAll(2))).toEqual([]);
    expect(await grown.version(3)).toBe(version);
    await grown.write(3, 'after', 'the restore');
    expect(await grown.read(2, 'after')).toBe('the restore');
    expect(await metadctlOk('member', 'snapshot', ...grown.endpoints(2))).toMatch(
      /^took a snapshot at log index \d+: version \d+, /,
    );
    const status = await metadctlOk('status', ...grown.endpoints(2));
    expect(status).toMatch(/^1 .* voter .*node 2 is not connected to it$/m);
    expect(status.match(/^\d .* (leader|follower) /gm)).toHaveLength(2);
  });
});

describe('a cluster of three', () => {
  const three = useCluster();
  let tokenFile: string;

  beforeAll(async () => {
    tokenFile = join(three.scratch('token'), 'token');
    writeFileSync(tokenFile, 'a-cluster-token\n');
    await three.form(3, '--cluster_token_file', tokenFile);
    await three.manage(1, 'PUT', '/v1/data/kept', 'as it is');
  });

  test('can be backed up from any node', async () => {
    const contents = new Set<string>();
    for (const id of [1, 2, 3]) {
      const to = join(three.scratch('backup'), 'metad.backup');
      const output = await metadctlOk('backup', to, ...three.endpoints(id));
      contents.add(/content +(\w+)/.exec(output)?.[1] ?? output);
    }
    expect(contents.size).toBe(1);
  });

  test('that has lost its majority can be restored from one node', LONG_ONLY, async () => {
    await three.kill9(1, 2);
    const to = join(three.scratch('backup'), 'survivor.backup');
    await waitUntil(
      async () =>
        (await metadctl('status', ...three.endpoints(3))).output.includes('the cluster has no leader'),
      'a status without a leader',
    );
    expect(await metadctl('backup', `${to}.first`, ...three.endpoints(3))).toEqual({
      code: 0,
      output: expect.stringMatching(/warning: this is a local backup: .*returned status 503/),
    });
    await three.kill9(3);
    three.launch(3, '--cluster_token_file', tokenFile);
    await three.listening(3);
    await metadctlOk('backup', to, '--local', ...three.endpoints(3));
    await three.add(4);
    await three.start(4, '--trust_backup', '--restore', to);
    expect(await three.read(4, 'kept')).toBe('as it is');
  });
});

test('a client that gives up a download does not block the next backup', LONG_ONLY, async () => {
  const large = 'x'.repeat(60_000);
  const values = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`v${i}`, large]));
  for (const name of 'abcdefgh') await cluster.manage(1, 'PUT', `/v1/data/large/${name}`, values);
  const { port } = new URL(`http://127.0.0.1:${cluster.node(1).ports.manage}`);
  for (const bytes of [0, 1]) {
    const request = get({ port, path: '/v1/cluster/backup' });
    request.on('error', () => undefined);
    // Once while the node copies the state, and once while the client reads.
    if (bytes === 0) await once(request, 'finish');
    else await once((await once(request, 'response'))[0], 'data');
    request.destroy();
    const next = join(folder, `after-${bytes}`);
    await waitUntil(async () => (await metadctl('backup', next, ...endpoint(1))).code === 0, 'a backup');
  }
});

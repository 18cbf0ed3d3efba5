import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { MAX_BACKUP_PLACES } from '@metad/kv-store/internal';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';
import { refuse, serveBucket } from '../../harness/s3.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// What counts as a backup in a folder or a bucket, and the record that each such place has.

const PLACE = 's3://bucket/metad/';

const cluster = useCluster();
const bucket = await serveBucket();
const ENDPOINT = bucket.env.AWS_ENDPOINT_URL ?? '';
const BUCKET_NAME = `${PLACE}@${new URL(ENDPOINT).host}`;
let folder = '';

const runWith = (env: NodeJS.ProcessEnv, ...args: string[]): Promise<Ran> =>
  metadctlWith({ ...bucket.env, METADCTL_ENDPOINTS: cluster.endpoints(1)[1], ...env }, ...args);
const run = (...args: string[]): Promise<Ran> => runWith({}, ...args);
const ended = (code: number, text: string | RegExp) => ({
  code,
  output: typeof text === 'string' ? expect.stringContaining(text) : expect.stringMatching(text),
});
const records = () => cluster.client().cluster.lastBackup();
const places = async () => (await records()).backup_places ?? [];
const names = async () => (await places()).map(({ name }) => name);
const documentOf = ({ output }: Ran) => JSON.parse(output.replace(/^metadctl: warning: .*\n/gm, ''));

async function plantOld(): Promise<void> {
  const name = `metad-${(await records()).cluster}-20200101T000000Z-v1-00000000.backup.gz`;
  bucket.objects.set(`metad/${name}`, Buffer.from('old'));
}

beforeAll(async () => {
  await cluster.form(1);
  await untilHighestLevel(cluster);
  await cluster.write(1, 'key', 'value');
});

beforeEach(async () => {
  folder = join(cluster.scratch('place'), 'backups/');
  bucket.objects.clear();
  bucket.fault = null;
  for (const name of await names()) await cluster.client().cluster.retireBackupPlace(name);
});

afterAll(() => bucket.close());

test('a job that goes on does not hide one that has died, until its place is retired', async () => {
  expect(await run('backup', PLACE, '--unencrypted', '--every', '1s')).toEqual(
    ended(0, `for the place ${BUCKET_NAME}`),
  );
  await run('backup', folder, '--every', '1d', '--place', 'the "near" \\ one');
  await waitUntil(async () => (await places()).some(({ overdue }) => overdue), 'an overdue place');
  expect((await run('check', 'health')).output.match(/backups: .*/g)).toEqual([
    expect.stringContaining(`the last backup in ${BUCKET_NAME} is `),
  ]);
  expect(await run('status')).toEqual(
    ended(0, /last backup: .*\n {2}in s3:.*\(overdue\).*\n {2}in the "near"/),
  );
  expect((await cluster.client().cluster.metrics()).match(/^metad_backup.*overdue.*/gm)).toEqual([
    'metad_backup_overdue 0',
    `metad_backup_place_overdue{place="${BUCKET_NAME}"} 1`,
    'metad_backup_place_overdue{place="the \\"near\\" \\\\ one"} 0',
  ]);

  expect(await run('backup-place', 'retire', PLACE)).toEqual(ended(3, 'no backup place is named'));
  expect(await run('backup-place', 'retire', BUCKET_NAME)).toEqual(ended(0, 'existing backups are kept'));
  expect((await run('backup-place', 'list', '-o', 'value')).output).toBe('the "near" \\ one\n');
  expect((await run('check', 'health')).output).not.toContain('backups');
  expect(await cluster.client().cluster.metrics()).not.toContain(BUCKET_NAME);
  expect(bucket.objects.size).toBe(1);
});

test('one backup by hand raises no alert of its own, and a second one makes the place daily', async () => {
  await run('backup', PLACE, '--unencrypted', '--every', '1s');
  await run('backup', folder);
  await waitUntil(async () => (await records()).last_backup?.overdue, 'two periods');
  expect(await places()).toMatchObject([{ watched: false, overdue: false }, { overdue: true }]);
  await cluster.write(1, 'key', 'changed');
  await run('backup', folder);
  expect((await places())[0]).toMatchObject({ watched: true, every_seconds: 86_400 });
});

test('a share is one place under any path, and the folder below its mount point is another', async () => {
  const [share, elsewhere] = [`${folder}@${hostname()}`, join(cluster.scratch('mounted'), 'share')];
  expect(await run('backup', folder, '--every', '1d')).not.toEqual(ended(0, 'warning'));
  const [before] = await places();
  renameSync(folder, elsewhere);
  expect(await run('backup', folder, '--every', '1d')).toEqual(
    ended(
      0,
      `the last recorded backup is missing from this folder or bucket: ${before?.location}; if this folder is on a network share`,
    ),
  );
  expect(await places()).toMatchObject([{ name: share, time: before?.time }, { name: `${share}#2` }]);
  expect(await run('backup', elsewhere)).toEqual(ended(0, `for the place ${share}\n`));
  expect(await run('backup', folder)).not.toEqual(ended(0, 'warning'));
  expect(await names()).toEqual([share, `${share}#2`]);
});

test('any folder gets a valid name, and never the content of a linked file', async () => {
  const odd = join(folder, `line\nbreak${'x'.repeat(200)}/`);
  mkdirSync(odd, { recursive: true });
  writeFileSync(join(folder, 'secret'), 'a-token');
  symlinkSync(join(folder, 'secret'), join(odd, '.metad-place'));
  for (const _ of [1, 2]) await run('backup', odd);
  expect(await names()).toEqual([expect.stringMatching(/line\\nbreakx+~\w{12}$/)]);
  expect(readFileSync(join(folder, 'secret'), 'utf8')).toBe('a-token');
  for (const name of ['', ' a', 'a\u001b[2J', 'x'.repeat(201)]) {
    expect(await run('backup', folder, '--place', name)).toEqual(ended(2, 'printable characters'));
    await expect(cluster.client().cluster.retireBackupPlace(name)).rejects.toMatchObject({ status: 400 });
  }
});

test('beyond the limit of places, a backup is still the last one, with a warning', async () => {
  await run('backup', PLACE, '--unencrypted', '--every', '1d');
  const { last_backup: last } = await records();
  const { time: _, age_ms: __, overdue: ___, ...record } = last ?? expect.unreachable();
  for (let i = 1; i < MAX_BACKUP_PLACES; i += 1) {
    const place = { name: `job ${i}`, scheduled: true, checked: true };
    await cluster.client().cluster.recordBackup({ ...record, place });
  }
  expect(await run('backup', folder)).toEqual(
    ended(0, /limit of 32 backup places.*\nrecorded it in the cluster\n/),
  );
  expect((await records()).last_backup?.location).toContain(folder);
  expect(await names()).toHaveLength(MAX_BACKUP_PLACES);
});

test('an endpoint that ends in the bucket records nothing, also with a key that may not list', async () => {
  await plantOld();
  const before = (await records()).last_backup?.time;
  for (const mayList of [true, false]) {
    bucket.fault = ({ method }, response) =>
      !mayList && method === 'GET' && refuse(response, 403, 'AccessDenied');
    expect(
      await runWith(
        { AWS_ENDPOINT_URL: `${ENDPOINT}/bucket` },
        'backup',
        PLACE,
        '--unencrypted',
        '--keep',
        '1',
      ),
    ).toEqual(ended(1, /restore would not find the backup .*without the bucket/));
  }
  expect([(await records()).last_backup?.time, await places()]).toEqual([before, []]);
  expect([...bucket.objects.keys()][0]).toContain('20200101');
});

test('a key that may only store gets its backups recorded as unchecked', async () => {
  bucket.fault = ({ method }, response) => method !== 'PUT' && refuse(response, 403, 'AccessDenied');
  expect(await run('backup', PLACE, '--unencrypted', '--every', '1d', '--keep', '1')).toEqual(
    ended(
      0,
      /could not list the bucket to check that a restore would find it.*recorded it.*older ones remain/s,
    ),
  );
  expect(await run('backup-place', 'list')).toEqual(ended(0, /1d +\d+s ago.*, unchecked/));
});

test('a listing that is refused for another reason than a missing right records nothing', async () => {
  bucket.fault = ({ method }, response) => method === 'GET' && refuse(response, 403, 'SignatureDoesNotMatch');
  expect(await run('backup', PLACE, '--unencrypted')).toEqual(
    ended(1, /restore would not find.*SignatureDoesNotMatch/),
  );
  expect(await places()).toEqual([]);
});

test('an upload is judged by its status and body, and versions that stay are not called removed', async () => {
  await plantOld();
  bucket.fault = ({ method }, response) => {
    response.setHeader('content-type', 'text/html; charset=UTF-8');
    if (method === 'DELETE') response.setHeader('x-amz-delete-marker', 'true');
    return false;
  };
  const ran = await run('backup', PLACE, '--unencrypted', '--keep', '1');
  expect(ran).toEqual(
    ended(0, /recorded it.*marked 1 older backup as deleted; the bucket keeps all versions/s),
  );
  expect(ran.output).not.toContain('removed');
});

test('server-side encryption is asked for in signed headers, and a server that ignores it is named', async () => {
  const SSE = 'x-amz-server-side-encryption';
  const uploads: unknown[] = [];
  bucket.fault = ({ method, headers }, response) => {
    if (method !== 'PUT') return false;
    uploads.push([headers[SSE], headers[`${SSE}-aws-kms-key-id`], headers.authorization?.includes(SSE)]);
    if (headers[SSE] === 'aws:kms') response.setHeader(SSE, 'aws:kms');
    return false;
  };
  const warned = [];
  for (const env of [{}, { AWS_S3_SSE: 'AES256' }, { AWS_S3_SSE_KMS_KEY_ID: 'alias/metad' }])
    warned.push(
      (await runWith(env, 'backup', PLACE, '--unencrypted')).output.includes('not confirmed the server-side'),
    );
  expect(warned).toEqual([false, true, false]);
  expect(uploads).toEqual([
    [undefined, undefined, false],
    ['AES256', undefined, true],
    ['aws:kms', 'alias/metad', true],
  ]);
  for (const env of [{ AWS_S3_SSE: 'yes' }, { AWS_S3_SSE: 'AES256', AWS_S3_SSE_KMS_KEY_ID: 'key' }])
    expect(await runWith(env, 'backup', PLACE, '--unencrypted')).toEqual(ended(2, 'AWS_S3_SSE'));
});

test('only the bucket is reached through a proxy, whose password is never shown', async () => {
  const seen = new Set<string>();
  const proxy = createServer((request, response) => {
    const { method, headers, url = '' } = request;
    seen.add(`${method} ${new URL(url).origin} ${headers['proxy-authorization']}`);
    request.pipe(
      forward(url, { method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      ),
    );
  }).on('connect', (_, socket) => socket.end('HTTP/1.1 407 Who is it\r\n\r\n'));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  const host = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const env = {
    http_proxy: `me:hush@${host}`,
    https_proxy: `http://me:hush@${host}`,
    no_proxy: 'example.com',
  };
  expect(await runWith(env, 'backup', PLACE, '--unencrypted')).toEqual(ended(0, 'recorded it'));
  expect([...seen]).toEqual(['PUT', 'GET'].map((method) => `${method} ${ENDPOINT} Basic ${btoa('me:hush')}`));

  const refused = await runWith(
    { ...env, AWS_ENDPOINT_URL: ENDPOINT.replace('http', 'https') },
    'backups',
    PLACE,
  );
  expect(refused).toEqual(
    ended(1, `through the proxy http://${host} set in https_proxy: the proxy returned 407`),
  );
  expect(refused.output).not.toContain('hush');
});

test('jobs that start together all end well, and none stores a local backup', async () => {
  const runs = await Promise.all([1, 2, 3].map(() => run('backup', folder, '--keep', '1')));
  expect(runs).toEqual(runs.map(() => ({ code: 0, output: expect.not.stringContaining('local backup') })));
  expect(await run('verify', folder)).toMatchObject({ code: 0 });
});

test('backup and verify print one document for scripts', async () => {
  const stored = documentOf(await run('backup', folder, '--every', '366d', '-o', 'json'));
  const { location, checksum, content } = stored;
  expect(stored).toMatchObject({ skipped: false, checked: true, recorded: true, place: (await names())[0] });
  expect((await records()).last_backup).toMatchObject({ location, checksum, bytes: stored.bytes });
  expect(documentOf(await run('backup', folder, '--every', '366d', '-o', 'json'))).toMatchObject({
    location,
    skipped: true,
    recorded: false,
  });
  const file = join(folder, 'file');
  const written = documentOf(await run('backup', file, '-o', 'json'));
  expect(written).toMatchObject({ location: file, encrypted: false, local: false, leaves: 1, content });
  expect(documentOf(await run('verify', file, '-o', 'json'))).toMatchObject([
    { location: file, type: 'backup', checksum: written.checksum, members: [{ id: 1, voter: true }] },
  ]);
  expect((await run('verify', folder, '-o', 'value')).output).toBe(`${location}\n`);
  const data = cluster.scratch('data');
  await run('restore', file, '--data_dir', data);
  expect(documentOf(await run('verify', data, '-o', 'json'))).toMatchObject([
    { type: 'data_directory', node: 1, content },
  ]);
  expect(readdirSync(folder)).toHaveLength(3);
});

import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { SmallDisk, whyNoSmallDisk } from '../../faults/causes/small-disk.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctlOk, metadctlWith, type Ran } from '../../harness/metadctl.ts';
import { refuse, serveBucket } from '../../harness/s3.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const ADMIN = '0f8fad5bd9cb469fa16570867728950e';
/** Incompressible, and longer than several chunks of age. */
const VALUE = randomBytes(150_000).toString('base64');
const PREFIX = "site a+b/r&d's/";
const PLACE = `s3://bucket/${PREFIX}`;

const cluster = useCluster();
const bucket = await serveBucket();
const keys = cluster.scratch('keys');
const [ANN, BOB, EVE] = [join(keys, 'ann'), join(keys, 'bob'), join(keys, 'eve')] as const;
let [id, folder, temporary, encrypted] = ['', '', '', ''];

const manage = () => cluster.client([1], { token: ADMIN });
const recipientOf = (file: string): string => execFileSync('age-keygen', ['-y', file]).toString().trim();
const lastBackup = async () => (await manage().cluster.lastBackup()).last_backup;

/** With the credential of a timer. */
function environment(more: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const endpoint = { METADCTL_ENDPOINTS: cluster.endpoints(1)[1], METADCTL_TOKEN_FILE: join(keys, 'backup') };
  return { ...bucket.env, ...endpoint, TMPDIR: temporary, ...more };
}

const run = (...args: string[]): Promise<Ran> => metadctlWith(environment(), ...args);
/** Without the file that names the place. */
const filesIn = (place: string): string[] =>
  readdirSync(place)
    .filter((name) => name !== '.metad-place')
    .sort();
const ok = (text: string) => ({ code: 0, output: expect.stringContaining(text) });
const failed = (text: string, code = 1) => ({ code, output: expect.stringContaining(text) });
const nameAt = (stamp: string, of = id): string => `metad-${of}-${stamp}T000000Z-v1-00000000.backup.gz.age`;
const asAdmin = (...args: string[]) =>
  metadctlOk(...args, ...cluster.endpoints(1), '--token_file', join(keys, 'admin'));

afterAll(() => bucket.close());

describe('off-site backups', skipFor(spawnSync('age', ['--version']).error ? 'age is missing' : null), () => {
  beforeAll(async () => {
    for (const file of [ANN, BOB, EVE]) execFileSync('age-keygen', ['-o', file], { stdio: 'ignore' });
    encrypted = `--recipient=${recipientOf(ANN)}`;
    await cluster.form(3, '--manage_token', ADMIN, '--cluster_token', ADMIN, '--propose_timeout', '3s');
    cluster.useToken(ADMIN);
    await waitUntil(async () => (await manage().cluster.status()).feature_level >= 6, 'feature level 6');
    await manage().data.merge('/', { secret: VALUE });
    const { token } = json(
      await cluster.manage(1, 'PUT', '/v1/credentials/timer', { scopes: { backup: true } }),
    ) as { token: string };
    for (const [name, text] of Object.entries({ backup: token, admin: ADMIN }))
      writeFileSync(join(keys, name), text, { mode: 0o600 });
    id = (await manage().cluster.status()).cluster ?? '';
    await cluster.converged();
  });

  beforeEach(() => {
    [folder, temporary] = [cluster.scratch('place'), cluster.scratch('tmp')];
    bucket.objects.clear();
    bucket.methods.length = 0;
    bucket.fault = null;
  });

  afterEach(() => expect(readdirSync(temporary)).toEqual([]));

  test('nothing warns before the first backup, and a file is not recorded', async () => {
    const file = join(folder, 'one.age');
    expect(await run('backup', file, encrypted)).toEqual(ok('verified, encrypted'));
    expect(readdirSync(folder)).toEqual(['one.age']);
    expect(await run('verify', file)).toEqual(failed('is encrypted; pass its private key'));
    expect(await run('verify', file, '--identity', ANN)).toEqual(ok('is intact'));
    expect(await lastBackup()).toBeNull();
    expect(await asAdmin('check', 'health')).not.toContain('backups');
  });

  test('a backup in a bucket is recorded without a version, opens with age and gzip, and restores', async () => {
    await run('backup', cluster.scratch('earlier'), '--place', 'earlier');
    const version = await cluster.version(1);
    const { output } = await run('backup', PLACE, encrypted, '--recipient', recipientOf(BOB));
    const [[key = '', object = Buffer.alloc(0)] = []] = bucket.objects;
    const [, checksum] = /checksum +(\w+)/.exec(output) ?? [];
    const location = `s3://bucket/${key}`;
    expect(await lastBackup()).toMatchObject({
      cluster: id,
      location,
      version,
      checksum,
      bytes: object.length,
      encrypted: true,
      overdue: false,
    });
    expect(await cluster.version(1)).toBe(version);
    expect(await asAdmin('status')).toMatch(
      new RegExp(`last backup: \\d+s ago, version ${version}, encrypted`),
    );

    const plain = execFileSync('sh', ['-c', `age -d -i ${BOB} | gzip -d`], { input: object });
    writeFileSync(join(folder, 'plain'), plain);
    expect(await run('verify', join(folder, 'plain'), location, '--identity', ANN)).toEqual(
      ok('all 2 backups have the same data'),
    );

    const { dataDir, addr } = await cluster.add(9);
    expect(
      await run(
        'restore',
        PLACE,
        '--identity',
        EVE,
        '--identity',
        BOB,
        '--data_dir',
        dataDir,
        '--id',
        '9',
        '--advertise_cluster',
        addr,
      ),
    ).toEqual(ok(`restored ${location} (version ${version}) to ${dataDir}\n  checksum ${checksum}\n`));
    await cluster.start(9);
    expect(await cluster.read(9, 'secret')).toBe(VALUE);
    const restored = cluster.endpoints(9);
    await metadctlOk('confirm-restore', '--yes', ...restored);
    expect(await metadctlOk('check', 'health', ...restored)).toMatch(
      /WARNING +backups: this cluster was restored/,
    );
    expect(await cluster.client([9]).cluster.metrics()).toContain('metad_backup_overdue 1');
    await metadctlOk('backup', folder, ...restored);
    expect(await metadctlOk('check', 'health', ...restored)).toContain(
      'has not yet been backed up in earlier',
    );
    await metadctlOk('backup', cluster.scratch('later'), '--place', 'earlier', ...restored);
    expect(await metadctlOk('check', 'health', ...restored)).not.toContain('backups');
    await cluster.kill9(9);
  });

  test('a pipe gets only ciphertext', () => {
    const env = { ...process.env, METADCTL_CONFIG: '/dev/null', ...environment() };
    const piped = execFileSync(process.execPath, [METADCTL, 'backup', '-', encrypted], {
      env,
      stdio: 'pipe',
    });
    expect(
      gunzipSync(execFileSync('age', ['-d', '-i', ANN], { input: piped })).toString('latin1', 0, 6),
    ).toBe('SQLite');
  });

  test('pruning removes only old backups of this cluster, and only after a success', async () => {
    const others = [
      nameAt('20200101', 'other'),
      nameAt('29990101'),
      'notes.txt',
      `metad-${id}-x/${nameAt('20200101')}`,
    ];
    const own = ['20200101', '20200102', '20200103', '20200104'].map((day) => nameAt(day));
    for (const name of [...others, ...own]) bucket.objects.set(PREFIX + name, Buffer.from('x'));
    const before = await lastBackup();
    bucket.fault = ({ method }, response) => method === 'PUT' && refuse(response, 403, 'AccessDenied');
    expect(await run('backup', PLACE, encrypted, '--keep', '1')).toEqual(failed('returned 403 AccessDenied'));
    expect([bucket.objects.size, (await lastBackup())?.time]).toEqual([8, before?.time]);

    bucket.fault = ({ method }, response) => method === 'DELETE' && refuse(response, 403, 'AccessDenied');
    expect(await run('backup', PLACE, encrypted, '--keep', '1')).toEqual(
      ok('is stored, but older ones remain: cannot remove'),
    );
    bucket.fault = null;
    expect(await run('backup', PLACE, encrypted, '--keep', '1', '--local')).not.toEqual(ok('removed'));
    expect(await run('backup', PLACE, encrypted, '--keep', '3')).toEqual(ok('removed 3 older backups'));
    const old = [...bucket.objects]
      .filter(([, { length }]) => length === 1)
      .map(([key]) => key.slice(PREFIX.length));
    expect(old).toEqual([...others, own[3]]);
  });

  test('of a folder the newest is chosen, but none from the future, and no cluster by guessing', async () => {
    const place = join(folder, 'new/');
    expect(await run('backup', place)).toEqual(ok('verified, not encrypted'));
    const [name = ''] = filesIn(place);
    expect([statSync(place).mode & 0o777, statSync(place + name).mode & 0o777]).toEqual([0o700, 0o600]);
    for (const other of [nameAt('20200101'), nameAt('29990101')]) writeFileSync(place + other, 'planted');
    const { output } = await run('verify', place);
    expect(output).toContain(`${nameAt('29990101')} is dated in the future`);
    expect(output).toContain(`${name} is intact`);

    writeFileSync(place + nameAt('20200101', 'other'), 'planted');
    expect(await run('restore', place, '--data_dir', join(folder, 'data'))).toEqual(
      failed(`choose one with --cluster: ${id} (last`),
    );
    expect(await run('verify', place, '--cluster', id.slice(0, 8))).toEqual(ok(`${name} is intact`));
    const listed = JSON.parse((await run('backups', place, '--cluster', id, '-o', 'json')).output);
    expect(listed).toMatchObject([
      { newest: false },
      { name, newest: true, encrypted: false },
      { future: true },
    ]);
    writeFileSync(join(place, 'log.db'), '');
    expect(await run('verify', place)).toEqual(failed('has no state'));
  });

  test('voters that start together each succeed, keep the retention, and then skip', async () => {
    for (const day of ['20100101', '20200101']) writeFileSync(join(folder, nameAt(day)), 'old');
    const args = ['backup', folder, encrypted, '--every', '366d', '--keep', '2'];
    const runs = [1, 2, 3].map((node) => metadctlWith(environment(), ...args, ...cluster.endpoints(node)));
    for (const ran of await Promise.all(runs)) expect(ran).toMatchObject({ code: 0 });
    const names = filesIn(folder);
    expect(names[0]).toBe(nameAt('20200101'));
    for (const name of names.slice(1))
      expect(await run('verify', join(folder, name), '--identity', ANN)).toEqual(ok('is intact'));
    expect(await run(...args)).toEqual(ok('skipped: this period already has the backup'));
    expect(filesIn(folder)).toEqual(names);
  });

  test('with --identity, a plain backup is not chosen, and a folder without backups is named as one', async () => {
    const verify = (source: string) => run('verify', source, '--identity', ANN);
    expect(await verify(folder)).toEqual(failed('has no backups'));
    const planted = join(folder, nameAt('20200101'));
    await run('backup', planted);
    expect(await verify(folder)).toEqual(failed('is not encrypted, although --identity is given'));
    expect(await verify(planted)).toEqual(ok('is intact'));
    writeFileSync(planted, 'age-encr');
    expect(await verify(folder)).toEqual(failed('is truncated'));
  });

  test('whatever the clocks of the machines show, the record, the place and the choice tell the truth', async () => {
    const DAY = 86_400_000;
    const step = fc.record({
      days: fc.constantFrom(-4000, -2, 0, 2, 4000),
      keep: fc.integer({ min: 1, max: 3 }),
      every: fc.constantFrom([], [], ['--every', '366d']),
      undoes: fc.boolean(),
    });
    let stored: string[] = [];
    for (const { days, keep, every, undoes } of await fc.sample(step, { numRuns: 12 })) {
      const before = await lastBackup();
      await manage().data.merge('/', { step: randomBytes(8).toString('hex') });
      if (undoes) await asAdmin('undo', String(await cluster.version(1)), '--yes');
      expect((await lastBackup())?.location).toBe(before?.location);
      const version = await cluster.version(1);
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + days * DAY, shouldAdvanceTime: true });
      const { output } = await run('backup', folder, '--keep', String(keep), ...every).finally(() =>
        vi.useRealTimers(),
      );
      expect(output.includes("this machine's clock is")).toBe(days !== 0);
      expect(output.includes('skipped')).toBe(every.length > 0 && stored.length > 0);
      if (output.includes('skipped')) continue;
      const last = await lastBackup();
      expect(last).toMatchObject({ version, overdue: false });
      stored = [...stored, last?.location ?? ''].slice(-keep);
      expect((await run('backups', folder, '-o', 'value')).output).toBe(`${stored.join('\n')}\n`);
      expect(await run('verify', folder)).toEqual(ok(`${last?.location} is intact`));
    }
  });

  test('a backup by hand keeps the period of the timers', async () => {
    await run('backup', folder, '--every', '7d');
    await run('backup', `${PLACE}by-hand`, encrypted);
    expect(await lastBackup()).toMatchObject({
      location: expect.stringContaining(PLACE),
      every_seconds: 7 * 86_400,
    });
  });

  test('a wrong key, and a changed or cut object, are refused and leave nothing', async () => {
    await run('backup', PLACE, encrypted);
    const [[key = '', whole = Buffer.alloc(0)] = []] = bucket.objects;
    const restore = (identity: string) =>
      run('restore', PLACE, '--identity', identity, '--data_dir', join(folder, 'data'));
    expect(await restore(EVE)).toEqual(failed(`is not encrypted for a key in ${EVE}`));
    const flipped = (at: number) => Buffer.from(whole.map((byte, i) => (i === at ? byte ^ 1 : byte)));
    const endless = Buffer.concat([whole.subarray(0, 30), Buffer.alloc(4 * 1024 * 1024, 'a')]);
    const cuts = [
      40,
      170,
      whole.indexOf('\n', whole.indexOf('\n--- ') + 1) + 17 + 65_552,
      whole.length - 1,
    ].map((at) => whole.subarray(0, at));
    for (const object of [
      ...cuts,
      ...[150, 70_000, whole.length - 1].map(flipped),
      Buffer.concat([whole, whole]),
      endless,
    ]) {
      bucket.objects.set(key, object);
      expect(await restore(ANN)).toEqual(failed(`${key} is damaged or truncated`));
    }
    bucket.fault = ({ url }, response) => {
      if (!url?.endsWith('.age')) return false;
      response
        .writeHead(200, { 'content-length': whole.length })
        .write(whole.subarray(0, 100_000), () => response.destroy());
      return true;
    };
    expect(await restore(ANN)).toEqual(failed('the connection broke'));
    expect(readdirSync(folder)).toEqual([]);
  });

  test('a broken upload is repeated, and a server that is no S3 confirms nothing', async () => {
    bucket.fault = (request) => bucket.methods.length === 1 && Boolean(request.socket.destroy());
    expect(await run('backup', PLACE, encrypted)).toEqual(ok('recorded it'));
    expect([bucket.methods, bucket.objects.size]).toEqual([['PUT', 'PUT', 'GET'], 1]);
    bucket.fault = (_, response) => Boolean(response.end('<html>Sign in</html>'));
    expect(await run('backup', PLACE, encrypted)).toEqual(failed('did not confirm the upload'));
    expect(await run('backups', PLACE)).toEqual(failed('the response is not a bucket listing'));
  });

  test('an https endpoint needs a known authority', async () => {
    await metadctlOk('cert', 'ca', '--dir', folder);
    await metadctlOk('cert', 'node', '--dir', folder, '--id', '1', '--address', '127.0.0.1');
    const [cert, key] = ['crt', 'key'].map((kind) => readFileSync(join(folder, `node-1.${kind}`)));
    const port = Number(new URL(bucket.env.AWS_ENDPOINT_URL ?? '').port);
    const front = createServer({ cert, key }, (socket) =>
      pipeline(socket, connect(port, '127.0.0.1'), socket, () => socket.destroy()),
    );
    await once(front.listen(0, '127.0.0.1'), 'listening');
    const backUp = (AWS_CA_BUNDLE: string) =>
      metadctlWith(
        environment({
          AWS_ENDPOINT_URL: `https://127.0.0.1:${(front.address() as AddressInfo).port}`,
          AWS_CA_BUNDLE,
        }),
        'backup',
        PLACE,
        encrypted,
      );
    try {
      expect([await backUp(''), bucket.methods]).toEqual([failed('set AWS_CA_BUNDLE'), []]);
      expect([await backUp(join(folder, 'ca.crt')), bucket.objects.size]).toEqual([ok('recorded it'), 1]);
    } finally {
      front.close();
    }
  });

  test('invalid arguments are refused before any request, and no private key is repeated', async () => {
    const [secret = ''] = /AGE-SECRET-KEY-\w+/.exec(readFileSync(ANN, 'utf8')) ?? [];
    writeFileSync(join(folder, 'cut'), `# a comment\r\n${secret.slice(0, -1)}\r\n`);
    for (const [expected, ...args] of [
      [failed('pass --recipient with a public key from age-keygen, or --unencrypted', 2), 'backup', PLACE],
      [failed('cannot be used with', 2), 'backup', PLACE, encrypted, '--unencrypted'],
      [failed('expected a public key', 2), 'backup', PLACE, '--recipient', ''],
      [failed('expected a public key', 2), 'backup', PLACE, encrypted.slice(0, -1)],
      [failed('this is a private key', 2), 'backup', PLACE, '--recipient', secret],
      [failed('need a folder', 2), 'backup', join(folder, 'file'), '--keep', '1'],
      [failed('not a secret', 2), 'backup', PLACE, '--place', secret],
      [failed('end it in /', 2), 'backup', 's3://bucket/metad.backup'],
      [failed('expected a number', 2), 'backup', PLACE, '--keep', '0'],
      [failed('other URLs are not supported', 2), 'backup', 'gs://bucket/a/'],
      [failed('expected a path or s3://', 2), 'backup', 's3:/bucket/a/'],
      [failed('a prefix must have', 2), 'backup', 's3://bucket/a/../b'],
      [failed('cannot read [redacted]'), 'verify', PLACE, '--identity', secret],
      [failed('cut:2: this private key is incomplete'), 'verify', PLACE, '--identity', join(folder, 'cut')],
    ] as const) {
      const ran = await run(...args);
      expect(ran).toEqual(expected);
      expect(ran.output).not.toContain(secret.slice(20, 40));
    }
    const withoutKeys = await metadctlWith(
      environment({ AWS_ACCESS_KEY_ID: '' }),
      'backup',
      PLACE,
      encrypted,
    );
    expect([withoutKeys, bucket.methods]).toEqual([failed('a bucket needs AWS_ACCESS_KEY_ID', 2), []]);
  });

  test('a signal during the upload leaves no plaintext, and the next run removes the rest', async () => {
    await run('backup', folder, '--every', '366d');
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      bucket.methods.length = 0;
      bucket.fault = () => true;
      const running = new ScriptProcess(METADCTL, ['backup', PLACE, encrypted], environment());
      await waitUntil(() => bucket.methods.includes('PUT'), 'the upload');
      await running.end(signal);
      const heads = readdirSync(temporary).map((name) =>
        readFileSync(join(temporary, name, 'backup'), 'latin1').slice(0, 14),
      );
      expect(heads).toEqual(signal === 'SIGKILL' ? ['age-encryption'] : []);
    }
    // After a reboot, the id of the killed process is that of another.
    const [left = ''] = readdirSync(temporary);
    renameSync(join(temporary, left), join(temporary, left.replace(/\d+(?=-\d+-\w+$)/, String(process.pid))));
    expect(await run('backup', folder, '--every', '366d')).toEqual(ok('skipped'));
  });

  test('a full disk is named, and keeps no part', skipFor(whyNoSmallDisk(join(keys, 'probe'))), async () => {
    const disk = new SmallDisk(folder, '64k');
    try {
      for (const target of [folder, join(folder, 'file')])
        expect(await run('backup', target, encrypted)).toEqual(failed('no space left on device'));
      expect(await metadctlWith(environment({ TMPDIR: folder }), 'backup', PLACE, encrypted)).toEqual(
        failed('no space left on device'),
      );
      expect([readdirSync(folder), bucket.methods]).toEqual([[], []]);
    } finally {
      disk.unmount();
    }
  });

  test('stopped backups give a warning and a metric, and the record of another cluster is refused', async () => {
    await run('backup', folder, '--every', '1s');
    const last = await waitUntil(async () => {
      const found = await lastBackup();
      return found?.overdue ? found : null;
    }, 'an overdue backup');
    expect(await asAdmin('check', 'health')).toMatch(
      /WARNING +backups: the last backup in \S+ is \d+s old, but one is expected every 1s/,
    );
    const metrics = await manage().cluster.metrics();
    expect(metrics).toContain('metad_backup_overdue 1');
    expect(metrics).toContain(`metad_backup_timestamp_seconds ${Date.parse(last.time) / 1000}`);
    const { time: _, age_ms: __, overdue: ___, ...record } = last;
    await expect(manage().cluster.recordBackup({ ...record, cluster: 'other' })).rejects.toThrow(
      'taken from another cluster',
    );
  });

  test('without a quorum a folder and a bucket get a local backup, which is unrecorded and prunes nothing', async () => {
    const local = expect.stringMatching(/-local\.backup\.gz\.age$/);
    const marker = expect.stringMatching(/-local\.backup\.gz\.age\.unconfirmed$/);
    const before = await lastBackup();
    writeFileSync(join(folder, nameAt('20200101')), 'old');
    await cluster.kill9(2, 3);
    await waitUntil(async () => (await manage().cluster.status()).current_leader === null, 'no leader');
    expect(await run('backup', folder, encrypted, '--keep', '1', '--every', '1d')).toEqual(
      ok('is not recorded in the cluster, and no older backups are removed'),
    );
    expect(filesIn(folder)).toEqual([nameAt('20200101'), local, marker]);
    expect(await run('verify', folder, '--identity', ANN)).toEqual(ok('-local.backup.gz.age is intact'));

    bucket.objects.set(PREFIX + nameAt('20200101'), Buffer.from('old'));
    const endpoints = `${cluster.endpoints(2)[1]},${cluster.endpoints(3)[1]},${cluster.endpoints(1)[1]}`;
    expect(await run('backup', PLACE, encrypted, '--keep', '1', '--endpoints', endpoints)).toEqual(
      ok('is not recorded in the cluster, and no older backups are removed'),
    );
    expect([...bucket.objects.keys()]).toEqual([PREFIX + nameAt('20200101'), marker, local]);
    expect(await run('verify', PLACE, '--identity', ANN)).toEqual(ok('-local.backup.gz.age is intact'));
    expect((await lastBackup())?.time).toBe(before?.time);
  });
});

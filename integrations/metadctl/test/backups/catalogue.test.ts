import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readS3Settings } from '../../src/backup-targets/s3-settings.ts';
import {
  backupNameOf,
  findExpired,
  findSamePeriod,
  isFuture,
  listBackups,
  newestOf,
  parseBackupName,
  type StoredBackup,
} from '../../src/backups/catalogue.ts';

const HOUR = 3_600_000;
const NOW = Date.parse('2027-01-31T12:30:00Z');

function backup(
  hours: number,
  { version = 1, isLocal = false, cluster = 'a', isEncrypted = true, checksum = '0'.repeat(8) } = {},
): StoredBackup {
  const name = backupNameOf(
    { cluster, version, checksum },
    { time: NOW + hours * HOUR, isLocal, isEncrypted },
  );
  const read = parseBackupName({ name, bytes: 1 });
  if (read === null) throw new Error(`${name} is not read back`);
  return read;
}

const listed = (files: readonly StoredBackup[], cluster: string) =>
  listBackups({ list: async () => [...files] }, cluster);

test('a name has the cluster, the time and the version, and no other file counts', () => {
  const { name, ...parts } = backup(0, { version: 2 ** 40, cluster: 'a-b' });
  expect(name).toBe('metad-a-b-20270131T123000Z-v1099511627776-00000000.backup.gz.age');
  expect(parts).toEqual({
    bytes: 1,
    cluster: 'a-b',
    time: NOW,
    version: 2 ** 40,
    isLocal: false,
    isEncrypted: true,
  });
  for (const other of [
    `${name}.part`,
    `${name}\n`,
    `old-${name}`,
    name.replace('0131', '1331'),
    'metad.backup',
  ])
    expect(parseBackupName({ name: other, bytes: 1 }), other).toBeNull();
});

test('a local backup is the newest only with a higher version', () => {
  const [complete, stale, ahead] = [
    backup(-3, { version: 5 }),
    backup(-1, { version: 5, isLocal: true }),
    backup(-2, { version: 6, isLocal: true }),
  ];
  expect(newestOf([complete, stale, backup(1, { version: 9 })], NOW)).toBe(complete);
  expect(newestOf([complete, ahead, stale], NOW)).toBe(ahead);
  expect(newestOf([ahead, stale], NOW)).toBe(ahead);
  expect(newestOf([backup(1)], NOW)).toBeUndefined();
});

test('only an equally good backup of the same period makes another needless', () => {
  const planned = { time: NOW, isLocal: false, isEncrypted: true };
  const isNeedless = (other: StoredBackup) => findSamePeriod([other], planned, 24 * HOUR) !== undefined;
  expect(isNeedless(backup(-12))).toBe(true);
  expect(
    [backup(-13), backup(1), backup(0, { isLocal: true }), backup(0, { isEncrypted: false })].filter(
      isNeedless,
    ),
  ).toEqual([]);
});

test('pruning keeps other clusters, the future, the newest, and as many periods as asked', async () => {
  const any = fc
    .tuple(
      fc.integer({ min: -20, max: 4 }),
      fc.record({ version: fc.nat(3), isLocal: fc.boolean(), cluster: fc.constantFrom('a', 'a-b') }),
    )
    .map(([halves, parts]) => backup(halves / 2, parts));
  const files = fc.uniqueArray(any, { selector: ({ name }) => name, size: 'medium' });
  await fc.assert(
    fc.property(
      files,
      fc.integer({ min: 1, max: 4 }),
      fc.constantFrom(undefined, 2 * HOUR),
      async (others, keep, everyMs) => {
        const stored = backup(0, { version: 3, checksum: 'f'.repeat(8) });
        const own = await listed([...others, stored], 'a');
        const expired = findExpired(own, { keep, everyMs, stored, now: NOW });
        const left = own.filter((one) => !expired.includes(one));
        const units = (list: StoredBackup[]) =>
          new Set(
            list
              .filter((one) => !one.isLocal && !isFuture(one, NOW))
              .map((one) => (everyMs ? Math.floor(one.time / everyMs) : one.name)),
          ).size;
        expect(
          expired.filter((one) => one.cluster !== 'a' || one.time > NOW || one.name === stored.name),
        ).toEqual([]);
        expect(newestOf(left, NOW)).toBe(newestOf(own, NOW));
        expect(units(left)).toBe(Math.min(keep, units(own)));
        for (const one of expired) expect(left.filter(({ time }) => time < one.time)).toEqual([]);
      },
    ),
  );
});

// These only compute addresses.
const KEYS = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret\n' };

test.for([
  ['b-1', {}, 'https://b-1.s3.us-east-1.amazonaws.com/'],
  ['b-1', { AWS_REGION: 'eusc-de-east-1' }, 'https://b-1.s3.eusc-de-east-1.amazonaws.eu/'],
  ['b-1', { AWS_REGION: 'cn-north-1' }, 'https://b-1.s3.cn-north-1.amazonaws.com.cn/'],
  ['b.1', { AWS_DEFAULT_REGION: 'eu-west-1' }, 'https://s3.eu-west-1.amazonaws.com/b.1/'],
  [
    'b-1',
    { AWS_ENDPOINT_URL: 'http://127.0.0.2', AWS_ENDPOINT_URL_S3: 'http://127.0.0.1:9/s3' },
    'http://127.0.0.1:9/s3/b-1/',
  ],
  [
    'b-1',
    { AWS_ENDPOINT_URL: 'https://localhost:9/', AWS_S3_ADDRESSING_STYLE: 'virtual' },
    'https://b-1.localhost:9/',
  ],
] as const)('the bucket %s with %o is at %s', ([bucket, env, base]) => {
  expect(readS3Settings(bucket, { ...KEYS, ...env })).toMatchObject({ base, secretAccessKey: 'secret' });
});

test.for([
  [{ AWS_SECRET_ACCESS_KEY: '', AWS_PROFILE: 'default' }, 'profiles and instance roles are not used'],
  [{ AWS_ENDPOINT_URL: '127.0.0.1:9' }, 'AWS_ENDPOINT_URL: expected'],
  [{ AWS_ENDPOINT_URL: '' }, 'AWS_ENDPOINT_URL is empty'],
  [{ AWS_REGION: 'a.example/' }, 'AWS_REGION: expected'],
  [{ AWS_SESSION_TOKEN: 'a\nb' }, 'AWS_SESSION_TOKEN: expected'],
  [{ AWS_ENDPOINT_URL: 'http://[::1]', AWS_S3_ADDRESSING_STYLE: 'virtual' }, 'needs a host name'],
] as const)('%o is refused', ([env, message]) => {
  expect(() => readS3Settings('b-1', { ...KEYS, ...env })).toThrow(message);
});

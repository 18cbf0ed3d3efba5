import { expect, test } from 'vitest';
import type { TargetFile } from '../../src/backup-targets/backup-target.ts';
import { parseBackupName } from '../../src/backups/catalogue.ts';
import { checkStored } from '../../src/backups/check-stored.ts';
import { CommandError } from '../../src/framework/command-error.ts';

const fileOf = (day: string, { cluster = 'own', end = '' } = {}): TargetFile => ({
  name: `metad-${cluster}-${day}T000000Z-v1-00000000${end}.backup.gz`,
  bytes: 10,
});
const NEW = fileOf('20200102');

/** Checks `NEW` in a target that gives these listings one after the other. */
function check(...listings: (TargetFile[] | Error)[]) {
  const target = {
    location: '/backups/',
    listingPausesMs: listings.slice(1).map(() => 0),
    missingAdvice: 'look there',
    async list() {
      const listing = listings.shift() ?? [];
      if (listing instanceof Error) throw listing;
      return listing;
    },
  };
  const options = { target, signal: new AbortController().signal };
  const now = () => Date.parse('2020-02-01');
  return checkStored(parseBackupName(NEW) ?? expect.unreachable(), now, options);
}

test('a listing that lags is read again', async () => {
  const listing = [fileOf('20200101', { cluster: 'other' }), NEW];
  expect(await check([], [], listing)).toMatchObject({ type: 'found', listing: [NEW] });
});

test('no older, local, future or foreign backup stands in for a missing one', async () => {
  const others = [
    fileOf('20200101'),
    fileOf('20200103', { end: '-local' }),
    fileOf('29990101'),
    fileOf('20200103', { cluster: 'other' }),
  ];
  await expect(check(others, others)).rejects.toThrow(
    /would not find .*is missing from the listing; look there/,
  );
});

test('a backup that a later one has pruned is no failure', async () => {
  const by = fileOf('20200103');
  expect(await check([by])).toMatchObject({ type: 'superseded', by });
});

test('so is one that a backup of the same second has pruned', async () => {
  const twin = (checksum: string) => ({ ...NEW, name: NEW.name.replace('v1-00000000', checksum) });
  expect(await check([twin('v1-ffffffff')])).toMatchObject({ type: 'superseded' });
  await expect(check([twin('v0-ffffffff')])).rejects.toThrow('is missing from the listing');
});

test('a cut backup does not count, but one with a larger size does', async () => {
  await expect(check([{ ...NEW, bytes: 4 }])).rejects.toThrow('the stored file has only 4 of 10 bytes');
  expect(await check([{ ...NEW, bytes: 42 }])).toMatchObject({ type: 'found' });
});

test('a listing that fails proves nothing', async () => {
  await expect(check(new CommandError('cannot list'))).rejects.toThrow(
    /not recorded in the cluster, and no older backups were removed: cannot list/,
  );
});

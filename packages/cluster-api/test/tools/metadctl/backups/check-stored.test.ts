import { expect, test } from 'vitest';
import type { TargetFile } from '../../../../src/tools/metadctl/backup-targets/backup-target.ts';
import { parseBackupName } from '../../../../src/tools/metadctl/backups/catalogue.ts';
import { checkStored } from '../../../../src/tools/metadctl/backups/check-stored.ts';
import { CommandError } from '../../../../src/tools/metadctl/framework/command-error.ts';

const fileOf = (day: string, { cluster = 'own', end = '' } = {}): TargetFile => ({
  name: `metad-${cluster}-${day}T000000Z-v1-00000000${end}.backup.gz`,
  bytes: 10,
});
const NEW = fileOf('20200102');

/** Checks `NEW` in a target that gives these listings one after the other. */
function check(...listings: (TargetFile[] | Error)[]) {
  const removed: string[] = [];
  const target = {
    location: '/backups/',
    listingPausesMs: listings.slice(1).map(() => 0),
    missingAdvice: 'look there',
    async list() {
      const listing = listings.shift() ?? [];
      if (listing instanceof Error) throw listing;
      return listing;
    },
    async remove(name: string) {
      removed.push(name);
      return 'removed' as const;
    },
  };
  const options = { target, signal: new AbortController().signal, warn: expect.unreachable };
  const now = () => Date.parse('2020-02-01');
  return { removed, result: checkStored(parseBackupName(NEW) ?? expect.unreachable(), now, options) };
}

test('a listing that lags is read again', async () => {
  const { result } = check([], [], [fileOf('20200101', { cluster: 'other' }), NEW]);
  expect(await result).toMatchObject({ type: 'found', listing: [NEW] });
});

test('no older, local, future or foreign backup stands in for a missing one', async () => {
  const others = [
    fileOf('20200101'),
    fileOf('20200103', { end: '-local' }),
    fileOf('29990101'),
    fileOf('20200103', { cluster: 'other' }),
  ];
  await expect(check(others, others).result).rejects.toThrow(/would not find .*lacks it; look there/);
});

test('a backup that a later one has pruned is no failure', async () => {
  expect(await check([fileOf('20200103')]).result).toMatchObject({
    type: 'superseded',
    by: fileOf('20200103'),
  });
});

test('a backup of the wrong size is removed, so that restore does not choose it', async () => {
  const { result, removed } = check([fileOf('20200101'), { ...NEW, bytes: 4 }]);
  await expect(result).rejects.toThrow('it has 4 bytes there, not 10');
  expect(removed).toEqual([NEW.name]);
});

test('a listing that fails proves nothing, and removes nothing', async () => {
  const { result, removed } = check(new CommandError('cannot list'));
  await expect(result).rejects.toThrow(/unrecorded, and prunes nothing: cannot list/);
  expect(removed).toEqual([]);
});

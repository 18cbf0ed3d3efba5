import { readdirSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Lab, NEEDS_ROOT, OPERATOR } from '../e2e/setup/lab.ts';
import { InstalledSite, SHARE } from '../e2e/setup/site.ts';
import { extract } from './release.ts';

// The `cluster` commands work with the key directory, the context, the settings and the backups that each release has
// stored. README.md describes the archives.

const [ONE, TWO] = ['10.0.0.1', '10.0.0.2'];
const CONTEXTS = 'home/.config/metadctl.yaml';

/** Installs this release on machines that have the recorded files. The nodes are stopped. */
async function openSite(release: string, archive: string, voters: readonly string[]): Promise<InstalledSite> {
  const lab = await Lab.open();
  extract(release, archive, lab.path());
  writeFileSync(lab.path(OPERATOR, CONTEXTS), lab.read(OPERATOR, CONTEXTS).replaceAll('/LAB', lab.path()));
  for (const address of voters) await lab.ok(address, 'apt-get install');
  const site = new InstalledSite(lab);
  // The recorded backup has this value.
  site.value = 'value-1';
  return site;
}

test.for(['0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0'])(
  'a cluster that %s has installed is renewed, restored from its scheduled backup, and backed up again',
  NEEDS_ROOT,
  async (release) => {
    const site = await openSite(release, 'site', [ONE]);
    await site.lab.ok(ONE, 'systemctl enable metad');
    // Release 0.6.0 did not record the SSH user, and its guide put the backup key beside `pki`.
    if (release === '0.6.0') await site.ok('mv backup.key pki');
    await site.ok(
      `metadctl cluster renew ${release === '0.6.0' ? '--ssh admin' : ''}; metadctl status --wait`,
    );
    expect(site.lab.read('commands')).toContain(`-l admin ${ONE}`);
    await site.expectWorking([ONE]);
    await site.lab.ok(ONE, 'systemctl start metad-backup');

    await site.lose(ONE);
    await site.ok(`metadctl cluster restore ${SHARE} ${ONE} --package metad.deb --yes`);
    await site.ok('metadctl confirm-restore --yes');
    await site.expectWorking([ONE]);
    expect(site.lab.read(ONE, 'etc/metad/backup.env')).toMatch(/^KEEP='?30'?$/m);
    expect(readdirSync(site.lab.path('share/metad')).join()).toContain(site.record.cluster);
  },
);

test('a restore that 0.7.0 has begun is finished', NEEDS_ROOT, async () => {
  const site = await openSite('0.7.0', 'unfinished-restore', [ONE, TWO]);
  const { cluster } = site.record;
  expect((await site.run('metadctl cluster renew')).output).toContain('a restore is not finished');
  await site.ok(`metadctl cluster restore ${SHARE} --yes`);
  expect(site.record.cluster).toBe(cluster);
  await site.expectWorking([ONE, TWO]);
});

test(
  'a restore that 0.7.0 has begun is abandoned, and the old cluster has all its writes',
  NEEDS_ROOT,
  async () => {
    const site = await openSite('0.7.0', 'unfinished-restore', [ONE, TWO]);
    expect(await site.ok('metadctl cluster restore --abandon --yes')).toContain(
      'move the old data back yourself',
    );
    for (const address of [ONE, TWO])
      await site.lab.ok(
        address,
        'cd /var/lib/metad && mv $(ls -d old-* | head -n 1)/* . && systemctl enable metad',
      );
    await site.ok('metadctl status --wait');
    site.value = 'value-2';
    await site.expectWorking([ONE, TWO]);
  },
);

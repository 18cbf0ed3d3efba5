import { join } from 'node:path';
import { expect, test } from 'vitest';
import { InProcessSite } from './site.ts';

test('metadctl turns merge on and off, shows the parts, and keeps it in an export', async () => {
  const site = await InProcessSite.open();
  const file = (word: string) =>
    `--cloud-init ${join(site.folderWith('user-data', `#cloud-config\nruncmd: [run-${word}]\n`), 'user-data')}`;
  const served = async () => String(await site.read('10.0.0.1', '/nocloud/user-data')).match(/(?<=run-)\w+/g);
  await site.must(`profile set base ${file('base')}`);
  await site.must(`profile set web --merge ${file('web')}`);
  await site.must(`host add web-1 10.0.0.1 --profile base,web --merge ${file('own')}`);
  expect(await served()).toEqual(['own', 'web', 'base']);
  expect(await site.must('host show web-1')).toMatch(
    /merge: +yes.*user-data \(profile base \+ profile web \+ its own\)/s,
  );
  expect(await site.must('profile list')).toContain('user-data (merge)');
  const folder = join(site.folderWith('unused', ''), 'export');
  await site.must(`export ${folder}`);
  expect(await site.must(`apply ${folder} --yes`)).toContain('Nothing to change');

  expect(await site.must('profile set web --no-merge --dry-run')).toContain('1 host');
  expect(await site.must('host edit web-1 --no-merge --dry-run')).toMatch(/profile web \+ its own.*1 host/s);
  await site.must('profile set web --no-merge --yes');
  expect(await served()).toEqual(['own', 'web']);
  await site.must('host edit web-1 --no-merge --yes');
  expect(await served()).toEqual(['own']);
  await site.must(`apply ${folder} --yes`);
  expect(await served()).toEqual(['own', 'web', 'base']);
});

test('--merge and --no-merge exclude each other', async () => {
  const site = await InProcessSite.open();
  await site.must('host add web-1 10.0.0.1');
  for (const line of ['profile set web', 'host add web-2 10.0.0.2', 'host edit web-1'])
    expect(await site.run(`${line} --merge --no-merge`), line).toMatchObject({ code: 2 });
});

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Site, warningsIn } from './site.ts';

const config = (text: string) => `#cloud-config\n${text}\n`;
const fileOf = (site: Site, name: string, text: string) => join(site.folderWith(name, text), name);

/** The host web-1 has the profiles base and web. */
async function siteWithProfiles(): Promise<Site> {
  const site = await Site.open();
  await site.must(
    `profile set base --cloud-init ${fileOf(site, 'vendor-data', config('timezone: UTC'))}`,
    `profile set base --cloud-init ${fileOf(site, 'meta-data', 'zone: a\n')}`,
    `profile set web --cloud-init ${fileOf(site, 'user-data', config('runcmd: [a]'))} --data ${fileOf(site, 'data.yaml', 'port: 80')}`,
    'host add web-1 10.0.0.1 --profile base,web --meta role=front',
  );
  return site;
}

async function metaDataOf(site: Site, host: string): Promise<string> {
  return await (await site.node.manage('GET', `/v1/hosts/${host}/files/meta-data`)).text();
}

test('hosts share the files and the data of profiles, and the commands say so', async () => {
  const site = await siteWithProfiles();
  expect(await site.read('10.0.0.1', '/nocloud/vendor-data')).toBe(config('timezone: UTC'));
  expect(await site.read('10.0.0.1', '/self/profile/port')).toBe('80');
  const origins = 'meta-data (profile base + its own), user-data (profile web), vendor-data (profile base)';
  const shown = await site.must('host show web-1');
  expect(shown).toContain(origins);
  expect(shown).toMatch(/\/self\/profile +\/profiles\/base,\/profiles\/web/);
  expect(await site.must('explain web-1 /nocloud/user-data')).toContain(origins);
  expect(await site.must('explain web-1')).toContain('/self/profile/port → /profiles/web/port');
  expect(await site.must('profile ls')).toMatch(/base +1 +- +meta-data vendor-data\nweb +1/);
  const dry = await site.must(
    `profile set web --cloud-init ${fileOf(site, 'a', config('runcmd: [b]'))} --dry-run`,
  );
  expect(warningsIn(dry)).toEqual([expect.stringContaining('only first boots')]);
  expect(dry).toContain('1 host');
  expect(await site.must('profile set web')).toContain('Nothing to change');

  await site.must('host add web-2 10.0.0.2', 'host add db 10.0.0.3');
  await site.must('host set --prefix web- --profile web --yes');
  expect(await site.must('host list --profile web -o value')).toBe('10.0.0.1\n10.0.0.2\n');
  expect(await site.run('profile remove web')).toMatchObject({ code: 4 });
  await site.must('host edit web-1 web-2 --profile= --yes', 'profile rm web --data');
  expect(await site.manage('/v1/data/profiles')).toBeNull();
  for (const line of ['host edit db --profile bsae', 'host list --profile bsae', 'profile show bsae'])
    expect((await site.run(line)).output).toContain('no profile is called "bsae"; the profiles are base');
});

test.for([
  ['', 'a=007 no=no', 'a: "007"\n"no": "no"\n'],
  ['# top\na: 1 # why\nb:\nc: 010', 'a=x:y d==', '# top\na: "x:y" # why\nb:\nc: 010\nd: "="\n'],
  [
    '# top\na:\n  - 1\n  - 2\n# next\nb: |\n  text\nc:\nd: 1\n',
    'a= b=2 c=3',
    '# top\n# next\nb: "2"\nc: "3"\nd: 1\n',
  ],
  ['  a: 1\n  b: 2\n', 'a= c=\u0085', '  b: 2\n  c: "\\u0085"\n'],
  ['{"a": 1, "b": 2, "c": 3}', 'a= c= d=4', '{"d": "4", "b": 2}'],
  ['a: &one 1\nb: &one 2\n<<: {c: 3}\n', 'c=', null],
] as const)('--meta changes %j with %s, and nothing else', async ([before, values, after]) => {
  const site = await Site.open();
  await site.must(`host add a 10.0.0.1 --cloud-init ${fileOf(site, 'meta-data', before)}`);
  const { code } = await site.run(`host edit a --meta ${values.replaceAll(' ', ' --meta ')}`);
  expect([code, await metaDataOf(site, 'a')]).toEqual(after === null ? [1, before] : [0, after]);
});

test('concurrent values all arrive, and the instance id and the other files stay', async () => {
  const site = await Site.open();
  await site.must(
    `host add a 10.0.0.1 --cloud-init ${fileOf(site, 'meta-data', 'instance-id: old\n')} --cloud-init ${fileOf(site, 'user-data', config('a: 1'))}`,
    'host edit a --instance-id new',
  );
  await Promise.all(['x', 'y', 'z'].map((key) => site.must(`host edit a --meta ${key}=1`)));
  expect((await metaDataOf(site, 'a')).match(/: "1"/g)).toHaveLength(3);
  expect(await site.manage('/v1/hosts/a')).toMatchObject({
    instanceId: 'new',
    files: ['meta-data', 'user-data'],
  });
});

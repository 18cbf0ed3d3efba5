import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { filesWith } from '../harness/file-search.ts';
import { InProcessSite, warningsIn } from './site.ts';

const config = (text: string) => `#cloud-config\n${text}\n`;
const fileOf = (site: InProcessSite, name: string, text: string) => join(site.folderWith(name, text), name);

/** The host web-1 has the profiles base and web. */
async function siteWithProfiles(): Promise<InProcessSite> {
  const site = await InProcessSite.open();
  await site.must(
    `profile set base --cloud-init ${fileOf(site, 'vendor-data', config('timezone: UTC'))}`,
    `profile set base --cloud-init ${fileOf(site, 'meta-data', 'zone: a\n')}`,
    `profile set web --cloud-init ${fileOf(site, 'user-data', config('runcmd: [a]'))} --data ${fileOf(site, 'data.yaml', 'port: 80')}`,
    'host add web-1 10.0.0.1 --profile base,web --meta role=front',
  );
  return site;
}

async function metaDataOf(site: InProcessSite, host: string): Promise<string> {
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
  expect(await site.must('profile list')).toMatch(/base +1 +- +meta-data vendor-data\nweb +1/);
  const dry = await site.must(
    `profile set web --cloud-init ${fileOf(site, 'a', config('runcmd: [b]'))} --dry-run`,
  );
  expect(warningsIn(dry)).toEqual([expect.stringContaining("only at a VM's first boot")]);
  expect(dry).toContain('1 host');
  expect(await site.must('profile set web')).toContain('Nothing to change');

  await site.must('host add web-2 10.0.0.2', 'host add db 10.0.0.3');
  await site.must('host edit --prefix web- --profile web --yes');
  expect(await site.must('host list --profile web -o value')).toBe('10.0.0.1\n10.0.0.2\n');
  expect(await site.run('profile remove web')).toMatchObject({ code: 4 });
  await site.must('host edit web-1 web-2 --profile= --yes', 'profile remove web --data');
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
  const site = await InProcessSite.open();
  await site.must(`host add a 10.0.0.1 --cloud-init ${fileOf(site, 'meta-data', before)}`);
  const { code } = await site.run(`host edit a --meta ${values.replaceAll(' ', ' --meta ')}`);
  expect([code, await metaDataOf(site, 'a')]).toEqual(after === null ? [1, before] : [0, after]);
});

test('a dry run and a question show the values that an order of profiles or --meta changes', async () => {
  const site = await siteWithProfiles();
  await site.must(
    `profile set base --cloud-init ${fileOf(site, 'user-data', config('a: 1'))} --data ${fileOf(site, 'data.yaml', 'port: 1\nntp: a\nkeys: [x, y]')}`,
    `profile set web --cloud-init ${fileOf(site, 'meta-data', 'zone: [1, {b: c}]\nrole: none\n')}`,
    'put /profiles/web/keys/0 z',
    'host add web-2 10.0.0.2 --profile web',
  );
  const valuesIn = async (line: string) =>
    (await site.run(`host edit ${line}`)).output.replace(/ +/g, ' ').match(/^. \/.*/gm);
  const reordered = [
    '~ /nocloud/user-data of host web-1 profile web → profile base',
    '~ /nocloud/meta-data/zone of host web-1 ["1",{"b":"c"}] → a',
    '~ /self/profile/keys/0 of host web-1 z → x',
    '~ /self/profile/port of host web-1 80 → 1',
    '+ /self/profile/keys/1 of host web-1 y',
  ].sort();
  expect((await valuesIn('web-1 --profile web,base --dry-run'))?.sort()).toEqual(reordered);
  expect(await valuesIn('web-1 web-2 --profile web,base')).toEqual(expect.arrayContaining(reordered));
  expect(await valuesIn('web-1 --meta role= --meta rack=7 --dry-run')).toEqual([
    '~ /nocloud/meta-data/role of host web-1 front → none',
    '+ /nocloud/meta-data/rack of host web-1 7',
  ]);
  expect(await valuesIn('web-1 --profile base --dry-run')).toContain(
    '+ /self/profile/keys/1 of host web-1 y',
  );
  await site.must('host edit web-1 --profile web,base');
  expect(await site.read('10.0.0.1', '/self/profile/keys/1')).toBe('y');
});

test('a dry run shows only the values that the rules let a host read', async () => {
  const site = await siteWithProfiles();
  await site.must(
    `profile set base --data ${fileOf(site, 'data.yaml', 'port: 1\nntp: a\ndb: {password: b}')}`,
    'put /profiles/web/db none',
    'host edit web-1 --forbid /profiles/*/db/password',
  );
  const valuesIn = async (flags: string) =>
    (await site.must(`host edit web-1 ${flags} --dry-run`))
      .replace(/ +/g, ' ')
      .match(/^. \/self\/.*/gm)
      ?.sort();
  expect(await valuesIn('--profile web,base')).toEqual(['~ /self/profile/port of host web-1 80 → 1']);
  const forbidding = '--profile web,base --forbid /profiles/base';
  expect(await valuesIn(forbidding)).toEqual(['- /self/profile/ntp of host web-1 a']);
  await site.must(`host edit web-1 ${forbidding}`);
  expect(await site.read('10.0.0.1', '/self/profile/port')).toBe('80');
  expect(await site.read('10.0.0.1', '/self/profile/db')).toBe('none');
});

test('concurrent values all arrive, and the instance id and the other files stay', async () => {
  const site = await InProcessSite.open();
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

async function exportOf(site: InProcessSite): Promise<{ folder: string; files: Record<string, string> }> {
  const folder = site.folderWith('README.md', '');
  await site.must(`export ${folder}`);
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map((one) => join(one.parentPath, one.name));
  const entries = files.map((file) => [file.slice(folder.length + 1), readFileSync(file, 'utf8')]);
  return { folder, files: Object.fromEntries(entries) };
}

test('an export changes nothing, mends drift, and fills another cluster', async () => {
  const [site, other] = [await siteWithProfiles(), await InProcessSite.open()];
  const file = fileOf(site, 'user-data', config('a: 1'));
  await site.must(
    `host add profiles 10.0.0.2 --cloud-init ${file}`,
    `profile set user-data --cloud-init ${file} --tenant a`,
  );
  const { folder, files } = await exportOf(site);
  expect(
    Object.keys(files)
      .filter((name) => /web/.test(name))
      .sort(),
  ).toEqual([
    'cloud-init/profiles/web/user-data',
    'cloud-init/web-1/meta-data',
    'data/profiles/web.yaml',
    'hosts/web-1.yaml',
    'profiles/web.yaml',
  ]);
  const apply = `apply ${folder} --prune /profiles --prune default --yes`;
  expect(await site.must(apply, `export ${folder} --force`, apply)).toBe('Nothing to change.\n');
  await site.must(
    'profile set extra',
    'host edit profiles --profile extra',
    `profile set base --cloud-init ${file}`,
  );
  for (const one of [site, other]) {
    await one.must(apply);
    expect((await exportOf(one)).files).toEqual(files);
  }
});

test.for([2, 1100])('one apply creates, and one removes, a profile with %i hosts', async (count) => {
  const site = await InProcessSite.open();
  const hosts = Object.fromEntries(
    Array.from({ length: count }, (_, i) => [
      `h${i}`,
      { addresses: `10.0.${i >> 8}.${i & 255}`, profiles: 'web' },
    ]),
  );
  const web = { cloudInit: { 'user-data': 'no header' }, data: { port: 80 } };
  expect((await site.run(`apply ${site.fileWith({ hosts, profiles: { wbe: web } })} --yes`)).output).toMatch(
    /fleet.json:1: no profile is called "web"; the profiles are wbe/,
  );
  const created = await site.must(`apply ${site.fileWith({ hosts, profiles: { web } })} --yes`);
  expect(warningsIn(created)[0]).toMatch(/fleet.json:1: user-data: /);
  expect(created).not.toContain('a later write of this plan will be refused');
  expect(await site.read('10.0.0.1', '/self/profile/port')).toBe('80');
  const apply = `apply ${site.fileWith({ data: { a: 1 } })} --yes --prune /profiles`;
  expect(await site.run(apply)).toEqual({ code: 4, output: expect.stringContaining('hosts still use') });
  await site.must(`${apply} --prune default`);
  expect((await site.manage('/v1/profiles')).profiles).toEqual([]);
});

test('a host moves from its own user-data to that of a profile, and keeps its values', async () => {
  const site = await siteWithProfiles();
  const folder = site.folderWith('user-data', config('own: 1'));
  expect(await site.must(`host edit web-1 --cloud-init ${folder} --dry-run`)).toContain('has no meta-data');
  await site.must(
    `host edit web-1 --cloud-init ${folder}/user-data`,
    'host edit web-1 --remove-file user-data',
  );
  expect(await site.read('10.0.0.1', '/nocloud/user-data')).toBe(config('runcmd: [a]'));
  expect(await metaDataOf(site, 'web-1')).toBe('role: "front"\n');
  await site.must('profile set base --remove-file vendor-data');
  expect((await site.manage('/v1/profiles/base')).files).toEqual(['meta-data']);
});

test('an export writes nothing if an exclusion matches no value, or covers a boot file', async () => {
  const site = await siteWithProfiles();
  await site.must('put /roles/db/secret correct-horse-battery-staple');
  const folder = `${site.folderWith('notes', '')}/export`;
  for (const [pattern, code, text] of [
    ['/roles/*/secert', 3, '--exclude /roles/*/secert matches no value'],
    ['/cloud-init/*/user-data', 3, 'pass --exclude cloud-init'],
    ['/profiles/web', 4, 'covers the boot file /profiles/web/cloud-init/'],
    ['/profiles/*/cloud-init/user-data', 4, 'add --exclude cloud-init'],
  ] as const) {
    expect(await site.run(`export ${folder} --exclude ${pattern}`)).toEqual({
      code,
      output: expect.stringContaining(text),
    });
    expect(readdirSync(folder)).toEqual([]);
  }
  await site.must(`export ${folder} --exclude /roles --exclude cloud-init`);
  expect(filesWith('correct-horse-battery-staple', folder)).toEqual([]);
});

test('a table sets profiles and values, and an empty cell sets nothing', async () => {
  const site = await siteWithProfiles();
  const apply = (text: string) => `apply ${fileOf(site, 'hosts.csv', text)} --yes`;
  const table = `${apply('name,ip,Profiles,Rack,role\nweb-1,10.0.0.1,,007,\nweb-2,10.0.0.2,"web, base",a: b,no\n')} --profile-column profiles --meta-column rack --meta-column role`;
  expect(await site.must(table, table)).toBe('Nothing to change.\n');
  expect(await metaDataOf(site, 'web-1')).toBe('role: "front"\nrack: "007"\n');
  expect(await metaDataOf(site, 'web-2')).toBe('rack: "a: b"\nrole: "no"\n');
  await site.must(`${apply('name,profiles\nweb-1,web\n')} --profile-column profiles`);
  // Earlier releases stored such a column as data.
  expect(await site.must(apply('name,ip,profiles\nweb-2,10.0.0.2,x\n'))).toContain(
    '--profile-column "profiles"',
  );
  expect((await site.manage('/v1/hosts')).hosts).toMatchObject([
    { profiles: ['web'] },
    { profiles: ['web', 'base'] },
  ]);
  expect(await site.manage('/v1/data/nodes')).toEqual({ 'web-2': { profiles: 'x' } });
  const twice = await site.run(
    `${apply('name,ip,profiles\na,10.0.1.1,web\na,10.0.1.2,base\n')} --profile-column profiles`,
  );
  expect(twice.output).toContain('two machines');
});

test('a heading that is no key of meta-data is named, and a plan shows the keys that change', async () => {
  const site = await siteWithProfiles();
  const apply = `apply ${fileOf(site, 'hosts.csv', 'name,Memory (MB),role,Rack Id,rack_id\nweb-1,512,front,r7,r8\n')} --dry-run --data-column none`;
  expect(await site.run(`${apply} --meta-column MemoryMB --skip-invalid`)).toMatchObject({
    code: 1,
    output: expect.stringContaining(`hosts.csv:1: the heading "Memory (MB)" can't be a key of meta-data`),
  });
  expect((await site.run(`${apply} --meta-column RackId --meta-column rack_id`)).output).toContain(
    '"Rack Id", "rack_id" would set the same key',
  );
  const valid = `${apply} --meta-column role --meta-column RackId`;
  expect(await site.must(valid)).toMatch(/^~ file web-1\/meta-data .*; keys: rack_id$/m);
  expect(JSON.parse(await site.must(`${valid} -o json`)).changes).toMatchObject([{ keys: ['rack_id'] }]);
});

test('an edit of many hosts gives each warning on tenants once', async () => {
  const site = await InProcessSite.open();
  await site.must('profile set web --tenant red');
  for (let at = 10; at < 22; at++)
    await site.node.write('PUT', `/v1/hosts/h${at}`, { addresses: [`10.0.0.${at}`], tenant: 'red' });
  const others = 'likewise for 11 more: "h11", "h12", "h13", ...';
  expect(
    warningsIn(
      await site.must('host edit --of-tenant red --tenant blue --take-data --profile web --expose --yes'),
    ),
  ).toEqual([
    `the host "h10" exists (network default, tenant "red"); this lets the tenant "blue" read its data and boot files; ${others}`,
  ]);
});

test('--skip-invalid leaves out a row whose profile is neither in the cluster nor in the files', async () => {
  const site = await siteWithProfiles();
  const rows = 'name,ip,profiles,zone\na,10.0.1.1,web,x\nb,10.0.1.2,"base,wbe",y\nc,10.0.1.3,new,z\n';
  const folder = site.folderWith('hosts.csv', rows);
  writeFileSync(join(folder, 'profiles.yaml'), 'new: {tenant: ""}\n');
  const apply = `apply ${folder} --profile-column profiles --yes`;
  expect(await site.run(apply)).toMatchObject({ code: 4 });
  expect(warningsIn(await site.must(`${apply} --skip-invalid`))).toContain(
    `${folder}/hosts.csv:3: no profile is called "wbe"; the profiles are new, base, web; left out this row`,
  );
  expect((await site.manage('/v1/hosts')).hosts).toMatchObject([
    { name: 'a' },
    { name: 'c' },
    { name: 'web-1' },
  ]);
  expect(await site.manage('/v1/data/nodes')).toEqual({ a: { zone: 'x' }, c: { zone: 'z' } });
});

test('the history shows and undoes the change of a profile', async () => {
  const site = await siteWithProfiles();
  await site.must(`profile set web --tenant shop --cloud-init ${fileOf(site, 'a', config('b: 1'))}`);
  expect(await site.must('history /web --tree profile --limit 1')).toMatch(/tenant of profile web +shop/);
  expect(await site.must(`undo ${site.version} --yes`)).toContain('sha256 of file /profiles/web/user-data');
  expect(await site.must('profile show web --file user-data')).toBe(config('runcmd: [a]'));
});

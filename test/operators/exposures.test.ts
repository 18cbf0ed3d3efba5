import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeOf } from '@metad/kv-store';
import { TENANT_DATA_LEVEL, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test, vi } from 'vitest';
import { InProcessSite } from './site.ts';

const [RED, GREEN, BLUE] = ['10.0.0.5@red', '10.0.0.5@green', '10.0.0.5@blue'];

async function twoTenants(): Promise<InProcessSite> {
  const site = await InProcessSite.open();
  await site.must(
    `host add db ${RED} --tenant red`,
    `host add web ${GREEN} --tenant green`,
    'put /nodes/db/password of-red',
    'put /nodes/web/password of-green',
  );
  return site;
}

const passwordsAt = async (site: InProcessSite) =>
  [await site.read(BLUE, '/nodes/db/password'), await site.read(BLUE, '/nodes/web/password')].filter(Boolean);

test('a wide grant shows the tenants that are exposed to it, and explain says so', async () => {
  const site = await twoTenants();
  await site.must(`host add monitor ${BLUE} --tenant blue --allow /nodes --no-expose`);
  expect(await passwordsAt(site)).toEqual([]);
  expect(await site.must('exposure list')).toContain('No machine');
  await site.must('exposure add monitor /nodes red');
  expect(await passwordsAt(site)).toEqual(['of-red']);
  expect(await site.must('exposure list')).toMatch(/monitor +yes +\/nodes of red/);
  expect(await site.must('explain monitor /nodes')).toMatch(
    /hidden +\/nodes .*tenant "green".*Exposed to it: \/nodes of red/s,
  );
  expect((await site.run('exposure add monitor /profiles red')).output).toContain('cannot be exposed');
  await site.must('exposure remove monitor');
  expect(await passwordsAt(site)).toEqual([]);
  await site.must(`undo ${site.version} --yes`);
  expect(await passwordsAt(site)).toEqual(['of-red']);
});

test('a change of an exposure never restores what a colleague has just withdrawn', async () => {
  const site = await twoTenants();
  await site.must(
    `host add monitor ${BLUE} --tenant blue --allow /nodes --no-expose`,
    'exposure add monitor /nodes red',
  );
  const { replica } = site.node;
  const propose = replica.propose.bind(replica);
  vi.spyOn(replica, 'propose').mockImplementationOnce((write) => {
    replica.applyAll([writeOf([{ type: 'setExposure', name: 'monitor', exposed: [] }])]);
    return propose(write);
  });
  await site.must('exposure add monitor /nodes green');
  expect(await passwordsAt(site)).toEqual(['of-green']);
});

test('exposure add refuses unknown tenants and readers', async () => {
  const site = await twoTenants();
  await site.must(
    `host add monitor ${BLUE} --tenant blue --allow /nodes --no-expose`,
    'network set lan --tenant of-network',
    'profile set base --tenant of-profile',
    'host remove db --yes',
  );
  const { version } = site;
  for (const [line, code, text] of [
    ['monitor /nodes gren', 3, 'no host, profile or network has the tenant "gren"'],
    ['monitor /nodes ', 2, 'a tenant must not be empty'],
    ['monitr /nodes green', 3, 'no host is called "monitr"'],
    ['10.9.9.9 /nodes green', 3, '10.9.9.9 has neither'],
  ] as const)
    expect(await site.run(`exposure add ${line}`)).toEqual({ code, output: expect.stringContaining(text) });
  expect(site.version).toBe(version);
  await site.must('exposure add monitor /nodes red green of-network of-profile *');
});

test('--expose covers only the paths that its write adds, and ends with them', async () => {
  const site = await twoTenants();
  await site.must(`host add monitor ${BLUE} --tenant blue --allow /nodes --no-expose`);
  expect(await site.must('host edit monitor --allow /nodes/db --expose')).toContain('exposure monitor');
  expect(await passwordsAt(site)).toEqual(['of-red']);
  await site.must('host edit monitor --remove-rule /nodes/db');
  expect(await passwordsAt(site)).toEqual([]);
  expect((await site.run('host edit monitor --allow /nodes/db')).code).toBe(4);
});

test('an export gives another cluster the same exposures, and the same hidden grants', async () => {
  const [site, copy] = [await twoTenants(), await InProcessSite.open()];
  await site.must(
    `host add monitor ${BLUE} --tenant blue --path peer=/nodes/db --expose`,
    'range replace 10.0.1.0/24@blue --allow /nodes --no-expose',
  );
  const folder = site.folderWith('.keep', '');
  await site.must(`export ${folder}`);
  await copy.must(`apply ${folder} --yes`);
  expect(await passwordsAt(copy)).toEqual(['of-red']);
  expect(await copy.read('10.0.1.1@blue', '/nodes/db/password')).toBe(null);
  for (const one of [site, copy])
    expect(await one.must(`apply ${folder} --yes`)).toContain('Nothing to change');
  await copy.must(`apply ${copy.fileWith({ exposures: { monitor: {} } })} --yes`);
  expect(await passwordsAt(copy)).toEqual([]);
});

test('apply --prune warns of an exposure that the files omit, and its advice withdraws it', async () => {
  const site = await twoTenants();
  await site.must(`host add monitor ${BLUE} --tenant blue --path peer=/nodes/db --expose`);
  const folder = site.folderWith('.keep', '');
  await site.must(`export ${folder}`);
  const apply = `apply ${folder} --prune default --yes`;
  expect(await site.must(apply)).not.toContain('omit');
  rmSync(join(folder, 'exposures.yaml'));
  expect(await site.must(apply)).toContain('the files omit the exposures of monitor');
  writeFileSync(join(folder, 'exposures.yaml'), 'monitor: {}\n');
  await site.must(apply);
  expect(await passwordsAt(site)).toEqual([]);
});

test('an export does not show another cluster the data of a removed host or profile', async () => {
  const [site, copy] = [await twoTenants(), await InProcessSite.open()];
  await site.must(
    `host add monitor ${BLUE} --tenant blue --allow /nodes --allow /profiles --no-expose`,
    'profile set base --tenant red',
    'put /profiles/base/password of-red',
    'host remove db --yes',
    'profile remove base --yes',
  );
  const folder = site.folderWith('.keep', '');
  const output = await site.must(`export ${folder}`);
  await copy.must(`apply ${folder} --yes`);
  expect(await passwordsAt(copy)).toEqual([]);
  expect(await copy.read(BLUE, '/profiles/base/password')).toBe(null);
  expect(output).toMatch(/omit the data of 2 .*\/nodes\/db/);
  expect(await site.must(`apply ${folder} --prune /nodes --yes`)).toContain('Nothing to change');
  // The omission ends when the data has a host again.
  await site.must(`host add db ${RED} --tenant red`, `export ${folder} --force`);
  await copy.must(`apply ${folder} --yes`);
  expect([await copy.read(RED, '/nodes/db/password'), await passwordsAt(copy)]).toEqual(['of-red', []]);
});

test('an export keeps the tenant of a host whose network has passed to another tenant', async () => {
  const [site, copy] = [await InProcessSite.open(), await InProcessSite.open()];
  await site.must(
    'network set red --tenant red',
    `host add db ${RED}`,
    'put /nodes/db/password of-red',
    'network set red --tenant blue --yes',
    `host add monitor ${BLUE} --tenant blue --allow /nodes --no-expose`,
  );
  expect(await passwordsAt(site)).toEqual([]);
  const folder = site.folderWith('.keep', '');
  await site.must(`export ${folder}`);
  expect(await copy.run(`apply ${folder} --yes`)).toEqual({
    code: 4,
    output: expect.stringContaining('--expose'),
  });
  expect(await passwordsAt(copy)).toEqual([]);
  await copy.must(`apply ${folder} --expose --yes`);
  await site.must(`apply ${folder} --yes`);
  for (const one of [site, copy])
    expect([await one.read(RED, '/nodes/db/password'), await passwordsAt(one)]).toEqual(['of-red', []]);
});

test("a host inherits the instance id of another tenant's seed only if the seed is exposed to it", async () => {
  const site = await twoTenants();
  await site.must('put /nodes/db/seed/meta-data/instance-id id-of-red');
  const mapping = { 'cloud-init': '/nodes/db/seed' };
  for (const [name, address, tenant, paths, inherits] of [
    ['hidden', '10.0.0.1@blue', 'blue', {}, false],
    ['exposed', '10.0.0.2@blue', 'blue', { '/nodes/db/seed': ['red'] }, true],
    ['sibling', '10.0.0.3@blue', 'red', {}, true],
  ] as const) {
    await site.node.write('POST', '/v1/batch', {
      do: [
        { put: `/v1/hosts/${name}`, value: { addresses: [address], tenant, mapping } },
        { put: `/v1/exposures/${name}`, value: { paths } },
      ],
    });
    const { hosts } = await site.manage('/v1/hosts?instance_id=id-of-red');
    await site.node.write('PATCH', `/v1/hosts/${name}`, { cloudInit: { 'user-data': '#cloud-config\n' } });
    const seen = await site.read(address, '/latest/meta-data/instance-id');
    expect(seen, name).toMatch(inherits ? /^id-of-red$/ : /^i-/);
    expect(hosts.length, name).toBe(inherits ? 1 : 0);
    await site.must(`host remove ${name} --yes`);
  }
});

test('--take-over of a table takes addresses, but no data of another tenant', async () => {
  const site = await twoTenants();
  const table = `${site.folderWith('hosts.csv', `name,address,tenant\ndb,${BLUE},blue\n`)}/hosts.csv`;
  const line = `apply ${table} --tenant-column tenant --take-over --yes`;
  expect(await site.run(line)).toEqual({ code: 4, output: expect.stringContaining('--take-data') });
  await site.must(`${line} --take-data`);
  expect(await passwordsAt(site)).toEqual(['of-red']);
});

test('a command leaves the overridden rules that it does not name', async () => {
  const site = await InProcessSite.open();
  const rules = [
    { path: '/clusters', mode: 1 },
    { path: '/clusters/*/env', mode: 0 },
    { path: '/clusters/cl-1', mode: 1 },
  ];
  await site.node.write('PUT', '/v1/rule', { '10.0.0.1': rules, '10.0.0.2': rules });
  await site.node.write('PUT', '/v1/mapping/10.0.0.1', { node: '/nodes/web' });
  await site.must('put /clusters/cl-1/env/a 1', 'put /site/a 1');
  for (const line of [
    'host edit 10.0.0.2 --path site=/site',
    'host add web 10.0.0.1 --take-over',
    'host add web 10.0.0.3',
    'host edit web --path site=/site',
  ])
    await site.must(line);
  for (const address of ['10.0.0.1', '10.0.0.2'])
    expect(await site.read(address, '/clusters/cl-1/env/a')).toBe('1');
  await site.must('host edit web --forbid /clusters/*/env');
  expect(await site.read('10.0.0.1', '/clusters/cl-1/env/a')).toBe(null);
});

test('the refusal of a wide grant offers to hide the other tenants', async () => {
  const site = await twoTenants();
  const refusalOf = async (flag: string) => (await site.run(`host add app ${BLUE} ${flag}`)).output;
  expect(await refusalOf('--allow /nodes')).toMatch(/--expose.*future tenants.*--no-expose/);
  expect(await refusalOf('--allow /nodes/db')).not.toContain('--no-expose');
});

test('explain says that a boot file is missing because its profile has another tenant', async () => {
  const site = await InProcessSite.open();
  await site.must(
    `profile set base --cloud-init ${site.folderWith('user-data', '#!/bin/sh\n')}`,
    `host add app ${BLUE} --tenant blue --profile base`,
    'profile set base --tenant red',
  );
  expect(await site.must('explain app /nocloud/user-data')).toContain(
    'the profile "base" belongs to another tenant',
  );
});

describe('an apply with several writes never shows new data to another tenant', () => {
  const others = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`key-${i}`, 'x']));
  const large = Object.fromEntries([...'abcdefgh'].map((key) => [key, 'x'.repeat(300_000)]));
  const secret = { password: 'of-red' };

  test.for([
    {
      name: 'of a new host',
      hosts: { db: { addresses: [RED], tenant: 'red' } },
      data: { nodes: { db: secret } },
    },
    {
      name: 'of a new host that needs several writes',
      hosts: { db: { addresses: [RED], tenant: 'red' } },
      data: { nodes: { db: { ...secret, ...large } } },
    },
    ...['', ' --tenant blue'].map((flag) => ({
      name: `of a profile that gets another tenant (profile set${flag})`,
      before: [`profile set db${flag}`],
      profiles: { db: { tenant: 'red' } },
      data: { profiles: { db: secret } },
    })),
    {
      name: 'of a host that inherits the new tenant of a profile',
      before: ['profile set base', `host add db ${RED} --profile base`],
      profiles: { base: { tenant: 'red' } },
      data: { nodes: { db: secret } },
    },
    {
      name: 'of a host in a network that passes on',
      before: ['profile set base', 'network set red --tenant blue --enroll base'],
      networks: { red: { tenant: 'red' } },
      hosts: { db: { addresses: [RED] } },
      data: { nodes: { db: secret } },
    },
    {
      name: 'of a host in a network that inherits its tenant from a new profile',
      networks: { red: { enroll: ['base'] } },
      profiles: { base: { tenant: 'red' } },
      hosts: { db: { addresses: [RED] } },
      data: { nodes: { db: secret } },
    },
    {
      name: 'of a host that only a mapping creates',
      before: ['network set default --tenant red'],
      addresses: { '10.0.0.5': { mapping: { node: '/nodes/db' } } },
      data: { nodes: { db: secret } },
    },
  ] as { name: string; before?: string[]; data: object }[])(
    '$name',
    async ({ name: _, before = [], data, ...sections }) => {
      const site = await InProcessSite.open();
      await site.must(
        `host add monitor ${BLUE} --tenant blue --allow /nodes --allow /profiles --no-expose`,
        ...before,
      );
      const branch = `/${Object.keys(data)}/db`;
      const tenants: string[] = [];
      site.node.replica.subscribe(() =>
        site.node.replica.state.read((view) => {
          if (view.value('data', `${branch}/password`))
            tenants.push(view.registry().tenants().ofBranch(branch));
        }),
      );
      const file = site.fileWith({ ...sections, data: { ...data, ...others } });
      expect(await site.must(`apply ${file} --take-data --yes`)).toMatch(/Done in \d writes/);
      expect(new Set(tenants)).toEqual(new Set(['red']));
      expect(await site.read(BLUE, `${branch}/password`)).toBe(null);
      expect(await site.must(`apply ${file} --yes`)).toContain('Nothing to change');
    },
  );
});

describe('a grant from before the upgrade', () => {
  async function beforeUpgrade() {
    const site = await InProcessSite.open(TENANT_DATA_LEVEL);
    await site.must(
      `host add db ${RED} --tenant red`,
      'put /nodes/db/password of-red',
      `host add monitor ${BLUE} --tenant blue --allow /nodes --expose`,
    );
    const upgrade = () => site.node.replica.applyAll([{ type: 'setFeatureLevel', level: TENANT_RULE_LEVEL }]);
    return { site, upgrade };
  }

  test('is not reported or exported as hidden while the upgrade is unfinished', async () => {
    const { site, upgrade } = await beforeUpgrade();
    const listed = await site.run('exposure list');
    expect(listed.output).toContain('finish the upgrade');
    expect(listed.code).not.toBe(0);
    const folder = site.folderWith('.keep', '');
    await site.must(`export ${folder}`);
    upgrade();
    expect(await site.must(`apply ${folder} --yes`)).toContain('Nothing to change');
    expect(await passwordsAt(site)).toEqual(['of-red']);
  });

  test('cannot be changed while the upgrade is unfinished, and the leader gets no unknown command', async () => {
    const { site } = await beforeUpgrade();
    const preview = vi.spyOn(site.node.replica, 'preview');
    for (const line of ['exposure add monitor /nodes red', 'host edit monitor --allow /profiles --no-expose'])
      expect((await site.run(line)).output, line).toContain('finish the upgrade');
    expect(preview).not.toHaveBeenCalled();
  });

  test('is confirmed by a write that the history lists, and that can be undone', async () => {
    const { site, upgrade } = await beforeUpgrade();
    upgrade();
    const output = await site.must('exposure confirm monitor');
    expect(output.match(/exposure monitor/g)).toHaveLength(1);
    expect(await site.must('exposure list')).toMatch(/monitor +yes/);
    await site.must(`${output.match(/undo \d+/)} --yes`);
    expect(await site.must('exposure list')).toMatch(/monitor +no/);
  });
});

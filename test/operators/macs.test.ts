import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { InProcessSite, warningsIn } from './site.ts';

// An operator knows machines by their NICs.

const [MAC, OTHER] = ['52:54:00:00:00:1a@lan', '52:54:00:00:00:1b@lan'];

async function siteWithGateway(): Promise<InProcessSite> {
  const site = await InProcessSite.open();
  site.addGateway('lan');
  return site;
}

test('a host with only a MAC address is added, found, changed and removed', async () => {
  const site = await siteWithGateway();
  const seed = site.folderWith('user-data', '#!/bin/sh\n');
  expect(
    warningsIn(
      await site.must('put /nodes/web/key k', `host add web 52-54-00-00-00-1A@lan --cloud-init ${seed}`),
    ),
  ).toEqual([]);
  expect(await site.read(MAC, '/self/node/key')).toBe('k');
  expect(await site.must(`host show ${MAC.toUpperCase().replace('LAN', 'lan')}`)).toMatch(
    /^web {2}52:54:00:00:00:1a@lan\n.*networks: +lan\n/s,
  );
  expect(await site.must('explain web')).toContain('/self/node → /nodes/web');
  expect(await site.must('host list --network lan -o value')).toBe(`${MAC}\n`);
  expect(await site.must('host list --format ansible')).toMatch(/"web":\n {2}children:\n {4}network_lan:/);
  expect((await site.run(`host add db ${MAC}`)).output).toContain('already belongs to web');

  await site.must('host edit web --address 10.0.0.5@lan', `host edit web --address ${OTHER}`);
  expect(await site.manage('/v1/hosts/web')).toMatchObject({ addresses: ['10.0.0.5@lan'], macs: [OTHER] });
  expect(await site.must('get /latest/meta-data/mac --as web')).toBe('52:54:00:00:00:1b\n');
  await site.must(`undo ${site.version} --yes`, 'host remove 10.0.0.5@lan');
  expect([await site.read(MAC, '/self/node/key'), await site.read(OTHER, '/self/node/key')]).toEqual([
    'k',
    null,
  ]);
});

test.for([
  '52-54-00-00-00-1A@lan',
  '5254.0000.001a@lan',
  '52540000001A@lan',
  '52-54-00-00-00-1a',
  '52540000001a',
])('each command and each search takes the spelling %s', async (spelled) => {
  const site = await InProcessSite.open();
  site.addGateway('lan', 'default');
  const stored = spelled.includes('@') ? MAC : MAC.replace('@lan', '');
  await site.must('put /nodes/web/key k', `host add web 10.0.0.5 ${spelled}`, `host add db ${OTHER}`);
  await site.must(`host edit ${spelled} --forbid /nodes/web/secret`);
  await site.read(stored, '/self');
  const expectAlike = async (line: string) => {
    const [expected, { code, output }] = [
      await site.run(line.replace('?', stored)),
      await site.run(line.replace('?', spelled)),
    ];
    expect({ code, output: output.replaceAll(spelled, stored) }, line).toEqual(expected);
    return output;
  };
  expect(await expectAlike('host show ? -o value')).toBe(`${stored}\n`);
  expect(await expectAlike('requests ? -o value')).toBe(`${stored}\n`);
  expect(await expectAlike('get /self/node/key --as ?')).toBe('k\n');
  for (const line of [
    'explain ?',
    'host known-hosts ?',
    'history /? --tree rule -o json',
    'history /? --tree mapping -o json',
  ])
    await expectAlike(line);
  for (const list of ['hosts', 'roster'])
    expect((await site.manage(`/v1/${list}?search=${spelled}`)).hosts, list).toMatchObject([{ name: 'web' }]);

  await site.must(`host remove ${spelled}`);
  expect(await site.must('host show web -o value')).toBe('10.0.0.5\n');
  for (const line of ['host show ?', 'explain ?', 'requests ? -o value']) await expectAlike(line);
});

test("a host's name wins over a MAC address without colons", async () => {
  const site = await InProcessSite.open();
  await site.must('host add web 525400000013', 'host add 52-54-00-00-00-13 10.0.0.5');
  expect(await site.must('host show 52-54-00-00-00-13 -o value')).toBe('10.0.0.5\n');
  expect(await site.must('host show 52:54:00:00:00:13 -o value')).toBe('52:54:00:00:00:13\n');
  await site.read('10.0.0.5', '/self');
  expect(await site.must('requests 52-54-00-00-00-13 -o value')).toBe('10.0.0.5\n');
  const found = async (list: string) => (await site.manage(`/v1/${list}?search=52-54-00-00-00-13`)).hosts;
  expect(await found('hosts')).toMatchObject([{ name: '52-54-00-00-00-13' }, { name: 'web' }]);
  expect(await found('roster')).toMatchObject([{ name: '52-54-00-00-00-13' }, { name: 'web' }]);
});

test('files keep the MAC addresses that they omit, and an export restores them', async () => {
  const site = await siteWithGateway();
  const apply = (hosts: object) => `apply ${site.fileWith({ hosts })} --yes`;
  await site.must(
    apply({ web: { macs: ['5254.0000.001a@lan'] }, db: { addresses: ['10.0.0.5'], macs: OTHER } }),
  );
  await site.must(`host edit ${OTHER} --forbid /nodes/db/key`);
  await site.node.write('PUT', '/v1/mapping/52:54:00:00:00:1c', { role: '/roles/web' });
  const omitting = apply({ web: {}, db: { addresses: ['10.0.0.5'], networks: ['default'] } });
  expect(await site.must(`${omitting} --prune lan`)).toContain('Nothing to change.');

  const folder = join(site.folderWith('note', ''), 'export');
  await site.must(`export ${folder}`);
  expect(readFileSync(join(folder, 'hosts/db.yaml'), 'utf8')).toMatch(/macs:\s.*52:54:00:00:00:1b@lan/s);
  const other = await siteWithGateway();
  await other.must(`apply ${folder} --yes`);
  expect(await other.must(`apply ${folder} --prune lan --prune default`)).toContain('Nothing to change.');
  expect(await other.manage('/v1/clients?macs=true')).toEqual(await site.manage('/v1/clients?macs=true'));
  expect(await other.manage('/v1/hosts/db')).toEqual({
    ...(await site.manage('/v1/hosts/db')),
    id: expect.any(String),
  });

  expect((await site.run(apply({ web: { addresses: [MAC] } }))).output).toContain(
    'List a MAC address under "macs"',
  );
  expect((await site.run(apply({ db: { macs: [MAC] } }))).output).toContain(`${MAC} belongs to web`);
  await site.must(`${apply({ db: { macs: [MAC] } })} --prune lan`);
  expect((await site.manage('/v1/hosts')).hosts).toMatchObject([
    { name: 'db', addresses: ['10.0.0.5'], macs: [MAC] },
  ]);
});

test('a name that looks like a MAC address, and belongs to no host, is not found', async () => {
  const site = await InProcessSite.open();
  expect((await site.run('host show 525400000013')).code).toBe(3);
});

test('a new address in a network that nothing leads to gets a warning', async () => {
  const site = await siteWithGateway();
  const warnings = async (line: string) => warningsIn(await site.must(line)).join();
  expect(await warnings('host add a 10.0.0.6@rde')).toContain('no proxy or listener serves the network rde');
  expect(await warnings('host add b 52:54:00:00:00:01@red')).toContain('no gateway serves the network red');
  expect(await warnings('host add c 10.0.0.6@lan')).toContain('no proxy or listener serves the network lan');
  expect(await warnings(`host add d 10.0.0.7@lan ${MAC} 10.0.0.7@red 10.0.0.7`)).toBe('');
  const hosts = { e: { addresses: ['10.0.0.8@green'] }, f: { addresses: ['10.0.0.8@gren'] } };
  const file = site.fileWith({ hosts, networks: { green: { proxies: ['10.0.9.1'] } } });
  expect(await warnings(`apply ${file} --yes`)).toMatch(
    /^no proxy or listener serves the network gren, [^,]*,[^,]*$/,
  );
  expect(await site.must('network list')).toMatch(/^gren .*^lan .*^rde /ms);
  expect(await site.must('network list -o value')).toBe('blue\ndefault\ngreen\nred\n');
  expect(await site.must('network list -o value --all')).toContain('rde\n');
});

test('hosts are listed by tenant and by state', async () => {
  const site = await siteWithGateway();
  await site.must(
    'put /nodes/a/key k',
    `host add a ${MAC} --tenant shop`,
    `host add b ${OTHER} --tenant shop`,
    'host add c 10.0.0.1',
  );
  await site.read(MAC, '/self');
  const list = (flags: string) => site.must(`host list ${flags} -o value`);
  expect(await list('--state served')).toBe(`${MAC}\n`);
  expect(await list('--state silent --tenant shop')).toBe(`${OTHER}\n`);
  expect(await list('--tenant shop --prefix b')).toBe(`${OTHER}\n`);
  const [, cursor] = /--cursor (\S+)/.exec(await list('--tenant shop --limit 1')) ?? [];
  expect(await list(`--tenant shop --cursor ${cursor}`)).toBe(`${OTHER}\n`);
});

test('a MAC address that no NIC can have is refused', async () => {
  const site = await siteWithGateway();
  for (const mac of ['53:54:00:00:00:1a', 'ff:ff:ff:ff:ff:ff', '00:00:00:00:00:00'])
    expect(await site.run(`host add web ${mac}@lan`)).toEqual({
      code: 1,
      output: expect.stringContaining(`no NIC can have ${mac}@lan`),
    });
  expect(await site.must(`host add web ${MAC} 11.0.0.1`)).not.toContain('no NIC');
});

import { describe, expect, test } from 'vitest';
import { ManagePort } from '../../packages/metad-api/test/support/manage-port.ts';
import { InProcessSite, warningsIn } from './site.ts';

const [RED, RED_2, BLUE] = ['10.0.0.5@red', '10.0.0.6@red', '10.0.0.5@blue'];
const SECRET = '/roles/web/secret';

/** The warnings of a command, which its dry run must have too. */
async function warningsOf(site: InProcessSite, line: string): Promise<string[]> {
  const version = site.version;
  const foreseen = warningsIn(await site.must(`${line} --dry-run`));
  expect(site.version).toBe(version);
  const warnings = warningsIn(await site.must(/^(apply|undo)/.test(line) ? `${line} --yes` : line));
  expect(foreseen).toEqual(warnings);
  return warnings;
}

describe('a name that another tenant has', () => {
  test('is refused to host add', async () => {
    const site = await InProcessSite.open();
    const files = (text: string) => `--cloud-init ${site.folderWith('user-data', `#!/bin/sh\n${text}`)}`;
    await site.must(`host add web-1 ${RED} --tenant red ${files('red')}`);
    for (const dry of ['', ' --dry-run'])
      expect(await site.run(`host add web-1 ${BLUE} --tenant blue ${files('blue')}${dry}`)).toEqual({
        code: 4,
        output: expect.stringContaining('web-1 belongs to the tenant red'),
      });
    expect(await site.read(RED, '/latest/user-data')).toBe('#!/bin/sh\nred');
  });

  test.for<[string, string | object]>([
    ['host remove db', `host add db ${BLUE} --tenant blue`],
    ['host remove db', `host add db ${BLUE}`],
    ['host remove db', { hosts: { db: { addresses: [BLUE], tenant: 'blue' } } }],
    ['host show db', `host edit db --tenant blue --address ${BLUE}`],
    ['host show db', { hosts: { db: { addresses: [BLUE], tenant: 'blue' } } }],
    ['profile remove db', 'profile set db --tenant blue'],
    ['profile show db', 'profile set db --tenant blue'],
    ['profile show db', { profiles: { db: { tenant: 'blue' } } }],
  ])('needs --take-data after %s: %j', async ([first, write]) => {
    const site = await InProcessSite.open();
    await site.must(`host add db ${RED} --tenant red`, 'put /nodes/db/password of-red');
    await site.must('profile set db --tenant red', 'put /profiles/db/password of-red', first);
    const file = () => `${site.folderWith('site.json', JSON.stringify(write))}/site.json`;
    const line = typeof write === 'string' ? write : `apply ${file()} --yes`;
    for (const more of ['', ' --dry-run', ...(line.startsWith('profile') ? [] : [' --take-over'])])
      expect(await site.run(line + more), more).toEqual({
        code: 4,
        output: expect.stringMatching(/the tenant "red".*; to allow that, pass --take-data/),
      });
    await site.must(`${line} --take-data`);
  });

  test.for<string | object>([
    `host add app ${BLUE} --tenant blue --path peer=/nodes/db`,
    'range replace 10.0.0.0/24@blue --allow /nodes',
    { hosts: { app: { addresses: [BLUE], mapping: { peer: '/nodes/db' } } } },
  ])('is readable only with --expose: %j', async (write) => {
    const site = await InProcessSite.open();
    await site.must(`host add db ${RED} --tenant red`, 'put /nodes/db/password of-red');
    const line = typeof write === 'string' ? write : `apply ${site.fileWith(write)} --yes`;
    for (const more of ['', ' --dry-run'])
      expect(await site.run(line + more)).toEqual({
        code: 4,
        output: expect.stringMatching(/of the tenant "red"; to allow that, pass --expose/),
      });
    expect(await site.read(BLUE, '/nodes/db/password')).toBe(null);
    await site.must(`${line} --expose`);
    expect(await site.read(BLUE, '/nodes/db/password')).toBe('of-red');
  });

  test('passes with its network and its profile in one apply', async () => {
    const site = await InProcessSite.open();
    await site.must('profile set a --tenant red', 'network set lan --tenant red --enroll a');
    for (const [tenant, profile] of [
      ['blue', 'b'],
      ['green', 'b'],
    ] as const) {
      const files = { profiles: { [profile]: { tenant } }, networks: { lan: { tenant, enroll: [profile] } } };
      const folder = site.folderWith('site.json', JSON.stringify(files));
      await site.must(`apply ${folder}/site.json --yes --take-data`);
      expect(await site.manage('/v1/networks/lan')).toMatchObject(files.networks.lan);
    }
  });

  test('is accepted by the API with takeData, and with a warning', async () => {
    const { node } = await InProcessSite.open();
    await node.write('PUT', '/v1/hosts/web-1', { addresses: [RED], tenant: 'red' });
    const response = await node.manage('PUT', '/v1/hosts/web-1', {
      addresses: [BLUE],
      tenant: 'blue',
      takeData: true,
    });
    expect(JSON.parse(response.headers.get('x-metad-warning') ?? '[]')).toEqual([
      'the host "web-1" exists (network red, tenant "red"); this lets the network blue read its data and boot files',
      'the host "web-1" exists (network red, tenant "red"); this lets the tenant "blue" read its data and boot files',
    ]);
  });
});

describe('a warning', () => {
  const ENTERS = /"db" exists .* the network blue read its data/;
  const READS = /read data of the host "web" \(network red/;
  const WEB = `host add web ${RED_2}`;
  const LOST = /read "\/roles\/web\/secret", which was forbidden/;
  const allowed = { mapping: { role: '/roles/web' }, rules: [{ allow: '/roles/web' }] };
  test.for<[string, readonly string[], string | object, RegExp]>([
    ['of a further address', [], `host add db ${BLUE}`, ENTERS],
    ['of a further network', [], 'host edit db --network blue', ENTERS],
    ['of a move', [], `host edit db --address ${BLUE}`, ENTERS],
    ['of a move without a lease', [`host release db ${RED}`], `host edit db --address ${BLUE}`, ENTERS],
    ['of a bind', [], `host bind db ${BLUE}`, ENTERS],
    ['of an applied move', [], { hosts: { db: { addresses: [BLUE] } } }, ENTERS],
    [
      'of an undone move',
      [`host add db ${BLUE}`, 'host remove 10.0.0.5@blue', 'host edit db --network red'],
      'undo LAST',
      ENTERS,
    ],
    ['of another tenant', [], 'host edit db --tenant blue --take-data', /the tenant "blue" read its data/],
    ['of a key to a host in another network', [WEB], `host add app ${BLUE} --path peer=/nodes/web`, READS],
    ['of a range', [WEB], 'range replace 10.0.0.0/24@blue --path peer=/nodes/web', READS],
    [
      'of a wildcard',
      [],
      `host add app ${BLUE} --allow /nodes/*/password --expose`,
      /hosts of other networks/,
    ],
    [
      'of a takeover from another tenant',
      [],
      `host add app ${RED} --tenant blue --take-over`,
      /tenant "red" read the data/,
    ],
    [
      'of a first tenant with a new machine',
      [`host add web ${BLUE}`],
      'host add web 10.0.0.6@blue --tenant blue',
      /the tenant "blue" read/,
    ],
    [
      'of an address that leaves its host',
      ['host add web 10.0.0.1 10.0.0.2 --session required'],
      'host edit 10.0.0.1 --path node=/nodes/other',
      /10.0.0.1 read without a session token/,
    ],
    [
      'of a host in a range that forbids',
      [`range replace 10.0.0.0/24@blue --path role=/roles/web --forbid ${SECRET}`],
      `host add web ${BLUE} --path role=/roles/web`,
      LOST,
    ],
    ['of a removed rule', [], `host edit db --remove-rule ${SECRET}`, LOST],
    ['of a rule that files omit', [], { hosts: { db: { addresses: [RED], ...allowed } } }, LOST],
    [
      'of an undone rule',
      [`host edit db --remove-rule ${SECRET}`, `host edit db --forbid ${SECRET}`],
      'undo LAST',
      LOST,
    ],
    [
      'of a range behind a released address',
      ['range replace 10.0.0.0/24@red --path role=/roles/web'],
      `host release db ${RED}`,
      LOST,
    ],
    [
      'of a hole in a range',
      ['range replace 10.0.0.0/16@red --path role=/roles/web', 'range replace 10.0.8.0/24@red --forbid /'],
      'range remove 10.0.8.0/24@red',
      /through the range 10.0.0.0\/16@red/,
    ],
    [
      'of a session mode',
      ['host edit db --session required'],
      'host edit db --session default',
      /without a session token/,
    ],
    [
      'of the mode of a network',
      ['network set red --session required'],
      'network remove red',
      /without a session token/,
    ],
  ])('%s', async ([, before, command, warning]) => {
    const site = await InProcessSite.open();
    await site.must(
      `host add db ${RED} --tenant red --path role=/roles/web --forbid ${SECRET}`,
      'put /nodes/db/password of-red',
      ...before,
    );
    const line = typeof command === 'string' ? command : `apply ${site.fileWith(command)}`;
    const version = site.version;
    const foreseen = warningsIn(await site.must(`${line.replace('LAST', String(version))} --dry-run`));
    const yes = /^(apply|undo)/.test(line) ? ' --yes' : '';
    const warnings = warningsIn(await site.must(line.replace('LAST', String(version)) + yes));
    expect(warnings).toContainEqual(expect.stringMatching(warning));
    expect(foreseen).toEqual(expect.arrayContaining(warnings));
  });
});

describe('addresses without a registered host', () => {
  const map = (address: string, key = 'node') => ({
    put: `/v1/mapping/${address}`,
    value: { [key]: '/nodes/m' },
  });
  const unmap = (address: string) => ({ delete: `/v1/mapping/${address}` });
  const DEFAULT = '10.0.0.5';
  const READS = /@blue read data of the host "m"/;
  const sibling = { put: '/v1/hosts/h', value: { addresses: [RED, RED_2], mapping: { role: '/roles/web' } } };
  test.for<[string, object[][], RegExp]>([
    ['a second network', [[map(DEFAULT)], [map(BLUE, 'peer')]], READS],
    ['two networks in one write', [[map(DEFAULT), map(BLUE)]], READS],
    [
      'a lease that ends with its mapping',
      [[sibling], [{ post: `/v1/mapping/${RED}`, value: { node: '/nodes/h' } }], [unmap(RED)]],
      /next address .* "\/roles\/web", which the removed address could not/,
    ],
  ])('warn of %s, in the preview too', async ([, writes, warning]) => {
    const port = ManagePort.open(4);
    await port.must('PUT /v1/data/nodes/m', { password: 'first' });
    for (const write of writes.slice(0, -1)) await port.must('POST /v1/batch', { do: write });
    const { warnings } = JSON.parse((await port.must('POST /v1/batch-preview', { do: writes.at(-1) })).text);
    const { headers } = await port.must('POST /v1/batch', { do: writes.at(-1) });
    expect(warnings).toContainEqual(expect.stringMatching(warning));
    expect(JSON.parse(headers.get('x-metad-warning') ?? '[]')).toEqual(warnings);
  });
});

test('apply refuses an overridden rule, unless it is literal or already stored', async () => {
  const site = await InProcessSite.open();
  const rules = [{ allow: '/roles/web' }, { forbid: '/roles/*/secret' }];
  const line = `apply --yes ${site.fileWith({ hosts: { web: { addresses: [RED], rules } } })}`;
  expect(await site.run(line)).toEqual({
    code: 1,
    output: expect.stringMatching(/:\d+: .* is overridden by/),
  });
  await site.must(`${line} --literal`, line);
  await site.must(`put ${SECRET} s`, `host edit web --forbid ${SECRET}`, `host add web ${RED_2}`);
  expect(await site.read(RED, SECRET)).toBe(null);
});

test('one tenant in one network may read all its hosts without a warning', async () => {
  const site = await InProcessSite.open();
  for (const line of [
    'host add a 10.0.0.1 --tenant shop --allow /nodes',
    'host add b 10.0.0.2 --tenant shop',
  ])
    expect(await warningsOf(site, line), line).toEqual([]);
});

test('ordinary work in two networks gives no warning', async () => {
  const site = await InProcessSite.open();
  await site.must('put /roles/web/port 80', 'put /sites/a/ntp 10.0.0.8');
  await site.must('put /nodes/db/password early', 'range replace 10.0.0.0/24@red --path site=/sites/a');
  for (const line of [
    `host add db ${RED} --tenant red --path role=/roles/web --forbid ${SECRET}`,
    'host add web --network blue --tenant blue',
    `host bind web ${BLUE}`,
    `host add db ${RED_2}`,
    `host add app 10.0.0.7@red --tenant red --path peer=/nodes/db`,
    `host release web ${BLUE}`,
    `host release db ${RED}`,
    'host edit db --path site=/sites/a',
    'host remove web',
    'host add web --network blue --tenant blue',
  ])
    expect(await warningsOf(site, line), line).toEqual([]);
});

test('a DHCP hook learns that it has crossed, but no names', async () => {
  const port = ManagePort.open(4);
  await port.must('PUT /v1/hosts/db', { addresses: [RED] });
  await port.must('PUT /v1/hosts/app', { addresses: [], networks: ['blue'], mapping: { peer: '/nodes/db' } });
  const hook = await port.withScopes({ addresses: ['blue'] });
  const { headers } = await hook.must(`PUT /v1/hosts/app/addresses/${BLUE}`);
  expect(headers.get('x-metad-warning')).toMatch(/^\["this lets a machine read[^"]*"\]$/);
});

describe('an undo of a deletion', () => {
  async function afterDeletion() {
    const site = await InProcessSite.open();
    await site.must(`host add db ${RED} --tenant red`, 'put /nodes/db/password of-red', 'delete /nodes/db');
    return { site, undo: `undo ${site.version} --yes` };
  }

  test.for([
    ['a later host without an address', 'host remove db', 'host add db --network blue'],
    ['a further network without an address', 'host edit db --network blue'],
    ['another tenant', 'host edit db --tenant blue --take-data'],
  ])('is refused for %s', async ([, ...lines]) => {
    const { site, undo } = await afterDeletion();
    await site.must(...lines);
    for (const line of [undo, `${undo} --dry-run`])
      expect(await site.run(line)).toEqual({
        code: 4,
        output: expect.stringMatching(/content to db, whose .* add --expose/),
      });
    await site.must(`${undo} --expose`);
  });

  test('is not refused after a release', async () => {
    const { site, undo } = await afterDeletion();
    await site.must(`host release db ${RED}`, undo);
  });
});

describe('a released host', () => {
  test.for([`host edit db --address ${BLUE}`, { hosts: { db: { addresses: [BLUE] } } }])(
    'leaves its network like one with a lease: %j',
    async (move) => {
      const site = await InProcessSite.open();
      await site.must('host add db --network red', `host bind db ${RED}`, `host release db ${RED}`);
      const output = await site.must(typeof move === 'string' ? move : `apply --yes ${site.fileWith(move)}`);
      expect(output).toMatch(/networks of host db +red → blue\n/);
      expect((await site.manage('/v1/hosts/db')).networks).toEqual(['blue']);
    },
  );

  test('keeps its network when it gets a further address', async () => {
    const site = await InProcessSite.open();
    await site.must(`host add db ${RED}`, `host release db ${RED}`, `host add db ${BLUE}`);
    expect((await site.manage('/v1/hosts/db')).networks).toEqual(['blue', 'red']);
  });
});

describe('a new lease', () => {
  async function restricted(other: string) {
    const site = await InProcessSite.open();
    await site.must(`put ${SECRET} s`, 'put /other x', `host add web ${other} ${RED} --path role=/roles/web`);
    await site.must(`host edit ${RED} --forbid ${SECRET}`);
    return site;
  }
  const [release, bind] = [`host release web ${RED}`, 'host bind web 10.0.0.9@red'];

  test.for([
    ['beside another network', BLUE, [release, bind]],
    ['beside the same network', RED_2, [release, bind]],
    ['before the release', RED_2, [bind, release]],
    ['after all are released', BLUE, [release, `host release web ${BLUE}`, `host bind web ${BLUE}`, bind]],
    ['after an edit of the host', BLUE, [release, 'host edit web --path site=/other', bind]],
    ['after a removal', RED_2, [`host remove ${RED}`, 'host add web 10.0.0.9@red']],
  ] as const)('shows no more than the last: %s', async ([, other, lines]) => {
    const site = await restricted(other);
    await site.must(...lines);
    expect([await site.read('10.0.0.9@red', SECRET), await site.read(other, SECRET)]).toEqual([null, 's']);
    expect(await site.read('10.0.0.9@red', '/self')).not.toBe(null);
  });

  test('gets the edits of its host, but not those of another address', async () => {
    const site = await restricted(BLUE);
    await site.must(release, `host edit ${BLUE} --allow /nodes/x`, 'host edit web --path site=/other');
    expect(await site.must('host show web')).toMatch(
      /the host's next address in red gets at most this access:\n.*forbid \/roles\/web\/secret/s,
    );
    await site.must('put /nodes/x 1', bind);
    expect([
      await site.read('10.0.0.9@red', '/self/site'),
      await site.read('10.0.0.9@red', '/nodes/x'),
    ]).toEqual(['x', null]);
  });
});

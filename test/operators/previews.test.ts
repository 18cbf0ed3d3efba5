import { expect, test } from 'vitest';
import { undoAsShown } from '../../integrations/operator-shared/src/previews.ts';
import { ManagePort } from '../../packages/metad-api/test/support/manage-port.ts';
import { InProcessSite, warningsIn } from './site.ts';

const RED = '10.0.0.5@red';

const NEW_OWNER = { code: 1, output: expect.stringContaining('never takes an address from its new owner') };

const suggested = (output: string): string => `${/metadctl (undo \d+)\./.exec(output)?.[1]} --yes`;

test.for(['old', 'a', 'z'])(
  'the undo that a takeover by %s suggests works, and so does its own',
  async (name) => {
    const site = await InProcessSite.open();
    await site.must(
      `host add m ${RED} --forbid /nodes/m/key`,
      'host add old 10.0.0.1@red',
      'put /nodes/m/name m',
    );
    const before = await site.manage('/v1/hosts');
    const taken = await site.must(`host add ${name} ${RED} --take-over`);
    const after = await site.manage('/v1/hosts');
    const undone = await site.must(suggested(taken));
    expect(await site.manage('/v1/hosts')).toEqual(before);
    expect(await site.read(RED, '/self/node/name')).toBe('m');
    await site.must(suggested(undone));
    expect(await site.manage('/v1/hosts')).toEqual(after);
  },
);

test('a takeover is not undone after its new owner has changed', async () => {
  const site = await InProcessSite.open();
  const taken = await site.must(`host add old ${RED}`, `host add new ${RED} --take-over`);
  await site.must('host edit new --allow /more');
  expect(await site.run(`${suggested(taken)} --overwrite --expose`)).toEqual(NEW_OWNER);
});

test('an address that its key node takes from a host is listed, and can be given back with undo', async () => {
  const site = await InProcessSite.open();
  const output = await site.must(
    'host add web 10.0.0.1 10.0.0.2',
    'host edit 10.0.0.1 --path node=/nodes/other',
  );
  expect(output).toMatch(/^- host of 10.0.0.1 +web$/m);
  await site.must(suggested(output));
});

test('a dry run has the warnings of the cluster', async () => {
  const site = await InProcessSite.open();
  await site.must('host add first 10.0.0.1 --instance-id i-1');
  const line = `host add web 10.0.0.2 --instance-id i-1 --cloud-init ${site.folderWith('user-data', 'users: []')}`;
  const foreseen = warningsIn(await site.must(`${line} --dry-run`));
  expect(foreseen).toEqual([
    expect.stringContaining('another host has the instance id'),
    expect.stringContaining('user-data'),
  ]);
  expect(warningsIn(await site.must(line))).toEqual(foreseen);
});

test.for([
  ['a host', () => 'host add web 10.0.0.2@red --session required', 4],
  ['a network', () => 'network set red --session required', 4],
  ['a bind', () => 'host bind strict 10.0.0.2@red', 4],
  [
    'a network and its host in one plan',
    (site: InProcessSite) =>
      `apply --yes ${site.fileWith({ networks: { blue: { neutron: true } }, hosts: { web: { addresses: ['10.0.0.5@blue'], session: 'required' } } })}`,
    4,
  ],
  ['a missing host', () => 'host bind nobody 10.0.0.2@red', 3],
  ['a large value', () => `put /large ${'x'.repeat(2 * 1024 * 1024)}`, 1],
  [
    'a plan',
    (site: InProcessSite) =>
      `apply --yes ${site.fileWith({ hosts: { web: { addresses: [RED], session: 'required' } } })}`,
    4,
  ],
] as const)('a dry run has the refusal of %s', async ([, lineOf, code]) => {
  const site = await InProcessSite.open();
  await site.must('network set red --neutron true', 'host add strict 10.0.0.1 --session required');
  const [line, version] = [lineOf(site), site.version];
  const foreseen = await site.run(`${line} --dry-run`);
  const real = await site.run(line);
  expect(real.code).toBe(code);
  expect(foreseen).toEqual(real);
  expect(site.version).toBe(version);
});

test('the preview of an undo starts from the present value, and is refused like the undo', async () => {
  const site = await InProcessSite.open();
  await site.must('put /a 1', 'put /a 2');
  const undo = `undo ${site.version} --dry-run`;
  await site.must('put /a 3');
  expect(await site.run(undo)).toEqual({ code: 4, output: expect.stringContaining('add --overwrite') });
  expect(await site.must(`${undo} --overwrite`)).toMatch(/~ \/a +3 → 1\n/);
});

test.for([
  ['put /a/b 2', 'put /a/b 4', 412],
  ['put /a/b 2', 'delete /a --yes', 412],
  ['delete /a --yes', 'put /a/b/c 4', 412],
  ['host add web 10.0.0.2', 'host edit web --forbid /a', 412],
  ['host edit db --allow /a', 'host edit db --allow /b', 412],
  ['put /a/b 2', 'put /a/c 4', 200],
  ['put /a/b 2', 'network set red --max-lag 5', 200],
  ['host add web 10.0.0.2', 'host edit db --forbid /a', 200],
] as const)('an undo of "%s" that was reviewed before "%s" gets %i', async ([undone, unseen, status]) => {
  const site = await InProcessSite.open();
  await site.must('host add db 10.0.0.1', 'put /a/b 1', undone);
  const { version } = site;
  await site.must('put /a/b 3');
  const reviewedAt = site.version;
  await site.must(unseen);
  const body = { version, overwrite: true, expose: true, reviewedAt };
  expect((await site.node.manage('POST', '/v1/undo', body)).status).toBe(status);
});

test.for([10, 11])(
  'at level %i, the tools overwrite only the changes that they have shown',
  async (level) => {
    const site = await InProcessSite.open(level);
    const { client } = site;
    await site.must('put /a 1', 'put /a 2');
    const [{ version }, how] = [site, { overwrite: true }];
    const shown = await client.dryRun.undo(version, how);
    await site.must('put /a 3');
    await expect(undoAsShown(client, version, shown, how)).rejects.toMatchObject({ status: 412 });
    await undoAsShown(client, version, await client.dryRun.undo(version, how), how);
    expect(await site.must('get /a')).toBe('1\n');
    expect(site.node.replica.state.read((view) => view.featureLevel())).toBe(level);
    expect(site.node.replica.writes.at(-1)?.operations.some((one) => 'reviewedAt' in one)).toBe(level === 11);
  },
);

test('the history tells an undo from a write of the old value', async () => {
  const site = await InProcessSite.open();
  await site.must('put /a on', 'put /a off', 'put /a on');
  const { version } = site;
  await site.must(`undo ${version} --yes`);
  const { changes } = await site.client.history('/a');
  expect(changes.map(({ undid }) => undid)).toEqual([version, undefined, undefined, undefined]);
  expect((await site.must('history /a')).match(/\(undid.*/g)).toEqual([`(undid version ${version})`]);
});

test('the preview of an undo lists the restored values that a restored host gains', async () => {
  const site = await InProcessSite.open();
  await site.must(
    `host add db ${RED} --tenant red --allow /nodes --no-expose`,
    'put /nodes/db/password secret',
    'host remove db --data --yes',
  );
  const { effects } = await site.client.dryRun.undo(site.version, { reach: true });
  expect(effects).toMatchObject([{ host: 'db', gains: { count: 1, paths: ['/nodes/db/password'] } }]);
  const hidden = await site.client.dryRun.batch(
    {
      do: [
        {
          put: '/v1/hosts/app',
          value: { addresses: ['10.0.0.1'], tenant: 'blue', rules: [{ path: '/nodes', mode: 1 }] },
        },
        { put: '/v1/exposures/app', value: { paths: {} } },
        { put: '/v1/hosts/web', value: { addresses: [], tenant: 'red' } },
        { put: '/v1/data/nodes/web/password', value: 'secret' },
      ],
    },
    { reach: true },
  );
  expect(hidden.effects?.map(({ host }) => host)).toEqual(['web']);
});

test('a dry run lists the changes that only the cluster knows', async () => {
  const site = await InProcessSite.open();
  const files = site.folderWith('meta-data', 'instance-id: i-new\n');
  await site.must(`host add db ${RED} --instance-id i-old`);
  expect(await site.must(`host edit db --cloud-init ${files} --dry-run`)).toMatch(
    /instanceId of host db +i-old → i-new/,
  );
});

test('a preview shows only what its sender may read, and needs the scopes of the write', async () => {
  const port = ManagePort.open(4);
  await port.must('PUT /v1/data', { a: { open: '1', closed: '2' } });
  const limited = await port.withScopes({ read: ['/a/open'], write: ['/a'] });
  const preview = (path: string) =>
    limited.ask('POST /v1/batch-preview', { do: [{ delete: `/v1/data${path}` }] });
  expect(JSON.parse((await preview('/a')).text)).toEqual({
    changes: [{ kind: 'data', path: '/a/open', before: '1', after: null }],
    truncated: false,
    warnings: [],
    undo: true,
  });
  expect((await preview('')).status).toBe(403);
});

import { expect, test } from 'vitest';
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

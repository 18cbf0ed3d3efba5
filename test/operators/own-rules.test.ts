import { expect, test } from 'vitest';
import { EXIT } from '../../integrations/metadctl/src/framework/command-error.ts';
import { InProcessSite } from './site.ts';

const ADDRESS = '10.0.0.5';
const TO_B = { mapping: { app: '/apps/b' } };

async function openSite() {
  const site = await InProcessSite.open();
  await site.must('put /apps/a/password of-a', 'put /apps/b/password of-b', 'put /apps/b/key of-b');
  const readable = async () => {
    const paths = ['/apps/a/password', '/apps/b/password', '/apps/b/key'];
    const responses = await Promise.all(paths.map((path) => site.node.metadata(path, { client: ADDRESS })));
    return paths.filter((_, at) => responses[at]?.ok);
  };
  return { site, readable };
}

test('a host from host add follows a change of its mapping through the API', async () => {
  const { site, readable } = await openSite();
  await site.must(`host add m ${ADDRESS} --path app=/apps/a`);
  expect(await readable()).toEqual(['/apps/a/password']);
  await site.node.write('PATCH', '/v1/hosts/m', TO_B);
  expect(await readable()).toEqual(['/apps/b/password', '/apps/b/key']);
});

test('--reset-rules lets the mapping decide again', async () => {
  const { site, readable } = await openSite();
  const rules = [{ path: '/apps/a', mode: 1 }];
  await site.node.write('PUT', '/v1/hosts/m', { addresses: [ADDRESS], ...TO_B, rules });
  await site.must('host edit --prefix m --reset-rules --yes');
  expect(await readable()).toEqual(['/apps/b/password', '/apps/b/key']);
  await site.node.write('PATCH', '/v1/hosts/m', { mapping: { app: '/apps/a' } });
  expect(await readable()).toEqual(['/apps/a/password']);
});

test('--reset-rules keeps a forbid rule, unless --remove-rule has it', async () => {
  const { site, readable } = await openSite();
  await site.must(`host add m ${ADDRESS} --path app=/apps/b --allow /apps/a --forbid /apps/b/key`);
  await site.must('host edit m --reset-rules');
  expect(await readable()).toEqual(['/apps/b/password']);
  await site.must('host edit m --reset-rules --remove-rule /apps/b/key');
  expect(await (await site.node.manage('GET', '/v1/hosts/m')).json()).toMatchObject({ rules: null });
});

test.for(['delete /apps/a/.. --yes', 'put /apps/a/../c 1', `host add m ${ADDRESS} --allow /apps/a/..`])(
  '%s is refused',
  async (line) => {
    const { site } = await openSite();
    expect(await site.run(line)).toMatchObject({
      code: 2,
      output: expect.stringContaining('".." as a name'),
    });
  },
);

test('--remove-rule fails for a path without a rule', async () => {
  const { site } = await openSite();
  await site.must(
    `host add m ${ADDRESS} --forbid /apps/a`,
    'host add m2 10.0.0.6',
    'range replace 10.1.0.0/24 --allow /apps/a',
  );
  for (const edit of ['host edit m', 'host edit --prefix m --yes', 'range edit 10.1.0.0/24'])
    expect(await site.run(`${edit} --remove-rule /apps/x`)).toMatchObject({
      code: EXIT.notFound,
      output: expect.stringContaining('there is no rule for /apps/x'),
    });
  await site.must('host edit --prefix m --yes --remove-rule /apps/a');
});

test('removing the last rule says that the host may read nothing', async () => {
  const { site, readable } = await openSite();
  await site.must(`host add m ${ADDRESS} --path app=/apps/a --allow /apps/a`);
  const output = await site.must('host edit m --remove-rule /apps/a --remove-rule /nodes/m');
  expect(output).toContain('(empty list: may read nothing)');
  expect(await readable()).toEqual([]);
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { planChanges } from '../../../integrations/metadctl/src/data/data-changes.ts';
import { useCluster } from '../../harness/cluster.ts';
import { filesWith } from '../../harness/file-search.ts';
import type { Ran } from '../../harness/metadctl.ts';
import { metadctl } from '../../harness/metadctl.ts';

// A value is hidden while there are values below it. Only the key-value API makes such values.

const SECRET = 'correct-horse-battery-staple';
const cluster = useCluster();
const data = () => cluster.client().data;

beforeAll(() => cluster.form(1));
beforeEach(async () => {
  await data().replace('/', { other: '1' });
});

function run(line: string): Promise<Ran> {
  return metadctl(...line.split(' '), ...cluster.endpoints(1));
}

async function hide(path: string, below: Record<string, string>): Promise<void> {
  await data().merge(path, below);
  await cluster.write(1, path, SECRET);
}

async function everything(): Promise<string> {
  return JSON.stringify(await data().get('/'));
}

function fileWith(text: string): string {
  const file = join(cluster.scratch('files'), 'file.yaml');
  writeFileSync(file, text);
  return file;
}

test.for([
  () => 'put /r/password/path x',
  () => 'put /r/password/path x --replace',
  () => `put /r -f ${fileWith('password: {path: x}')}`,
  () => 'put /*/password/path x --yes',
  () => `apply ${fileWith('data: {r: {password: {path: x}}}')} --yes`,
])('a value that a write shows as removed is gone, until an undo (%#)', async (line) => {
  await data().merge('/r/password', SECRET);
  const { output } = await run(line());
  expect(output).toMatch(new RegExp(`^- /r/password +${SECRET}$`, 'm'));
  await cluster.client().undo(Number(/undo (\d+)/.exec(output)?.[1]));
  expect(await data().get('/r')).toMatchObject({ value: { password: SECRET } });
  await run(line());
  await data().delete('/r/password/path');
  expect(await everything()).not.toContain(SECRET);
});

describe.for<readonly [name: string, line: () => string]>([
  ['delete', () => 'delete /r/password/a/b'],
  ['delete with a wildcard', () => 'delete /r/*/a --yes'],
  ['delete with a wildcard below it', () => 'delete /r/password/a/* --yes'],
  ['put --replace', () => `put /r/password/a -f ${fileWith('{}')} --replace`],
  ['edit', () => 'edit /r/password/a'],
  ['apply', () => `apply ${fileWith('data: {other: 1}')} --prune /r/password/a --yes`],
  ['apply with an empty list', () => `apply ${fileWith('data: {r: {password: {a: []}}}')} --yes`],
])('%s', ([, line]) => {
  beforeEach(() => {
    vi.stubEnv('VISUAL', 'echo {} >');
    return () => void vi.unstubAllEnvs();
  });

  test('removes hidden values with the last value below them, and shows them', async () => {
    await hide('/r/password', { 'a/b': 'x' });
    await cluster.write(1, '/r', SECRET);
    const { code, output } = await run(line());
    expect(code, output).toBe(0);
    expect(await everything()).not.toContain(SECRET);
    expect(output.match(new RegExp(`^- /r(/password)? +${SECRET}$`, 'gm'))).toHaveLength(2);
  });

  test('leaves a value that stays hidden', async () => {
    await hide('/r/password', { 'a/b': 'x', c: 'y' });
    expect(await run(line())).toEqual({ code: 0, output: expect.not.stringContaining(SECRET) });
    await data().delete('/r/password/c');
    expect(await data().get('/r')).toMatchObject({ value: { password: SECRET } });
  });
});

test('apply removes a hidden value above several pruned branches', async () => {
  for (const prune of ['--prune /r/a --prune /r/b', '--prune /']) {
    await hide('/r', { 'a/x': '1', 'b/x': '2' });
    expect((await run(`apply ${fileWith('data: {other: 1}')} ${prune} --yes`)).output).toContain(SECRET);
    expect(await everything()).not.toContain(SECRET);
  }
});

test('more values than a batch has operations are removed, too', async () => {
  const many = Object.fromEntries(Array.from({ length: 1100 }, (_, i) => [`${i}/key`, SECRET]));
  await data().merge('/n', many);
  expect(await run('put /n/*/key/path x --yes')).toMatchObject({ code: 0 });
  expect(await run(`find ${SECRET}`)).toMatchObject({ code: 3 });
  for (let at = 0; at < 1100; at += 50)
    await Promise.all(
      Object.keys(many)
        .slice(at, at + 50)
        .map((key) => cluster.write(1, `/n/${key}`, SECRET)),
    );
  expect(await run('delete /n/*/key/path --yes')).toMatchObject({ code: 0 });
  expect(await everything()).not.toContain(SECRET);
});

test('a deletion fails if the other value below a hidden one is deleted meanwhile', async () => {
  await hide('/r', { a: '1', b: '2' });
  const client = cluster.client();
  const values = new Map([['/r/a', '1']]);
  const content = {
    path: '/r/a',
    values,
    leased: new Set<string>(),
    version: (await client.data.get('/r/a')).version,
  };
  const change = { path: '/r/a', before: values, after: new Map() };
  const planned = await planChanges([change], content, { client, signal: new AbortController().signal });
  await data().delete('/r/b');
  await expect(cluster.client().batch(planned.batch)).rejects.toMatchObject({ kind: 'preconditionFailed' });
});

test('find shows a hidden value, and says that it is hidden', async () => {
  await hide('/r/password', { path: 'x' });
  for (const path of ['/', '/r/password'])
    expect(await run(`find horse ${path}`)).toEqual({
      code: 0,
      output: `/r/password  ${SECRET}  (hidden by the values below it)\n`,
    });
});

test('an erase removes a hidden value from all files and from new backups', async () => {
  const secret = 'only-this-test-has-it';
  await data().merge('/r/password', secret);
  await cluster.write(1, '/r/password/path', 'x');
  const { code, output } = await run('erase /r/password --yes');
  expect(code, output).toBe(0);
  expect(output).toContain('The erase also removes 1 hidden value: /r/password.');
  expect(await data().get('/r')).toMatchObject({ value: { password: { path: 'x' } } });
  await data().delete('/r/password/path');
  expect(await everything()).not.toContain(secret);
  const backups = cluster.scratch('backups');
  await run(`backup ${join(backups, 'new')}`);
  expect([...filesWith(secret, cluster.node(1).dataDir), ...filesWith(secret, backups)]).toEqual([]);
});

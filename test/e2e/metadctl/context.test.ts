import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';

// Two clusters with different tokens. An operator names both, and changes from one to the other.

const cluster = useCluster();
const files = cluster.scratch('contexts');
const config = join(files, 'config', 'metadctl.yaml');
const NOWHERE = '127.0.0.1:9';

beforeAll(async () => {
  for (const id of [1, 2]) {
    const token = save(`token-${id}`, `0f8fad5bd9cb469fa1656786772895-${id}`);
    await cluster.add(id, '--manage_token_file', token);
    await cluster.start(id);
    const client = cluster.client([id], { token: readFileSync(token, 'utf8') });
    await client.data.merge('/name', `cluster ${id}`);
  }
});

function save(name: string, text: string): string {
  const file = join(files, name);
  writeFileSync(file, text, { mode: 0o600 });
  return file;
}

function run(...args: string[]): Promise<Ran> {
  return metadctlWith({ METADCTL_CONFIG: config }, ...args);
}

function endpoint(id: number): string {
  return `127.0.0.1:${cluster.node(id).ports.manage}`;
}

async function nameWith(env: NodeJS.ProcessEnv, ...flags: string[]): Promise<string> {
  return (await metadctlWith({ METADCTL_CONFIG: config, ...env }, 'get', '/name', ...flags)).output.trim();
}

test('contexts are made, used and removed', async () => {
  for (const [name, id] of [
    ['one', 1],
    ['two', 2],
  ] as const) {
    const flags = ['--endpoints', endpoint(id), '--token-file', join(files, `token-${id}`)];
    expect(await run('context', 'add', name, ...flags)).toEqual({
      code: 0,
      output: `saved the context ${name} in ${config}\nTo use it, run: metadctl context use ${name}\n`,
    });
  }
  expect((await run('context', 'use', 'one')).code).toBe(0);
  expect(await nameWith({})).toBe('cluster 1');
  expect(await nameWith({}, '--context', 'two')).toBe('cluster 2');
  expect(await nameWith({ METADCTL_CONTEXT: 'two' })).toBe('cluster 2');
  expect((await run('context', 'list')).output).toMatch(
    /^\* +one +\S+ +\S+token-1\n +two +\S+ +\S+token-2$/m,
  );

  expect((await run('context', 'remove', 'one')).code).toBe(0);
  expect((await run('context', 'list', '-o', 'value')).output).toBe('two\n');
  expect(await run('get', '/', '--context', 'one')).toEqual({
    code: 3,
    output: `metadctl: ${config} has no context "one"; the saved contexts are two\n`,
  });
});

test('options override variables, and variables override the context in use', async () => {
  await run('context', 'use', 'two');
  const variables = { METADCTL_ENDPOINTS: endpoint(1), METADCTL_TOKEN_FILE: join(files, 'token-1') };
  expect(await nameWith(variables)).toBe('cluster 1');
  expect(await nameWith({ ...variables, METADCTL_ENDPOINTS: NOWHERE }, '--endpoints', endpoint(1))).toBe(
    'cluster 1',
  );
  expect(await nameWith(variables, '--context', 'two'), 'a context that an option names').toBe('cluster 2');
  expect(await nameWith({ METADCTL_ENDPOINTS: endpoint(2) }), 'with the token of the context').toBe(
    'cluster 2',
  );
});

test('nothing is saved that can not work, and nothing is replaced by mistake', async () => {
  const before = readFileSync(config, 'utf8');
  const missing = join(files, 'missing');
  expect(await run('context', 'add', 'three', '--token_file', missing)).toMatchObject({
    code: 1,
    output: expect.stringContaining(`cannot read the file: `),
  });
  expect(await run('context', 'add', 'two', '--endpoints', NOWHERE)).toMatchObject({
    code: 4,
    output: 'metadctl: there is already a context two; replace it with --force\n',
  });
  expect((await run('context', 'use', 'three')).code).toBe(3);
  expect(readFileSync(config, 'utf8')).toBe(before);
});

test('comments in the file stay, and a mistake in it is explained', async () => {
  writeFileSync(config, `# Ask Ann before you use this.\n${readFileSync(config, 'utf8')}`);
  expect((await run('context', 'add', 'two', '--force', '--endpoints', NOWHERE)).code).toBe(0);
  expect(readFileSync(config, 'utf8')).toMatch(/^# Ask Ann/);
  writeFileSync(config, 'contexts:\n  two:\n    endpoint: 127.0.0.1:9611\n');
  const { code, output } = await run('get');
  expect(code).toBe(1);
  expect(output).toMatch(/^metadctl: cannot use the contexts in .*"endpoint".*\n$/);
});

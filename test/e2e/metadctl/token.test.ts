import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';

// The life of a token: an operator makes it, a program uses it, and the operator replaces and revokes it.

const cluster = useCluster();
const files = cluster.scratch('tokens');

beforeAll(async () => {
  const own = save('own', '0f8fad5bd9cb469fa16570867728950e');
  await cluster.form(1, '--manage_token_file', own);
  expect((await as('own', 'token', 'list')).output).toBe('NAME  TYPE  CREATED  EXPIRES  SCOPES\n');
});

function save(name: string, token: string): string {
  const file = join(files, name);
  writeFileSync(file, token, { mode: 0o600 });
  return file;
}

function as(name: string, ...args: string[]): Promise<Ran> {
  const connection = [
    '--endpoints',
    `127.0.0.1:${cluster.node(1).ports.manage}`,
    '--token_file',
    join(files, name),
  ];
  return metadctl(...args, ...connection);
}

test('a token allows only its scopes until it is revoked', async () => {
  const scopes = [
    '--scope',
    'read=/apps',
    '--scope',
    'read=/zones',
    '--scope',
    'addresses=red',
    '--scope',
    'metrics',
  ];
  const first = await as('own', 'token', 'create', 'ci', ...scopes, '--expires', '90d', '-o', 'value');
  expect(first).toEqual({ code: 0, output: expect.stringMatching(/^metad_\S+\n$/) });
  save('first', first.output);
  expect((await as('first', 'get', '/apps')).code, 'allowed, but missing').toBe(3);
  expect((await as('first', 'diff', '/apps', '--from', '0')).output).toBe('There are no differences.\n');
  expect(await as('first', 'get', '/secret')).toMatchObject({
    code: 1,
    output: expect.stringContaining('does not have the scope'),
  });
  expect((await as('own', 'token', 'list')).output).toMatch(
    /^ci +token +\d{4}-\d\d-\d\d \d\d:\d\d UTC +\d{4}-\d\d-\d\d \d\d:\d\d UTC +read=\/apps read=\/zones addresses=red metrics$/m,
  );

  const second = await as('own', 'token', 'create', 'ci', '--scope', 'read');
  expect(second.output).toMatch(/^metad_\S+\n\nThis is the token of ci\. It never expires\. Save it now/);
  save('second', second.output.split('\n', 1)[0] ?? '');
  expect((await as('own', 'token', 'revoke', 'ci', '--keep-newest')).code).toBe(0);
  expect((await as('first', 'get', '/apps')).code).toBe(1);
  expect((await as('second', 'get', '/apps')).code).toBe(3);

  expect(await as('own', 'token', 'revoke', 'ci')).toEqual({ code: 0, output: 'revoked ci\n' });
  expect((await as('second', 'get', '/apps')).code).toBe(1);
  expect(await as('own', 'token', 'revoke', 'ci')).toEqual({
    code: 3,
    output: 'metadctl: there is no credential "ci"\n',
  });
});

test.for([
  [['--scope', 'reed'], 2, 'expected one of read, write,'],
  [['--scope', 'metrics=/apps'], 2, 'only read and write can have a path'],
  [['--scope', 'read=apps'], 2, 'expected a path that starts with "/"'],
  [[], 2, "required option '--scope <scope>'"],
  [['--scope', 'read', '--expires', 'soon'], 1, 'expected a date such as "2027-01-31"'],
] as const)('token create ci %j ends with %i', async ([flags, code, reason]) => {
  expect(await as('own', 'token', 'create', 'ci', ...flags)).toEqual({
    code,
    output: expect.stringMatching(new RegExp(`^metadctl: .*${reason}.*\n$`)),
  });
});

test('a token that may only write can store a value', async () => {
  const writer = await as('own', 'token', 'create', 'writer', '--scope', 'write=/apps', '-o', 'value');
  save('writer', writer.output);
  // No advice to undo it: if nothing has changed, the version is an earlier one.
  const done = { code: 0, output: '~ /apps/web  (unknown) → 1\nDone.\n' };
  expect(await as('writer', 'put', '/apps/web', '1')).toEqual(done);
  expect(await as('writer', 'put', '/apps/web', '1')).toEqual(done);
  expect((await as('own', 'get', '/apps/web')).output).toBe('1\n');
  expect((await as('writer', 'put', '/secret', '1')).code).toBe(1);
  expect((await as('writer', 'put', '/apps', '1', '--replace')).output).toContain(
    'does not have the scope "read"',
  );
});

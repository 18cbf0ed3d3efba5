import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import type { Ran } from '../../harness/metadctl.ts';
import { metadctl } from '../../harness/metadctl.ts';

// A credential can keep metadctl from removing a hidden value. It must then say so.

const SECRET = 'correct-horse-battery-staple';
const TOKEN = '0f8fad5bd9cb469fa16570867728950e';
const cluster = useCluster();
const admin = () => cluster.client([1], { token: TOKEN });

beforeAll(() => cluster.form(1, '--manage_token', TOKEN));
beforeEach(async () => {
  await admin().data.replace('/', { r: SECRET });
});

function run(token: string, line: string): Promise<Ran> {
  const file = join(cluster.scratch('tokens'), 'token');
  writeFileSync(file, token, { mode: 0o600 });
  return metadctl(...line.split(' '), ...cluster.endpoints(1), '--token_file', file);
}

async function teamToken(read: string): Promise<string> {
  const scopes = { read: [read], write: ['/r/team'] };
  return (await admin().credentials.make('team', { scopes })).token ?? '';
}

test.for(['/', '/r/team'])(
  'a credential that reads %s is warned of a hidden value above its paths',
  async (read) => {
    cluster.useToken(TOKEN);
    await cluster.write(1, '/r/team/a', 'x');
    const { code, output } = await run(await teamToken(read), 'delete /r/team/a');
    expect({ code, output }).toEqual({
      code: 0,
      output: expect.stringContaining('/r has a value that is hidden'),
    });
    expect(output).not.toContain(SECRET);
  },
);

test('put is refused below a value that the credential may not remove', async () => {
  expect(await run(await teamToken('/'), 'put /r/team/a x')).toMatchObject({ code: 1 });
  expect(await admin().data.get('/r')).toMatchObject({ value: SECRET });
});

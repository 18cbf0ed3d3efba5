import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { FLAGS, OWN, tokenRequests } from '../../harness/token-requests.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const { requestOf, ask, open, statusOf, revoke, make } = tokenRequests(cluster);

const values = (count: number, value: string) => Array.from({ length: count }, () => value);

/** Sends a large write until its outcome is known. Returns its version. */
function written(token: string, line: string, body: unknown, key = crypto.randomUUID()) {
  const headers = { 'Idempotency-Key': key };
  return waitUntil(async () => {
    const reply = await ask(token, line, body, headers);
    expect(reply.status, reply.text).toBe(200);
    return versionOf(reply);
  }, line);
}

beforeAll(() => cluster.form(1, ...FLAGS));

describe('a revocation', () => {
  test.for([true, false])('ends an open wait (with a change: %s)', async (changes) => {
    await ask(OWN, 'PUT /v1/data/watched', 'old');
    const token = await make('thief', { read: true });
    const { etag } = (await ask(token, 'GET /v1/data/watched')).headers;
    const wait = statusOf(token, 'GET /v1/data/watched?wait=true', undefined, { 'If-None-Match': etag });
    const metrics = { ...requestOf(OWN, 'GET /v1', {}, 1), path: '/metrics' };
    await waitUntil(async () => /^metad_waiters 1$/m.test((await send(metrics)).text), 'the wait');
    await revoke('thief');
    if (changes) await ask(OWN, 'PUT /v1/data/watched', 'secret');
    expect(await wait).toBe(401);
  });

  test('is confirmed to the credential that revokes itself, and cannot be undone', async () => {
    const revoked = await ask(await make('leaver', { admin: true }), 'DELETE /v1/credentials/leaver');
    expect(revoked.status).toBe(200);
    const undone = await ask(OWN, 'POST /v1/undo', { version: versionOf(revoked) });
    expect(json(undone)).toMatchObject({ code: 409, message: expect.stringContaining('credentials') });
  });
});

describe('a credential for some paths', () => {
  const paths = ['/ci', '/web'];

  async function flagsOf(scopes: object) {
    const file = join(cluster.scratch('token'), 'token');
    writeFileSync(file, await make('ci', scopes), { mode: 0o600 });
    return [...cluster.endpoints(1), '--token_file', file];
  }

  test('runs the undo that metadctl suggests, and sees nothing of other paths', async () => {
    const flags = await flagsOf({ read: paths, write: paths });
    const [, version = ''] = /undo (\d+)/.exec(await metadctlOk('put', '/ci/a', '1', ...flags)) ?? [];
    expect(await metadctlOk('undo', version, '--yes', ...flags)).toContain('- /ci/a');
    expect(await statusOf(OWN, 'GET /v1/data/ci/a')).toBe(404);
    const mixed = versionOf(await ask(OWN, 'PUT /v1/data', { ci: { b: '1' }, payroll: '2' }));
    const { output } = await metadctl('undo', String(mixed), '--yes', ...flags);
    expect(output).toContain('changed more than the credential may write');
    const history = await metadctlOk('history', ...flags);
    expect(history).toContain('/ci/b');
    expect(output + history).not.toMatch(/payroll|watched/);
  });

  test('undoes without the right to read', async () => {
    const version = versionOf(await ask(OWN, 'PUT /v1/data/ci/blind', '1'));
    await metadctlOk('undo', String(version), '--yes', ...(await flagsOf({ write: paths })));
    expect(await statusOf(OWN, 'GET /v1/data/ci/blind')).toBe(404);
  });

  // In this order, because long values slow down later writes of many values.
  test.for([
    ['many values', values(11_000, 'x')],
    ['long values', values(2, 'x'.repeat(600_000))],
  ] as const)(
    'finds and undoes its deletion of %s, but no deletion that reaches further',
    async ([, content]) => {
      const ci = await make('ci', { read: paths, write: paths });
      await written(OWN, 'POST /v1/data/ci', { a: '1' });
      const remove = async (...targets: string[]) => {
        await written(OWN, 'PUT /v1/data', { 'ci/big': content, 'ci-b': '1', web: '1' });
        await written(OWN, 'POST /write', { Put: { key: 'ci', value: 'hidden' } });
        await written(OWN, 'PUT /v1/rule', { '10.0.0.1': [] });
        const items = targets.map((one) =>
          one === 'rule' ? { delete: '/v1/rule', hosts: ['10.0.0.1'] } : { delete: `/v1/data/${one}` },
        );
        return written(OWN, 'POST /v1/batch', { do: items });
      };
      expect(await statusOf(ci, 'POST /v1/undo', { version: await remove('ci', 'ci-b') })).toBe(403);
      expect(await statusOf(ci, 'POST /v1/undo', { version: await remove('ci', 'rule') })).toBe(403);
      const version = await remove('ci', 'web');
      expect(json(await ask(ci, 'GET /v1/history/ci?limit=1'))).toMatchObject({
        changes: [{ version, changed: null, within: [{ path: '/ci' }] }],
      });
      const key = crypto.randomUUID();
      const undone = await written(ci, 'POST /v1/undo', { version }, key);
      expect(await written(ci, 'POST /v1/undo', { version }, key)).toBe(undone);
      expect(json(await ask(ci, 'GET /v1/history/ci?limit=1'))).toMatchObject({
        changes: [{ version: undone }],
      });
      const other = await make('other', { read: ['/payroll'] });
      expect(json(await ask(other, 'GET /v1/history/payroll?limit=1'))).toMatchObject({
        changes: [{ changed: [{ path: '/payroll' }] }],
      });
      expect(await statusOf(ci, 'GET /v1/data/ci/big/1')).toBe(200);
    },
  );

  test('cannot hide a value above them', async () => {
    const ci = await make('ci', { write: ['/team/ci', '/other'] });
    await ask(ci, 'PUT /v1/data/team/ci/a', '1');
    const version = versionOf(await ask(ci, 'DELETE /v1/data/team/ci'));
    await ask(OWN, 'PUT /v1/data/team', 'blue');
    expect(await statusOf(ci, 'PUT /v1/data/team/ci/a', '1')).toBe(403);
    expect(await statusOf(ci, 'POST /write', { Put: { key: 'team/ci', value: '1' } })).toBe(403);
    expect(await statusOf(ci, 'POST /v1/undo', { version, overwrite: true })).toBe(403);
    expect(await statusOf(ci, 'PUT /v1/data/other', '1')).toBe(200);
    await ask(OWN, 'PUT /v1/data/team/web', '1');
    expect(await statusOf(ci, 'PUT /v1/data/team/ci/a', '1')).toBe(200);
  });
});

// The last test: its data would slow down the large writes of the others.
test('a revocation cuts downloads', async () => {
  // More than the buffers of a connection hold.
  for (const part of [1, 2, 3, 4])
    await written(OWN, `PUT /v1/data/bulk/${part}`, values(70, 'x'.repeat(100_000)));
  for (const line of ['GET /v1/cluster/backup', 'GET /backup', 'GET /read-all']) {
    const token = await make('thief', { admin: true });
    // A node makes one backup at a time, and needs a moment to clear away one that was cut.
    const response = await waitUntil(async () => {
      const [opened] = await once(open(token, line).end(), 'response');
      if (opened.statusCode !== 503) return opened;
      opened.resume();
      return null;
    }, 'the end of the last download');
    expect(response.statusCode).toBe(200);
    await revoke('thief');
    await expect(text(response).then(({ length }) => length)).rejects.toThrow('aborted');
  }
  expect(cluster.process(1).log).not.toContain('"level":"error"');
});

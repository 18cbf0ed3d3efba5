import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Store } from '@metad/kv-store';
import { buildSnapshot } from '@metad/kv-store/internal';
import { MetadManageClient } from '@metad/metad-api/client';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { backUp } from '../../src/backups/backup-to-file.ts';

// The node sends damaged or incomplete backups. Only a complete one may be stored under the requested name.

let dir: string;
let file: string;
let whole: Buffer;
const interrupt = new AbortController();

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-backup-'));
  file = join(dir, 'metad.backup');
  const source = join(dir, 'source');
  const store = Store.open(join(dir, 'store'));
  buildSnapshot({ stateFile: store.stateFile, to: source, cluster: 'test' });
  store.close();
  whole = readFileSync(source);
  rmSync(source);
  rmSync(join(dir, 'store'), { recursive: true });
});

afterEach(() => rmSync(dir, { recursive: true }));

/** Starts a server in place of a manage port. */
async function port(listener: RequestListener): Promise<URL> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

async function run(url: URL, signal = interrupt.signal, replaces = false): Promise<void> {
  const client = new MetadManageClient({ endpoints: [url.href] });
  try {
    await backUp(client.cluster, {
      file,
      replaces,
      local: false,
      signal,
      print: () => undefined,
      warn: () => undefined,
    });
  } finally {
    client.close();
  }
}

function filesWithData(): string[] {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter((name) => {
    const stats = lstatSync(join(dir, name));
    return stats.isFile() && stats.size > 0;
  });
}

test('a complete backup is stored', async () => {
  await run(await port((_, response) => response.end(whole)));
  expect(readFileSync(file).equals(whole)).toBe(true);
  expect(readdirSync(dir)).toEqual(['metad.backup']);
});

test('a node that finds itself damaged is passed over', async () => {
  const damaged = await port((request, response) =>
    response.writeHead(request.url?.includes('backup') ? 503 : 200).end('{"message":"damaged"}'),
  );
  const intact = await port((_, response) => response.end(whole));
  const client = new MetadManageClient({ endpoints: [damaged.href, intact.href], startAt: 'first' });
  onTestFinished(() => client.close());
  const said: string[] = [];
  const say = (text: string) => void said.push(text);
  const options = { file, replaces: false, local: false, signal: interrupt.signal, output: 'json' } as const;
  await backUp(client.cluster, { ...options, print: say, warn: say });
  const [warning, report = ''] = said;
  expect(warning).toMatch(/^no quorum has confirmed this backup.* run metadctl check data$/);
  expect(JSON.parse(report)).toMatchObject({ local: false, confirmed_by: [] });
});

const BUSY = { message: 'busy', details: { cause: 'busy', remedy: 'waitForBackup' } };

test.each([
  ['with a quorum', [BUSY], ['linearizable', 'linearizable']],
  ['without one', [{ message: 'no quorum' }, BUSY], ['linearizable', 'local', 'local']],
])('the backup of another job is waited for, %s', async (_, refusals, expected) => {
  const asked: unknown[] = [];
  const url = await port((request, response) => {
    const refusal = refusals[asked.length];
    asked.push(request.url?.split('=')[1]);
    if (refusal === undefined) response.end(whole);
    else response.writeHead(503).end(JSON.stringify(refusal));
  });
  await run(url);
  expect(asked).toEqual(expected);
});

test.each([
  [true, 'stored'],
  [false, expect.stringMatching(/exists; choose another name/)],
])('a job that another one overtakes does not disturb it (--force: %s)', async (replaces, outcome) => {
  let finish: (() => void) | undefined;
  const url = await port((_, response) => {
    if (finish !== undefined) return void response.end(whole);
    response.write(whole.subarray(0, 5000));
    finish = () => response.end(whole.subarray(5000));
  });
  const slow = run(url, interrupt.signal, replaces).then(() => 'stored', String);
  await waitFor(() => expect(filesWithData()).toHaveLength(1));
  await run(url, interrupt.signal, replaces);
  finish?.();
  expect(await slow).toEqual(outcome);
  expect(readFileSync(file).equals(whole)).toBe(true);
  expect([readdirSync(dir), lstatSync(file).mode & 0o777]).toEqual([['metad.backup'], 0o600]);
});

test('a damaged backup is not stored, and an existing file stays', async () => {
  writeFileSync(file, 'the last one');
  const changed = Buffer.from(whole);
  changed[whole.length - 7] = (whole.at(-7) ?? 0) ^ 1;
  const url = await port((_, response) => response.end(changed));
  await expect(run(url, interrupt.signal, true)).rejects.toThrow(/is damaged/);
  expect(readFileSync(file, 'utf8')).toBe('the last one');
  expect(readdirSync(dir)).toEqual(['metad.backup']);
});

test('an incomplete backup is not stored', async () => {
  const url = await port((_, response) => {
    response.writeHead(200, { 'Content-Length': whole.length });
    response.write(whole.subarray(0, 5000), () => response.destroy());
  });
  await expect(run(url)).rejects.toThrow(/sent an incomplete backup: /);
  expect(readdirSync(dir)).toEqual([]);
});

test('after an interrupt no file is left', async () => {
  const user = new AbortController();
  const url = await port((_, response) => {
    response.writeHead(200, { 'Content-Length': whole.length });
    response.write(whole.subarray(0, 5000));
  });
  const running = run(url, user.signal);
  const ended = expect(running).rejects.toThrow('operation was aborted');
  await waitFor(() => expect(filesWithData()).toHaveLength(1));
  user.abort();
  await ended;
  expect(readdirSync(dir)).toEqual([]);
});

test.each([
  [503, '{"message":"another backup"}', /returned status 503: another backup$/],
  [400, '{"message":"no such thing"}', /^no such thing$/],
  [404, 'not here', /returned status 404$/],
])('an answer with status %i is reported with its reason', async (status, text, reason) => {
  const url = await port((_, response) => response.writeHead(status).end(text));
  await expect(run(url)).rejects.toThrow(reason);
  expect(readdirSync(dir)).toEqual([]);
});

import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';

// With more hosts than a page has, a command downloads only what it prints.

const NAMES = Array.from({ length: 1100 }, (_, at) => `vm-${String(at).padStart(4, '0')}`);
const addressOf = (at: number): string => `10.1.${at >> 8}.${at & 255}`;
const PADDING = 'x'.repeat(500);

const cluster = useCluster();
let downloaded = 0;
/** Counts the bytes of the responses, except for the status, from which each command learns the node's release. */
const proxy = http.createServer((request, response) => {
  const { url: path, method, headers } = request;
  const options = { host: '127.0.0.1', port: cluster.node(1).ports.manage, path, method, headers };
  const onward = http.request({ ...options, agent: false }, (answer) => {
    answer.on('data', (bytes: Buffer) => {
      if (path !== '/v1/cluster/status') downloaded += bytes.length;
    });
    answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
  });
  request.pipe(onward.on('error', () => response.destroy()));
});

beforeAll(async () => {
  await cluster.form(1);
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  const client = cluster.client();
  const operations = NAMES.map((name, at) => ({
    put: `/v1/hosts/${name}`,
    value: { addresses: [addressOf(at)], data: { ip: addressOf(at), padding: PADDING } },
  }));
  for (const start of [0, 1000]) await client.batch({ do: operations.slice(start, start + 1000) });
  await client.mapping.merge('/10.2.0.1', { 'a\u001b[2J': '/roles/web' });
});

afterAll(() => void proxy.close());

function run(line: string): Promise<string> {
  downloaded = 0;
  return metadctlOk(...line.split(' '), '--endpoints', `127.0.0.1:${(proxy.address() as AddressInfo).port}`);
}

test.each(['vm-1050', addressOf(1050)])('host show %s reads one host', async (host) => {
  expect(await run(`host show ${host}`)).toMatch(/^vm-1050 {2}10\.1\.4\.26\n/);
  expect(downloaded).toBeLessThan(1000);
});

test('host list prints all pages as one document, and then the clients without a name', async () => {
  const listed: { name: string | null }[] = JSON.parse(await run('host list -o json'));
  expect(listed.map(({ name }) => name)).toEqual([...NAMES, null]);
  expect(listed[0]).toMatchObject({
    address: '10.1.0.0',
    mapping: { '/node': '/nodes/vm-0000' },
    rules: null,
  });
  expect(parse(await run('host list --prefix vm-109 -o yaml'))).toEqual(listed.slice(1090, 1100));
  expect(downloaded).toBeLessThan(5000);
});

test('list downloads only names, and find only matches', async () => {
  expect(await run('list /nodes')).toBe(NAMES.map((name) => `${name}/\n`).join(''));
  expect(downloaded).toBeLessThan(15 * NAMES.length);
  expect(await run('find 10.1.4.26')).toBe('/nodes/vm-1050/ip  10.1.4.26\n');
  expect(downloaded).toBeLessThan(500);
});

test('host list continues where its limit has ended it', async () => {
  const [, cursor] = /--cursor (\S+)/.exec(await run('host list --limit 1099 -o value')) ?? [];
  expect((await run(`host list --cursor ${cursor}`)).split('\n').map((line) => line.split(/ {2,}/))).toEqual([
    ['NAME', 'ADDRESS', 'RULES', 'KEYS IN /self'],
    ['vm-1099', '10.1.4.75', '-', 'node'],
    ['-', '10.2.0.1', '-', 'a\\u{1b}[2J'],
    [''],
  ]);
});

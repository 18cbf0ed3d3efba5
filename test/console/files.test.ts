import { once } from 'node:events';
import { createServer } from 'node:http';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { withConsole } from '../../packages/cluster-api/src/api/ports/console-files.ts';
import { useCluster } from '../harness/cluster.ts';
import { type Request, send } from '../harness/http.ts';

const cluster = useCluster();
const ask = (path: string, more: Partial<Request> = {}) =>
  send({ port: cluster.node(1).ports.manage, path, ...more });

beforeAll(() => cluster.form(1, '--manage_token', '0f8fad5bd9cb469fa16570867728950e'));

test('the page and its files need no token, have a strict policy, and are under 200 KB compressed', async () => {
  const links = [...(await ask('/console/')).text.matchAll(/(?:src|href)="([^"]*)"/g)].map(
    ([, link = '']) => link,
  );
  expect(links.sort()).toEqual(['./console.css', './console.js', './icon.svg']);
  let bytes = 0;
  for (const name of ['', ...links.map((link) => link.slice(2))]) {
    const { status, headers } = await ask(`/console/${name}`, { headers: { 'Accept-Encoding': 'gzip, br' } });
    expect(status).toBe(200);
    expect(headers).toMatchObject({ 'content-encoding': 'gzip', 'x-content-type-options': 'nosniff' });
    expect(headers['content-security-policy']).toMatch(/^default-src 'none'; .*frame-ancestors 'none'/);
    expect(headers['content-security-policy']).not.toMatch(/unsafe|\*|:/);
    expect((await ask(`/console/${name}`, { headers: { 'If-None-Match': headers.etag } })).status).toBe(304);
    bytes += Number(headers['content-length']);
  }
  expect(bytes).toBeLessThan(200_000);
});

// The console includes modules of the server. The bundler rewrites new syntax, but adds no missing functions.
test('the script needs nothing that the oldest supported browsers do not have', async () => {
  const { text } = await ask('/console/console.js');
  expect(text).toContain('createElement');
  expect(text.match(/getOrInsert|Symbol\.(async)?dispose/gi)).toBeNull();
});

test.for([
  '/console/../v1/data',
  '/console/%2e%2e/metad.js',
  '/console/index.html',
  '/consoles',
  '/v1/whoami',
])('%s still needs the token', async (path) => {
  expect((await ask(path)).status).toBe(401);
});

test.for([
  ['GET', '/console', 302],
  ['GET', '/console/missing', 401],
  ['POST', '/console/', 401],
] as const)('the answer to %s %s forbids framing, too', async ([method, path, status]) => {
  expect(await ask(path, { method })).toMatchObject({
    status,
    headers: {
      'content-security-policy': expect.stringContaining("frame-ancestors 'none'"),
      'x-frame-options': 'DENY',
    },
  });
});

test('a node without a built console says how to build it', async () => {
  const [port = 0] = await cluster.ports(1);
  const server = createServer(
    withConsole((_, response) => response.end(), pathToFileURL(`${cluster.scratch('empty')}/`)),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  expect(await send({ port, path: '/console/' })).toMatchObject({
    status: 503,
    text: expect.stringContaining('npm run build'),
  });
});

test('--console=false turns it off', async () => {
  const { ports } = await cluster.add(2, '--console=false');
  await cluster.start(2);
  for (const path of ['/console', '/console/', '/console/console.js'])
    expect((await ask(path, { port: ports.manage })).status).toBe(404);
});

import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { createRoute } from '@hono/zod-openapi';
import { version } from '@metad/kv-store';
import { etag } from 'hono/etag';
import { secureHeaders } from 'hono/secure-headers';
import { streamText } from 'hono/streaming';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { addRoute } from '../../../src/core/routing/add-route.ts';
import { answerOf, needs, respond } from '../../../src/internal.ts';
import { listening } from '../../support/listening.ts';
import { TestNode } from '../../support/test-node.ts';

// The manage port is an ordinary Hono app, over real sockets.

async function serve() {
  const { app, listener } = new TestNode({ manageTokens: ['own'], maxBodyBytes: 100 }).apps.manage;
  const { port } = await listening(listener);
  const ask = (path: string, init: RequestInit = {}, token = 'own') =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      ...init,
      headers: { authorization: `Bearer ${token}`, ...init.headers },
    });
  const make = async (scopes: object) => {
    const made = await ask('/v1/credentials/ci', { method: 'PUT', body: JSON.stringify({ scopes }) });
    return ((await made.json()) as { token: string }).token;
  };
  const raw = (head: string) =>
    text(connect(port, '127.0.0.1').end(`${head}\r\nAuthorization: Bearer own\r\n\r\n`));
  return { app, ask, make, raw };
}

test('stock middleware and a plain route work, behind the guard and the limits', async () => {
  const { app, ask, make } = await serve();
  app.use('/hello/*', secureHeaders(), etag());
  app.get('/hello/:name', (c) => c.text(`Hello, ${c.req.param('name')}`));
  app.post('/echo', async (c) => c.json(await c.req.json(), 201));

  const hello = await ask('/hello/100%2541');
  expect(await hello.text()).toBe('Hello, 100%41');
  expect(Object.fromEntries(hello.headers)).toMatchObject({
    'x-frame-options': 'SAMEORIGIN',
    'x-metad-requestid': expect.any(String),
  });
  expect(
    (await ask('/hello/100%2541', { headers: { 'if-none-match': hello.headers.get('etag') ?? '' } })).status,
  ).toBe(304);
  expect(await (await ask('/echo', { method: 'POST', body: '[1]' })).json()).toEqual([1]);
  expect((await ask('/echo', { method: 'POST', body: ' '.repeat(101) })).status).toBe(413);
  expect((await ask('/echo')).headers.get('allow')).toBe('POST');
  expect((await ask('/hello/a', {}, 'wrong')).status).toBe(401);
  expect((await ask('/hello/a', {}, await make({ read: true }))).status).toBe(403);
});

test('a declared route gets its scope, its validation and its description', async () => {
  const { app, ask, make } = await serve();
  const request = { params: z.object({ id: z.string().max(2, 'too long') }) };
  const responses = { 200: { description: 'The id' } };
  app.openapi(
    createRoute({ method: 'get', path: '/things/{id}', ...needs(['metrics']), request, responses }),
    (c) => c.json(c.req.valid('param')),
  );

  expect(await (await ask('/things/7', {}, await make({ metrics: true }))).json()).toEqual({ id: '7' });
  expect((await ask('/things/7', {}, await make({ read: true }))).status).toBe(403);
  expect(await (await ask('/things/777')).text()).toBe('id: too long, not "777"\n');
  expect(await (await ask('/openapi.json')).text()).toContain('"/things/{id}"');
});

test('the stream of a plain route ends with its credential', async () => {
  const { app, ask, make } = await serve();
  app.get('/events', (c) => streamText(c, async () => void (await once(c.req.raw.signal, 'abort'))));
  const events = await ask('/events', {}, await make({ admin: true }));
  await ask('/v1/credentials/ci', { method: 'DELETE' });
  await expect(events.text()).rejects.toThrow('terminated');
});

test.for([
  'GET /v1/data/a\\b HTTP/1.1\r\nHost: localhost',
  'GET /v1/data/x/%2e%2e/a%5Cb HTTP/1.1\r\nHost: 127.0.0.1:9611',
  'GET /v1/data HTTP/1.0',
  'GET /v1/data HTTP/1.1\r\nHost: [0:0::1]:99999',
  'HEAD http://elsewhere//v1%2Fdata HTTP/1.1\r\nHost: a b',
])('%j is served, and header names keep their case', async (head) => {
  const { ask, raw } = await serve();
  await ask('/v1/data', { method: 'PUT', body: JSON.stringify({ 'a\\b': '1' }) });
  expect((await raw(head)).split('\r\n')).toEqual(
    expect.arrayContaining(['HTTP/1.1 200 OK', 'X-Metad-Version: 1', 'ETag: "1.text"']),
  );
});

test('no handler runs under the scope of another route, or under none', async () => {
  const { app, ask, make } = await serve();
  const declared = { method: 'get', responses: { 200: { description: 'Text' } } } as const;
  app.use('/files/*', async (c, _next) => c.text('file'));
  app.openapi({ ...declared, path: '/t/{id}', security: [] }, (_, next) => next() as never);
  app.get('/t/secret', (c) => c.text('secret'));
  app.openapi({ ...declared, path: '/both', security: [{ token: ['read', 'backup'] }] }, (c) =>
    c.text('both'),
  );
  app.get('/tagged', etag());
  app.openapi({ ...declared, path: '/tagged', ...needs(['read']) }, (c) => c.text('tagged'));
  const statuses = (token: string) =>
    Promise.all(
      ['/files/a', '/t/secret', '/both', '/tagged'].map(async (path) => (await ask(path, {}, token)).status),
    );
  expect(await statuses(await make({ read: true }))).toEqual([404, 403, 403, 200]);
  expect(await statuses('own')).toEqual([200, 200, 200, 200]);
});

test('a route can read the raw request, and return a fetched response', async () => {
  const { app, ask } = await serve();
  app.post('/relay', async (c) => ask(await c.req.raw.text()));
  expect(await (await ask('/relay', { method: 'POST', body: '/health' })).json()).toEqual({ status: 'up' });
});

test('a doubled question mark does not make a DELETE lose its subs', async () => {
  const { app, ask } = await serve();
  await ask('/v1/data/a', { method: 'PUT', body: '{"b":1,"c":2}' });
  await ask('/v1/data/a??subs=b', { method: 'DELETE' });
  await app.request('/v1/data/a??subs=b', { method: 'DELETE', headers: { authorization: 'Bearer own' } });
  expect(await (await ask('/v1/data/a')).text()).toBe('/c\t2\n');
});

test("a route of app.openapi gets curl's form as JSON", async () => {
  const { app, ask } = await serve();
  const body = { required: true, content: { 'application/json': { schema: z.object({ n: z.int() }) } } };
  const responses = { 200: { description: 'The body' } };
  app.openapi(createRoute({ method: 'put', path: '/n', request: { body }, responses }), (c) =>
    c.json(c.req.valid('json')),
  );
  const init = { method: 'PUT', headers: { 'content-type': 'application/x-www-form-urlencoded' } };
  expect(await (await ask('/n', { ...init, body: '{"n":1}' })).json()).toEqual({ n: 1 });
  expect(await (await ask('/n', { ...init, body: '{"n":"1"}' })).text()).toMatch(/^invalid json.*"n": /i);
});

test('middleware before a route of addRoute keeps its headers, and their names get their case', async () => {
  const { app, raw } = await serve();
  app.use('/late', async (c, next) => {
    c.header('x-site', 'north');
    await next();
  });
  addRoute(app, { method: 'get', path: '/late', responses: { 200: { description: 'Text' } } }, (c) =>
    respond(c, answerOf({ form: c.var.form, body: 'late', version: version(7) })),
  );
  const response = await raw('GET /late HTTP/1.1\r\nHost: localhost');
  expect(response.split('\r\n')).toEqual(expect.arrayContaining(['X-Site: north', 'X-Metad-Version: 7']));
  expect(response.match(/^X-Metad-RequestID: /gim)).toHaveLength(1);
});

test('a request without a query or headers gets the defaults, and nothing of an earlier request', async () => {
  const { app, raw } = await serve();
  const site = z.object({ site: z.string().default('none') });
  const request = { query: site, headers: site };
  addRoute(
    app,
    { method: 'get', path: '/site', request, responses: { 200: { description: 'Text' } } },
    (c) => {
      const parts = [c.req.valid('query'), c.req.valid('header')];
      const body = parts.map((part) => part.site).join();
      for (const part of parts) Reflect.set(part, 'site', 'changed');
      return respond(c, answerOf({ form: c.var.form, body, version: version(7) }));
    },
  );
  const plain = 'GET /site HTTP/1.1\r\nHost: localhost';
  expect(await raw(plain)).toMatch(/none,none$/);
  expect(await raw('GET /site?site=north HTTP/1.1\r\nHost: localhost\r\nSite: south')).toMatch(
    /north,south$/,
  );
  expect(await raw(plain)).toMatch(/none,none$/);
});

import { expect, test } from 'vitest';
import { declarationsOf } from '../../../src/core/routing/endpoints.ts';
import { namesIn } from '../../../src/core/routing/schemas.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';

const listIn = ({ headers }: Response): unknown[] => JSON.parse(headers.get('x-metad-warning') ?? '[]');

test('each read that needs a scope names a parameter that it ignores', async () => {
  const node = new ObservedNode();
  const routes = declarationsOf(node.apps.manage.app).filter(
    ({ method, security }) => method === 'get' && security?.length,
  );
  expect(routes.length).toBeGreaterThan(25);
  for (const { method, path } of routes) {
    const target = `${path.replace(/:\w+(?:\{.*?\}(?=\/|$))?/g, '1')}?tennant=red&pretty=true`;
    const warnings = listIn(await node.manage(method.toUpperCase(), target));
    expect(warnings.at(-1), `${method} ${target}`).toMatch(/ ignores "tennant" in the query$/);
  }
});

test('a parameter of another route and an empty filter are refused, and an unknown parameter is ignored', async () => {
  const node = new ObservedNode();
  const response = await node.manage('GET', '/v1/hosts?%0A%E2%82%AC=1');
  expect([response.status, ...listIn(response)]).toEqual([200, 'GET /v1/hosts ignores "\\n€" in the query']);
  for (const target of ['/v1/hosts?state=failed', '/v1/data?prefix=a', '/v1/roster?tenant='])
    expect((await node.manage('GET', target)).status, target).toBe(400);
  expect(listIn(await node.manage('GET', '/v1/hosts?limit=1'))).toEqual([]);
});

test('a write with an unknown parameter, or with a body that it would ignore, changes nothing and gets advice', async () => {
  const node = new ObservedNode();
  await node.manage('PUT', '/v1/data/nodes', { a: '1', b: '2' });
  const writes = node.replica.writes.length;
  for (const [method, target, body, advice] of [
    ['DELETE', '/v1/data/nodes?sub=a', undefined, 'its parameters are: pretty, subs'],
    ['DELETE', '/v1/data/nodes?dry_run=true', undefined, '/v1/batch-preview'],
    ['DELETE', '/v1/data/nodes?wait', undefined, 'no parameter "wait"'],
    ['DELETE', '/v1/data/nodes', ['a'], 'takes no body'],
    ['PUT', '/v1/hosts/web/addresses/10.0.0.1', { network: 'red' }, 'takes no body'],
    ['PUT', '/v1/mapping?netwrok=red', { '10.0.0.1': { a: '/a' } }, 'its parameters are: pretty, network'],
  ] as const) {
    const response = await node.manage(method, target, body);
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(advice)]);
  }
  expect(node.replica.writes).toHaveLength(writes);
});

test('each write that declares no condition refuses one', async () => {
  const node = new ObservedNode();
  const routes = declarationsOf(node.apps.manage.app).filter(
    ({ method, request }) => method !== 'get' && !namesIn(request?.headers).includes('if-match'),
  );
  expect(routes.length).toBeGreaterThan(15);
  for (const { method, path } of routes) {
    const target = path.replace(/:\w+(?:\{.*?\}(?=\/|$))?/g, '1');
    for (const name of ['If-Match', 'If-None-Match']) {
      const response = await node.manage(method.toUpperCase(), target, undefined, {
        headers: { [name]: '*' },
      });
      expect([response.status, await response.text()], `${method} ${target}`).toEqual([
        400,
        expect.stringContaining('does not support If-Match or If-None-Match'),
      ]);
    }
  }
});

import { expect, test } from 'vitest';
import { declarationsOf } from '../../../src/core/routing/endpoints.ts';
import { ObservedNode } from '../../support/observed-nodes.ts';

const listIn = ({ headers }: Response): unknown[] => JSON.parse(headers.get('x-metad-warning') ?? '[]');

test('each route that needs a scope names a parameter that it ignores', async () => {
  const node = new ObservedNode();
  const routes = declarationsOf(node.apps.manage.app).filter(({ security }) => security?.length);
  expect(routes.length).toBeGreaterThan(50);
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

test('a write keeps its own warnings', async () => {
  const send = (query: string) =>
    new ObservedNode().manage('PUT', `/v1/hosts/a${query}`, {
      addresses: ['10.0.0.1'],
      mapping: { a: '/a' },
      rules: [{ path: '/a*', mode: 1 }],
    });
  const [plain, warned] = [await send(''), await send('?x=1')];
  expect(listIn(plain)).not.toEqual([]);
  expect(listIn(warned)).toEqual([...listIn(plain), 'PUT /v1/hosts ignores "x" in the query']);
});

import { beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { read } from '../../manual/markdown.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(1));

/** The method and the path of each route in an OpenAPI description, except those with the method GET or HEAD. */
function writesIn(description: unknown): string[] {
  return Object.entries<object>(Object(description).paths).flatMap(([path, methods]) =>
    ['put', 'post', 'patch', 'delete']
      .filter((method) => method in methods)
      .map((method) => `${method.toUpperCase()} ${path}`),
  );
}

test.for([
  ['manage', 40],
  ['cluster', 10],
] as const)('every write of the %s port refuses an unknown parameter', async ([name, atLeast]) => {
  const port = cluster.node(1).ports[name];
  const description = json(await send({ port, path: '/openapi.json' }));
  const writes = writesIn(description).filter((route) => route !== 'POST /read');
  expect(writes.length).toBeGreaterThanOrEqual(atLeast);
  const before = await cluster.version(1);
  for (const route of writes) {
    const [method = '', path = ''] = route.split(' ');
    const reply = await send({ port, method, path: `${path.replace(/\{.*?\}/g, '1')}?tennant=red` });
    expect(reply.status, route).toBe(400);
    expect(`${reply.text} ${reply.headers['x-metad-error']}`, route).toMatch(/has no parameter \W+tennant/);
  }
  expect(await cluster.version(1)).toBe(before);
});

test('POST /read ignores an unknown parameter, like other reads', async () => {
  const port = cluster.node(1).ports.cluster;
  expect((await send({ port, method: 'POST', path: '/read?x=1', body: '"a"' })).status).toBe(200);
});

// These routes ignore unknown parameters, because a guest's software chooses its own URLs and does not retry a 400.
test('the metadata port takes only requests for tokens, and the reports of a guest about itself', () => {
  expect(writesIn(parse(read('docs/openapi/metadata.yaml')))).toEqual([
    'PUT /latest/api/token',
    'POST /identity/token',
    ...['up', 'down', 'take', 'release'].map((action) => `PUT /group/${action}`),
    'POST /phone-home',
    'POST /openstack/{version}/password',
  ]);
});

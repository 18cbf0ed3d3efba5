import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { useCluster } from '../harness/cluster.ts';
import { json, send } from '../harness/http.ts';
import { ROOT } from '../runner/parts.ts';
import { read } from './markdown.ts';

// Generates two files of docs/openapi from the OpenAPI documents of one node, because only a node has all routes of both
// ports. `e2e/security/credentials.test.ts` checks that each route enforces its declared scopes. To update the files:
//
//     vitest run --config test/vitest.config.ts test/manual/routes.test.ts -u

const cluster = useCluster();

beforeAll(() => cluster.form(1));

async function descriptionOf(port: 'manage' | 'cluster'): Promise<unknown> {
  return json(await send({ port: cluster.node(1).ports[port], path: '/openapi.json' }));
}

test.for(['manage', 'cluster'] as const)('each route of the %s port has a summary', async (port) => {
  const { paths } = (await descriptionOf(port)) as {
    paths: Record<string, Record<string, { summary?: string }>>;
  };
  expect(Object.keys(paths)).toContain('/health');
  const incomplete = Object.entries(paths).filter(([, methods]) =>
    Object.values(methods).some(({ summary }) => !summary),
  );
  expect(incomplete.map(([path]) => path)).toEqual([]);
});

test.for(['manage', 'cluster'] as const)(
  'docs/openapi/%s.yaml is the description of that port',
  async (port) => {
    const note = '# Generated from GET /openapi.json by test/manual/routes.test.ts. `vitest -u` updates it.';
    const text = stringify(await descriptionOf(port), { lineWidth: 0, compat: 'yaml-1.1' });
    await expect(`${note}\n${text}`).toMatchFileSnapshot(join(ROOT, `docs/openapi/${port}.yaml`));
  },
);

// OpenAPI Generator refuses a file with more than 50 aliases.
test('docs/openapi/metadata.yaml is its source without aliases', async () => {
  const note =
    '# Generated from test/manual/metadata-port.yaml by test/manual/routes.test.ts. `vitest -u` updates it.';
  const description = parse(read('test/manual/metadata-port.yaml'), { merge: true, maxAliasCount: -1 });
  delete description.components['x-shared'];
  const text = stringify(description, { lineWidth: 0, compat: 'yaml-1.1', aliasDuplicateObjects: false });
  await expect(`${note}\n${text}`).toMatchFileSnapshot(join(ROOT, 'docs/openapi/metadata.yaml'));
});

test.for(['metadata', 'manage', 'cluster'])(
  'each integer in docs/openapi/%s.yaml has 64 bits, or is small',
  (port) => {
    const narrow: unknown[] = [];
    JSON.stringify(parse(read(`docs/openapi/${port}.yaml`)), (_, schema) => {
      const largest = schema?.maximum ?? schema?.const ?? schema?.enum?.[0];
      if ([schema?.type].flat().includes('integer') && schema.format !== 'int64' && !(largest < 2 ** 31))
        narrow.push(schema);
      return schema;
    });
    expect(narrow).toEqual([]);
  },
);

test.for(['metadata', 'manage', 'cluster'])('docs/openapi/%s.yaml means the same in YAML 1.1', (port) => {
  const text = read(`docs/openapi/${port}.yaml`);
  expect(parse(text, { version: '1.1' })).toEqual(parse(text));
});

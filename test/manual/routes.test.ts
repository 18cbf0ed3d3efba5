import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { useCluster } from '../harness/cluster.ts';
import { json, send } from '../harness/http.ts';
import { ROOT } from '../parts.ts';
import { read } from './markdown.ts';

// Makes docs/routes.md and two files of docs/openapi from the OpenAPI documents of one node, because only a node has all
// routes of both ports. `e2e/security/credentials.test.ts` checks that each route enforces its declared scopes. To update
// the files:
//
//     vitest run --config test/vitest.config.ts test/manual/routes.test.ts -u

const INTRODUCTION = `# Routes

This page lists the HTTP routes of a node. It is generated from the OpenAPI descriptions of the
[metadata](openapi/metadata.yaml), [manage](openapi/manage.yaml) and [cluster](openapi/cluster.yaml) ports, which also
describe all parameters, request bodies and responses. [API](api.md) explains the conventions, and
[the tutorial](tutorial.md) has examples.

The scope column shows which [credentials](operations/access.md#credentials) can use a route:

- The credential must have one of the listed scopes, or the scope \`admin\`. "any" means that every credential is
  accepted, and "none" means that the route requires no credential.
- A scope that is limited to a path or a network, such as \`read=/apps\`, applies only to the routes marked with \\*.
- For batches, undo and the history, the required scope depends on the content. The scope \`rules\` covers mappings,
  access rules, hosts and other records, but data requires \`read\` or \`write\`.
- The history shows changes to the boot files of the host \`NAME\` only if the credential has the scope \`read\` for
  \`/nodes/NAME/cloud-init\`.`;

interface Declared {
  readonly summary: string;
  readonly security: readonly { readonly token?: readonly string[] }[];
  readonly 'x-limited-to-paths'?: true;
}

interface Route {
  readonly method: string;
  readonly path: string;
  readonly scopes: string;
  readonly summary: string;
}

const cluster = useCluster();

beforeAll(() => cluster.form(1));

async function descriptionOf(port: 'manage' | 'cluster'): Promise<unknown> {
  return json(await send({ port: cluster.node(1).ports[port], path: '/openapi.json' }));
}

async function routesOf(port: 'manage' | 'cluster'): Promise<Route[]> {
  const { paths } = (await descriptionOf(port)) as { paths: Record<string, Record<string, Declared>> };
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, declared]) => ({
      method: method.toUpperCase(),
      path,
      scopes: scopesOf(declared),
      summary: declared.summary,
    })),
  );
}

function scopesOf({ security, 'x-limited-to-paths': isLimited }: Declared): string {
  const scopes = security.flatMap(({ token = [] }) => token);
  const isAny = ['read', 'write', 'metrics', 'backup'].every((scope) => scopes.includes(scope));
  return (isAny ? 'any' : scopes.join(', ') || 'none') + (isLimited ? '\\*' : '');
}

/** Whether `routes` has the same operation at another path. */
function hasTwin(routes: readonly Route[], route: Route, path: string): boolean {
  const { method, scopes, summary } = route;
  return routes.some((one) => JSON.stringify(one) === JSON.stringify({ method, path, scopes, summary }));
}

/** `/v1/data` and `/v1/data/{path}` share a row. */
function tableOf(routes: readonly Route[]): string {
  const rows = routes.flatMap((route) => {
    const { method, path, scopes, summary } = route;
    if (hasTwin(routes, route, `${path}/{path}`)) return [];
    const base = path.replace(/\/\{path\}$/, '');
    const shown = base !== path && hasTwin(routes, route, base) ? `${base}[/{path}]` : path;
    return `| \`${method} ${shown}\` | ${scopes} | ${summary} |`;
  });
  return ['| request | scope | effect |', '| --- | --- | --- |', ...rows].join('\n');
}

function metadataTable(): string {
  const paths: Record<string, Record<string, Declared>> = parse(read('docs/openapi/metadata.yaml'), {
    merge: true,
    maxAliasCount: -1,
  }).paths;
  const rows = Object.entries(paths).flatMap(([path, { parameters: _, ...methods }]) =>
    Object.entries(methods).map(
      ([method, { summary }]) => `| \`${method.toUpperCase()} ${path}\` | ${summary} |`,
    ),
  );
  return ['| request | effect |', '| --- | --- |', ...rows].join('\n');
}

test('docs/routes.md lists every route with its scopes and its effect', async () => {
  const manage = await routesOf('manage');
  const all = await routesOf('cluster');
  expect([...manage, ...all].filter(({ summary }) => !summary)).toEqual([]);
  const page = [
    INTRODUCTION,
    '## The metadata port',
    'These requests need no credential, because the node identifies each client by its address.',
    metadataTable(),
    '## The manage port',
    tableOf(manage),
    '## The cluster port',
    tableOf(all),
  ].join('\n\n');
  await expect(`${page}\n`).toMatchFileSnapshot(join(ROOT, 'docs/routes.md'));
});

test.for(['manage', 'cluster'] as const)(
  'docs/openapi/%s.yaml is the description of that port',
  async (port) => {
    const note = '# Generated from GET /openapi.json by test/manual/routes.test.ts. `vitest -u` updates it.';
    const text = stringify(await descriptionOf(port), { lineWidth: 0, compat: 'yaml-1.1' });
    await expect(`${note}\n${text}`).toMatchFileSnapshot(join(ROOT, `docs/openapi/${port}.yaml`));
  },
);

test.for(['metadata', 'manage', 'cluster'])('docs/openapi/%s.yaml means the same in YAML 1.1', (port) => {
  const text = read(`docs/openapi/${port}.yaml`);
  const options = { merge: true, maxAliasCount: -1 };
  expect(parse(text, { ...options, version: '1.1' })).toEqual(parse(text, options));
});

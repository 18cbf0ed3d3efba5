import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { useCluster } from '../harness/cluster.ts';
import { json, send } from '../harness/http.ts';
import { ROOT } from '../parts.ts';

// Makes docs/routes.md and two files of docs/openapi from the OpenAPI documents of one node, because only a node has all
// routes of both ports. `e2e/security/credentials.test.ts` checks that each route enforces its declared scopes. To update
// the files:
//
//     vitest run --config test/vitest.config.ts test/manual/routes.test.ts -u

const INTRODUCTION = `# Routes

This page is generated. The OpenAPI descriptions of the [manage](openapi/manage.yaml) and [cluster](openapi/cluster.yaml) ports say what each
request does. [API](api.md) explains the conventions, and the metadata port.

A [credential](operations/credentials.md) needs one of the listed scopes, or \`admin\`. A credential that is limited to paths or networks
can send only the requests marked with \\*. In a batch, an undo or the history, \`rules\` covers everything but data. The history shows a
boot file only with \`read\` for \`/nodes/NAME/cloud-init\`.`;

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
    const { method, path, scopes } = route;
    if (hasTwin(routes, route, `${path}/{path}`)) return [];
    const base = path.replace(/\/\{path\}$/, '');
    const shown = base !== path && hasTwin(routes, route, base) ? `${base}[/{path}]` : path;
    return `| \`${method} ${shown}\` | ${scopes} |`;
  });
  return ['| request | scope |', '| --- | --- |', ...rows].join('\n');
}

test('docs/routes.md lists every route with its scopes', async () => {
  const manage = await routesOf('manage');
  const all = await routesOf('cluster');
  const shared = all.filter((route) => hasTwin(manage, route, `/v1/cluster${route.path}`));
  const page = [
    INTRODUCTION,
    '## The manage port',
    tableOf(manage),
    '## The cluster port',
    tableOf(all.filter((route) => !shared.includes(route))),
    `These are the same as below \`/v1/cluster\` on the manage port: ${shared.map(({ path }) => `\`${path}\``).join(', ')}.`,
  ].join('\n\n');
  await expect(`${page}\n`).toMatchFileSnapshot(join(ROOT, 'docs/routes.md'));
});

test.for(['manage', 'cluster'] as const)(
  'docs/openapi/%s.yaml is the description of that port',
  async (port) => {
    const note = '# Generated from GET /openapi.json by test/manual/routes.test.ts. `vitest -u` updates it.';
    const text = stringify(await descriptionOf(port), { lineWidth: 0 });
    await expect(`${note}\n${text}`).toMatchFileSnapshot(join(ROOT, `docs/openapi/${port}.yaml`));
  },
);

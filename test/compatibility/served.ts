import { json, send } from '../harness/http.ts';
import type { Node } from '../harness/node-set.ts';
import type { DocumentedNames } from './names.ts';
import { AS_ADMIN, CLIENT } from './sample-state.ts';

interface OpenApi {
  readonly paths: Record<string, Record<string, { readonly parameters?: { name: string; in: string }[] }>>;
}

/** No OpenAPI document lists these. */
export const UNDESCRIBED_ROUTES = [
  ...['/', '/self', '/latest/meta-data', '/2009-04-04/user-data', '/nocloud/meta-data', '/openstack'].map(
    (path) => `metadata GET ${path}`,
  ),
  'metadata HEAD /self',
  'metadata PUT /latest/api/token',
];

/** The routes in the OpenAPI documents of a node, with their parameters. Empty if it has no such documents. */
export async function readParameters({ ports }: Node): Promise<DocumentedNames['parameters']> {
  const found: Record<string, string> = {};
  for (const port of ['manage', 'cluster'] as const) {
    const reply = await send({ port: ports[port], path: '/openapi.json', headers: AS_ADMIN });
    if (reply.status !== 200) continue;
    for (const [path, methods] of Object.entries((json(reply) as OpenApi).paths)) {
      for (const [method, { parameters = [] }] of Object.entries(methods)) {
        const names = parameters.filter((one) => one.in !== 'path').map(({ name }) => name);
        found[`${port} ${method.toUpperCase()} ${path.replace(/\{.*?\}/g, '{}')}`] = names.join(' ');
      }
    }
  }
  return found;
}

/** Sends a request to each route, and returns those that exist. Needs the sample state, and deletes it. */
export async function findServed({ ports }: Node, routes: readonly string[]): Promise<string[]> {
  const deletes = (route: string) => Number(route.includes(' DELETE '));
  const served: string[] = [];
  for (const route of routes.toSorted((a, b) => deletes(a) - deletes(b))) {
    const [port, method, path] = route.split(' ') as [keyof Node['ports'], string, string];
    const headers = { ...AS_ADMIN, 'X-Forwarded-For': CLIENT };
    // An invalid body reaches the route and changes nothing.
    const request = { port: ports[port], method, headers, body: /POST|PUT/.test(method) ? '{' : undefined };
    const { status } = await send({ ...request, path: path.replaceAll('{}', CLIENT) });
    if (status !== 404 && status !== 405) served.push(route);
  }
  return served.sort();
}

/** The metrics of a node with their types, and the labels of its own metrics. */
export async function readMetrics({ ports }: Node): Promise<string[]> {
  const { text } = await send({ port: ports.manage, path: '/metrics', headers: AS_ADMIN });
  const types = text.match(/(?<=^# TYPE ).+/gm) ?? [];
  const labels = [...text.matchAll(/^(metad_\w+)\{(.+)\}/gm)].flatMap(([, name, pairs = '']) =>
    (pairs.match(/\w+(?==")/g) ?? []).map((label) => `${name}{${label}}`),
  );
  return [...new Set([...types, ...labels])].sort();
}

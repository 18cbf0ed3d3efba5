import { ROOT } from '@metad/kv-store/internal';
import { allows } from '../credentials/credential.ts';
import { badParameter, badRequest, type Checked, type Problem } from '../http/problem.ts';
import { findNameProblem, findPathProblem, splitTarget, type Target } from '../http/target.ts';
import { quote } from '../render/quote.ts';
import type { Endpoint, PortContext } from '../routing/context.ts';
import type { Endpoints } from '../routing/endpoints.ts';
import { namesIn } from '../routing/schemas.ts';

/** Every route accepts this parameter. */
const PRETTY = 'pretty';
const CONDITIONS = ['if-match', 'if-none-match'];
const PREVIEW_PATH = '/v1/batch-preview';
/**
 * These parameters must not be empty, or an unset shell variable would select the wrong hosts. Other empty parameters
 * are treated as absent.
 */
const SELECTORS = ['network', 'address', 'id', 'instance_id', 'host', 'profile', 'tenant'];

/** Refuses a path that is invalid, too long or misleading, and a parameter or a header that the route would ignore. */
export function checkTarget(c: PortContext, target: Checked<Target>, endpoints: Endpoints): Problem | null {
  const { endpoint, http, identity, port } = c.var;
  if (target.type === 'problem') return target.problem;
  const { path, query } = target.value;
  // Hono would read a second "?" as a part of the first parameter's name, and a DELETE would miss its `subs`.
  if (query !== null && /^[^?]*\?\?/.test(c.req.url))
    return badRequest('the query begins with a second "?"; remove the extra "?" from the URL');
  if (endpoint.miss !== undefined && endpoints.takesNameBelow(http.method, path)) {
    const emptyName = findNameProblem(http.target, path, false);
    if (emptyName !== null) return emptyName;
  }
  // Added middleware may serve a path that no route has. Such middleware declares no scope, so only an admin's request
  // reaches it.
  if (endpoint.miss !== undefined) return allows(identity, 'admin') ? null : endpoint.miss;
  const below = path.slice(endpoint.basePath.length) || ROOT;
  c.set('path', below);
  return (
    findPathProblem(below, port.limits) ??
    findEscape(http.target, endpoint, endpoints) ??
    (http.method === 'GET' || http.method === 'HEAD' || endpoint.need === null
      ? null
      : findNameProblem(http.target, endpoint.basePath, mayEndInSlash(http.method, path, below))) ??
    checkParameters(c, query, endpoints) ??
    findIgnoredHeader(c, endpoint) ??
    findIgnoredCondition(c, endpoint)
  );
}

/**
 * A final slash is harmless in a merge, and where no name can follow it. `tree-routes.ts` decides the cases that depend on
 * the body: a list, and a POST of all mappings that may have been meant for one client.
 */
function mayEndInSlash(method: string, path: string, below: string): boolean {
  if (method !== 'POST' && method !== 'DELETE') return true;
  return below === ROOT && path !== '/v1/data' && (path !== '/v1/mapping' || method === 'POST');
}

/** A change that ignored a lease header, or a misspelled one, would take effect although its sender has lost the lease. */
function findIgnoredHeader(c: PortContext, { basePath, ownHeaders }: Endpoint): Problem | null {
  const { http } = c.var;
  const sent = ownHeaders === null ? undefined : http.metadHeaderBeyond?.(ownHeaders);
  if (sent === undefined) return null;
  const route = `${http.method} ${basePath}`;
  if (ownHeaders?.has('x-metad-lease'))
    return badRequest(
      `${route} has no header ${quote(sent)}; specify a lease with X-Metad-If-Lease or X-Metad-Lease`,
    );
  const mistake = sent.includes('lease') ? 'cannot depend on a lease' : 'has no such header';
  return badRequest(`${route} ${mistake}; omit ${sent}`);
}

/** A write that ignored `If-Match` or `If-None-Match` could overwrite changes that its sender wants to keep. */
function findIgnoredCondition(c: PortContext, { basePath, need, ownHeaders }: Endpoint): Problem | null {
  const { http } = c.var;
  if (ownHeaders === null) return null;
  const isSent = CONDITIONS.some((name) => !ownHeaders.has(name) && http.header(name) !== undefined);
  // `POST /read` changes nothing.
  if (!isSent || need?.scopes.join() === 'read') return null;
  return badRequest(
    `${http.method} ${basePath} does not support If-Match or If-None-Match; use them on the manage port, to write data, mappings, rules, hosts, profiles, ranges or networks`,
  );
}

/**
 * Finds a path that begins at one route and leaves it through "..", such as `/health/%2e%2e/v1/data`. A proxy that allows
 * only `/health` would let it pass.
 */
function findEscape(target: string, { basePath }: Endpoint, endpoints: Endpoints): Problem | null {
  if (target.startsWith(basePath)) return null;
  const dots = /(?:\/|%2f)(?:\.|%2e){2}(?:[/?]|%2f|$)/i.exec(target);
  if (dots === null) return null;
  const before = splitTarget(target.slice(0, dots.index));
  const start = before.type === 'ok' ? endpoints.above(before.value.path) : undefined;
  if (start === undefined || start === basePath) return null;
  return badRequest(`the path leads out of ${start} through ".."; request ${basePath} directly`);
}

/**
 * Refuses every unknown parameter of a write: a DELETE that ignored `sub` or `dry_run` would delete too much. A read is
 * refused only for a parameter that another route has, and gets a warning for the others.
 */
function checkParameters(
  c: PortContext,
  query: URLSearchParams | null,
  endpoints: Endpoints,
): Problem | null {
  const { declared, need, basePath } = c.get('endpoint');
  if (query === null || declared === undefined) return null;
  const isRead = declared.method === 'get' || need?.scopes.join() === 'read';
  if (isRead && need === null) return null;
  const route = `${declared.method.toUpperCase()} ${basePath}`;
  const own = namesIn(declared.request?.query);
  const known = [PRETTY, ...own, ...(declared.parameters ?? []).map((one) => Object(one).name)];
  const unknown = [...new Set(query.keys())].filter((one) => !known.includes(one));
  const refused = unknown.find((one) => !isRead || endpoints.hasParameter(one));
  if (refused !== undefined) {
    const advice =
      /^dry/i.test(refused) && endpoints.above(PREVIEW_PATH)
        ? `to preview a write, use a preview route such as ${PREVIEW_PATH}`
        : `its parameters are: ${[...new Set(known)].join(', ')}`;
    return badRequest(`${route} has no parameter ${quote(refused)}; ${advice}`);
  }
  const empty = SELECTORS.find((one) => query.get(one) === '' && own.includes(one));
  if (empty !== undefined)
    return badParameter(empty, 'the value is empty; give one, or leave the parameter out');
  if (unknown.length > 0)
    c.set('queryWarning', `${route} ignores ${unknown.map(quote).join(', ')} in the query`);
  return null;
}

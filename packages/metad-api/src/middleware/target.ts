import { ROOT } from '@metad/kv-store';
import { allows } from '../credentials/credential.ts';
import { badParameter, badRequest, type Problem } from '../http/problem.ts';
import { findPathProblem, splitTarget } from '../http/target.ts';
import type { Endpoint, PortContext } from '../routing/context.ts';
import type { Endpoints } from '../routing/endpoints.ts';
import { namesIn } from '../routing/schemas.ts';

/** Every route accepts this parameter. */
const PRETTY = 'pretty';
/**
 * Only the routes of hosts refuse these parameters if they don't have them. Release 0.2.0 ignored them, so on the other
 * routes a refusal would break requests that used to work.
 */
const HOST_PARAMETERS = ['prefix', 'address', 'id', 'instance_id', 'data', 'take_over', 'text'];
/**
 * No route refuses these parameters, because release 0.3.0 ignored them everywhere. They only select what a read shows.
 */
const LATER_PARAMETERS = ['host', 'unknown', 'state', 'active', 'reach', 'profile'];
/**
 * These parameters must not be empty, or an unset shell variable would select the wrong hosts. Other empty parameters
 * count as absent.
 */
const SELECTORS = ['network', 'address', 'id', 'instance_id', 'host', 'profile'];

/** Refuses a path that is invalid, too long or misleading, and a parameter that the route would ignore. */
export function checkTarget(c: PortContext, endpoints: Endpoints): Problem | null {
  const [endpoint, sent] = [c.get('endpoint'), c.get('http').target];
  const target = splitTarget(sent);
  if (target.type === 'problem') return target.problem;
  const { path, query } = target.value;
  // Hono would read a second "?" as a part of the first parameter's name, and a DELETE would miss its `subs`.
  if (query !== null && /^[^?]*\?\?/.test(c.req.url)) return badRequest('the query begins with "?"');
  // Added middleware may answer a path that no route has. It declares no scope, so only an admin's request reaches it.
  if (endpoint.miss !== undefined) return allows(c.get('identity'), 'admin') ? null : endpoint.miss;
  const below = path.slice(endpoint.basePath.length) || ROOT;
  c.set('path', below);
  return (
    findPathProblem(below, c.get('port').limits) ??
    findEscape(sent, endpoint, endpoints) ??
    findUnsupported(query, endpoint, endpoints)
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
 * Finds a parameter that this route does not have, but another one does. A client that sends such a parameter relies
 * on it: a DELETE that ignored `subs` (the children to delete) would delete too much. Parameters that no route has are
 * ignored.
 */
function findUnsupported(
  query: URLSearchParams | null,
  { declared, need, basePath }: Endpoint,
  endpoints: Endpoints,
): Problem | null {
  if (query === null || need === null || declared === undefined) return null;
  const acceptedNames = [
    ...LATER_PARAMETERS,
    ...(declared.tags?.includes('hosts') ? [] : HOST_PARAMETERS),
    ...namesIn(declared.request?.query),
    ...(declared.parameters ?? []).map((one) => Object(one).name),
  ];
  const name = [...query.keys()].find(
    (one) => one !== PRETTY && endpoints.hasParameter(one) && !acceptedNames.includes(one),
  );
  if (name !== undefined)
    return badRequest(`${declared.method.toUpperCase()} ${basePath} has no parameter "${name}"`);
  const empty = SELECTORS.find(
    (one) => query.get(one) === '' && namesIn(declared.request?.query).includes(one),
  );
  return empty === undefined
    ? null
    : badParameter(empty, 'the value is empty; give one, or leave the parameter out');
}

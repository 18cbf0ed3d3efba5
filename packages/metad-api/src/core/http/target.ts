import { canonicalPath, findNameFault, segmentsOf } from '@metad/kv-store/internal';
import { badRequest, type Checked, ok, type Problem, refuse } from './problem.ts';

export interface Target {
  /** Decoded and canonical. */
  readonly path: string;
  /** Null when there is no query. */
  readonly query: URLSearchParams | null;
}

/** Matches paths without escapes and without names that start with a dot. They are already canonical. */
const PLAIN_PATH = /^(?:\/[\w~!$&'()*+,;=:@-][\w~!$&'()*+,;=:@.-]*)+$/;

/** Parses a target whose whole path is a path of the data, and checks its limits. */
export function parseTarget(target: string, limits: PathLimits): Checked<Target> {
  const split = splitTarget(target);
  if (split.type === 'problem') return split;
  const excess = findPathProblem(split.value.path, limits);
  return excess === null ? split : refuse(excess);
}

/**
 * Parses a target from the request line. In the path, `%2F` separates names like a slash, and `+` is a plus sign. Dot
 * segments and repeated slashes are resolved after decoding. The caller checks the limits of the path.
 */
export function splitTarget(target: string): Checked<Target> {
  const origin = originForm(target);
  const mark = origin.indexOf('?');
  const rawPath = mark < 0 ? origin : origin.slice(0, mark);
  const path = PLAIN_PATH.test(rawPath) ? rawPath : decodePath(rawPath);
  if (path === null) {
    return refuse(badRequest('the path contains an invalid percent-encoding; write "%" as "%25"'));
  }
  return ok({ path, query: mark < 0 ? null : new URLSearchParams(origin.slice(mark + 1)) });
}

/**
 * Refuses the target of a write if its path has a name that is `.`, `..` or empty, in any encoding. The encoding must be
 * valid. `basePath` is the path of the route.
 */
export function findNameProblem(target: string, basePath: string, mayEndInSlash: boolean): Problem | null {
  if (PLAIN_PATH.test(target)) return null;
  const [rawPath = ''] = originForm(target).split('?', 1);
  // No name is missing after a base URL that ends with a slash, or before an absolute path that is sent as one parameter.
  const path = rawPath
    .replace(/^\/+/, '/')
    .replaceAll('%2f', '%2F')
    .replace(`${basePath}/%2F`, `${basePath}/`);
  const fault = findNameFault(decodeURIComponent(path), { mayEndInSlash });
  return fault === null ? null : badPath(rawPath, fault);
}

export function badPath(path: string, fault: string): Problem {
  return badRequest(`the path ${JSON.stringify(path.slice(0, 200))} ${fault}`);
}

/** Returns a problem if the path exceeds a limit, else null. */
export function findPathProblem(path: string, limits: PathLimits): Problem | null {
  const excess = findPathExcess(path, limits);
  if (excess === null) return null;
  return {
    reason: excess === 'tooLong' ? 'pathTooLong' : 'badRequest',
    message: describePathExcess(excess, limits),
  };
}

/** Turns `http://host/path` into `/path`. */
function originForm(target: string): string {
  if (target.startsWith('/')) return target;
  const absolute = /^[a-z][a-z\d+.-]*:\/\/[^/?]*(.*)$/is.exec(target);
  const rest = absolute?.[1] ?? target;
  return rest.startsWith('/') ? rest : `/${rest}`;
}

/** Returns null if the encoding is invalid, or the decoded bytes are not UTF-8. */
function decodePath(rawPath: string): string | null {
  try {
    return canonicalPath(decodeURIComponent(rawPath));
  } catch (error) {
    if (error instanceof URIError) return null;
    throw error;
  }
}

export interface PathLimits {
  readonly maxPathDepth: number;
  readonly maxPathBytes: number;
}

type PathExcess = 'tooLong' | 'tooDeep';

/** Returns the limit that a canonical path exceeds, or null. */
export function findPathExcess(path: string, limits: PathLimits): PathExcess | null {
  // Quick checks first. A UTF-16 unit takes at most three bytes, and a name with its slash at least two characters.
  if (path.length * 3 > limits.maxPathBytes && Buffer.byteLength(path) > limits.maxPathBytes)
    return 'tooLong';
  if (path.length > limits.maxPathDepth * 2 - 1 && segmentsOf(path).length > limits.maxPathDepth) {
    return 'tooDeep';
  }
  return null;
}

export function describePathExcess(excess: PathExcess, limits: PathLimits): string {
  return excess === 'tooLong'
    ? `the path is longer than ${limits.maxPathBytes} bytes`
    : `the path is deeper than ${limits.maxPathDepth} levels`;
}

/** Dot segments, repeated slashes and escapes can make a path in a request longer than its canonical form. */
const MAX_WRITTEN_MULTIPLE = 4;

/** Refuses a path from a body that is far too long. Splitting megabytes of it into names would block the thread. */
export function findWrittenExcess(written: string, limits: PathLimits): Problem | null {
  const isTooLong = written.length > MAX_WRITTEN_MULTIPLE * limits.maxPathBytes;
  return isTooLong ? badRequest(describePathExcess('tooLong', limits)) : null;
}

/** Makes a path from the body of a write canonical, and checks its limits. */
export function readPath(
  written: string,
  limits: PathLimits,
  { mayEndInSlash = false } = {},
): Checked<string> {
  const problem = findWrittenExcess(written, limits);
  if (problem !== null) return refuse(problem);
  const fault = findNameFault(written, { mayEndInSlash });
  if (fault !== null) return refuse(badPath(written, fault));
  const path = canonicalPath(written.toWellFormed());
  const excess = findPathExcess(path, limits);
  return excess === null ? ok(path) : refuse(badRequest(describePathExcess(excess, limits)));
}

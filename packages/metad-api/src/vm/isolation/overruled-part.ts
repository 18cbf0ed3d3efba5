// The console also runs this file, in a browser. So it must not import Node.js modules.

import { segmentsOf } from '@metad/kv-store/internal/portable';

/**
 * Finds where an allowing rule overrules a forbidding rule, because it has an exact name where the other has `*`.
 * Returns the paths that both rules match, in the form of a rule: `/a/b/secret` if `/a/b` is allowed, and `secret` is
 * forbidden below every child of `/a`. Returns null if there are none, or if the allowing rule is an ordinary
 * exception: everything that it matches is within what the other rule forbids.
 */
export function overruledPart(rules: {
  readonly forbidden: string;
  readonly allowed: string;
}): string | null {
  const [forbidden, allowed] = [segmentsOf(rules.forbidden), segmentsOf(rules.allowed)];
  const first = forbidden.findIndex((name, at) => name !== allowed[at]);
  if (forbidden[first] !== '*' || first >= allowed.length) return null;
  const part = [...allowed];
  for (const [at, name] of forbidden.entries()) {
    if ((part[at] ?? '*') === '*') part[at] = name;
    else if (name !== '*' && name !== part[at]) return null;
  }
  const path = `/${part.join('/')}`;
  return path === rules.allowed ? null : path;
}

// The deprecated field `status` of a problem, for the exports that were released with it.

import { type Checked, type Problem, STATUS_OF } from './problem.ts';

export interface StatusProblem extends Problem {
  /** @deprecated Use `STATUS_OF[problem.reason]`. */
  readonly status: number;
}

export type StatusChecked<T> =
  { readonly type: 'ok'; readonly value: T } | { readonly type: 'problem'; readonly problem: StatusProblem };

export function withStatus<T>(checked: Checked<T>): StatusChecked<T> {
  if (checked.type === 'ok') return checked;
  return { type: 'problem', problem: { ...checked.problem, status: STATUS_OF[checked.problem.reason] } };
}

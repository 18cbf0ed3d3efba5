import type { ApiRequest } from './api-request.ts';
import { unavailable } from './problem.ts';

export const STALE = unavailable('this node is stale: its data may be out of date; try another node');

/** Whether the client would rather get 503 than a stale response. */
export function refusesStale(request: ApiRequest): boolean {
  return request.header('x-metad-stale') === 'refuse';
}

import { badOption, type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { findIgnoredWait, isWait, readTimeoutMs } from '../../../core/http/query-options.ts';
import type { MetadSettings } from '../../../core/settings.ts';

/** The `parameters` of a route that can wait. If they were in the schema of its query, other routes would refuse them. */
export function waitParameters(description: string) {
  return [
    { name: 'wait', in: 'query', description, schema: { type: 'boolean' } } as const,
    {
      name: 'timeout',
      in: 'query',
      description: 'Seconds to wait. Default: 25',
      schema: { type: 'number' },
    } as const,
  ];
}

/** Returns 0 unless the request waits. An invalid `wait` is refused, because a response at once would make the client's loop spin. */
export function readWaitMs(search: URLSearchParams | null, settings: MetadSettings): Checked<number> {
  if (search !== null && findIgnoredWait(search) !== null)
    return refuse(badOption('wait', 'expected true or false; pass the number of seconds in "timeout"'));
  return search !== null && isWait(search) ? readTimeoutMs(search, settings) : ok(0);
}

import { hostOf, nameOf, send } from '../../../examples/learner-capacity/fleet.ts';
import { urlOf } from '../fleet/servers.ts';
import type { Member } from './invited-cluster.ts';

/** Beyond the numbers of the hosts that a cluster starts with. */
let nextHost = 2 ** 22;

export interface Writes {
  /** Of all writes, including the failed ones. */
  readonly latenciesMs: readonly number[];
  readonly failures: readonly string[];
}

/** Registers new hosts while `work` runs. A slow write does not delay the next, and none is repeated. */
export async function whileWriting<T>(
  { manage }: Member,
  perSecond: number,
  work: () => Promise<T>,
): Promise<[T, Writes]> {
  const failures: string[] = [];
  const write = async (): Promise<number> => {
    const [n, sentAt] = [nextHost++, performance.now()];
    await send('PUT', `${urlOf(manage)}/v1/hosts/${nameOf(n)}`, hostOf(n)).catch((error) => {
      failures.push(String(error));
    });
    return performance.now() - sentAt;
  };
  const writes = [write()];
  const timer = setInterval(() => writes.push(write()), 1000 / perSecond);
  const result = await work().finally(() => clearInterval(timer));
  return [result, { latenciesMs: await Promise.all(writes), failures }];
}

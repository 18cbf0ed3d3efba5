import type { StateView } from '@metad/kv-store';
import { type HostRecord, networkNameOf } from '@metad/kv-store/internal';

/** Reading and judging these takes about a millisecond. */
const HOSTS_PER_STEP = 256;

export type NamedHost = readonly [name: string, host: HostRecord];

/** The hosts of one step, in byte order of their names. Null at the end. `hints` may leave some out: see `hostRecords`. */
export function readStep(
  view: StateView,
  after: string,
  hints: { readonly text?: string | undefined; readonly tenant?: string | undefined } = {},
): { readonly hosts: readonly NamedHost[]; readonly last: string } | null {
  const registry = view.registry();
  const { last } = registry.span('host', { after, limit: HOSTS_PER_STEP });
  return last === null ? null : { hosts: registry.hostRecords({ after, last }, hints), last };
}

/** All addresses if there is no network. */
export function addressesIn({ addresses }: HostRecord, network: string | undefined): readonly string[] {
  return network === undefined ? addresses : addresses.filter((one) => networkNameOf(one) === network);
}

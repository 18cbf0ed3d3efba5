import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { HostRecord } from '@metad/kv-store/internal/vm';

/** Reading and classifying this many hosts takes about a millisecond. */
const HOSTS_PER_STEP = 256;

export type NamedHost = readonly [name: string, host: HostRecord];

/**
 * Reads the next hosts after the name `after`, in byte order of their names. Returns null at the end. With `hints`,
 * hosts that can't match may be left out: see `RegistryView.hostRecords`.
 */
export function readStep(
  view: StateView,
  after: string,
  hints: { readonly text?: string | undefined; readonly tenant?: string | undefined } = {},
): { readonly hosts: readonly NamedHost[]; readonly last: string } | null {
  const registry = view.registry();
  const { last } = registry.span('host', { after, limit: HOSTS_PER_STEP });
  return last === null ? null : { hosts: registry.hostRecords({ after, last }, hints), last };
}

/** Returns a host's addresses in one network, or all of them if `network` is undefined. */
export function addressesIn({ addresses }: HostRecord, network: string | undefined): readonly string[] {
  return network === undefined ? addresses : addresses.filter((one) => networkNameOf(one) === network);
}

import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import { allAddressesOf } from '@metad/kv-store/internal/vm/host-model';
import { readActualState } from '../apply/actual-state.ts';
import { possiblyEnrolledOwner } from '../apply/enrolled-data.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import type { ManageSession } from '../framework/manage-command.ts';

/** The part of the cluster that an import makes equal to its source. */
export interface ImportScope {
  /** Paths of the data, none of which is below another. */
  readonly roots: readonly string[];
  /** Whether the source describes the addresses of a network. Null: the source has no mappings or rules. */
  readonly hasNetwork: ((network: string) => boolean) | null;
}

/** What the cluster has within the scope, but the source does not have. */
export interface Extras {
  readonly paths: readonly string[];
  /** The addresses that have a mapping or rules. */
  readonly addresses: readonly string[];
}

/** Leaves out MAC addresses and enrolled hosts, because no source can have them. */
export async function findExtras(
  desired: DesiredState,
  { roots, hasNetwork }: ImportScope,
  session: ManageSession,
): Promise<Extras> {
  const others = {
    ranges: false,
    networks: false,
    exposures: false,
    profiles: false,
    wantsBootFiles: () => false,
  } as const;
  const { values, hosts, addressesWithoutHost } = await readActualState(
    { ...others, roots, hosts: hasNetwork !== null },
    session,
  );
  const ofHosts = [...hosts.values()].flatMap((host) => (host.enrolled ? [] : allAddressesOf(host)));
  return {
    paths: [...values.keys()].filter(
      (path) => !desired.data.values.has(path) && !hosts.get(possiblyEnrolledOwner(path))?.enrolled,
    ),
    addresses: [...ofHosts, ...addressesWithoutHost.keys()].filter(
      (one) => !desired.addresses.has(one) && !isMacClient(one) && hasNetwork?.(networkNameOf(one)),
    ),
  };
}

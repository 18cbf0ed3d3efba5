import { isString, shapeOf } from '../guards.ts';
import type { WriteResult } from '../manage-call.ts';
import {
  type Collection,
  GRANT_FIELDS,
  type Grant,
  ManagedRecords,
  type Mapping,
  type PageOptions,
} from '../managed-records.ts';
import type { TreeWriteOptions } from '../managed-tree.ts';
import { MetadError } from '../metad-error.ts';
import type { NetworkSettings } from './network-settings.ts';

export interface RangeSettings {
  readonly mapping: Mapping;
  readonly rules?: Grant['rules'] | undefined;
}

export interface ManagedRange extends Grant {
  /** `10.0.8.0/24`, or `10.0.8.0/24@red`. */
  readonly range: string;
}

export interface ManagedNetwork extends NetworkSettings {
  readonly name: string;
}

export interface RangeListOptions extends PageOptions {
  /** Lists only the address ranges in this network. */
  readonly network?: string | undefined;
}

/** `manage.networks`. */
export class ManagedNetworks extends ManagedRecords<ManagedNetwork, NetworkSettings> {
  /**
   * Changes the network settings that are listed in `changes`, and keeps the other settings. If no settings are stored
   * for the network yet, the call creates them; pass `onlyIf: 'present'` to make it fail instead.
   */
  async patch(name: string, changes: NetworkSettings, options: TreeWriteOptions = {}): Promise<WriteResult> {
    return this.calls.writeIf({ method: 'PATCH', target: this.target(name), body: changes }, options);
  }
}

export const RANGES: Collection<ManagedRange, RangeListOptions> = {
  name: 'ranges',
  isItem: shapeOf<ManagedRange>({ ...GRANT_FIELDS, range: isString }),
  filtersOf: ({ network }) => ({ network }),
  pathOf: (range) => {
    if (/^[^/]+\/[^/]+$/.test(range)) return range;
    throw new MetadError('invalid', `${JSON.stringify(range)} is not a range; write one such as 10.0.8.0/24`);
  },
};

export const NETWORKS: Collection<ManagedNetwork, PageOptions> = {
  name: 'networks',
  isItem: shapeOf<ManagedNetwork>({ name: isString }),
};

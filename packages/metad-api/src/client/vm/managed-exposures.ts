import { targetOf } from '../exchange.ts';
import { isBoolean, isRecord, isString, shapeOf } from '../guards.ts';
import type { ManageCalls, WriteOptions, WriteResult } from '../manage-call.ts';
import { ManagedList, type PageOptions } from '../managed-records.ts';

/** For each path of a grant, the other tenants whose data its reader may see there. `*` stands for every tenant. */
export type ExposedPaths = Readonly<Record<string, readonly string[]>>;

export interface Exposure {
  /** A host, an address without a host, or a range. */
  readonly reader: string;
  readonly paths: ExposedPaths;
  /** False if the exposure dates from the upgrade to 0.12.0, and nobody has written it since. */
  readonly confirmed: boolean;
}

export interface ExposureListOptions extends PageOptions {
  /** Lists only the exposure of this host, address or range. */
  readonly reader?: string | undefined;
}

export const NO_EXPOSURES_YET =
  'below feature level 11, the cluster stores no exposures, and each machine reads all that its grant covers; finish the upgrade of all nodes';

/** A branch that keeps a tenant which no setting shows, because its host or profile is gone, or its network changed hands. */
export interface Leftover {
  /** `/nodes/NAME` or `/profiles/NAME`. */
  readonly path: string;
  readonly tenant: string;
  /** Whether a registered host or a profile has the branch. */
  readonly owned: boolean;
}

export const isLeftover = shapeOf<Leftover>({ path: isString, tenant: isString, owned: isBoolean });

const isExposure = shapeOf<Exposure>({ reader: isString, paths: isRecord, confirmed: isBoolean });

/** `manage.exposures`. */
export class ManagedExposures extends ManagedList<Exposure, ExposureListOptions> {
  constructor(calls: ManageCalls) {
    super(calls, {
      name: 'exposures',
      isItem: isExposure,
      filtersOf: ({ reader }) => ({ reader }),
      whenMissing: NO_EXPOSURES_YET,
    });
  }

  /** Replaces and confirms what a reader may see of other tenants. Without paths, it withdraws the exposure. */
  async put(reader: string, paths: ExposedPaths, options: WriteOptions = {}): Promise<WriteResult> {
    return this.calls.write(
      { method: 'PUT', target: targetOf('/v1/exposures', reader), body: { paths } },
      options,
    );
  }
}

import type { JsonInput } from '../documents.ts';
import { isNumber, isString, isStrings, shapeOf } from '../guards.ts';
import type { ManageCalls, WriteResult } from '../manage-call.ts';
import type { TreeWriteOptions } from '../managed-tree.ts';
import {
  type BootFile,
  type HostBody,
  type HostPatch,
  ManagedFileOwners,
  withEncodedFiles,
} from './managed-hosts.ts';

/** Boot files, and the data at `/profiles/NAME`, that many hosts share. */
export interface ManagedProfile {
  readonly name: string;
  readonly tenant?: string;
  /** Present only if it is true. */
  readonly merge?: boolean;
  readonly files: readonly BootFile[];
  /** The number of hosts that have it. `hosts.list({ profile })` lists them. */
  readonly hosts: number;
  /** What guests would ignore or fail on in the boot files. Lists of profiles don't have it. */
  readonly warnings?: readonly string[];
}

/** A change of a profile. An omitted part stays, and a given one is replaced whole. */
export interface ProfileSettings {
  /** Needs the scope `admin`. */
  readonly cloudInit?: HostPatch['cloudInit'];
  /** Replaces `/profiles/NAME`. */
  readonly data?: JsonInput | undefined;
  /** Giving the profile to a host of another tenant warns. Empty for none. */
  readonly tenant?: string | undefined;
  /**
   * Whether its `user-data` and `vendor-data` are merged with the files of a host's earlier profiles, instead of
   * replacing them. Needs the scope `admin`.
   */
  readonly merge?: boolean | undefined;
  /** Lets the tenant change, or a new profile keep the data of another tenant's removed profile. */
  readonly takeData?: boolean | undefined;
}

/** `ProfileSettings` as a request body. */
export type ProfileBody = Omit<ProfileSettings, 'cloudInit'> & Pick<HostBody, 'cloudInit'>;

/** `manage.profiles`. A profile that a host has can't be deleted. */
export class ManagedProfiles extends ManagedFileOwners<ManagedProfile, ProfileSettings> {
  constructor(calls: ManageCalls) {
    super(calls, { name: 'profiles', isItem: isProfile });
  }

  /**
   * Creates or updates a profile (boot files and data that hosts share) in one write. Fields that you omit keep their
   * values.
   */
  override async put(
    name: string,
    settings: ProfileSettings,
    options: TreeWriteOptions = {},
  ): Promise<WriteResult> {
    const body: ProfileBody = withEncodedFiles(settings);
    return this.calls.writeIf({ method: 'PUT', target: this.target(name), body }, options);
  }
}

const isProfile = shapeOf<ManagedProfile>({ name: isString, files: isStrings, hosts: isNumber });

import { parentOf } from '@metad/kv-store/internal';
import { profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile, ExposedPaths, NetworkSettings } from '@metad/metad-api/client';
import { Leaves } from '../../../operator-shared/src/files/leaves.ts';
import type { Grant } from '../../../operator-shared/src/grant.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { conflict } from '../framework/command-error.ts';
import type { MetaValues } from '../framework/meta-values.ts';
import type { HostSettings } from './setting-schemas.ts';
import { SourceLocations } from './source-locations.ts';

/** A grant as the files state it. If they omit one of the two, it stays as it is in the cluster. */
export type PartialGrant = { readonly [Part in keyof Grant]?: Grant[Part] | undefined };

export interface DesiredHost extends PartialGrant {
  /** The IP addresses. Each kind of address stays as it is in the cluster if the files omit it. */
  readonly addresses?: readonly string[] | undefined;
  readonly macs?: readonly string[] | undefined;
  /** The value of `--network` or of the network's column, if the host comes from a table. */
  readonly network?: string | undefined;
  readonly settings?: HostSettings | undefined;
  readonly cloudInit?: ReadonlyMap<BootFile, Buffer> | undefined;
  /** Whether the boot files that `cloudInit` omits stay, as with a single file in a table. */
  readonly keepsOtherFiles?: boolean;
  readonly meta?: MetaValues | undefined;
}

export interface DesiredProfile extends Pick<DesiredHost, 'cloudInit'> {
  readonly tenant?: string | undefined;
  readonly merge?: boolean | undefined;
}

/** The name of the folder with the boot files. In `exclude`, this word stands for all boot files. */
export const CLOUD_INIT = 'cloud-init';

/** The folder with the boot files of a host's name or a profile's path: `cloud-init/NAME` or `cloud-init/profiles/NAME`. */
export function bootFolderOf(owner: string): string {
  return `${CLOUD_INIT}/${owner.replace(/^\//, '')}`;
}

/** The reverse of `bootFolderOf`, for the path of a file below `cloud-init/`. Null if the file is at the wrong depth. */
export function bootOwnerOf(names: readonly string[]): string | null {
  const [, first = '', second = ''] = names;
  if (names.length === 3) return first;
  return names.length === 4 && first === 'profiles' ? profilePathOf(second) : null;
}

/**
 * The state that the cluster should have, according to the files of `apply` or the source of `import`. The readers fill
 * it in, and `makePlan` compares it with the cluster. Names and addresses are canonical.
 */
export class DesiredState {
  /** Whether rules and mapping targets are written even if they look misspelled or overridden. */
  isLiteral = false;
  readonly data = new Leaves();
  readonly hosts = new Map<string, DesiredHost>();
  readonly profiles = new Map<string, DesiredProfile>();
  /** The grants of addresses that have no host, or that differ from their host. */
  readonly addresses = new Map<string, PartialGrant>();
  readonly ranges = new Map<string, PartialGrant>();
  readonly networks = new Map<string, NetworkSettings>();
  /** By host, address or range. An exposure that the files omit stays as it is in the cluster. */
  readonly exposures = new Map<string, ExposedPaths>();
  /**
   * Paths with wildcards, and `cloud-init`. They come from `export --exclude`. The files omit them on purpose, so
   * `apply` never removes them.
   */
  readonly exclude: string[] = [];
  /**
   * Whether the input is a CSV table. A table can't list ranges, networks or addresses without a host, so `--prune`
   * leaves those alone.
   */
  isTable = false;
  readonly warnings: string[] = [];
  readonly locations = new SourceLocations(this.data);
  /** Lines to print with the plan: how the columns of each table were understood. */
  readonly columnNotes: string[] = [];
  /** The hosts that come from a table, which identifies a machine only by its name. */
  readonly tableHosts = new Set<string>();
  /** The hosts of a table without a column for addresses. It creates none, so a misspelled name is an error. */
  readonly mustExist = new Set<string>();
  /** By name: the hosts that were merged from several rows, which could be different machines. */
  readonly merges = new Map<string, { readonly warning: string; readonly differOnlyInAddresses: boolean }>();
  /** Lines to print with the plan: the names that `--fix-names` has changed. */
  readonly fixedNames: string[] = [];
  /** The addresses that a table lists for several machines. None of the table's hosts gets them. */
  readonly sharedAddresses = new Set<string>();
  /** By path: the text of a cell before it was trimmed. If the cluster has this value, it already matches the table. */
  readonly untrimmedCells = new Map<string, string>();
  /** By address: the source location (`FILE:LINE`) of a skipped row that lists it. */
  readonly leftOut = new Map<string, string>();
  /**
   * The files and folders that are empty or were skipped. The key is the part of the state that they would define, such
   * as `/data/roles`, and the value is the reason.
   */
  readonly unread = new Map<string, string>();

  /**
   * Guards a removal by `--prune`. Throws a CommandError if the files may omit `statePath` (a key as in `unread`) only
   * because its file is empty or was skipped. `label` describes the removed thing in the message.
   */
  expectSafeToPrune(statePath: string, label: string): void {
    for (let up = this.unread.size === 0 ? null : statePath; up !== null; up = parentOf(up))
      if (this.unread.has(up))
        throw conflict(
          printable(
            `${this.unread.get(up)}, so --prune would remove ${label}; fix that file or folder, or move it away if you intend the removal`,
          ),
        );
  }

  get isEmpty(): boolean {
    const { data, hosts, profiles, addresses, ranges, networks, exposures } = this;
    return [data.values, data.lists, hosts, profiles, addresses, ranges, networks, exposures].every(
      ({ size }) => size === 0,
    );
  }
}

/** Returns the existing grant, with the mapping and the rules replaced where the files state them. */
export function mergeGrant(present: Grant, { mapping, rules }: PartialGrant = {}): Grant {
  return { mapping: mapping ?? present.mapping, rules: rules === undefined ? present.rules : rules };
}

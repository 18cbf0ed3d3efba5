import { parentOf } from '@metad/kv-store';
import type { BootFile } from '@metad/metad-api/client';
import { Leaves } from '../../shared/files/leaves.ts';
import type { Grant } from '../../shared/grant.ts';
import { printable } from '../../shared/text.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import { Origins } from './origins.ts';
import type { HostSettings, NetworkSettings } from './settings.ts';

/** An omitted part stays as it is in the cluster. */
export type PartialGrant = { readonly [Part in keyof Grant]?: Grant[Part] | undefined };

export interface HostDefinition extends PartialGrant {
  readonly addresses?: readonly string[] | undefined;
  /** The network for which its table was read. */
  readonly network?: string | undefined;
  readonly settings?: HostSettings | undefined;
  readonly cloudInit?: ReadonlyMap<BootFile, Buffer> | undefined;
}

/** In `exclude`, this word stands for all boot files. */
export const CLOUD_INIT = 'cloud-init';

/** The state that files, a table or another store ask for. Names and addresses are canonical. */
export class Definition {
  readonly data = new Leaves();
  readonly hosts = new Map<string, HostDefinition>();
  /** The grants of addresses that have no host, or that differ from their host. */
  readonly addresses = new Map<string, PartialGrant>();
  readonly ranges = new Map<string, PartialGrant>();
  readonly networks = new Map<string, NetworkSettings>();
  /** Paths with wildcards, and `cloud-init`. The files say nothing about them, so they are never removed. */
  readonly exclude: string[] = [];
  /** A table can't list ranges, networks or addresses without a host, so their absence means nothing. */
  isTable = false;
  readonly warnings: string[] = [];
  readonly origins = new Origins(this.data);
  /** For the plan: the meaning of the columns of each table. */
  readonly columns: string[] = [];
  /** The hosts that come from a table, which identifies a machine only by its name. */
  readonly tableHosts = new Set<string>();
  /** By name: the hosts that several rows make. Each could be two machines. `isPlain`: only their addresses differ. */
  readonly merges = new Map<string, { readonly warning: string; readonly isPlain: boolean }>();
  /** For the plan: the names that `--fix-names` has changed. */
  readonly fixedNames: string[] = [];
  /** A table lists these addresses for several machines, so none of its hosts has them. */
  readonly shared = new Set<string>();
  /** By path: cells before their spaces were removed. A cluster with this value already matches the table. */
  readonly untrimmed = new Map<string, string>();
  /** The place of each address in a row that was left out. */
  readonly leftOut = new Map<string, string>();
  /** Empty or skipped files and folders, by the part that they would define, such as `/data/roles`. With the reason. */
  readonly unread = new Map<string, string>();

  /** Throws a CommandError unless the absence of a part is the user's statement. `what` is about to be pruned. */
  expectRead(part: string, what: string): void {
    for (let up = this.unread.size === 0 ? null : part; up !== null; up = parentOf(up))
      if (this.unread.has(up))
        throw new CommandError(
          printable(
            `${this.unread.get(up)}, so --prune would remove ${what}; correct that, or move it away if the removal is meant`,
          ),
          EXIT.conflict,
        );
  }

  get isEmpty(): boolean {
    const { data, hosts, addresses, ranges, networks } = this;
    return [data.values, data.lists, hosts, addresses, ranges, networks].every(({ size }) => size === 0);
  }
}

/** Returns the grant that a definition makes of the present one. */
export function withParts(present: Grant, { mapping, rules }: PartialGrant = {}): Grant {
  return { mapping: mapping ?? present.mapping, rules: rules === undefined ? present.rules : rules };
}

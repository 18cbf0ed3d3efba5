import { check, checkOptions, TEXT } from '../checks.ts';
import { segmentOf, targetOf } from '../exchange.ts';
import { isRecords, isString, shapeOf } from '../guards.ts';
import type { ManageCalls, WriteOptions, WriteResult } from '../manage-call.ts';
import { ManagedList, type PageOptions } from '../managed-records.ts';

/** A group of hosts, as it is declared in the data at `/_metad/groups/NAME`, with its present condition. */
export interface ManagedGroup {
  readonly name: string;
  /** The hosts that have this profile are members, and so are those in `hosts`. */
  readonly profile: string | null;
  readonly hosts: readonly string[];
  /** Only the hosts of this tenant are members. Empty: only hosts without a tenant. */
  readonly tenant: string;
  /** The branch that has one value for each present member. Null if the group has no presence. */
  readonly presence: string | null;
  /** The seconds after which a silent member becomes absent. */
  readonly ttl: number;
  /** How many members may reload at once. Null if reloads are not paced. */
  readonly slots: number | null;
  /** The seconds after which a silent member loses its slot. */
  readonly slotTimeout: number;
  /** The members that hold a slot. `since` is in ISO 8601. */
  readonly holders: readonly { readonly host: string; readonly since: string }[];
  /** Why the group does not work as declared, or why silent members are kept. Null if all is well. */
  readonly warning: string | null;
}

export interface GroupMember {
  readonly host: string;
  /**
   * `member` replaces `present` and `absent` in a group without presence. `excluded`: the group selects the host, but
   * the host has another tenant, or another group takes precedence.
   */
  readonly state: 'present' | 'absent' | 'member' | 'excluded';
  /** ISO 8601: since when the host has been present. */
  readonly since: string | null;
}

export interface MemberListOptions extends PageOptions {
  /** The name of the group. */
  readonly group: string;
}

const isGroup = shapeOf<ManagedGroup>({ name: isString, holders: isRecords });
const isMember = shapeOf<GroupMember>({ host: isString, state: isString });
const NO_GROUPS_YET = 'this node does not support groups; finish the upgrade of all nodes';

/** `manage.groups`. To declare or change a group, write its data. */
export class ManagedGroups extends ManagedList<ManagedGroup> {
  /** The hosts that a group selects, in byte order. */
  readonly members: ManagedList<GroupMember, MemberListOptions>;

  constructor(calls: ManageCalls) {
    super(calls, { name: 'groups', isItem: isGroup, whenMissing: NO_GROUPS_YET });
    this.members = new ManagedList(calls, {
      name: 'group-members',
      isItem: isMember,
      filtersOf: ({ group }) => ({ group }),
      whenMissing: 'there is no such group',
    });
  }

  /** Takes the reload slot from a host, so that the next member can reload. Succeeds even if the host has none. */
  async freeSlot(host: string, options: WriteOptions = {}): Promise<WriteResult> {
    const target = targetOf('/v1/slots', segmentOf(check('the host', host, TEXT)));
    return this.calls.write({ method: 'DELETE', target }, checkOptions(options));
  }
}

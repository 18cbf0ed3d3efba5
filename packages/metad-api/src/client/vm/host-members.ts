import type { SessionMode } from './network-settings.ts';

// The *plain members* of a host are its fields that hold one simple value, such as `tenant`. Each is declared once. The
// API's schemas and scopes, the client's types, metadctl's flags, `host show`, `apply`, `export` and the console all
// follow this table.

/** The values of each type of member in a write. An empty text, false or null unsets one, and responses then leave it out. */
interface Values {
  readonly id: string;
  readonly text: string;
  readonly switch: boolean;
  readonly session: SessionMode | null;
}

export interface HostMember {
  readonly type: keyof Values;
  /** A write that sets the member needs all of these. `write` is for the host's boot files. */
  readonly scopes: readonly ('rules' | 'write' | 'admin')[];
  /** For the OpenAPI document. */
  readonly description?: string;
  /** For metadctl. `row` is its name in `host show`, and defaults to the heading in lower case. */
  readonly flag: string;
  readonly argument: string;
  readonly help: string;
  readonly row?: string;
  /** For the console. The form of a new host has the members with a `hint`. */
  readonly heading: string;
  readonly hint?: string;
}

const TABLE = {
  /** The `instance-id` of cloud-init. Default for a new host: a random one. */
  instanceId: {
    type: 'id',
    // Neutron's proxy finds a host by this id, so a host with the id of another could be served to that host's guest.
    scopes: ['rules', 'write'],
    flag: '--instance_id',
    argument: 'id',
    help: 'Instance ID that cloud-init and the OpenStack metadata API see for the host. Default for a new host: a random ID',
    row: 'instance-id',
    heading: 'Instance id',
    hint: 'Optional. If you enter the UUID of the VM, the guest can reboot safely while the cluster is down.',
  },
  /** The owner of the host, such as a customer or a team. Behind OpenStack's proxy, the id of its project. */
  tenant: {
    type: 'text',
    scopes: ['rules'],
    description: 'The owner of the host, such as a customer or a team; empty for none',
    flag: '--tenant',
    argument: 'name',
    help: 'Tenant that owns the host, such as a customer or a team. Pass "" for no tenant',
    heading: 'Tenant',
    hint: "Optional. The host's owner, such as a team or a customer.",
  },
  /** Whether reads need a session token. Null or absent: the mode of the network, or else the default. */
  session: {
    type: 'session',
    scopes: ['admin'],
    flag: '--session',
    argument: 'mode',
    help: 'Whether the host\'s metadata requests need a session token, as in AWS IMDSv2. "reported" serves requests that have no token, but records them. "default" uses the setting of the network or cluster',
    heading: 'Session tokens',
  },
  /** Whether its `user-data` and `vendor-data` are merged with its profiles' files, instead of replacing them. */
  merge: {
    type: 'switch',
    scopes: ['write'],
    description:
      "Whether the host's user-data and vendor-data are merged with those of its profiles, instead of replacing them",
    flag: '--merge',
    argument: '',
    help: "Merge the host's user-data and vendor-data with the files from its profiles, instead of replacing those files",
    heading: 'Merge',
  },
} as const satisfies Record<string, HostMember>;

/** The plain members of a host in a write. An omitted one stays. */
export type HostMemberChanges = {
  readonly [Name in keyof typeof TABLE]?: Values[(typeof TABLE)[Name]['type']] | undefined;
};

/** The plain members of a host in a response. */
export type HostMembers = {
  readonly [Name in keyof HostMemberChanges]?: NonNullable<HostMemberChanges[Name]>;
};

export const HOST_MEMBERS = Object.entries(TABLE) as [keyof HostMembers, HostMember][];

/** Returns an object with one value for each member. */
export function mapMembers<Value>(make: (member: HostMember, name: keyof HostMembers) => Value) {
  const entries = HOST_MEMBERS.map(([name, member]) => [name, make(member, name)]);
  return Object.fromEntries(entries) as Record<keyof HostMembers, Value>;
}

/**
 * Returns the plain members of a host in a response. It takes `merge` and every string but `name` and `id`, so it also
 * keeps the members that a later release has added.
 */
export function membersOf({
  name: _,
  id: __,
  ...host
}: HostMembers & Record<'name' | 'id', string>): HostMembers {
  return Object.fromEntries(
    Object.entries(host).filter(([member, value]) => typeof value === 'string' || member === 'merge'),
  );
}

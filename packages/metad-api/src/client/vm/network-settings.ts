// The settings of a network, each declared once. The API's schema, the client's type, metadctl's flags and columns,
// `apply`, `export` and the console all follow this table. Each change needs the scope `admin`.

/** Whether reads need a session token. `reported` serves reads without one, but counts them and lists their clients. */
export type SessionMode = 'off' | 'reported' | 'required';

/** The values of each type of setting. */
interface Values {
  readonly proxies: readonly string[];
  /** Names of profiles. */
  readonly profiles: readonly string[];
  readonly count: number | null;
  readonly seconds: number | null;
  readonly session: SessionMode | null;
  readonly switch: boolean;
  /** Empty for none. */
  readonly text: string;
}

export interface NetworkSetting {
  readonly type: keyof Values;
  /** For the OpenAPI document. */
  readonly description: string;
  /** For metadctl. The `column` defaults to the flag in capitals, and `help` to the description. */
  readonly flag: string;
  readonly column?: string;
  readonly help?: string;
  /** For the console: its column, and its `label` in the form. `term` names it in a list of changes. */
  readonly heading: string;
  readonly label?: string;
  readonly hint?: string;
  readonly term?: string;
  /** The console's words for a switch. Default: on and off. */
  readonly states?: readonly [on: string, off: string];
}

export const MAX_PROXIES = 32;
export const MAX_LAG_SECONDS = 86_400;
/** The most profiles in one setting, and the highest `count`. */
export const MAX_LISTED_PROFILES = 64;
export const MAX_COUNT = 10_000;

const TABLE = {
  proxies: {
    type: 'proxies',
    description: 'Addresses and ranges of the proxies that may specify this network in X-Metad-Network',
    flag: '--proxies',
    help: 'IP addresses or CIDR ranges of the proxies that are trusted to forward requests for this network, separated by commas. Replaces the current list; pass "" for no proxies',
    heading: 'Proxies',
    hint: 'The addresses and ranges of the proxies that may specify this network in X-Metad-Network.',
  },
  maxLag: {
    type: 'seconds',
    description: 'Seconds that a node may lag behind the leader and still serve this network. null: no limit',
    flag: '--max_lag',
    help: 'Maximum number of seconds that a node may lag behind the leader and still serve this network, or "none" for no limit',
    heading: 'Maximum lag',
    hint: 'Seconds that a node may lag behind the leader and still serve this network. Empty: no limit.',
  },
  session: {
    type: 'session',
    description:
      "Whether reads need a session token, unless the client or its host has its own session mode. null: the cluster's default",
    flag: '--session',
    help: 'Whether metadata requests from this network need a session token, as in AWS IMDSv2. "reported" serves requests that have no token, but records them. "default" uses the cluster\'s setting',
    heading: 'Session tokens',
  },
  neutron: {
    type: 'switch',
    description: "Whether OpenStack's metadata proxy may request metadata for this network's hosts",
    flag: '--neutron',
    help: "Whether OpenStack's Neutron metadata proxy may request metadata on behalf of this network's hosts",
    heading: 'OpenStack',
    label: "OpenStack's proxy may request metadata for this network's hosts",
    term: 'OpenStack',
  },
  reports: {
    type: 'switch',
    description:
      'Whether guests in this network may report that they have booted, and post their SSH host keys and password',
    flag: '--reports',
    help: 'Whether guests may report that they have booted, and post their SSH host keys and password',
    heading: 'Reports',
    label: 'Guests may report their boot, SSH host keys and password',
  },
  holdUnregistered: {
    type: 'switch',
    description:
      'Whether an unregistered guest gets 503 instead of 404 for its boot files, so that it retries until it is registered',
    flag: '--hold_unregistered',
    column: 'HOLD',
    help: 'Whether an unregistered VM gets HTTP 503 instead of 404 for its cloud-init files, so that the VM retries until you register it',
    heading: 'Unregistered guests',
    label: 'An unregistered guest waits for its boot files',
    term: 'waiting of unregistered guests',
    states: ['wait', 'get 404'],
  },
  enroll: {
    type: 'profiles',
    description:
      'When an unregistered VM requests boot files through a gateway, it is enrolled (registered automatically) as a host with these profiles. Empty: no enrollment',
    flag: '--enroll',
    help: 'Automatically register (enroll) each new VM as a host with these profiles, separated by commas. Pass "" to turn enrollment off',
    heading: 'Enrollment',
    hint: 'A new VM behind a gateway is automatically registered as a host with these profiles. Empty: no enrollment.',
  },
  enrollChoices: {
    type: 'profiles',
    description:
      "Optional profiles. When a VM is enrolled, it also gets each of these profiles whose name matches one of the VM's tags",
    flag: '--enroll_choices',
    column: 'CHOICES',
    help: "Additional profiles for automatically registered VMs, separated by commas. A new VM gets each listed profile whose name matches one of the VM's tags",
    heading: 'Profiles by tag',
    hint: "Optional profiles. A new VM gets each listed profile whose name matches one of the VM's tags.",
  },
  enrollLimit: {
    type: 'count',
    description: 'The maximum number of enrolled hosts in this network. null: 1000',
    flag: '--enroll_limit',
    column: 'LIMIT',
    help: 'Maximum number of automatically registered hosts in this network, or "default" for 1000',
    heading: 'Enrollment limit',
    hint: 'The maximum number of enrolled hosts in this network. Empty: 1000.',
  },
  enrollFqdn: {
    type: 'switch',
    description: 'Whether a new VM named web1.example.com gets that FQDN, and the host name web1',
    flag: '--enroll_fqdn',
    help: 'Whether an automatically registered VM with a name such as web1.example.com gets that name as its FQDN, and web1 as its hostname',
    column: 'FQDN',
    heading: 'FQDN',
    label: "Use a new VM's name as its FQDN if the name contains dots",
    term: 'FQDN',
  },
  tenant: {
    type: 'text',
    description: "The network's owner, which becomes the tenant of each newly enrolled host; empty for none",
    flag: '--tenant',
    help: 'Tenant that owns the network. Hosts that are registered automatically from now on get this tenant. Pass "" for no tenant',
    heading: 'Tenant',
    hint: "Optional. The network's owner, which becomes the tenant of each newly enrolled host.",
  },
} as const satisfies Record<string, NetworkSetting>;

/** The settings of a network. The OpenAPI document describes each. */
export type NetworkSettings = {
  readonly [Name in keyof typeof TABLE]?: Values[(typeof TABLE)[Name]['type']] | undefined;
};

export const NETWORK_SETTINGS = Object.entries(TABLE) as [keyof NetworkSettings, NetworkSetting][];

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
  /**
   * The feature level that the setting needs. A setting that is added to the table must have this field. Answers show
   * such a setting only if it is set, and a `PUT` that omits it keeps its value.
   */
  readonly since?: { readonly level: number; readonly feature: string };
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

const ENROLLMENT = { level: 7, feature: 'enrollment' };

const TABLE = {
  proxies: {
    type: 'proxies',
    description: 'Addresses and ranges of the proxies that may name this network in X-Metad-Network',
    flag: '--proxies',
    help: 'Addresses and ranges of the proxies that may name it, separated by commas; empty for none',
    heading: 'Proxies',
    hint: 'The addresses and ranges that may name this network in X-Metad-Network.',
  },
  maxLag: {
    type: 'seconds',
    description: 'Seconds that a node may be behind and still serve this network. null: no limit',
    flag: '--max_lag',
    help: 'Seconds that a node may be behind and still serve it, or "none"',
    heading: 'Maximum lag',
    hint: 'Seconds that a node may be behind and still serve it. Empty: no limit.',
  },
  session: {
    type: 'session',
    description:
      'Session mode of the clients that have none from /v1/sessions or their host. null: the default',
    flag: '--session',
    help: 'Whether reads need a session token',
    heading: 'Session tokens',
  },
  neutron: {
    type: 'switch',
    description: "Whether OpenStack's metadata proxy may ask for its hosts",
    flag: '--neutron',
    help: "Whether OpenStack's proxy may ask for its hosts",
    heading: 'OpenStack',
    label: "OpenStack's proxy may ask for its hosts",
    term: 'OpenStack',
  },
  reports: {
    type: 'switch',
    description: 'Whether its hosts may report their boot, SSH host keys and password',
    flag: '--reports',
    help: 'Whether its hosts may report their boot and password',
    heading: 'Reports',
    label: 'Its hosts may report their boot and password',
  },
  holdUnregistered: {
    type: 'switch',
    description: 'Whether an unregistered guest gets 503 on the boot paths, so that it waits',
    since: { level: 6, feature: 'holding unregistered guests' },
    flag: '--hold_unregistered',
    column: 'HOLD',
    help: 'Whether a guest without a host gets 503 at its boot, and so waits',
    heading: 'Unregistered guests',
    label: 'A guest without a host waits for its boot files',
    term: 'waiting of unregistered guests',
    states: ['wait', 'get 404'],
  },
  enroll: {
    type: 'profiles',
    description:
      'A VM without a host gets one with these profiles, when it asks a gateway for boot files. Empty: no enrollment',
    since: ENROLLMENT,
    flag: '--enroll',
    help: 'Give each new VM a host with these profiles, separated by commas; empty for no enrollment',
    heading: 'Enrollment',
    hint: 'A new VM behind a gateway gets a host with these profiles. Empty: no enrollment.',
  },
  enrollChoices: {
    type: 'profiles',
    description: 'Further profiles. A VM that is enrolled gets each one for which it has a tag of that name',
    since: ENROLLMENT,
    flag: '--enroll_choices',
    column: 'CHOICES',
    help: 'Further profiles that a new VM may choose by its tags, separated by commas',
    heading: 'Profiles by tag',
    hint: 'Further profiles that the owner of a new VM may choose by its tags.',
  },
  enrollLimit: {
    type: 'count',
    description: 'How many enrolled hosts it may have. null: 1000',
    since: ENROLLMENT,
    flag: '--enroll_limit',
    column: 'LIMIT',
    help: 'How many enrolled hosts it may have, or "default" for 1000',
    heading: 'Enrollment limit',
    hint: 'How many enrolled hosts it may have. Empty: 1000.',
  },
  enrollFqdn: {
    type: 'switch',
    description: 'Whether a new VM named web1.example.com gets that FQDN, and the host name web1',
    since: { level: 8, feature: 'an FQDN for enrolled VMs' },
    flag: '--enroll_fqdn',
    column: 'FQDN',
    heading: 'FQDN',
    label: "A new VM's name with dots is its FQDN",
    term: 'FQDN',
  },
  tenant: {
    type: 'text',
    description: 'Its owner, which each newly enrolled host gets; empty for none',
    since: { level: 8, feature: 'the tenant of a network' },
    flag: '--tenant',
    heading: 'Tenant',
    hint: 'Optional. Its owner, which each newly enrolled host gets.',
  },
} as const satisfies Record<string, NetworkSetting>;

/** The settings of a network. The OpenAPI document describes each. */
export type NetworkSettings = {
  readonly [Name in keyof typeof TABLE]?: Values[(typeof TABLE)[Name]['type']] | undefined;
};

export const NETWORK_SETTINGS = Object.entries(TABLE) as [keyof NetworkSettings, NetworkSetting][];

import { maxHeaderSize } from 'node:http';
import { SETTING_TABLE } from '../../packages/cluster-api/src/config/settings.ts';
import { FEW_VALUES, shapeLimits } from '../../packages/metad-api/src/core/routing/json-shape.ts';
import { constant } from './constants.ts';
import { type Row, table } from './markdown.ts';

// The tables of docs/operations/limits.md. A row has the subject, its limit, and what happens beyond it. After a change, run
// `vitest run --config test/vitest.config.ts test/manual -u`.

const SIZES = { GiB: 1024 ** 3, MiB: 1024 ** 2, KiB: 1024, bytes: 1 };
const TIMES = { h: 3_600_000, s: 1000, ms: 1 };

const digits = (value: number): string => value.toLocaleString('en-US');

function inUnits(value: number, units: Readonly<Record<string, number>>): string {
  const [unit = '', size = 1] = Object.entries(units).find(([, one]) => value % one === 0) ?? [];
  return `${digits(value / size)} ${unit}`;
}

const count = (file: string, name: string): string => digits(constant(file, name));
const size = (file: string, name: string): string => inUnits(constant(file, name), SIZES);
const time = (file: string, milliseconds: string): string => inUnits(constant(file, milliseconds), TIMES);

/** The default of a setting, and its flag. */
function setting(name: string): string {
  const preset = SETTING_TABLE.find((one) => one.name === name)?.default ?? '';
  const [, number, unit] = /^(\d+)(\w*)$/.exec(preset) ?? [];
  if (number === undefined) throw new Error(`the setting ${name} has no default`);
  return `${digits(Number(number))}${unit && ` ${unit === 'm' ? 'min' : unit}`} (\`--${name}\`)`;
}

const REGISTRY = 'kv-store/vm/commands/registry';
const LEASE = 'kv-store/commands/lease';
const LEASES = 'metad-api/extensions/leases';
const HISTORY = 'kv-store/apply/history/history-table';
const RETRIES = 'kv-store/apply/tables/request-table';
const YAML = 'metad-api/vm/boot-files/files/yaml-file';
const REPORT = 'metad-api/vm/reports/report-body';
const POSTS = 'metad-api/vm/reports/guest-reports';
const IDENTITY = 'metad-api/vm/identity/host-identity';
const TOKENS = 'metad-api/vm/identity/requests/identity-tokens';
const ENROLLER = 'metad-api/vm/enrollment/requests/enroller';
const GATEWAYS = 'metad-api/vm/gateways/status';
const READER = 'metad-api/core/view/leaf-reader';
const CONNECTIONS = 'cluster-api/config/connection-limits';
const SHAPE = shapeLimits({});

const DATA: readonly Row[] = [
  ['size of the state', setting('max_state_size'), '[507](#a-full-state)'],
  ['disk space kept free', setting('disk_reserve'), '[507](incidents.md#a-full-disk)'],
  ['size of a value or a boot file', setting('max_value_size'), '413'],
  ['length of a path', setting('max_path_size'), '414 or 400'],
  ['depth of a path', setting('max_path_depth'), '400'],
  [
    "a lease's name",
    `${count('metad-api/core/manage/write/lease-headers', 'MAX_NAME_CHARACTERS')} characters`,
    '400',
  ],
  ["a lease's duration", `1 s to ${time(LEASE, 'MAX_LEASE_MS')}`, '400'],
  ['values of a lease', count(LEASE, 'MAX_LEASE_VALUES'), '413'],
  ['`wait` for a lease, per request', `${count(`${LEASES}/lease-routes`, 'MAX_WAIT_SECONDS')} s`, '400'],
  [
    'requests that wait for leases, on each node',
    `${count(`${LEASES}/lease-waits`, 'MAX_WAITS')}, half of them per address`,
    '429 or 503',
  ],
  [
    'waiters and values in a page of leases',
    `about ${count(`${LEASES}/lease-lists`, 'MAX_PAGE_NAMES')}`,
    'the page ends early',
  ],
  ['layers of a mapping target', count('metad-api/core/manage/commands/mapping-tree', 'MAX_LAYERS'), '400'],
  [
    'mapping keys and rules of a range',
    `${count('metad-api/vm/ranges/range-routes', 'MAX_ITEMS')}, with ${count('metad-api/vm/ranges/range-routes', 'MAX_CHARACTERS')} characters`,
    '400',
  ],
];

const HOSTS: readonly Row[] = [
  ['addresses, or networks, of a host', count(REGISTRY, 'MAX_HOST_ADDRESSES'), '400'],
  ['profiles of a host', count(REGISTRY.replace('registry', 'profile'), 'MAX_HOST_PROFILES'), '400'],
  [
    'each boot file that is merged, after unpacking',
    `${size('metad-api/vm/boot-files/user-data/join', 'MAX_JOINED_BYTES')}, ${count('metad-api/vm/boot-files/user-data/faults', 'MAX_PARTS')} parts`,
    '400',
  ],
  [
    'mapping keys and rules that one write gives to hosts',
    `${count(REGISTRY, 'MAX_HOST_ROWS')}, with ${size(REGISTRY, 'MAX_HOST_CHARACTERS')}`,
    '413',
  ],
  [
    'the boot file `meta-data`',
    `${size(YAML, 'MAX_BYTES')}, ${count(YAML, 'MAX_DEPTH')} levels, ${count('metad-api/vm/boot-files/files/meta-data', 'MAX_YAML_TOKENS')} YAML tokens`,
    '400',
  ],
  [
    'a `network-config` that is translated for OpenStack',
    `${size(YAML, 'MAX_BYTES')}, ${count('metad-api/vm/boot-files/network/translation', 'MAX_YAML_TOKENS')} YAML tokens, ${count('metad-api/vm/boot-files/network/section', 'MAX_ITEMS')} list items`,
    'a warning',
  ],
  [
    'hosts in one `metadctl host edit`',
    count('metadctl/hosts/several-hosts', 'MAX_EDITED_HOSTS'),
    'the command fails',
  ],
  [
    'total size of the boot files in a CSV import',
    size('metadctl/desired-state/read-table', 'MAX_BOOT_BYTES'),
    'the command fails',
  ],
  ["a guest's boot report", `${size(REPORT, 'MAX_BOOT_BYTES')}, ${count(REPORT, 'MAX_KEYS')} keys`, '400'],
  ['a password that a guest reports', size(REPORT, 'MAX_PASSWORD_BYTES'), '400'],
  [
    'guest reports per host, on each node',
    `${count(POSTS, 'BURST_POSTS')}, then one every ${time(POSTS, 'POST_INTERVAL_MS')}`,
    '429',
  ],
  [
    'identity token settings of a host',
    `${count(IDENTITY, 'MAX_AUDIENCES')} audiences, ${count(IDENTITY, 'MAX_JWT_CLAIMS')} claims`,
    '400',
  ],
  [
    'identity tokens per host, on each node',
    `${count(TOKENS, 'RATE_LIMIT.burst')}, then one every ${time(TOKENS, 'RATE_LIMIT.intervalMs')}`,
    '429',
  ],
  ['a request for an identity token', size(TOKENS, 'MAX_BODY_BYTES'), '400'],
  [
    'signing keys of a voter',
    count('kv-store/vm/commands/issuer', 'MAX_NODE_KEYS'),
    'new keys are postponed',
  ],
  [
    'enrolled hosts of a network',
    `${count('kv-store/vm/networks/enrollment', 'DEFAULT_ENROLL_LIMIT')} by default`,
    '[refused](enrollment.md#refusals)',
  ],
  [
    'enrollments per gateway, on each node',
    `${count(ENROLLER, 'ENROLLMENT_RATE.burst')}, then one every ${time(ENROLLER, 'ENROLLMENT_RATE.intervalMs')}`,
    '503',
  ],
  ['networks with settings', count('metad-api/vm/networks/networks', 'MAX_NETWORKS'), '400'],
  ['proxies of a network', count('metad-api/client/vm/network-settings', 'MAX_PROXIES'), '400'],
  [
    'network listeners per node',
    count('cluster-api/user-input/values', 'MAX_NETWORK_LISTENERS'),
    'the node does not start',
  ],
];

const REQUESTS: readonly Row[] = [
  ['request headers', inUnits(maxHeaderSize, SIZES), '431'],
  ['time to send the headers', setting('header_timeout'), '408'],
  ['time to send the request', setting('request_timeout'), '408'],
  ['a request body', setting('max_body_size'), '413'],
  ["size of a write, including each value's full path", 'twice `--max_body_size`', '413'],
  ['values in one write, or in a response of the manage port', setting('max_leaves'), '413'],
  [
    'a JSON body (the limit grows with `--max_leaves`)',
    `${digits(SHAPE.maxValues)} values, ${digits(SHAPE.maxItems)} per object or list`,
    '413',
  ],
  ['a JSON body for `/v1/data` or `/v1/mapping`', `${digits(SHAPE.maxItems)} values`, '413'],
  ['a JSON body without metadata, such as a credential', `${digits(FEW_VALUES)} values`, '413'],
  ['nesting depth of JSON', count('metad-api/core/routing/json-shape', 'MAX_DEPTH'), '400'],
  [
    'operations, or conditions, in a batch',
    count('metad-api/extensions/batches/batch-route', 'MAX_ITEMS'),
    '400',
  ],
  ['`Idempotency-Key`', size('kv-store/commands/command', 'MAX_KEY_BYTES'), '400'],
  [
    'a search text',
    `${count('metad-api/extensions/search/search-routes', 'MAX_TEXT_CHARACTERS')} characters`,
    '400',
  ],
  [
    'a response of the metadata port',
    `${count(READER, 'METADATA_LIMITS.maxLeaves')} values, ${size(READER, 'METADATA_LIMITS.maxBytes')}`,
    '413',
  ],
  [
    'a response of the manage port',
    size('metad-api/core/manage/read/tree-reads', 'MAX_TREE_BYTES'),
    '413; use pagination',
  ],
  [
    'entries in a page',
    count('metad-api/extensions/search/search-routes', 'MAX_PAGE_ITEMS'),
    'reduced to the limit',
  ],
  [
    'values of one version in `/v1/changes`',
    size('metad-api/extensions/history/change-page', 'MAX_VERSION_CHARACTERS'),
    '410; read the current data again',
  ],
  ['changes in a preview', count('kv-store/state/previewer', 'MAX_CHANGES'), 'the list is truncated'],
  ['`timeout` of a long poll', setting('max_wait_timeout'), 'reduced to the limit'],
  [
    '`jitter` of a long poll',
    time('metad-api/core/http/query-options', 'MAX_JITTER_SECONDS * 1000'),
    'reduced to the limit',
  ],
];

const LOAD: readonly Row[] = [
  ['long polls and SSE streams', setting('max_waiters'), '[429 or 503](#clients)'],
  ['long polls and SSE streams per client address', setting('max_waiters_per_address'), '429'],
  [
    'connections to the metadata port',
    `\`--max_waiters\` + ${count(CONNECTIONS, 'MAX_READING_CLIENTS')}`,
    '429 or 503',
  ],
  ['connections to each of the other ports', count(CONNECTIONS, 'MAX_ADMIN_CONNECTIONS'), '429 or 503'],
  [
    'long polls of `/v1/changes`',
    `${count('metad-api/extensions/history/history-waits', 'MAX_WAITS')}, about half of them from one address`,
    '429 or 503',
  ],
  ['writes in flight', setting('max_inflight_proposals'), '503'],
  ['total size of writes, or of request bodies, in flight', setting('max_uncommitted_size'), '429 or 503'],
  [
    'memory for large writes that are parsed',
    size('metad-api/core/http/transfers', 'MAX_PARSED_BYTES'),
    '[they wait, then 503](#too-many-writes)',
  ],
  [
    'values of large writes that the leader has not applied',
    count('cluster-api/node/calls/leader-calls', 'BACKLOG.capacity'),
    '[they wait, then 503](#too-many-writes)',
  ],
  [
    'total size of large responses waiting to be sent',
    `${size('metad-api/core/http/transfers', 'MAX_SENT_BYTES')}, or a quarter of the memory if that is less`,
    '429 or 503',
  ],
  [
    'large reads that wait to begin',
    `${count('metad-api/core/read/long-reads', 'MAX_QUEUED')}, each for ${time('metad-api/core/read/cached-reader', 'MAX_DELAY_MS')}`,
    '[429 or 503](#too-many-large-reads)',
  ],
  [
    'streams of `/read-all`',
    `${count('cluster-api/api/routes/read-all', 'MAX_OPEN')} at once, each for ${time('cluster-api/api/routes/read-all', 'DEADLINE_MS')}, plus ${time('cluster-api/api/routes/read-all', 'MS_PER_PAGE')} for each page of ${count('cluster-api/api/routes/read-all', 'MAX_PAGE_ROWS')} values`,
    '503; a late stream is closed',
  ],
  ['previews in flight', count('cluster-api/node/calls/previews', 'MAX_OPEN'), '503'],
  [
    'scans of all hosts, as for readers and rollouts',
    `${count('metad-api/vm/delivery/scan/scans', 'MAX_AT_ONCE')} at once, and ${count('metad-api/vm/delivery/scan/scans', 'MAX_QUEUED')} that wait; ${time('metad-api/vm/delivery/scan/scans', 'MAX_DURATION_MS')} including the wait`,
    '429 or 503',
  ],
  [
    'requests that wait for a rollout',
    `${count('metad-api/vm/delivery/rollout/rollout-waits', 'MAX_WAITS')}, about half of them from one address`,
    '429 or 503',
  ],
  [
    'identity tokens that wait to be signed',
    count('cluster-api/vm/signing/crypto-queue', 'MAX_WAITING'),
    '503',
  ],
  [
    'log entries buffered while a node awaits repair',
    size('cluster-api/node/integrity/repair', 'MAX_WAITING_BYTES'),
    '[the node is quarantined](incidents.md#a-quarantined-node)',
  ],
];

const RETENTION: readonly Row[] = [
  [
    'the history',
    `${count(HISTORY, 'HISTORY_LIMITS.maxVersions')} versions, ${size(HISTORY, 'HISTORY_LIMITS.maxBytes')}`,
    '410 for older versions',
  ],
  [
    'old values of one version in the history',
    size(HISTORY, 'HISTORY_LIMITS.maxVersionBytes'),
    'the old values are not recorded',
  ],
  [
    'undo data',
    `${count('kv-store/apply/history/kept-values', 'KEPT_LIMITS.maxVersions')} versions, ${setting('max_undo_size')}`,
    'the oldest undo data is deleted',
  ],
  [
    'idempotency keys of all clients',
    `${count(RETRIES, 'REQUEST_LIMITS.maxRequests')}, for ${time(RETRIES, 'REQUEST_LIMITS.maxAgeMs')}`,
    'a retry with a discarded key is applied again',
  ],
  [
    'registered addresses whose requests a node records',
    count('metad-api/vm/request-log/quota', 'REQUEST_LIMITS.maxClients.registered'),
    'further addresses are not recorded',
  ],
  [
    'backup locations',
    count('kv-store/commands/admin', 'MAX_BACKUP_PLACES'),
    'further locations are not monitored',
  ],
  [
    'a compressed backup in a bucket',
    size('metadctl/backup-targets/bucket', 'MAX_OBJECT_BYTES'),
    'the backup fails',
  ],
];

const ACCESS: readonly Row[] = [
  ['credentials', count('metad-api/extensions/credentials/credential-routes', 'MAX_CREDENTIALS'), '409'],
  [
    "paths in a credential's scope",
    count('metad-api/extensions/credentials/credential-routes', 'MAX_PATHS'),
    '400',
  ],
  ['lifetime of a session token', time('metad-api/vm/sessions/sessions', 'MAX_TTL_SECONDS * 1000'), '400'],
  [
    'clients with their own session mode',
    count('metad-api/vm/network-settings/session-routes', 'MAX_CLIENTS'),
    '413',
  ],
  ['gateway keys', count('metad-api/vm/records/gateway-keys', 'MAX_GATEWAY_KEYS'), '409'],
  [
    "networks in a gateway's configuration file",
    count('metad-api/vm/gateways/routes/gateway-routes', 'MAX_NETWORKS'),
    '400',
  ],
  ['assigned bridges and VLANs', count('metad-api/client/vm/gateway-assignments', 'MAX_SEGMENTS'), '409'],
  [
    'patterns of managed bridges',
    count('metad-api/vm/gateways/assignments/assignment-schemas', 'MAX_PATTERNS'),
    '400',
  ],
  [
    'preferred nodes assigned to a gateway',
    count('metad-api/vm/gateways/assignments/assignment-schemas', 'MAX_PREFERRED'),
    '400',
  ],
  [
    'revoked gateway keys',
    count('metad-api/vm/records/gateway-keys', 'MAX_REVOKED_KEYS'),
    'the oldest record is deleted',
  ],
  [
    'addresses from which one gateway connects',
    count(`${GATEWAYS}/gateway-contacts`, 'MAX_ENDPOINTS'),
    'the rest are served, but omitted from the status',
  ],
  [
    "NICs in a gateway's report",
    count(`${GATEWAYS}/gateway-report`, 'MAX_NICS_PER_REPORT'),
    'the rest are served, but omitted from the status',
  ],
  [
    'total size of the status reports of all gateways',
    size(`${GATEWAYS}/gateway-contacts`, 'MAX_TOTAL_SIZE'),
    'NICs are omitted from the status',
  ],
  ['invitations', count('cluster-api/api/routes/invitation-tasks', 'MAX_INVITATIONS'), '409'],
  [
    'invited learners',
    count('cluster-api/invited-learners/invitations', 'MAX_INVITED_LEARNERS'),
    'the join is refused',
  ],
  [
    'removed learners that can rejoin',
    count('kv-store/apply/settings/rejoin-records', 'MAX_FORMER_RECORDS'),
    'the oldest record is deleted',
  ],
  [
    'recipient keys of an encrypted backup',
    count('metadctl/backups/age-encryption', 'MAX_RECIPIENTS'),
    'the backup fails',
  ],
];

const SECTIONS = {
  Data: DATA,
  'Hosts and networks': HOSTS,
  'Requests and responses': REQUESTS,
  'Load on one node': LOAD,
  Retention: RETENTION,
  Access: ACCESS,
};

export function limitTables(): string {
  return Object.entries(SECTIONS)
    .map(([title, rows]) => `## ${title}\n\n${table(['subject', 'limit', 'when exceeded'], rows)}`)
    .join('\n\n');
}

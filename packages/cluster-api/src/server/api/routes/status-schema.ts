import type {
  BackupPlace,
  BackupRecord,
  ClusterStatus,
  Expiry,
  InvitedLearner,
  LastBackup,
  RefusedLearner,
  Silence,
} from '@metad/metad-api/client';
import { isPlaceName, MAX_PLACE_NAME_LENGTH, type SchemaOf, type ShapeOf } from '@metad/metad-api/internal';
import { z } from 'zod';
import type { ClientResult } from './client-types.ts';
import { COMPARISON, LAST_REPAIR } from './comparison-schema.ts';

// The schema of a node's status, which the OpenAPI document shows. The compiler ties it to what a node reports
// (node-status.ts), and to the types of the client.

const COUNT = z.int().min(0);
/** A time in nanoseconds. A node has it as a bigint and writes every digit; JSON parsers round it. */
const NANOS = z.coerce
  .number<bigint | number>()
  .nullable()
  .meta({ type: ['integer', 'null'], format: 'int64' });

function byId<Value extends z.ZodType>(value: Value): z.ZodRecord<z.ZodString, Value> {
  return z.record(z.string(), value);
}

export const LOG_ID = z.object({ leader_id: z.object({ term: COUNT, node_id: COUNT }), index: COUNT });
export const MEMBERSHIP = z.object({
  configs: z.array(z.array(COUNT)).describe('The voters. There are two lists while they change'),
  nodes: byId(z.object({ addr: z.string() })),
});
const MEMBERSHIP_CONFIG = z.object({ log_id: LOG_ID.nullable(), membership: MEMBERSHIP });

/** An invited learner: an untrusted read replica that joined by an invitation. */
const INVITED = z.object({
  invitation: z.string().describe('The id of its invitation'),
  admits: z.boolean().describe('Whether that invitation would admit a new learner now'),
  absent_ms: COUNT.nullable().describe('How long this node has had no link with it'),
  remove_after_ms: COUNT.nullable().describe('The leader removes it after such an absence. Null: never'),
} satisfies ShapeOf<InvitedLearner>);

const REFUSED = z.object({
  id: COUNT,
  name: z.string().describe('HOSTNAME@ADDRESS'),
  reason: z.string(),
} satisfies ShapeOf<RefusedLearner>);

export const EXPIRY = z.object({
  kind: z.enum(['certificate', 'authority', 'invitation', 'credential']),
  name: z.string(),
  left_ms: z.number().describe('Negative: it has expired'),
} satisfies ShapeOf<Expiry>);

export const BACKUP_RECORD = z.object({
  cluster: z.string().max(100).describe('The id of the cluster that it is from'),
  location: z.string().min(1).max(4096).describe('The path of the file, or s3://BUCKET/KEY'),
  version: COUNT,
  checksum: z
    .string()
    .regex(/^[\da-f]{64}$/, 'expected 64 hex digits')
    .describe('The checksum that metadctl verify prints'),
  bytes: COUNT.describe('The size as stored'),
  encrypted: z.boolean(),
  every_seconds: z
    .int()
    .min(1)
    .max(366 * 86_400)
    .describe('How often a backup is planned'),
} satisfies ShapeOf<BackupRecord>);

const LAST_BACKUP = z.object({
  ...BACKUP_RECORD.shape,
  time: z.iso.datetime().describe("When it was recorded, by the cluster's time"),
  age_ms: COUNT,
  overdue: z
    .boolean()
    .describe(
      'Whether it is older than twice every_seconds, or of the cluster from which this one was restored',
    ),
} satisfies ShapeOf<LastBackup>);

export const PLACE_NAME = z
  .string()
  .refine(
    isPlaceName,
    `expected 1 to ${MAX_PLACE_NAME_LENGTH} printable characters, with no blank at either end`,
  )
  .describe('The name of a place: a folder, or a prefix in a bucket');

export const BACKUP_PLACE = z.object({
  name: z.string(),
  ...LAST_BACKUP.shape,
  checked: z.boolean().describe('Whether the sender has found the backup in a listing of the place'),
  watched: z.boolean().describe('Whether more backups are expected here. Only then can it be overdue'),
} satisfies ShapeOf<BackupPlace>);

/** Why a member gave no status. */
const SILENCE = z.object({
  cause: z.enum([
    'down',
    'timeout',
    'failed',
    'otherCluster',
    'otherNode',
    'otherDisk',
    'noToken',
    'noTls',
    'noLink',
  ]),
  detail: z.string().describe('The error, or the id of the other node').optional(),
  damage: z.enum(['repairing', 'quarantined']).describe('The member has said that it is damaged').optional(),
} satisfies ShapeOf<Silence>);

/** The fields that the typed client knows. */
const TYPED = {
  id: COUNT,
  state: z
    .enum(['Leader', 'Follower', 'Learner', 'Candidate', 'Shutdown'])
    .describe('Shutdown: the node is in quarantine'),
  current_term: COUNT,
  current_leader: COUNT.nullable(),
  last_log_index: COUNT,
  last_applied: LOG_ID.nullable(),
  membership_config: MEMBERSHIP_CONFIG,
  heartbeat: byId(NANOS)
    .nullable()
    .describe('When each member last answered, in nanoseconds since 1970. Only the leader knows'),
  replication: byId(LOG_ID.nullable())
    .nullable()
    .describe('The last log entry on each member. Only the leader knows'),
  cluster: z.string().nullable().describe('The id of the cluster. Null: the node has none yet'),
  waits_for: z.string().nullable().describe('Why the node has no cluster yet'),
  removed: z.boolean().describe('Whether the node was removed from the cluster'),
  left_behind: z.boolean().describe('Whether most of its voters belong to another cluster now'),
  links: byId(z.boolean()).describe('Whether the node is connected to each other member'),
  fault_tolerance: COUNT.describe('How many more voters may fail'),
  release: z.string().describe('The version of the program'),
  feature_level: COUNT.describe('The feature level of the cluster'),
  max_feature_level: COUNT.describe('The highest feature level that the node allows'),
  version: COUNT.describe("The version of the node's data"),
  erased_version: COUNT.describe("The version of the last erase in the node's state"),
  cleared_version: COUNT.describe("The version of the last erase that has left the node's files"),
  rewrite: z.string().nullable().describe('What a rewrite of its files is doing, or why the last one failed'),
  disk_free_bytes: z.number(),
  disk_short: z.boolean().describe('Whether the disk has no room for more writes'),
  writable_bytes: byId(z.number()).describe("How many bytes of writes fit on each member's disk"),
  state_bytes: COUNT.describe('The size of the state'),
  max_state_bytes: COUNT.describe('The limit of the state while this node leads (0 = no limit)'),
  stale: z.boolean().describe('Whether the node lacks a recent proof that it has all committed writes'),
  sync_fault: z.string().nullable().describe("Why the node can't sync its log"),
  delays_ms: z
    .object({ disk: COUNT, network: COUNT, process: COUNT })
    .describe("The node's recent fsync time, its round trip to a quorum, and the pauses of its process"),
  slow: z
    .object({ cause: z.enum(['disk', 'network', 'process']), delay_ms: COUNT, fastest_ms: COUNT })
    .nullable()
    .describe('If the node is slow: its main delay, and the same delay on the fastest other voter'),
  round_trips_ms: byId(COUNT.nullable()).describe("The node's round trip to each other voter that responds"),
  timeouts_ms: z
    .object({ election_timeout: COUNT, propose_timeout: COUNT })
    .describe('The settings that must allow for the round trips'),
  snapshots_to: z.array(COUNT).describe('On the leader: the members that are waiting for a snapshot'),
  leader_priority: COUNT.describe('The preference for this node as the leader'),
  clock_skew_ms: z.number().nullable().describe("How far the node's clock is ahead of the cluster's time"),
  stuck_threads: z.array(z.string()).describe("Threads of the node that don't respond"),
  dropped_log_lines: COUNT.describe('Log lines that the node has dropped since its start'),
  config_invalid: z.boolean().describe("Whether metad --check would refuse the node's files as they are now"),
  exposures: z
    .array(z.object({ fault: z.string(), remedy: z.string() }))
    .describe('Ports that can be used without a token or without TLS'),
  console_url: z.string().nullable().describe('Where this node serves the web console, if it does'),
  strays: z
    .array(z.object({ id: COUNT, host: z.string() }))
    .describe('Nodes of other clusters that have taken this node for a member in the last seconds'),
  invited: byId(INVITED).describe('The members that joined by an invitation'),
  refused_learners: z.array(REFUSED).describe('Invited learners that were refused in the last seconds'),
  expiries: z.array(EXPIRY).describe('The things that expire soon or have expired, up to 20 of each kind'),
  last_backup: LAST_BACKUP.nullable().describe(
    'The last backup in a folder or a bucket. Null: none is recorded',
  ),
  backup_places: z
    .array(BACKUP_PLACE)
    .nullable()
    .describe('The last backup in each place, by name. Null: the feature level is below 6'),
  comparison: COMPARISON.nullable().describe(
    "The last comparison of the nodes' rows since this node's start",
  ),
  comparison_overdue: z
    .boolean()
    .describe("Whether no comparison has confirmed this node's rows in the planned time"),
  damage: z
    .string()
    .nullable()
    .describe('Why the node serves nothing until it is repaired, and what the repair waits for'),
  repairing: z.array(COUNT).describe('The other members that ask for a repair'),
  last_repair: LAST_REPAIR.nullable().describe('When and why the node last replaced its state'),
  unconfirmed_copy_of: COUNT.nullable().describe(
    'The node whose snapshot it has installed, until a comparison confirms those rows',
  ),
} satisfies ShapeOf<Omit<ClusterStatus, 'silent'>>;

/** What a node of this release says about itself. */
export const NODE_STATUS = z
  .object({
    ...TYPED,
    running_state: z.object({ Ok: z.null() }),
    vote: z.object({
      leader_id: z.object({ term: COUNT, node_id: COUNT.nullable() }),
      committed: z.boolean(),
    }),
    snapshot: LOG_ID.nullable().describe('The last entry of the newest snapshot taken here'),
    purged: LOG_ID.nullable().describe('The last entry that was removed from the log'),
    millis_since_quorum_ack: z.int().nullable(),
    last_quorum_acked: NANOS.describe('In nanoseconds since 1970. Only the leader knows'),
    instance: z.string().describe("The id of the node's data directory"),
    instances: byId(z.string().nullable()).describe('The same for each member, as the membership records it'),
  })
  .meta({ id: 'NodeStatus' });
export type NodeStatus = z.input<typeof NODE_STATUS>;

/** The form of openraft, which has two of the fields at the top as well. */
export const STATUS_ANSWER = z.object({
  Ok: NODE_STATUS satisfies SchemaOf<ClientResult<'status'>>,
  heartbeat: TYPED.heartbeat,
  replication: TYPED.replication,
});

/** A status in the list of all members. An older release, or an invited learner, reports only some of the fields. */
export const MEMBER_STATUS = z
  .object({
    ...optionalFields(NODE_STATUS.shape),
    ...NODE_STATUS.pick({
      id: true,
      state: true,
      current_term: true,
      current_leader: true,
      last_log_index: true,
      replication: true,
      cluster: true,
      waits_for: true,
      removed: true,
      links: true,
      release: true,
      feature_level: true,
      max_feature_level: true,
      disk_short: true,
      writable_bytes: true,
    }).shape,
    last_applied: LOG_ID.partial({ leader_id: true }).nullable(),
    membership_config: MEMBERSHIP_CONFIG.partial({ log_id: true }),
    fault_tolerance: TYPED.fault_tolerance.nullable(),
    version: TYPED.version.nullable(),
    disk_free_bytes: TYPED.disk_free_bytes.nullable(),
    inferred: z
      .literal(true)
      .describe("It runs release 0.1.0 and can't be asked safely. The node that answers has made this status")
      .optional(),
    silent: byId(SILENCE)
      .describe('The members that gave no status. Only the first status has it')
      .optional(),
  })
  .meta({ id: 'MemberStatus' }) satisfies SchemaOf<ClusterStatus>;
export type MemberStatus = z.input<typeof MEMBER_STATUS>;

type OptionalFields<Shape extends Record<string, z.ZodType>> = {
  [Name in keyof Shape]: z.ZodOptional<z.ZodNullable<Shape[Name]>>;
};

/** Lets each field be null or absent. */
function optionalFields<Shape extends Record<string, z.ZodType>>(shape: Shape): OptionalFields<Shape> {
  const fields = Object.entries(shape).map(([name, field]) => [name, field.nullable().optional()]);
  return Object.fromEntries(fields);
}

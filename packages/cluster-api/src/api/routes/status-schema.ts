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
import { WRITE_OBSTACLES } from '../../node/leadership/write-quorum.ts';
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
  configs: z
    .array(z.array(COUNT))
    .describe('The ids of the voters. There are two lists during a membership change (joint consensus)'),
  nodes: byId(z.object({ addr: z.string() })),
});
const MEMBERSHIP_CONFIG = z.object({ log_id: LOG_ID.nullable(), membership: MEMBERSHIP });

const INVITED = z.object({
  invitation: z.string().describe('The id of the invitation with which the learner joined'),
  admits: z.boolean().describe("Whether new learners can still join with this learner's invitation"),
  absent_ms: COUNT.nullable().describe('How long the learner has been disconnected from this node'),
  remove_after_ms: COUNT.nullable().describe(
    'How long the learner may be disconnected before the leader removes it. Null: it is never removed',
  ),
} satisfies ShapeOf<InvitedLearner>);

const REFUSED = z.object({
  id: COUNT,
  name: z.string().describe('HOSTNAME@ADDRESS'),
  reason: z.string(),
} satisfies ShapeOf<RefusedLearner>);

export const EXPIRY = z.object({
  kind: z.enum(['certificate', 'authority', 'invitation', 'credential']),
  name: z.string(),
  left_ms: z.number().describe('The time until expiry. Negative if the item has already expired'),
} satisfies ShapeOf<Expiry>);

export const BACKUP_RECORD = z.object({
  cluster: z.string().max(100).describe('The id of the cluster from which the backup was taken'),
  location: z.string().min(1).max(4096).describe('The path of the file, or s3://BUCKET/KEY'),
  version: COUNT,
  checksum: z
    .string()
    .regex(/^[\da-f]{64}$/, 'expected 64 hex digits')
    .describe('The checksum that metadctl verify prints'),
  bytes: COUNT.describe('The size of the stored backup file'),
  encrypted: z.boolean(),
  every_seconds: z
    .int()
    .min(1)
    .max(366 * 86_400)
    .describe('The expected interval between backups'),
} satisfies ShapeOf<BackupRecord>);

const LAST_BACKUP = z.object({
  ...BACKUP_RECORD.shape,
  time: z.iso.datetime().describe("When the backup was recorded, by the cluster's clock"),
  age_ms: COUNT,
  overdue: z
    .boolean()
    .describe(
      'Whether the backup is older than twice every_seconds, or was taken before this cluster was restored',
    ),
} satisfies ShapeOf<LastBackup>);

export const PLACE_NAME = z
  .string()
  .refine(
    isPlaceName,
    `expected 1 to ${MAX_PLACE_NAME_LENGTH} printable characters, without leading or trailing spaces`,
  )
  .describe('The name of a backup place: a folder, or a prefix in a bucket');

export const BACKUP_PLACE = z.object({
  name: z.string(),
  ...LAST_BACKUP.shape,
  checked: z
    .boolean()
    .describe(
      'Whether the client that stored the backup confirmed that it exists by listing the folder or bucket prefix',
    ),
  watched: z
    .boolean()
    .describe(
      'Whether regular backups are expected in this place (a folder or bucket prefix). If not, the place is never reported as overdue',
    ),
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
  detail: z
    .string()
    .describe("The error message, or the id of the unexpected node that responded at the member's address")
    .optional(),
  damage: z
    .enum(['repairing', 'quarantined'])
    .describe('Present if the member reported that its data is damaged')
    .optional(),
  responds: z
    .literal(true)
    .describe('Present if the member still responds on its existing peer connection')
    .optional(),
} satisfies ShapeOf<Silence>);

/** The fields that the typed client knows. */
const TYPED = {
  id: COUNT,
  state: z
    .enum(['Leader', 'Follower', 'Learner', 'Candidate', 'Shutdown'])
    .describe(
      'The Raft role of the node. Shutdown means that the node is quarantined: it stays out of the cluster because its disk was rolled back or it cannot repair its data',
    ),
  current_term: COUNT,
  current_leader: COUNT.nullable(),
  last_log_index: COUNT,
  last_log_term: COUNT.describe('The term of the last entry in the log'),
  last_applied: LOG_ID.nullable(),
  membership_config: MEMBERSHIP_CONFIG,
  heartbeat: byId(NANOS)
    .nullable()
    .describe(
      'When each member last responded, in nanoseconds since 1970. Only the leader reports this field',
    ),
  replication: byId(LOG_ID.nullable())
    .nullable()
    .describe('The last log entry replicated to each member. Only the leader reports this field'),
  cluster: z.string().nullable().describe('The id of the cluster. Null: the node has none yet'),
  run: z.string().describe("A random id of the node's process"),
  waits_for: z
    .string()
    .nullable()
    .describe('Why the node has no cluster yet, or takes no part in it because it may be a copy'),
  removed: z.boolean().describe('Whether the node was removed from the cluster'),
  left_behind: z
    .boolean()
    .describe(
      "Whether most of the voters in this node's membership now belong to another cluster, for example after a restore",
    ),
  links: byId(z.boolean()).describe('For each of the other members, whether this node is connected to it'),
  fault_tolerance: COUNT.describe('How many more voters can fail without a loss of quorum'),
  release: z.string().describe('The version of the program'),
  feature_level: COUNT.describe('The feature level of the cluster'),
  max_feature_level: COUNT.describe('The highest feature level that the node allows'),
  version: COUNT.describe("The version of the node's data"),
  erased_version: COUNT.describe('The data version of the last permanent erase that the node has applied'),
  cleared_version: COUNT.describe(
    "The data version of the last permanent erase whose data has also been purged from the node's files",
  ),
  unconfirmed_restore: z
    .object({ version: COUNT, last_write: z.string().nullable(), salvaged: z.boolean().optional() })
    .optional()
    .describe(
      'The version of the restored backup, and the time of its last write. Present while the cluster serves no guest or gateway, because the restore is not confirmed. With `salvaged`, they describe a salvaged state that has lost rows',
    ),
  old_data: z
    .array(z.string())
    .optional()
    .describe(
      'Up to 10 folders in the data directory in which a replacement or a restore has left data. An erase does not change them. Omitted if there are none',
    ),
  rewrite: z
    .string()
    .nullable()
    .describe(
      "The progress of the current rewrite of the node's database files, or why the last rewrite failed",
    ),
  disk_free_bytes: COUNT,
  disk_short: z.boolean().describe('Whether the disk has too little free space for more writes'),
  writable_bytes: byId(z.number()).describe("How many bytes of writes fit on each member's disk"),
  state_bytes: COUNT.describe('The size of the replicated state'),
  max_state_bytes: COUNT.describe(
    'The size limit of the replicated state that applies while this node is the leader (0 = no limit)',
  ),
  serving: z
    .enum(['caughtUp', 'lastKnown', 'quarantined', 'damaged', 'removed', 'noCluster', 'catchingUp'])
    .describe(
      'Whether the node serves reads: caughtUp, or lastKnown if it has been unable to catch up since its start. Any other value is the reason why it refuses them',
    ),
  stale: z
    .boolean()
    .describe(
      'Whether the data of the node might be out of date, because it has not recently confirmed that it has all committed writes',
    ),
  sync_fault: z.string().nullable().describe("Why the node can't sync its Raft log to disk"),
  state_locked: z
    .boolean()
    .describe(
      'Whether the node applies nothing, because another process holds the write lock of its state database, or a write needs a damaged row',
    ),
  blocked_wal_bytes: COUNT.describe(
    "The size of the state database's write-ahead log while a long read transaction blocks its checkpoints; otherwise 0",
  ),
  delays_ms: z
    .object({ disk: COUNT, network: COUNT, process: COUNT })
    .describe("The node's recent fsync time, its round trip to a quorum, and the pauses of its process"),
  slow: z
    .object({ cause: z.enum(['disk', 'network', 'process']), delay_ms: COUNT, fastest_ms: COUNT })
    .nullable()
    .describe(
      'If the node is slow: the main cause, the delay that it adds, and the same measurement on the fastest other voter',
    ),
  round_trips_ms: byId(COUNT.nullable()).describe(
    "The node's round-trip time to each of the other voters that respond",
  ),
  timeouts_ms: z
    .object({ election_timeout: COUNT, propose_timeout: COUNT })
    .describe("The node's timeout settings, which must be long enough for the round trips between voters"),
  guest_settings: z
    .object({
      xff: z.boolean(),
      trusted_proxies: z.array(z.string()),
      neutron_secret: z.boolean(),
      serve_stale: z.boolean(),
    })
    .describe(
      'The settings by which the node identifies guests. `neutron_secret` tells only whether it is set, and `serve_stale` whether the file `serve-stale` exists',
    ),
  snapshots_to: z.array(COUNT).describe('On the leader: the members that are waiting for a snapshot'),
  // Without a name, the two kinds of values would become the same Java type in a generated client.
  write_obstacles: byId(z.enum(WRITE_OBSTACLES).meta({ id: 'WriteObstacle' })).describe(
    'On the leader: the voters that do not count toward a quorum for writes, each with the reason',
  ),
  passed_over: byId(z.enum(['cutsOff', 'unstable'])).describe(
    'On the leader: the voters that do not get the leadership despite a higher priority, because they would cut off a member, or have repeatedly failed as the leader',
  ),
  leader_priority: COUNT.describe('The preference for this node as the leader. Higher numbers are preferred'),
  clock_skew_ms: z.number().nullable().describe("How far the node's clock is ahead of the cluster's time"),
  stuck_threads: z.array(z.string()).describe("Threads of the node that don't respond"),
  overloaded: z
    .array(z.string())
    .describe(
      'The kinds of requests, read or write, that the node has refused because of overload in the last 30 s',
    ),
  load: z
    .object({
      cpu_percent: COUNT.describe("The CPU use of the node's process in the last 10 s. One core is 100"),
      reads_per_second: COUNT.describe('The metadata requests that the node has completed in the last 10 s'),
      waiters: COUNT.describe('The open long polls and streams'),
      max_waiters: COUNT.describe('The limit for open long polls and streams'),
    })
    .describe('How busy the node is'),
  dropped_log_lines: COUNT.describe('Log lines that the node has dropped since its start'),
  config_invalid: z
    .boolean()
    .describe("Whether metad --check would reject the node's current configuration files"),
  exposures: z
    .array(z.object({ fault: z.string(), remedy: z.string() }))
    .describe('Ports that can be used without a token or without TLS'),
  console_url: z.string().nullable().describe('Where this node serves the web console, if it does'),
  strays: z
    .array(z.object({ id: COUNT, host: z.string() }))
    .describe(
      'Nodes of other clusters that tried to connect in the last few seconds because they list this node as a member',
    ),
  invited: byId(INVITED).describe('The members that joined by an invitation'),
  refused_learners: z
    .array(REFUSED)
    .describe(
      'Invited learners (read-only nodes that join with an invitation) that were refused in the last few seconds',
    ),
  expiries: z
    .array(EXPIRY)
    .describe(
      'The certificates, CAs, invitations and credentials that expire soon or have expired, up to 20 of each kind',
    ),
  last_backup: LAST_BACKUP.nullable().describe(
    'The most recent backup that was stored in any folder or bucket. Null: none is recorded',
  ),
  backup_places: z
    .array(BACKUP_PLACE)
    .describe('The last backup in each place (folder or bucket prefix), by name'),
  comparison: COMPARISON.nullable().describe(
    "The last consistency check of the nodes' data since this node started",
  ),
  comparison_overdue: z.boolean().describe("Whether a consistency check of this node's data is overdue"),
  damage: z
    .string()
    .nullable()
    .describe('The damage that keeps the node from serving requests, and what its repair is waiting for'),
  repairing: z.array(COUNT).describe('The other members that have requested a repair of their damaged data'),
  last_repair: LAST_REPAIR.nullable().describe(
    'When and why the node last repaired itself by replacing its state database',
  ),
  unconfirmed_copy_of: COUNT.nullable().describe(
    'The id of the node from which this node installed a snapshot that is still unverified. Null once a consistency check has verified the data',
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
    snapshot: LOG_ID.nullable().describe(
      'The last log entry included in the newest snapshot that this node has taken',
    ),
    purged: LOG_ID.nullable().describe('The last entry that was removed from the log'),
    millis_since_quorum_ack: z.int().nullable(),
    last_quorum_acked: NANOS.describe(
      'When a quorum last acknowledged the leader, in nanoseconds since 1970. Only the leader reports this field',
    ),
    instance: z.string().describe("The id of the node's data directory"),
    instances: byId(z.string().nullable()).describe(
      "The id of each member's data directory, as recorded in the membership",
    ),
  })
  .meta({ id: 'NodeStatus' });
export type NodeStatus = z.input<typeof NODE_STATUS>;

/** The response in openraft's format, which repeats two of the fields at the top level. */
export const STATUS_ANSWER = z.object({
  Ok: NODE_STATUS satisfies SchemaOf<ClientResult<'status'>>,
  heartbeat: TYPED.heartbeat,
  replication: TYPED.replication,
});

/** A status in the list of all members. An invited learner reports only some of the fields. */
export const MEMBER_STATUS = z
  .object({
    ...NODE_STATUS.partial({
      last_log_term: true,
      heartbeat: true,
      left_behind: true,
      state_bytes: true,
      max_state_bytes: true,
      snapshots_to: true,
      write_obstacles: true,
      passed_over: true,
      leader_priority: true,
      guest_settings: true,
      // Release 0.11.0 does not report it.
      load: true,
      exposures: true,
      console_url: true,
      strays: true,
      invited: true,
      refused_learners: true,
      last_backup: true,
      backup_places: true,
      comparison: true,
      repairing: true,
      running_state: true,
      vote: true,
      snapshot: true,
      purged: true,
      millis_since_quorum_ack: true,
      last_quorum_acked: true,
      run: true,
      instance: true,
      instances: true,
    }).shape,
    last_applied: LOG_ID.partial({ leader_id: true }).nullable(),
    membership_config: MEMBERSHIP_CONFIG.partial({ log_id: true }),
    fault_tolerance: TYPED.fault_tolerance.nullable(),
    silent: byId(SILENCE)
      .describe(
        'The members that did not return a status, each with the cause. Only the first status in the list has this field',
      )
      .optional(),
  })
  .meta({ id: 'MemberStatus' }) satisfies SchemaOf<ClusterStatus>;
export type MemberStatus = z.input<typeof MEMBER_STATUS>;

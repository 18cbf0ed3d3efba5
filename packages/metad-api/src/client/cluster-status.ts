import { KNOWLEDGE, type Knowledge } from './attempts.ts';
import type { BackupPlace, LastBackup } from './backup-places.ts';
import type { Comparison, LastRepair } from './comparison.ts';
import { isNumber, isRecord, listOf, shapeOf } from './guards.ts';

/**
 * What a node knows about itself and its cluster. In the list of members, the status of an invited learner does not have
 * the optional fields, because that node is not trusted.
 */
export interface ClusterStatus {
  readonly id: number;
  /** `Leader`, `Follower`, `Learner`, `Candidate`, or `Shutdown` for a quarantined node, whose data can't be trusted. */
  readonly state: string;
  readonly current_term: number;
  readonly current_leader: number | null;
  readonly last_log_index: number;
  /** The term of the last entry in the log. */
  readonly last_log_term?: number;
  readonly last_applied: { readonly index: number } | null;
  /** The version of the node's data. */
  readonly version: number;
  /** The version of the program. */
  readonly release: string;
  readonly membership_config: {
    /** The log entry of the membership. Null if the node has no cluster yet. */
    readonly log_id?: { readonly index: number } | null;
    readonly membership: {
      /** The voters. There are two lists while they change. */
      readonly configs: readonly (readonly number[])[];
      readonly nodes: ById<{ readonly addr: string }>;
    };
  };
  /** Whether the node is connected to each other member. */
  readonly links: ById<boolean>;
  /** The last log entry on each member. Only the leader knows. */
  readonly replication: ById<{ readonly index: number } | null> | null;
  /** The feature level of the cluster, and the highest one that the node allows. */
  readonly feature_level: number;
  readonly max_feature_level: number;
  readonly disk_free_bytes: number;
  /** Whether the disk has no free space for more writes. */
  readonly disk_short: boolean;
  /** How many bytes of writes fit on each member's disk, as last reported. */
  readonly writable_bytes: ById<number>;
  /** How many more voters may fail. Null for an invited learner in the list of members. */
  readonly fault_tolerance: number | null;
  /** Whether the node was removed from the cluster. */
  readonly removed: boolean;
  /** The id of the cluster. Null: the node has none yet. */
  readonly cluster: string | null;
  /** Why the node has no cluster yet, or takes no part in it because it may be a copy. */
  /** A random id of the node's process. */
  readonly run?: string | undefined;
  readonly waits_for: string | null;
  /** The version of the last erase in the node's state, and of the last one that has left its files. */
  readonly erased_version: number;
  readonly cleared_version: number;
  /** The folders in the data directory with earlier data, which no erase reaches. Omitted if there are none. */
  readonly old_data?: readonly string[] | undefined;
  /** Set while the cluster serves no guest or gateway, because its restore is not confirmed. */
  readonly unconfirmed_restore?: UnconfirmedRestore | undefined;
  /** What a rewrite of the node's files is doing, or why the last one failed. */
  readonly rewrite: string | null;
  /** Threads of the node that don't respond, such as `http`. */
  readonly stuck_threads: readonly string[];
  /** What the node has refused because of overload in the last 30 s: `read` or `write`. */
  readonly overloaded: readonly string[];
  /** Nodes of release 0.11.0 do not report their load. */
  readonly load?: NodeLoad | undefined;
  /** Log lines that the node has dropped since its start. */
  readonly dropped_log_lines: number;
  /** Whether `metad --check` would refuse the node's files as they are now. */
  readonly config_invalid: boolean;
  /** Ports of the node that can be used without a token or without TLS. */
  readonly exposures?: readonly { readonly fault: string; readonly remedy: string }[];
  /** When each member last responded to the leader, in nanoseconds since 1970. */
  readonly heartbeat?: ById<number | null> | null;
  /** `caughtUp` or `lastKnown` if the node serves reads, and otherwise the reason why it does not. */
  readonly serving: string;
  /** Whether the node has not recently confirmed that it has all committed writes. */
  readonly stale: boolean;
  /** Why the node can't sync its log. Null: it can. */
  readonly sync_fault: string | null;
  /** Whether another process holds the write lock of the node's state database, so that the node applies nothing. */
  readonly state_locked: boolean;
  /** The size of the state's write-ahead log while a long read transaction blocks its checkpoints; otherwise 0. */
  readonly blocked_wal_bytes: number;
  /** The node's recent fsync time, its round trip to a quorum, and the pauses of its process. */
  readonly delays_ms: { readonly disk: number; readonly network: number; readonly process: number };
  /** The node's round trip to each other voter that responds. */
  readonly round_trips_ms: ById<number | null>;
  /** The settings that must allow for the round trips. */
  readonly timeouts_ms: { readonly election_timeout: number; readonly propose_timeout: number };
  /** The settings by which the node identifies guests. `neutron_secret` tells only whether it is set. */
  readonly guest_settings?:
    | {
        readonly xff: boolean;
        readonly trusted_proxies: readonly string[];
        readonly neutron_secret: boolean;
        readonly serve_stale: boolean;
      }
    | undefined;
  /** On the leader: the members that are waiting for a snapshot. */
  readonly snapshots_to?: readonly number[];
  /** On the leader: the voters that do not count toward a quorum for writes, each with the reason. */
  readonly write_obstacles?: Readonly<
    Record<string, 'unreachable' | 'brokenDisk' | 'fullDisk' | 'snapshot' | 'behind'>
  >;
  /** On the leader: the voters that do not get the leadership despite a higher priority, each with the reason. */
  readonly passed_over?: Readonly<Record<string, 'cutsOff' | 'unstable'>>;
  /** The preference for this node as the leader. */
  readonly leader_priority?: number;
  /** If the node is slow: its main delay, and the same delay on the fastest other voter. */
  readonly slow: {
    readonly cause: 'disk' | 'network' | 'process';
    readonly delay_ms: number;
    readonly fastest_ms: number;
  } | null;
  /** The size of the state, and its limit while this node leads (0 = no limit). */
  readonly state_bytes?: number;
  readonly max_state_bytes?: number;
  /** How far the node's clock is ahead of the cluster's time. Negative: it is behind. */
  readonly clock_skew_ms: number | null;
  /** Whether most of its voters belong to another cluster now, as after a restore. Then `removed` is true as well. */
  readonly left_behind?: boolean;
  /** Nodes of other clusters that have taken this node for a member of theirs in the last seconds. */
  readonly strays?: readonly { readonly id: number; readonly host: string }[];
  /** The invited learners: untrusted read replicas that joined by an invitation. */
  readonly invited?: ById<InvitedLearner>;
  /** Where the node serves the web console. */
  readonly console_url?: string | null;
  /** The invited learners that this node has refused in the last seconds, up to 32. */
  readonly refused_learners?: readonly RefusedLearner[];
  /** The things that expire soon or have expired, up to 20 of each kind. */
  readonly expiries: readonly Expiry[];
  /** The last backup that was stored in a folder or a bucket. Null: none is recorded. */
  readonly last_backup?: LastBackup | null;
  /** The last backup in each place, by name. */
  readonly backup_places?: readonly BackupPlace[];
  /** The last consistency check of the nodes' rows since this node's start. */
  readonly comparison?: Comparison | null;
  /** Whether no consistency check has decided about this node's rows in the planned time. */
  readonly comparison_overdue: boolean;
  /** Why the node has set its state aside and serves nothing, and what its repair waits for. */
  readonly damage: string | null;
  /** The other members that request a repair. */
  readonly repairing?: readonly number[];
  readonly last_repair: LastRepair | null;
  /** The node whose snapshot this node has installed, as long as no consistency check has confirmed those rows. */
  readonly unconfirmed_copy_of: number | null;
  /** The unreachable members, each with the reason why it gave no status. Only the node that serves `members` has it. */
  readonly silent?: ById<Silence>;
}

/** How busy a node is. The rates are means of the last 10 s. */
export type NodeLoad = {
  /** The CPU use of the node's process. One core is 100. */
  readonly cpu_percent: number;
  /** Completed requests of the metadata API. */
  readonly reads_per_second: number;
  /** The open long polls and streams, and their limit. */
  readonly waiters: number;
  readonly max_waiters: number;
};

/** Something that must be replaced, because its expiry stops service. */
export type Expiry = {
  readonly kind: 'certificate' | 'authority' | 'invitation' | 'credential';
  /** The setting of a certificate, the subject of an authority, the id of an invitation, or the name of a credential. */
  readonly name: string;
  /** Negative: it has expired. */
  readonly left_ms: number;
};

/** A learner that joined by an invitation, as one node sees it. */
export type InvitedLearner = {
  /** The id of its invitation. */
  readonly invitation: string;
  /** Whether that invitation would admit a new learner now. */
  readonly admits: boolean;
  /** How long this node has had no link with the learner. Null if there is a link, or if this node is no voter. */
  readonly absent_ms: number | null;
  /** The leader removes it after an absence of this length. Null: never. */
  readonly remove_after_ms: number | null;
};

/** An invited learner that runs, and that the cluster refuses. */
export type RefusedLearner = {
  readonly id: number;
  /** `HOSTNAME@ADDRESS` */
  readonly name: string;
  /** Why it is refused, in the same words as in its own `/ready` and its log. */
  readonly reason: string;
};

/** Why a member gave no status. */
export interface Silence {
  /**
   * - `down`: nothing listens at its address. `timeout`: no response arrived in time. `failed`: see `detail`.
   * - `otherCluster`, `otherNode`, `otherDisk`: a node responds there, but it is not the member.
   * - `noToken`: the cluster has credentials but no cluster token. `noTls`: the token can't be sent safely.
   * - `noLink`: it is an invited learner, and has no link with the node that sends the query. It has links with voters
   *   only.
   */
  readonly cause:
    | 'down'
    | 'timeout'
    | 'failed'
    | 'otherCluster'
    | 'otherNode'
    | 'otherDisk'
    | 'noToken'
    | 'noTls'
    | 'noLink';
  /** The error, or the id of the other node. With `down` or `timeout`, it is the error of a DNS lookup. */
  readonly detail?: string;
  /** With `failed`: the member has said that its state is damaged, so it can't tell who may read its status. */
  readonly damage?: 'repairing' | 'quarantined';
  /** With `down` or `timeout`: the member still responds on its existing peer connection. */
  readonly responds?: true;
}

type ById<T> = Readonly<Record<string, T>>;

/**
 * Rates how much the responding node knows about its cluster. The document has that node's status, some fields of it, or a
 * list that begins with it.
 */
export function knowledgeOf(document: unknown): Knowledge {
  const [own] = [Object(document).Ok].flat();
  const { cluster, state, removed, current_leader, stale }: Partial<ClusterStatus> = Object(own);
  if (cluster === null || state === 'Shutdown' || removed) return KNOWLEDGE.none;
  return current_leader === null || stale ? KNOWLEDGE.outdated : KNOWLEDGE.full;
}

export const isStatus = shapeOf<ClusterStatus>({ id: isNumber, membership_config: isRecord });

export function isStatusList(document: unknown): document is [ClusterStatus, ...ClusterStatus[]] {
  return listOf(isStatus)(document) && document.length > 0;
}

/** The backup from which a cluster was restored. */
export interface UnconfirmedRestore {
  readonly version: number;
  /** The time of the last write in the backup, in ISO 8601. Null if the backup does not have it. */
  readonly last_write: string | null;
  /** Set if the state is not a backup, but was salvaged with a loss of rows. */
  readonly salvaged?: boolean | undefined;
}

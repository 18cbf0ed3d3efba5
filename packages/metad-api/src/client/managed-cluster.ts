import type { Readable } from 'node:stream';
import { KNOWLEDGE, type Knowledge } from './attempts.ts';
import type { PlaceOfBackup, PlaceState } from './backup-places.ts';
import type { CallOptions } from './call.ts';
import { isRecord } from './documents.ts';
import type { DownloadPlan } from './download.ts';
import { targetOf } from './exchange.ts';
import { expectDocument, type ManageCalls } from './manage-call.ts';
import { MetadError } from './metad-error.ts';

/** What a node knows about itself and its cluster. Members of release 0.1.0 have null for what they don't report. */
export interface ClusterStatus {
  readonly id: number;
  /** `Leader`, `Follower`, `Learner`, `Candidate`, or `Shutdown` for a quarantined node, whose data can't be trusted. */
  readonly state: string;
  readonly current_term: number;
  readonly current_leader: number | null;
  readonly last_log_index: number;
  readonly last_applied: { readonly index: number } | null;
  /** The version of the node's data. */
  readonly version: number | null;
  /** The version of the program. */
  readonly release: string;
  readonly membership_config: {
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
  readonly disk_free_bytes: number | null;
  /** Whether the disk has no free space for more writes. */
  readonly disk_short: boolean;
  /** How many bytes of writes fit on each member's disk, as last reported. */
  readonly writable_bytes: ById<number>;
  /** How many more voters may fail. */
  readonly fault_tolerance: number | null;
  /** Whether the node was removed from the cluster. */
  readonly removed: boolean;
  /** The id of the cluster. Null: the node has none yet. */
  readonly cluster: string | null;
  /** Why the node has no cluster yet. */
  readonly waits_for: string | null;
  /** The version of the last erase in the node's state, and of the last one that has left its files. Since release 0.3.0. */
  readonly erased_version?: number | null;
  readonly cleared_version?: number | null;
  /** What a rewrite of the node's files is doing, or why the last one failed. Since release 0.3.0. */
  readonly rewrite?: string | null;
  /** Threads of the node that don't respond, such as `http`. Since release 0.3.0. */
  readonly stuck_threads?: readonly string[] | null;
  /** Log lines that the node has dropped since its start. Since release 0.3.0. */
  readonly dropped_log_lines?: number | null;
  /** Ports of the node that can be used without a token or without TLS. Since release 0.3.0. */
  readonly exposures?: readonly { readonly fault: string; readonly remedy: string }[] | null;
  /** When each member last answered the leader, in nanoseconds since 1970. Earlier releases pass it on as `{ text }`. */
  readonly heartbeat?: ById<number | { readonly text: string } | null> | null;
  /** Whether the node lacks a recent proof that it has all committed writes. This and the following: since release 0.4.0. */
  readonly stale?: boolean | null;
  /** Why the node can't sync its log. Null: it can. */
  readonly sync_fault?: string | null;
  /** The size of the state, and its limit while this node leads (0 = no limit). */
  readonly state_bytes?: number | null;
  readonly max_state_bytes?: number | null;
  /** How far the node's clock is ahead of the cluster's time. Negative: it is behind. */
  readonly clock_skew_ms?: number | null;
  /** Whether most of its voters belong to another cluster now, as after a restore. Then `removed` is true as well. */
  readonly left_behind?: boolean | null;
  /** Nodes of other clusters that have taken this node for a member of theirs in the last seconds. */
  readonly strays?: readonly { readonly id: number; readonly host: string }[] | null;
  /** The invited learners: untrusted read replicas that joined by an invitation. */
  readonly invited?: ById<InvitedLearner> | null;
  /** Where the node serves the web console. Nodes up to release 0.4.0 don't report it. */
  readonly console_url?: string | null;
  /** The invited learners that this node has refused in the last seconds, up to 32. Nodes up to release 0.4.0 don't report it. */
  readonly refused_learners?: readonly RefusedLearner[] | null;
  /** The things that expire soon or have expired, up to 20 of each kind. Nodes up to release 0.4.0 don't report it. */
  readonly expiries?: readonly Expiry[] | null;
  /** The last backup that was stored in a folder or a bucket. Null: none is recorded. Nodes up to release 0.4.0 don't report it. */
  readonly last_backup?: LastBackup | null;
  /** The last backup in each place, by name. Null: the feature level is below 6. Nodes up to release 0.5.0 don't report it. */
  readonly backup_places?: readonly BackupPlace[] | null;
  /** The unreachable members, each with the reason why it gave no status. Only the node that answers `members` has it. */
  readonly silent?: ById<Silence> | null;
}

/** A backup that was verified and stored. The cluster takes the sender's word for it. */
export type BackupRecord = {
  /** The id of the cluster that it is from. */
  readonly cluster: string;
  /** The path of the file, or `s3://BUCKET/KEY`. */
  readonly location: string;
  readonly version: number;
  /** The checksum that `metadctl verify` prints. */
  readonly checksum: string;
  /** The size as stored. */
  readonly bytes: number;
  readonly encrypted: boolean;
  /** How often a backup is planned. */
  readonly every_seconds: number;
};

export type LastBackup = BackupRecord & {
  /** When it was recorded, by the cluster's time: ISO 8601. */
  readonly time: string;
  readonly age_ms: number;
  /** Whether it is older than twice `every_seconds`, or of the cluster from which this one was restored. */
  readonly overdue: boolean;
};

/** A folder or a prefix in a bucket, with its last recorded backup. */
export type BackupPlace = LastBackup & PlaceState;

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
  /** How long this node has had no link with it. Null: it has one, or it is no voter. */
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
   * - `down`: nothing listens at its address. `timeout`: no answer arrived in time. `failed`: see `detail`.
   * - `otherCluster`, `otherNode`, `otherDisk`: a node answers there, but it is not the member.
   * - `noToken`: the cluster has credentials but no cluster token. `noTls`: the token can't be sent safely.
   * - `noLink`: it is an invited learner, and has no link with the node that asks. It has links with voters only.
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
  /** The error, or the id of the other node. */
  readonly detail?: string;
}

type ById<T> = Readonly<Record<string, T>>;

/** Longer than the nodes take for any change of the members. */
const CHANGE_TIMEOUT_MS = 45_000;

const INVITATIONS = '/v1/cluster/invitations';

const LAST_BACKUP = '/v1/cluster/last-backup';

const SNAPSHOT_TIMEOUT_MS = 30 * 60_000;
const SNAPSHOT_LIMITS = { timeoutMs: SNAPSHOT_TIMEOUT_MS, attemptTimeoutMs: SNAPSHOT_TIMEOUT_MS };

type BackupOptions = CallOptions & { readonly local?: boolean };

export interface FileSizes {
  readonly bytes_before: number;
  readonly bytes: number;
}

export interface Snapshot {
  readonly log_id: { readonly index: number };
  readonly version: number;
  readonly bytes: number;
}

/** What an invitation allows. Times are written like `30s`, `12h` or `90d`. Null means no limit. */
export interface InvitationTerms {
  /** How many learners may join. Default: 1. */
  readonly uses?: number | null;
  /** A time from now, or a date. Default: `1h`. */
  readonly expires?: string | null;
  /** How long a learner may be absent before it is removed. Default: `1d`. */
  readonly removeAfter?: string | null;
  /** Whether its learners pass on the reports of guests. Default: false. */
  readonly reports?: boolean;
  /** Whether its learners pass on requests for identity tokens. Default: false. */
  readonly tokens?: boolean;
}

export interface Invitation {
  readonly id: string;
  /** Only a `valid` one admits new learners. */
  readonly state: 'valid' | 'used' | 'expired' | 'revoked';
  readonly author: string;
  readonly created: string;
  readonly expires: string | null;
  readonly uses: number | null;
  /** How many learners have joined by it. */
  readonly used: number;
  readonly removeAfterSeconds: number | null;
  readonly reports: boolean;
  readonly tokens: boolean;
  /** Those of its learners that are members now. */
  readonly learners: readonly number[];
}

export interface NewInvitation extends Invitation {
  /** The secret for `--invitation_file`. It is never shown again. */
  readonly invitation: string;
  /** Where its learners look for the voters. */
  readonly addresses: readonly string[];
}

/** The members and the leader of the cluster: `manage.cluster`. */
export class ManagedCluster {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /** Reads what one node knows. Of several endpoints, the one that knows most answers. */
  async status(options: CallOptions = {}): Promise<ClusterStatus> {
    const document = await this.#calls.ask(
      { method: 'GET', target: '/v1/cluster/status', knowledgeOf },
      options,
    );
    return expectDocument(document, isStatusAnswer, 'the status of a node').Ok;
  }

  /** Reads the status of one node, and of all members that answer it. */
  async members(
    options: CallOptions & { readonly attemptTimeoutMs?: number } = {},
  ): Promise<{ readonly asked: ClusterStatus; readonly others: readonly ClusterStatus[] }> {
    const document = await this.#calls.ask(
      { method: 'GET', target: '/v1/cluster/members', knowledgeOf },
      options,
    );
    const [asked, ...others] = expectDocument(document, isStatusList, 'a list of members').Ok;
    return { asked, others };
  }

  /** Reads the metrics of one node, in the text format of Prometheus. */
  metrics(options: CallOptions = {}): Promise<string> {
    return this.#calls.text('/metrics', options);
  }

  /** Makes this voter the leader. Null: the one with the most complete log; that is not repeated after a lost answer. */
  transferLeader(to: number | null, options: CallOptions = {}): Promise<void> {
    return this.#change('transfer-leader', to, { ...options, isUnrepeatable: to === null });
  }

  /** Adds a node that receives the log but does not vote, or records the new address of a member. */
  addLearner(id: number, address: string, options: CallOptions = {}): Promise<void> {
    return this.#change('add-learner', [id, address], options);
  }

  async removeLearner(id: number, options: CallOptions = {}): Promise<void> {
    try {
      await this.#change('remove-learner', id, options);
    } catch (error) {
      // An earlier attempt has removed it, and its answer was lost.
      if (!(error instanceof MetadError && error.kind === 'notFound' && error.mayHaveApplied)) throw error;
    }
  }

  /**
   * Makes an invitation, with which learners join by themselves. It is not repeated after a lost answer. Needs `admin` and
   * feature level 4.
   */
  async invite(terms: InvitationTerms = {}, options: CallOptions = {}): Promise<NewInvitation> {
    const document = await this.#calls.ask(
      { method: 'POST', target: INVITATIONS, body: terms, hasAuthor: true, isUnrepeatable: true },
      options,
    );
    return expectDocument(document, isNewInvitation, 'an invitation').Ok;
  }

  /** Lists the invitations, the oldest first, without their secrets. */
  async invitations(options: CallOptions = {}): Promise<readonly Invitation[]> {
    const document = await this.#calls.ask({ method: 'GET', target: INVITATIONS }, options);
    return expectDocument(document, isInvitationList, 'a list of invitations').Ok;
  }

  /** Ends an invitation. The learners that have joined by it stay members. */
  async revokeInvitation(id: string, options: CallOptions = {}): Promise<Invitation> {
    const target = `${INVITATIONS}/${encodeURIComponent(id)}`;
    const document = await this.#calls.ask({ method: 'DELETE', target, hasAuthor: true }, options);
    return expectDocument(document, isInvitation, 'an invitation').Ok;
  }

  /** Sets the members that vote. They must be members already. Members that no longer vote leave the cluster. */
  setVoters(ids: readonly number[], options: CallOptions = {}): Promise<void> {
    return this.#change('change-membership', ids, options);
  }

  /** Tells the node new addresses of members. This works without a leader; the next one records them. */
  moveMembers(addresses: ReadonlyMap<number, string>, options: CallOptions = {}): Promise<void> {
    return this.#change('moved', [...addresses], options);
  }

  /**
   * Bootstraps ("founds") a new cluster from nodes with empty data directories. `without` leaves out some members:
   * `3,4`.
   */
  found({
    without,
    ...options
  }: CallOptions & { readonly without?: string | undefined } = {}): Promise<void> {
    return this.#change(targetOf('found', '', { without }), undefined, options);
  }

  /**
   * Downloads a backup. `local` saves the state of the node that answers, which needs no majority. Without it, the backup
   * has every write that was acknowledged before. The caller must read or destroy the stream. The stream fails if its
   * node does; `withBackup` then goes on with another node.
   */
  backup(options: BackupOptions = {}): Promise<Readable> {
    return this.#backup(options, { read: (body) => Promise.resolve(body), returnsBody: true });
  }

  /**
   * Like `backup`, but passes the stream to `read`, and returns its result. If the node stops sending and `read` rejects
   * for that reason, it is called again with a new backup from another node. So it must start over each time.
   */
  withBackup<T>(read: (body: Readable) => Promise<T>, options: BackupOptions = {}): Promise<T> {
    return this.#backup(options, { read, returnsBody: false });
  }

  #backup<T>(
    { local = false, ...options }: BackupOptions,
    reading: Pick<DownloadPlan<T>, 'read' | 'returnsBody'>,
  ): Promise<T> {
    const target = `/v1/cluster/backup?consistency=${local ? 'local' : 'linearizable'}`;
    return this.#calls.download(target, options, { ...reading, choosesNode: !local });
  }

  /** Reads the id of the cluster, its time and its last recorded backup, as one node knows them. Needs `backup` or `metrics`. */
  async lastBackup(options: CallOptions = {}): Promise<BackupStatus> {
    const document = await this.#calls.ask({ method: 'GET', target: LAST_BACKUP, knowledgeOf }, options);
    return expectDocument(document, isBackupStatus, 'the last backup').Ok;
  }

  /**
   * Tells the cluster that a backup is safely stored. It makes no version. Needs `backup` and feature level 5, or 6 with
   * a `place`.
   */
  async recordBackup(
    record: BackupRecord & { readonly place?: PlaceOfBackup | undefined },
    options: CallOptions = {},
  ): Promise<void> {
    await this.#calls.ask({ method: 'POST', target: LAST_BACKUP, body: record }, options);
  }

  /** Removes the record of a place, so that no more backups are expected there. Needs `admin` and feature level 6. */
  async retireBackupPlace(name: string, options: CallOptions = {}): Promise<void> {
    const target = targetOf('/v1/cluster/backup-places', '', { name });
    try {
      await this.#calls.ask({ method: 'DELETE', target }, options);
    } catch (error) {
      // An earlier attempt has retired it, and its answer was lost.
      if (!(error instanceof MetadError && error.kind === 'notFound' && error.mayHaveApplied)) throw error;
    }
  }

  /** Takes a snapshot of the state on the node that answers, so that its log gets shorter. */
  async takeSnapshot(options: CallOptions = {}): Promise<Snapshot> {
    const request = { method: 'POST', target: '/v1/cluster/snapshot' } as const;
    const document = await this.#calls.ask(request, { ...SNAPSHOT_LIMITS, ...options });
    return expectDocument(document, isSnapshot, 'a description of a snapshot').Ok;
  }

  /** Rewrites the files of the node that answers, to give their free pages back. Returns their size in bytes. */
  async shrink(options: CallOptions = {}): Promise<FileSizes> {
    const document = await this.#calls.ask(
      { method: 'POST', target: '/v1/cluster/shrink' },
      { ...SNAPSHOT_LIMITS, ...options },
    );
    return expectDocument(document, isFileSizes, 'the sizes of files').Ok;
  }

  async #change(
    name: string,
    body: unknown,
    { isUnrepeatable, ...options }: CallOptions & { readonly isUnrepeatable?: boolean },
  ): Promise<void> {
    const request = { method: 'POST', target: `/v1/cluster/${name}`, body, isUnrepeatable } as const;
    await this.#calls.ask(request, {
      timeoutMs: CHANGE_TIMEOUT_MS,
      ...options,
      attemptTimeoutMs: CHANGE_TIMEOUT_MS,
    });
  }
}

/** Rates a status, a list that begins with one, or a part of one. */
function knowledgeOf(document: unknown): Knowledge {
  const [own] = [Object(document).Ok].flat();
  const { cluster, state, removed, current_leader, stale }: Partial<ClusterStatus> = Object(own);
  if (cluster === null || state === 'Shutdown' || removed) return KNOWLEDGE.none;
  return current_leader === null || stale ? KNOWLEDGE.outdated : KNOWLEDGE.full;
}

function isInvitation(document: unknown): document is { readonly Ok: Invitation } {
  return isRecord(document) && isRecord(document.Ok) && typeof document.Ok.id === 'string';
}

function isNewInvitation(document: unknown): document is { readonly Ok: NewInvitation } {
  return isInvitation(document) && 'invitation' in document.Ok;
}

function isInvitationList(document: unknown): document is { readonly Ok: readonly Invitation[] } {
  return isRecord(document) && Array.isArray(document.Ok);
}

type BackupStatus = Required<Pick<ClusterStatus, 'cluster' | 'last_backup'>> &
  Pick<ClusterStatus, 'backup_places'> & {
    /** The cluster's time: ISO 8601. Null: the node does not know it yet. */
    readonly now: string | null;
  };

function isBackupStatus(document: unknown): document is { readonly Ok: BackupStatus } {
  return isRecord(document) && isRecord(document.Ok) && 'last_backup' in document.Ok;
}

function isSnapshot(document: unknown): document is { readonly Ok: Snapshot } {
  return isRecord(document) && isRecord(document.Ok) && typeof document.Ok.version === 'number';
}

function isFileSizes(document: unknown): document is { readonly Ok: FileSizes } {
  return isRecord(document) && isRecord(document.Ok) && typeof document.Ok.bytes === 'number';
}

function isStatusAnswer(document: unknown): document is { readonly Ok: ClusterStatus } {
  return isRecord(document) && isStatus(document.Ok);
}

function isStatusList(document: unknown): document is { readonly Ok: [ClusterStatus, ...ClusterStatus[]] } {
  if (!isRecord(document) || !Array.isArray(document.Ok)) return false;
  return document.Ok.length > 0 && document.Ok.every(isStatus);
}

function isStatus(document: unknown): document is ClusterStatus {
  return isRecord(document) && typeof document.id === 'number' && isRecord(document.membership_config);
}

import type { Readable } from 'node:stream';
import type { BackupRecord, PlaceOfBackup } from './backup-places.ts';
import type { CallOptions } from './call.ts';
import { check, checkOptions, FLAG, TEXT } from './checks.ts';
import { type ClusterStatus, knowledgeOf } from './cluster-status.ts';
import type { DownloadPlan } from './download.ts';
import { targetOf } from './exchange.ts';
import { isDefined, shapeOf } from './guards.ts';
import { expectOk, type ManageCalls } from './manage-call.ts';
import { MetadError } from './metad-error.ts';

const LAST_BACKUP = '/v1/cluster/last-backup';

interface BackupOptions extends CallOptions {
  /**
   * If true, backs up the responding node's own copy of the state. This works without a quorum, but the backup may be
   * missing recent writes.
   */
  readonly local?: boolean;
}

/** The backups of the cluster, and its records of them. These methods are a part of `manage.cluster`. */
export class ManagedBackups {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /**
   * Returns a stream with a backup that contains every write acknowledged before the call. With `local: true`, the call
   * needs no quorum, but the backup may be missing recent writes. You must read or destroy the stream. If the node
   * fails during the download, the stream fails too; use `withBackup` to retry on another node.
   */
  backup(options: BackupOptions = {}): Promise<Readable> {
    return this.#backup(options, { read: (body) => Promise.resolve(body), returnsBody: true });
  }

  /**
   * Downloads a backup, passes the stream to your function `read`, and returns that function's result. If `read`
   * rejects because the download was interrupted, the client calls `read` again with a new backup from another node.
   * `read` must therefore start from the beginning each time.
   */
  withBackup<T>(read: (body: Readable) => Promise<T>, options: BackupOptions = {}): Promise<T> {
    return this.#backup(options, { read, returnsBody: false });
  }

  async #backup<T>(given: BackupOptions, reading: Pick<DownloadPlan<T>, 'read' | 'returnsBody'>): Promise<T> {
    const { local = false, ...options } = checkOptions(given, { local: FLAG });
    const target = `/v1/cluster/backup?consistency=${local ? 'local' : 'linearizable'}`;
    return this.#calls.download(target, options, { ...reading, choosesNode: !local });
  }

  /**
   * Returns the cluster's record of its last backup, together with the cluster's id and current time. The result comes
   * from the local state of one node. Needs the scope `backup` or `metrics`.
   */
  async lastBackup(options: CallOptions = {}): Promise<BackupStatus> {
    const document = await this.#calls.ask({ method: 'GET', target: LAST_BACKUP, knowledgeOf }, options);
    return expectOk(document, isBackupStatus, 'the last backup');
  }

  /**
   * Records in the cluster that a backup has been stored successfully. `place` identifies the destination, which is a
   * folder or a bucket prefix. The call does not increase the data version. Needs the scope `backup`.
   */
  async recordBackup(
    record: BackupRecord & { readonly place?: PlaceOfBackup | undefined },
    options: CallOptions = {},
  ): Promise<void> {
    await this.#calls.ask({ method: 'POST', target: LAST_BACKUP, body: record, hasKey: true }, options);
  }

  /**
   * Removes the record of a backup destination (a folder or a bucket prefix), so that no more backups are expected there.
   * Needs the scope `admin`.
   */
  async retireBackupPlace(name: string, options: CallOptions = {}): Promise<void> {
    const target = targetOf('/v1/cluster/backup-places', '', { name: check('the name', name, TEXT) });
    try {
      await this.#calls.ask({ method: 'DELETE', target, hasKey: true }, options);
    } catch (error) {
      // An earlier attempt has retired it, and its response was lost.
      if (!(error instanceof MetadError && error.kind === 'notFound' && error.mayHaveApplied)) throw error;
    }
  }
}

type BackupStatus = Required<Pick<ClusterStatus, 'cluster' | 'last_backup' | 'backup_places'>> & {
  /** The cluster's time: ISO 8601. Null: the node does not know it yet. */
  readonly now: string | null;
  /** Set while members have different data, and nobody has decided which are right. */
  readonly disputed?: true;
};

const isBackupStatus = shapeOf<BackupStatus>({ last_backup: isDefined });

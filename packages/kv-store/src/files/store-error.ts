import Database from 'better-sqlite3';

export type StoreErrorCode =
  /** Another process uses the data directory. */
  | 'locked'
  /** Another process, such as the `sqlite3` shell, holds the write lock of the state. The open can be tried again. */
  | 'busy'
  /** A file is corrupt, truncated, or does not belong with the other files in its directory. */
  | 'damaged'
  /** A file was written by a newer release. */
  | 'newerFormat'
  /** The disk is full. The transaction was rolled back, and can be tried again. */
  | 'full'
  /** The disk is not writable, or has failed. */
  | 'io';

/**
 * A failure of the disk, or a problem with the files on it. The node must stop, unless the code is `full`: the effect
 * of a failed write is unknown until the files are opened again.
 */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;
  /**
   * The open database whose bytes have caused the error, if any.
   * @internal
   */
  readonly damagedFile: string | undefined;

  constructor(
    code: StoreErrorCode,
    message: string,
    options?: ErrorOptions & { readonly damagedFile?: string | undefined },
  ) {
    super(message, options);
    this.code = code;
    this.damagedFile = options?.damagedFile;
  }
}

export function damagedError(file: string, what: string, advice = REBUILD_ADVICE): StoreError {
  return new StoreError('damaged', `${file} is damaged: ${what}; ${advice}`, { damagedFile: file });
}

/** Runs `action`. Turns an error of SQLite or the operating system into a StoreError that names the file. */
export function namingFile<T>(file: string, action: () => T, advice = REBUILD_ADVICE): T {
  try {
    return action();
  } catch (error) {
    throw withFile(file, error, advice);
  }
}

export async function namingFileAsync<T>(file: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw withFile(file, error, REBUILD_ADVICE);
  }
}

/** The errors of SQLite that the bytes in a file can cause. */
const CONTENT_CODES = /^SQLITE_(CORRUPT|NOTADB|ERROR|CONSTRAINT|MISMATCH|TOOBIG)/;

function withFile(file: string, error: unknown, advice: string): unknown {
  if (error instanceof Database.SqliteError) {
    const damagedFile = CONTENT_CODES.test(error.code) ? file : undefined;
    return new StoreError(codeOf(error.code), describe(file, error, advice), { cause: error, damagedFile });
  }
  if (isSystemError(error)) {
    const message = withAdvice(`${file}: ${error.message}`, diskAdvice(error.code));
    return new StoreError(isOutOfSpace(error.code) ? 'full' : 'io', message, { cause: error });
  }
  return error;
}

/** Runs a transaction that can be postponed: returns `otherwise` if the disk is full. */
export function unlessFull<T>(action: () => T, otherwise: T): T {
  try {
    return action();
  } catch (error) {
    if (isFull(error)) return otherwise;
    throw error;
  }
}

/** Runs a transaction that can be postponed: does nothing if another connection holds the write lock. */
export function unlessLocked(file: string, action: () => void): void {
  try {
    namingFile(file, action);
  } catch (error) {
    if (!isLocked(error)) throw error;
  }
}

export function isFull(error: unknown): error is StoreError & { readonly code: 'full' } {
  return error instanceof StoreError && error.code === 'full';
}

/** Whether a read has found a damaged row or page. */
export function isReadDamage(error: unknown): error is StoreError & { readonly damagedFile: string } {
  return error instanceof StoreError && error.code === 'damaged' && error.damagedFile !== undefined;
}

export function isLocked(error: unknown): error is StoreError {
  return error instanceof StoreError && error.code === 'locked';
}

/**
 * Whether an error from opening a database comes from the bytes in the file, and not from the disk, a lock or a missing
 * permission. Damaged bytes can cause nearly any error: a flipped bit in the schema gives "no such column".
 */
export function isCausedByContent(error: unknown): boolean {
  if (!(error instanceof StoreError)) return !isSystemError(error);
  return error.code === 'damaged' || error.code === 'newerFormat' || error.damagedFile !== undefined;
}

export function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && 'syscall' in error;
}

/** Runs `decode` on rows of `file`. Any error means that the file is damaged. */
export function decoding<T>(file: string, decode: () => T, advice = REBUILD_ADVICE): T {
  try {
    return decode();
  } catch (error) {
    throw new StoreError('damaged', `${file} is damaged: it has invalid values; ${advice}`, {
      cause: error,
      damagedFile: file,
    });
  }
}

function codeOf(sqliteCode: string): StoreErrorCode {
  if (sqliteCode.startsWith('SQLITE_BUSY') || sqliteCode.startsWith('SQLITE_LOCKED')) return 'locked';
  if (sqliteCode.startsWith('SQLITE_CORRUPT') || sqliteCode === 'SQLITE_NOTADB') return 'damaged';
  return isOutOfSpace(sqliteCode) ? 'full' : 'io';
}

/** Takes an error code of SQLite or of the system. SHMSIZE: SQLite could not extend the index of a write-ahead log. */
function isOutOfSpace(code = ''): boolean {
  return ['SQLITE_FULL', 'SQLITE_IOERR_SHMSIZE', 'ENOSPC', 'EDQUOT'].includes(code);
}

function describe(file: string, error: InstanceType<typeof Database.SqliteError>, advice: string): string {
  const what = `${file}: ${error.message} (${error.code})`;
  switch (codeOf(error.code)) {
    case 'locked':
      return `${what}: another process is using this data directory`;
    case 'damaged':
      return error.code === 'SQLITE_NOTADB'
        ? `${what}: either this is not a metad backup or database, or the file is damaged; ${advice}`
        : `${what}: the file is damaged; ${advice}`;
    default:
      return withAdvice(what, diskAdvice(error.code));
  }
}

/** The advice for an error code of SQLite or of the system; null if there is none. */
function diskAdvice(code = ''): string | null {
  if (isOutOfSpace(code)) return FREE_SPACE;
  if (code.startsWith('SQLITE_CANTOPEN') || code.startsWith('SQLITE_READONLY')) return CHECK_ACCESS;
  return code === 'EIO' || code.startsWith('SQLITE_IOERR') ? CHECK_DISK : null;
}

function withAdvice(what: string, advice: string | null): string {
  return advice === null ? what : `${what}; ${advice}`;
}

const FREE_SPACE = 'free up space on this disk';
const CHECK_ACCESS = 'check that the user running this process can write to the directory of this file';
const CHECK_DISK = 'check this disk: the system log has the details';

const WAL_FAULTS = {
  stale: 'is older than the other files, so it is left over from an earlier copy of this directory',
  lost: 'is missing or empty, although log.db was copied from a running or crashed node, so the newest writes are missing',
} as const;

/** Removing a stale file is not safe, because the right write-ahead log may be missing too. */
export function walCopyError(wal: string, fault: keyof typeof WAL_FAULTS): StoreError {
  return new StoreError(
    'damaged',
    `${wal} ${WAL_FAULTS[fault]}; stop the original node, and copy its whole directory again. ` +
      'If the original is gone and the other voters have a quorum, replace this node. ' +
      'Otherwise, save the remaining data with metadctl backup FILE --from-data-dir DIR',
  );
}

/** The advice for a data directory that can't be trusted anymore. */
export const REBUILD_ADVICE = rebuildAdvice('A corrupt state');
export const DAMAGED_LOG_ADVICE = rebuildAdvice('A damaged log');

function rebuildAdvice(section: string): string {
  return (
    'remove this node from the cluster, and once that is done add it again with a new data directory; ' +
    `if no other node has the data, follow "${section}" in docs/operations/incidents.md, or restore a backup into a new cluster`
  );
}

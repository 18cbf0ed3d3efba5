import { closeSync, constants, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { reasonOf } from './reason.ts';

const { O_RDONLY, O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW, O_NONBLOCK } = constants;
/**
 * Do not follow a link: in a directory like /tmp, another user could make root overwrite any file. Do not wait for the
 * other end of a FIFO.
 */
const SAFE_OPEN_FLAGS = O_NOFOLLOW | O_NONBLOCK;
const MAX_BYTES = 32;

/** The pid file can't be written. The message names the file and the reason. */
export class PidFileError extends Error {
  override readonly name = 'PidFileError';
}

/**
 * The file with this process's id. Another node may have been given the same path by mistake, so only `acquire`
 * overwrites the id of another running process. Without a path, all methods do nothing.
 */
export class PidFile {
  readonly #path: string | null;
  /**
   * Whether this process has written the file. The id in the file does not prove that: nodes in two containers can have
   * the same process id.
   */
  #isWritten = false;

  constructor(path: string | null) {
    this.#path = path;
  }

  /** Writes the file, unless it contains the id of a running process. Call it early, while the start may still fail. */
  reserve(): void {
    if (this.#path !== null && runningPidIn(this.#path) === null) this.#write(this.#path);
  }

  /**
   * Writes the file unconditionally. Call this once the node is up. If the file contained the id of another running
   * process, returns that id; otherwise returns null.
   */
  acquire(): number | null {
    if (this.#path === null) return null;
    const pidInFile = runningPidIn(this.#path);
    if (!this.#isWritten || pidInFile !== process.pid) this.#write(this.#path);
    return pidInFile === process.pid ? null : pidInFile;
  }

  /** Removes the file if it still belongs to this process. */
  remove(): void {
    if (this.#path !== null && this.#isWritten && runningPidIn(this.#path) === process.pid)
      rmSync(this.#path, { force: true });
  }

  #write(path: string): void {
    try {
      withFile(path, O_WRONLY | O_CREAT | O_TRUNC, (handle) => writeFileSync(handle, `${process.pid}\n`));
    } catch (error) {
      throw new PidFileError(`cannot write pid_file ${path}: ${reasonOf(error)}`);
    }
    this.#isWritten = true;
  }
}

/** Returns the id in the file. Null if the file is missing or unreadable, or if no process with that id is running. */
function runningPidIn(path: string): number | null {
  try {
    const bytes = Buffer.alloc(MAX_BYTES);
    const length = withFile(path, O_RDONLY, (handle) => readSync(handle, bytes));
    const text = bytes.toString('latin1', 0, length).trim();
    return /^[1-9]\d*$/.test(text) && isRunning(Number(text)) ? Number(text) : null;
  } catch {
    return null;
  }
}

export function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    // The process belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function withFile<T>(path: string, flags: number, use: (handle: number) => T): T {
  const handle = openSync(path, flags | SAFE_OPEN_FLAGS, 0o644);
  try {
    return use(handle);
  } finally {
    closeSync(handle);
  }
}

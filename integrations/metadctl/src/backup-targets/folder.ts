import { closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { reasonOf, withTemporaryCopy } from '@metad/cluster-api/internal';
import { createDirectory, removeDurably, renameDurably, syncDirectory } from '@metad/kv-store/internal';
import { isPlaceName } from '@metad/metad-api/internal';
import { CommandError } from '../framework/command-error.ts';
import {
  type BackupTarget,
  type TargetFile,
  toPlaceName,
  withFileErrors,
  writePrivately,
} from './backup-target.ts';

/**
 * This file in the folder holds the name under which the cluster records its backups: the name of the "place".
 *
 * The path alone can't be that name. On several machines, one path may be the same share or separate disks, and it
 * leads to the local disk while a share is not mounted. Adding the host name is not enough, because each container has
 * a new one.
 */
const PLACE_FILE = '.metad-place';
const MAX_PLACE_FILE_BYTES = 1024;

/** A backup target that is a folder in the file system. A file is written under a temporary name, and then renamed. */
export class Folder implements BackupTarget {
  readonly location: string;
  readonly listingPausesMs = [];
  readonly missingAdvice = 'if this folder is on a network share, check that the share is mounted';

  constructor(path: string) {
    this.location = join(resolve(path), '/');
  }

  create(): void {
    createDirectory(resolve(this.location), 'the folder');
  }

  /**
   * A folder without a name gets `PATH@HOST`. If the cluster has that name already, it gets `PATH@HOST#2` and so on,
   * because the recorded place may be a share that is not mounted now.
   */
  placeName(recorded: readonly string[]): Promise<string> {
    const file = this.location + PLACE_FILE;
    return withFileErrors(file, async () => {
      const known = readPlaceFile(file);
      if (known !== null) return known;
      const stem = `${this.location}@${hostname()}`;
      let name = toPlaceName(stem);
      for (let count = 2; recorded.includes(name); count += 1) name = toPlaceName(`${stem}#${count}`);
      try {
        await writeFile(file, `${name}\n`, { flag: 'wx', flush: true });
        syncDirectory(this.location);
        return name;
      } catch (error) {
        if (Object(error).code !== 'EEXIST') throw error;
        // Another machine was faster, or a crash has left the file empty.
        const other = readPlaceFile(file);
        if (other !== null) return other;
        await this.store(PLACE_FILE, Readable.from([Buffer.from(`${name}\n`)]));
        return name;
      }
    });
  }

  list(namePrefix: string): Promise<TargetFile[]> {
    const read = async () =>
      (await readdir(this.location))
        .filter((name) => name.startsWith(namePrefix))
        .flatMap((name) => {
          // A backup that runs on another machine may have pruned the file meanwhile.
          const stats = statSync(this.location + name, { throwIfNoEntry: false });
          return stats?.isFile() ? [{ name, bytes: stats.size }] : [];
        });
    return withFileErrors(this.location, read, 'list');
  }

  store(name: string, content: AsyncIterable<Uint8Array>): Promise<number> {
    const file = this.location + name;
    return withTemporaryCopy({ name, parent: this.location }, (part) =>
      withFileErrors(file, async () => {
        await writePrivately(part, content);
        const { size } = statSync(part);
        renameDurably(part, file);
        return size;
      }),
    );
  }

  async remove(name: string): Promise<'removed'> {
    const file = this.location + name;
    await withFileErrors(file, () => removeDurably(file), 'remove');
    return 'removed';
  }
}

/** Returns null if the file is missing, or holds no name. */
function readPlaceFile(file: string): string | null {
  let fd: number | undefined;
  try {
    // Others may write to a share. A link must not publish a secret of this machine as a name, nor a FIFO hold the job.
    fd = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const bytes = Buffer.alloc(MAX_PLACE_FILE_BYTES);
    const name = bytes.toString('utf8', 0, readSync(fd, bytes)).trim();
    return isPlaceName(name) ? name : null;
  } catch (error) {
    if (['ENOENT', 'ELOOP'].includes(Object(error).code)) return null;
    throw new CommandError(`cannot read ${file}: ${reasonOf(error)}`);
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

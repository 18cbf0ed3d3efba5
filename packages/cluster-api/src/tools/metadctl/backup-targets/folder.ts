import { statSync } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { createDirectory } from '@metad/kv-store/internal';
import { withTemporaryCopy } from '../../../common/backup-streams/temporary-copy.ts';
import {
  type BackupTarget,
  syncFolder,
  type TargetFile,
  withFileErrors,
  writePrivately,
} from './backup-target.ts';

/** A backup target that is a folder in the file system. A file is written under a temporary name, and then renamed. */
export class Folder implements BackupTarget {
  readonly location: string;

  constructor(path: string) {
    this.location = join(resolve(path), '/');
  }

  /** Creates the folder, unless it exists. */
  create(): void {
    createDirectory(resolve(this.location), 'the folder');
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
        await rename(part, file);
        await syncFolder(this.location);
        return size;
      }),
    );
  }

  remove(name: string): Promise<void> {
    const file = this.location + name;
    return withFileErrors(file, () => rm(file, { force: true }), 'remove');
  }
}

import { lstatSync, lutimesSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { normalizeModes, run } from './workspace.mjs';

// Writes archives and Debian packages that do not depend on the time, the user or the file system of the build.

/** The time of all files, in seconds: `SOURCE_DATE_EPOCH`, or else the time of the commit. */
function sourceDate(): string {
  const date: string = process.env.SOURCE_DATE_EPOCH || run('git', ['log', '-1', '--format=%ct']).trim();
  if (!/^\d{1,11}$/.test(date))
    throw new Error(`SOURCE_DATE_EPOCH must be a number of seconds, not "${date}"`);
  return date;
}

function entriesOf(dir: string): string[] {
  return readdirSync(dir, { recursive: true, withFileTypes: true }).map((one) =>
    join(one.parentPath, one.name),
  );
}

/** Packs `path`, which is relative to `dir`. The name of `file` ends with `.tar.gz` or `.tar.xz`. */
export function writeArchive(file: string, dir: string, path: string): void {
  normalizeModes(join(dir, path));
  // The output of xz is the same for any number of threads above one.
  const compressor = file.endsWith('.xz') ? 'xz -T4 -3' : 'gzip --no-name';
  const fixed = ['--format=gnu', '--owner=0', '--group=0', '--numeric-owner', '--sort=name'];
  run('tar', ['-C', dir, ...fixed, `--mtime=@${sourceDate()}`, '-I', compressor, '-cf', file, path]);
}

/** Packs the folder `root`. `out` is a file or a folder, and `compression` has options of `dpkg-deb`. */
export function writeDebianPackage(out: string, root: string, compression: readonly string[]): void {
  const date = sourceDate();
  normalizeModes(root);
  for (const path of [root, ...entriesOf(root)]) lutimesSync(path, Number(date), Number(date));
  const env = { ...process.env, SOURCE_DATE_EPOCH: date };
  run('dpkg-deb', ['--root-owner-group', ...compression, '--build', root, out], { env });
}

/** The `Installed-Size` of a Debian package, in KiB. The result of `du` would depend on the file system. */
export function installedSize(root: string): number {
  const entries = entriesOf(root).map((path) => lstatSync(path));
  return entries.reduce((sum, entry) => sum + (entry.isFile() ? Math.ceil(entry.size / 1024) : 1), 0);
}

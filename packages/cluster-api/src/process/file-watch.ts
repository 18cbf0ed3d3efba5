import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const INTERVAL_MS = 2_000;

/**
 * Calls `onChange` when files have changed and then stayed the same for two seconds: a certificate and its key are
 * replaced one after the other. Polls the files until `signal` is aborted, because file events miss replaced symlinks,
 * which Kubernetes uses.
 */
export async function watchFiles(
  files: () => readonly string[],
  onChange: () => void,
  signal: AbortSignal,
): Promise<void> {
  let reported: string | undefined;
  let previous: string | undefined;
  while (!signal.aborted) {
    const current = await fingerprintOf(files());
    reported ??= current;
    if (current === previous && current !== reported) {
      reported = current;
      onChange();
    }
    previous = current;
    await sleep(INTERVAL_MS, undefined, { ref: false });
  }
}

/**
 * Returns a text that changes when any of the files changes. Checks one file at a time: a hung mount then blocks only
 * one thread of libuv's pool, which fsync needs too.
 */
async function fingerprintOf(files: readonly string[]): Promise<string> {
  const lines: string[] = [];
  for (const file of files) lines.push(await fingerprintOfFile(file));
  return lines.join('\n');
}

async function fingerprintOfFile(file: string): Promise<string> {
  try {
    const { dev, ino, size, mtimeMs, mode, uid, gid } = await stat(file);
    return `${dev} ${ino} ${size} ${mtimeMs} ${mode} ${uid} ${gid}`;
  } catch (error) {
    return String(error);
  }
}

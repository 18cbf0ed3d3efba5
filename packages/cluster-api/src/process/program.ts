import { flushCompileCache } from 'node:module';
import manifest from '../../package.json' with { type: 'json' };

export const PACKAGE_VERSION = manifest.version;

/**
 * Saves the compiled code of this thread, which makes the next start faster (see bin/run.js). By default Node.js saves
 * it only when the process exits, but not when it is killed. The cache has only the functions that have run so far.
 * However, saving it waits for the disk, so call this right before serving.
 */
export function saveCompiledCode(): void {
  flushCompileCache();
}

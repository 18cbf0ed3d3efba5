import { flushCompileCache } from 'node:module';
import manifest from '../../package.json' with { type: 'json' };

export const PACKAGE_VERSION = manifest.version;

/**
 * Saves the compiled code of this thread, which makes the next start faster (see bin/run.js). By default Node.js saves
 * it only when the process exits, but not when it is killed. This waits for the disk of the cache, so call it before
 * serving.
 */
export function saveCompiledCode(): void {
  flushCompileCache();
}

import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const BUNDLE = fileURLToPath(new URL('../../release/bundle.mjs', import.meta.url));

/** Builds `metad` and `metadctl`, so that tests start the current sources. */
export function setup(): void {
  execFileSync(process.execPath, [BUNDLE]);
}

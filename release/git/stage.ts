import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { nodeComponent, writeLicences } from '../licences.mjs';
import { ADDON, stageProgram } from '../program.mjs';
import { ROOT } from '../workspace.mjs';

/**
 * Writes what an installation from a Git URL contains. That includes the SQLite addon: with --global, npm loses the
 * dependencies of a package that it has to build. If `usersNode` can't run the programs, it also includes this Node.js.
 */
async function stage(dir: string, usersNode: string): Promise<void> {
  const { components } = await stageProgram(dir);
  for (const path of ['package.json', 'lib', 'prebuilds'])
    cpSync(join(ADDON, path), join(dir, 'node_modules/better-sqlite3', path), { recursive: true });
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
  if (spawnSync(usersNode, [join(dir, 'bin/metad.js'), '--version'], { env }).status === 0) return;
  cpSync(process.execPath, join(dir, 'bin/node'));
  writeLicences(dir, [...components, nodeComponent(join(process.execPath, '../..'))]);
}

await stage(join(ROOT, 'dist/git'), process.argv[2] ?? 'node');

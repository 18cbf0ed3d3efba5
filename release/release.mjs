/**
 * Makes everything that users install, in `dist/release`:
 *
 *     npm run release             for all architectures
 *     npm run release -- x64      for one
 *
 * The version is the one in packages/cluster-api/package.json. The changelog must have a section for it, and the Git tag of a published
 * release has the same name.
 */

import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildAgentRelease } from './agent/release.ts';
import { buildDebianPackage } from './debian.mjs';
import { buildGatewayRelease } from './gateway/release.ts';
import { missingGo } from './go.ts';
import { buildLibraries } from './libraries.ts';
import { buildNpmPackage, stageProgram } from './program.mjs';
import { buildProviderRelease } from './provider.ts';
import { buildTarball, stageTree } from './tree.mjs';
import { ARCHITECTURES, ROOT, run, VERSION } from './workspace.mjs';

const known = Object.keys(ARCHITECTURES);
const chosen = process.argv.length > 2 ? process.argv.slice(2) : known;
if (chosen.some((arch) => !known.includes(arch))) {
  process.stderr.write(`Usage: npm run release -- [${known.join('] [')}]\n`);
  process.exit(2);
}

// With another value, Vite would build the console for development, with the paths of this checkout.
process.env.NODE_ENV = 'production';

const out = join(ROOT, 'dist/release');
const work = mkdtempSync(join(tmpdir(), 'metad-release-'));
try {
  checkVersion();
  rmSync(out, { recursive: true, force: true });
  mkdirSync(out, { recursive: true });
  const program = await stageProgram(join(work, 'program'));
  buildNpmPackage(program.dir, out);
  await buildLibraries(work, out);
  for (const arch of chosen) {
    const tree = stageTree({ program, work, arch });
    buildTarball({ tree, work, arch, out });
    buildDebianPackage({ tree, work, arch, out });
  }
  if (missingGo === null)
    for (const build of [buildAgentRelease, buildGatewayRelease, buildProviderRelease])
      build({ architectures: chosen, work, out });
  writeChecksums();
  if (missingGo !== null)
    process.stderr.write(
      `warning: this release lacks metad-agent, metad-gateway and the provider: ${missingGo}\n`,
    );
} finally {
  rmSync(work, { recursive: true, force: true });
}

function checkVersion() {
  const changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  if (!changelog.includes(`\n## ${VERSION}\n`))
    throw new Error(`CHANGELOG.md has no section "## ${VERSION}"`);
  if (run('git', ['status', '--porcelain']) !== '')
    process.stderr.write('warning: the checkout has changes\n');
  if (!run('git', ['tag', '--points-at', 'HEAD']).split('\n').includes(VERSION))
    process.stderr.write(`warning: before you publish this, run git tag ${VERSION}\n`);
}

function writeChecksums() {
  const lines = readdirSync(out).map((name) => {
    const file = readFileSync(join(out, name));
    process.stdout.write(`${(file.length / 2 ** 20).toFixed(1).padStart(6)} MiB  dist/release/${name}\n`);
    return `${createHash('sha256').update(file).digest('hex')}  ${name}\n`;
  });
  writeFileSync(join(out, 'SHA256SUMS'), lines.join(''));
}

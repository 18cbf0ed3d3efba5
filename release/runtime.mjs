import { mkdtempSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { nodeComponent } from './licences.mjs';
import { ARCHITECTURES, ROOT, run } from './workspace.mjs';

// Downloads the files that run the programs. Each function returns the file, and the component that describes it.

/** Downloads the same Node.js that the tests use. */
export function downloadNode(arch, work) {
  const name = `node-linux-${arch}`;
  const { packageExtensions } = parse(readFileSync(join(ROOT, 'pnpm-workspace.yaml'), 'utf8'));
  const version = packageExtensions.metad.optionalDependencies[name];
  const cwd = mkdtempSync(join(work, 'node-'));
  const [{ filename, integrity }] = JSON.parse(run('npm', ['pack', '--json', `${name}@${version}`], { cwd }));
  if (!readFileSync(join(ROOT, 'pnpm-lock.yaml'), 'utf8').includes(integrity))
    throw new Error(`${filename} does not have the checksum in pnpm-lock.yaml`);
  run('tar', ['-xzf', filename, '--strip-components=1'], { cwd });
  return { file: join(cwd, 'bin/node'), component: nodeComponent(cwd) };
}

/** Node.js needs GCC's libatomic, which minimal systems lack. Debian's packages for cross compilers have it for any architecture. */
export function downloadLibatomic(arch, work) {
  const { debian, triplet } = ARCHITECTURES[arch];
  const name = `libatomic1-${debian}-cross`;
  const cwd = mkdtempSync(join(work, 'libatomic-'));
  try {
    run('apt-get', ['download', name], { cwd, stdio: 'pipe' });
  } catch (cause) {
    throw new Error(`cannot download ${name}: use Debian, and run apt-get update first`, { cause });
  }
  const [deb] = readdirSync(cwd);
  run('dpkg-deb', ['--extract', deb, '.'], { cwd });
  const field = (key) => run('dpkg-deb', ['--field', deb, key], { cwd }).trim();
  const version = field('Version');
  const text = [
    `Unmodified, from Debian's package ${name}. Source: ${field('Built-Using')}, at https://snapshot.debian.org.`,
    // All libraries of GCC have the same terms.
    readFileSync('/usr/share/doc/libgcc-s1/copyright', 'utf8'),
    readFileSync('/usr/share/common-licenses/GPL-3', 'utf8'),
  ].join('\n\n');
  const licence = 'GPL-3.0-or-later WITH GCC-exception-3.1';
  return {
    file: realpathSync(join(cwd, 'usr', triplet, 'lib/libatomic.so.1')),
    component: { name: 'libatomic', version, purl: `pkg:deb/debian/${name}@${version}`, licence, text },
  };
}

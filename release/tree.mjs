import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { writeArchive } from './archives.ts';
import { writeLicences } from './licences.mjs';
import { ADDON } from './program.mjs';
import { downloadLibatomic, downloadNode } from './runtime.mjs';
import { ROOT, VERSION } from './workspace.mjs';

/** Operators need these without a checkout. */
const DOCUMENTS = ['LICENSE', 'README.md', 'CHANGELOG.md', 'SECURITY.md', 'docs', 'integrations/docs'];
const EXAMPLES = ['confd', 'helm', 'monitoring', 'opentofu', 'proxies', 'ssh-keys'].map(
  (name) => `examples/${name}`,
);

/** Node.js resets the ignored signals when it starts, but `nohup metadctl` must know them. */
const SAVE_SIGNALS = 'export METADCTL_IGNORED_SIGNALS="$(grep -s SigIgn /proc/self/status)"\n';

/**
 * Starts a program. It follows links, so that one in /usr/bin works. Its variable has a prefix, because it would replace
 * a variable of the same name in the environment of the command of `metadctl lock`.
 */
export const launcher = (name) => `#!/bin/sh
metad_lib=$(dirname "$(readlink -f "$0")")/../lib
export LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$metad_lib"
${name === 'metadctl' ? SAVE_SIGNALS : ''}exec "$metad_lib/node" "$metad_lib/metad/bin/${name}.js" "$@"
`;

/** Makes a directory that runs wherever it is, with its own Node.js. Returns it with its components. */
export function stageTree({ program, work, arch }) {
  const dir = join(work, `metad-${VERSION}-linux-${arch}`);
  const app = join(dir, 'lib/metad');
  copy(program.dir, ['package.json', 'bin', 'dist'], app);
  copy(
    ADDON,
    ['package.json', 'lib', `prebuilds/linux-${arch}.node`],
    join(app, 'node_modules/better-sqlite3'),
  );
  copy(ROOT, [...DOCUMENTS, ...EXAMPLES], dir);
  const node = downloadNode(arch, work);
  cpSync(node.file, join(dir, 'lib/node'));
  mkdirSync(join(dir, 'bin'));
  for (const name of ['metad', 'metadctl'])
    writeFileSync(join(dir, 'bin', name), launcher(name), { mode: 0o755 });
  const components = [...program.components, node.component];
  writeLicences(dir, components);
  return { dir, components };
}

/** An archive can't depend on a package, so it gets the library that Node.js needs. */
export function buildTarball({ tree, work, arch, out }) {
  const name = basename(tree.dir);
  const dir = join(work, 'tarballs', name);
  cpSync(tree.dir, dir, { recursive: true });
  const libatomic = downloadLibatomic(arch, work);
  cpSync(libatomic.file, join(dir, 'lib/libatomic.so.1'));
  writeLicences(dir, [...tree.components, libatomic.component]);
  writeArchive(join(out, `${name}.tar.xz`), dirname(dir), name);
}

function copy(from, paths, to) {
  for (const path of paths) cpSync(join(from, path), join(to, path), { recursive: true });
}

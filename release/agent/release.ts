import { hash } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { buildGoPackages, type GoRelease, type GoService } from '../go-packages.ts';
import { ROOT, VERSION } from '../workspace.mjs';

const AGENT: GoService = {
  name: 'metad-agent',
  folder: import.meta.dirname,
  section: 'admin',
  description: [
    'guest agent for the metad metadata service',
    "Watches this machine's metadata, renders files from templates, and reloads the services that use them.",
  ],
  addFiles(root) {
    const put = (from: string, to: string): void => cpSync(from, join(root, to), { recursive: true });
    put(join(ROOT, 'examples/ssh-keys/etc'), 'usr/share/doc/metad-agent/examples/ssh-keys/etc');
    // Not a conffile: if cloud-init had written the options first, the installation would stop at a question.
    put(join(import.meta.dirname, 'debian/default'), 'usr/share/metad-agent/default');
    for (const name of ['conf.d', 'templates']) mkdirSync(join(root, 'etc/confd', name), { recursive: true });
  },
};

/** Writes an archive and a Debian package of `metad-agent` for each architecture, and one cloud-config for all packages. */
export function buildAgentRelease(release: GoRelease): void {
  const checksums = buildGoPackages(AGENT, release).map(
    (file) => `${hash('sha256', readFileSync(file))}  ${basename(file)}`,
  );
  writeFileSync(join(release.out, `metad-agent-${VERSION}-cloud-config.yaml`), cloudConfig(checksums));
}

function cloudConfig(checksums: readonly string[]): string {
  return readFileSync(join(import.meta.dirname, 'cloud-config.yaml'), 'utf8')
    .replaceAll('@VERSION@', VERSION)
    .replace(/^( *)@CHECKSUMS@$/m, (_, indent: string) => checksums.map((line) => indent + line).join('\n'));
}

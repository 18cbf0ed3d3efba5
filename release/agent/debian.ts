import { chmodSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { normalizeModes, ROOT, run, VERSION } from '../workspace.mjs';

const FILES = join(import.meta.dirname, 'debian');
const DOCUMENTS = 'usr/share/doc/metad-agent';

interface AgentPackage {
  /** The folder with the contents of the archive. */
  readonly tree: string;
  readonly arch: string;
  readonly out: string;
}

/** Makes the package `metad-agent`, and returns its path. */
export function buildDebianPackage({ tree, arch, out }: AgentPackage): string {
  const root = `${tree}-debian`;
  const put = (from: string, to: string): void => cpSync(from, join(root, to), { recursive: true });
  put(join(tree, 'metad-agent'), 'usr/bin/metad-agent');
  put(join(tree, 'metad-agent.service'), 'usr/lib/systemd/system/metad-agent.service');
  put(join(tree, 'LICENSE'), `${DOCUMENTS}/copyright`);
  for (const name of ['THIRD-PARTY-NOTICES.txt', 'sbom.cdx.json'])
    put(join(tree, name), `${DOCUMENTS}/${name}`);
  put(join(ROOT, 'examples/ssh-keys/etc'), `${DOCUMENTS}/examples/ssh-keys/etc`);
  // Not a conffile: if cloud-init had written the options first, the installation would stop at a question.
  put(join(FILES, 'default'), 'usr/share/metad-agent/default');
  for (const name of ['conf.d', 'templates']) mkdirSync(join(root, 'etc/confd', name), { recursive: true });
  for (const script of ['postinst', 'prerm', 'postrm']) {
    put(join(FILES, script), `DEBIAN/${script}`);
    chmodSync(join(root, 'DEBIAN', script), 0o755);
  }
  writeFileSync(join(root, 'DEBIAN/control'), control(arch, root));
  normalizeModes(root);
  const file = join(out, `metad-agent_${VERSION}_${arch}.deb`);
  run('dpkg-deb', ['--root-owner-group', '-Zxz', '--build', root, file]);
  return file;
}

function control(arch: string, root: string): string {
  const [size] = run('du', ['-sk', root]).split('\t');
  return `Package: metad-agent
Version: ${VERSION}
Architecture: ${arch}
Maintainer: The metad maintainers <maintainers@metad.invalid>
Installed-Size: ${size}
Section: admin
Priority: optional
Description: guest agent of the metadata service metad
 Waits for changes of this machine's metadata, writes files from templates, and reloads their services.
`;
}

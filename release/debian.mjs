import { chmodSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { COMPLETION_FILES } from '../integrations/metadctl/src/completion/completion.ts';
import { installedSize, writeDebianPackage } from './archives.ts';
import { manPages } from './man-pages.ts';
import { ARCHITECTURES, VERSION } from './workspace.mjs';

const FILES = join(import.meta.dirname, 'debian');

/** Makes a package with its own Node.js, a user, a systemd unit, completions and man pages. */
export function buildDebianPackage({ tree, work, arch, out, compression = ['-Zxz', '-z3'] }) {
  const root = join(work, `debian-${arch}`);
  cpSync(tree.dir, join(root, 'usr/lib/metad'), { recursive: true });
  mkdirSync(join(root, 'usr/bin'));
  for (const name of ['metad', 'metadctl'])
    symlinkSync(`../lib/metad/bin/${name}`, join(root, 'usr/bin', name));
  for (const unit of ['metad.service', 'metad-backup.service', 'metad-backup.timer'])
    put(unit, `usr/lib/systemd/system/${unit}`);
  // The timer is always on. Its service does nothing without its settings.
  const wanted = join(root, 'usr/lib/systemd/system/timers.target.wants');
  mkdirSync(wanted);
  symlinkSync('../metad-backup.timer', join(wanted, 'metad-backup.timer'));
  // Not a conffile: if it changed, an upgrade over SSH would stop at a question.
  put('metad.yaml', 'usr/share/metad/metad.yaml');
  put('needrestart.conf', 'etc/needrestart/conf.d/metad.conf');
  mkdirSync(join(root, 'etc/metad'), { recursive: true });
  cpSync(join(tree.dir, 'LICENSE'), join(root, 'usr/share/doc/metad/copyright'), { recursive: true });
  write('usr/share/bash-completion/completions/metadctl', COMPLETION_FILES.bash);
  write('usr/share/zsh/vendor-completions/_metadctl', COMPLETION_FILES.zsh);
  write('usr/share/fish/vendor_completions.d/metadctl.fish', COMPLETION_FILES.fish);
  for (const [name, text] of manPages(VERSION))
    write(`usr/share/man/man${name.at(-1)}/${name}.gz`, gzipSync(text, { level: 9 }));
  for (const script of ['postinst', 'prerm', 'postrm']) {
    put(script, `DEBIAN/${script}`);
    chmodSync(join(root, 'DEBIAN', script), 0o755);
  }
  writeFileSync(join(root, 'DEBIAN/control'), control(arch, root));
  writeDebianPackage(out, root, compression);

  function write(to, content) {
    mkdirSync(dirname(join(root, to)), { recursive: true });
    writeFileSync(join(root, to), content);
  }

  function put(from, to) {
    cpSync(join(FILES, from), join(root, to), { recursive: true });
  }
}

function control(arch, root) {
  return `Package: metad
Version: ${VERSION}
Architecture: ${ARCHITECTURES[arch].debian}
Maintainer: The metad maintainers <maintainers@metad.invalid>
Installed-Size: ${installedSize(root)}
Depends: libc6 (>= 2.34), libstdc++6, libatomic1, adduser
Section: net
Priority: optional
Description: highly available metadata service
 Each machine asks for /self and learns what it needs to know about itself. The data are replicated to every node.
`;
}

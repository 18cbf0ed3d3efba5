import { chmodSync, cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { installedSize, writeArchive, writeDebianPackage } from './archives.ts';
import { GO_ENV, MODULE, pathOf, programBuild } from './go.ts';
import { goComponents } from './go-components.ts';
import { writeLicences } from './licences.mjs';
import { ARCHITECTURES, ROOT, run, VERSION } from './workspace.mjs';

/** A Go program in `integrations/cmd` that runs as a service of systemd. */
export interface GoService {
  /** Of the program and its packages. */
  readonly name: string;
  /** Has the units, and the package's scripts in `debian/`. */
  readonly folder: string;
  /** Files of that folder for the archive, and for `/usr/share/NAME`. */
  readonly sharedFiles?: readonly string[];
  readonly section: string;
  /** Debian's summary, and one line more. */
  readonly description: readonly [string, string];
  /** Puts further files below the root of the Debian package. */
  readonly addFiles?: (root: string) => void;
}

export interface GoRelease {
  readonly architectures: readonly (keyof typeof ARCHITECTURES)[];
  /** A folder for temporary files. */
  readonly work: string;
  readonly out: string;
}

/** Writes an archive and a Debian package for each architecture. Returns the paths of the Debian packages. */
export function buildGoPackages(service: GoService, { architectures, work, out }: GoRelease): string[] {
  return architectures.map((name) => {
    // Go and Debian use the same names.
    const arch = ARCHITECTURES[name].debian;
    const tree = join(work, `${service.name}-${VERSION}-linux-${arch}`);
    stageTree(service, { tree, arch });
    // With gzip, because small guests lack xz.
    writeArchive(join(out, `${basename(tree)}.tar.gz`), work, basename(tree));
    const file = join(out, `${service.name}_${VERSION}_${arch}.deb`);
    writeDebianPackage(file, stageDebian(service, { tree, arch }), ['-Zxz']);
    return file;
  });
}

interface Target {
  /** The folder with the contents of the archive. */
  readonly tree: string;
  readonly arch: string;
}

/** Fills the tree with the program, its units and the licences. */
function stageTree({ name, folder, sharedFiles = [] }: GoService, { tree, arch }: Target): void {
  const env = { ...GO_ENV, GOOS: 'linux', GOARCH: arch };
  const program = `./cmd/${name}`;
  mkdirSync(tree);
  run(pathOf('go'), programBuild(program, join(tree, name)), { cwd: MODULE, env });
  for (const file of [...unitsIn(folder), ...sharedFiles]) cpSync(join(folder, file), join(tree, file));
  cpSync(join(ROOT, 'LICENSE'), join(tree, 'LICENSE'));
  writeLicences(tree, goComponents(program, env), name);
}

function unitsIn(folder: string): string[] {
  return readdirSync(folder).filter((file) => file.endsWith('.service'));
}

/** Returns a folder with the contents of the Debian package. */
function stageDebian(service: GoService, { tree, arch }: Target): string {
  const { name, folder, section, description } = service;
  const root = `${tree}-debian`;
  const put = (from: string, to: string): void => cpSync(from, join(root, to), { recursive: true });
  put(join(tree, name), `usr/bin/${name}`);
  for (const unit of unitsIn(tree)) put(join(tree, unit), `usr/lib/systemd/system/${unit}`);
  put(join(tree, 'LICENSE'), `usr/share/doc/${name}/copyright`);
  for (const file of ['THIRD-PARTY-NOTICES.txt', 'sbom.cdx.json'])
    put(join(tree, file), `usr/share/doc/${name}/${file}`);
  for (const file of service.sharedFiles ?? []) put(join(tree, file), `usr/share/${name}/${file}`);
  service.addFiles?.(root);
  for (const script of ['postinst', 'prerm', 'postrm']) {
    put(join(folder, 'debian', script), `DEBIAN/${script}`);
    chmodSync(join(root, 'DEBIAN', script), 0o755);
  }
  const control = `Package: ${name}
Version: ${VERSION}
Architecture: ${arch}
Maintainer: The metad maintainers <maintainers@metad.invalid>
Installed-Size: ${installedSize(root)}
Section: ${section}
Priority: optional
Description: ${description.join('\n ')}
`;
  writeFileSync(join(root, 'DEBIAN/control'), control);
  return root;
}

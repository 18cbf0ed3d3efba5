import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { writeArchive } from './archives.ts';
import { GO_ENV, MODULE, PROVIDER_PACKAGE, pathOf, programBuild } from './go.ts';
import { goComponents } from './go-components.ts';
import { writeLicences } from './licences.mjs';
import { type ARCHITECTURES, ROOT, run, VERSION } from './workspace.mjs';

const NAME = 'terraform-provider-metad';
/** The same as `Address` in integrations/provider. */
export const PROVIDER_SOURCE = 'metad.internal/metad/metad';

/** The provider runs on an operator's own machine, which may be a Mac. */
const PLATFORMS = { x64: ['linux_amd64'], arm64: ['linux_arm64', 'darwin_arm64'] } as const;

interface ProviderRelease {
  readonly architectures: readonly (keyof typeof ARCHITECTURES)[];
  /** A folder for temporary files. */
  readonly work: string;
  readonly out: string;
}

/** Writes an archive for each platform. Unpacked into a folder, it makes that a filesystem mirror. */
export function buildProviderRelease({ architectures, work, out }: ProviderRelease): void {
  for (const platform of architectures.flatMap((name) => PLATFORMS[name])) {
    const [GOOS, GOARCH] = platform.split('_');
    const env = { ...GO_ENV, GOOS, GOARCH };
    const mirror = join(work, `${NAME}_${platform}`);
    const inMirror = join(PROVIDER_SOURCE, VERSION, platform);
    const dir = join(mirror, inMirror);
    mkdirSync(dir, { recursive: true });
    run(pathOf('go'), programBuild(PROVIDER_PACKAGE, join(dir, `${NAME}_v${VERSION}`)), { cwd: MODULE, env });
    cpSync(join(ROOT, 'LICENSE'), join(dir, 'LICENSE'));
    writeLicences(dir, goComponents(PROVIDER_PACKAGE, env), NAME);
    writeArchive(join(out, `${NAME}_${VERSION}_${platform}.tar.gz`), mirror, inMirror);
  }
}

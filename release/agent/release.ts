import { hash } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { AGENT_PACKAGE, agentBuild, GO_ENV, MODULE, pathOf } from '../go.ts';
import { goComponents } from '../go-components.ts';
import { writeLicences } from '../licences.mjs';
import { ARCHITECTURES, normalizeModes, ROOT, run, VERSION } from '../workspace.mjs';
import { buildDebianPackage } from './debian.ts';

interface AgentRelease {
  readonly architectures: readonly (keyof typeof ARCHITECTURES)[];
  /** A folder for temporary files. */
  readonly work: string;
  readonly out: string;
}

/** Writes an archive and a Debian package of `metad-agent` for each architecture, and one cloud-config for all packages. */
export function buildAgentRelease({ architectures, work, out }: AgentRelease): void {
  const checksums = architectures.map((name) => {
    // Go and Debian use the same names.
    const arch = ARCHITECTURES[name].debian;
    const tree = stageTree(join(work, `metad-agent-${VERSION}-linux-${arch}`), arch);
    buildArchive(tree, out);
    const file = buildDebianPackage({ tree, arch, out });
    return `${hash('sha256', readFileSync(file))}  ${basename(file)}`;
  });
  writeFileSync(join(out, `metad-agent-${VERSION}-cloud-config.yaml`), cloudConfig(checksums));
}

/** Fills `dir` with the program, its unit and the licences. */
function stageTree(dir: string, arch: string): string {
  const env = { ...GO_ENV, GOOS: 'linux', GOARCH: arch };
  mkdirSync(dir);
  run(pathOf('go'), agentBuild(join(dir, 'metad-agent')), { cwd: MODULE, env });
  cpSync(join(import.meta.dirname, 'metad-agent.service'), join(dir, 'metad-agent.service'));
  cpSync(join(ROOT, 'LICENSE'), join(dir, 'LICENSE'));
  writeLicences(dir, goComponents(AGENT_PACKAGE, env), 'metad-agent');
  normalizeModes(dir);
  return dir;
}

/** With gzip, because small guests lack xz. */
function buildArchive(tree: string, out: string): void {
  const name = basename(tree);
  const owner = ['--owner=0', '--group=0', '--sort=name'];
  run('tar', ['-C', dirname(tree), ...owner, '-czf', join(out, `${name}.tar.gz`), name]);
}

function cloudConfig(checksums: readonly string[]): string {
  return readFileSync(join(import.meta.dirname, 'cloud-config.yaml'), 'utf8')
    .replaceAll('@VERSION@', VERSION)
    .replace(/^( *)@CHECKSUMS@$/m, (_, indent: string) => checksums.map((line) => indent + line).join('\n'));
}

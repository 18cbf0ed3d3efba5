import { hash } from 'node:crypto';
import { readUserBytes } from '../../../common/files/user-file.ts';
import { printable } from '../../shared/text.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import type { RecordedNode } from '../setup/cluster-record.ts';
import type { Installer } from './installer.ts';
import { formatNodeFile, NAME_OF_STDIN, type NodeFile } from './node-file.ts';
import { type Ended, reasonIn, run } from './run-program.ts';

const MAX_PACKAGE_BYTES = 256 * 1024 * 1024;
/** Everything else, such as ports, keys and jump hosts, comes from the user's ~/.ssh/config. */
const SSH_OPTIONS = ['-T', '-o', 'ConnectTimeout=20', '-o', 'ServerAliveInterval=15'];
const SSH_FAILED = 255;

// The user's shell on the machine parses these scripts first, so they have no single quote and no line break.

/** The user metad is made last, so it is missing after an interrupted installation. */
const PROBE = [
  'if ! command -v metadctl > /dev/null || ! id metad > /dev/null 2>&1; then echo missing',
  'elif metadctl setup --help 2>&1 | grep -q "metadctl setup"; then echo ready',
  'else echo old; fi',
].join('; ');

/** The checksum finds an interrupted copy. apt writes to a file, so that it continues when the connection breaks. */
function installScript(checksum: string): string {
  const install = 'apt-get install -y -o DPkg::Lock::Timeout=300 ./metad.deb';
  return [
    'set -e',
    'export DEBIAN_FRONTEND=noninteractive',
    'dir=$(mktemp -d)',
    'trap "rm -r $dir" EXIT',
    'cd $dir',
    'cat > metad.deb',
    `echo "${checksum}  metad.deb" | sha256sum --check --quiet`,
    'name=$(dpkg-deb --field metad.deb Package)',
    '[ "$name" = metad ] || { echo "--package is $name, not metad; pass metad_VERSION_ARCH.deb" >&2; exit 1; }',
    `{ ${install} || { apt-get update; ${install}; }; } > log 2>&1 || { tail -n 10 log >&2; exit 1; }`,
  ].join('; ');
}

export interface SshOptions {
  readonly user: string;
  /** The path of the Debian package. */
  readonly packageFile: string | undefined;
  /** The path of a node's file, for messages. */
  readonly fileOf: (node: RecordedNode) => string;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
}

/** Runs `metadctl setup` on other machines, one after the other, so that the questions of ssh don't mix. */
export class SshInstaller implements Installer {
  readonly #options: SshOptions;
  readonly #package: Buffer | null;

  constructor(options: SshOptions) {
    this.#options = options;
    this.#package = options.packageFile === undefined ? null : readPackage(options.packageFile);
  }

  async prepare(node: RecordedNode): Promise<void> {
    let state = await this.#probe(node);
    if (state === 'missing' && this.#package !== null) {
      await this.#run(node, installScript(hash('sha256', this.#package)), this.#package);
      this.#options.print(`${node.address}: installed the package`);
      state = await this.#probe(node);
    }
    if (state === 'ready') return;
    // An upgrade restarts a node that runs, so it is never a side effect.
    throw new CommandError(
      state === 'old'
        ? `${node.address} has a release of metad without "metadctl setup"; upgrade its package`
        : `${node.address} lacks the Debian package of metad; install it there, or pass it with --package FILE`,
    );
  }

  async check(node: RecordedNode, file: NodeFile): Promise<void> {
    await this.#run(node, 'metadctl setup --dry_run -', formatNodeFile(file));
  }

  async install(node: RecordedNode, file: NodeFile): Promise<void> {
    const output = await this.#run(node, 'metadctl setup -', formatNodeFile(file));
    for (const line of output.split('\n')) this.#options.print(`${node.address}: ${printable(line)}`);
  }

  /** Returns the last line, because the user's shell may print a greeting. */
  async #probe(node: RecordedNode): Promise<string | undefined> {
    const ended = await this.#ssh(node, PROBE);
    if (ended.code === 0) return ended.stdout.split('\n').at(-1);
    const { user } = this.#options;
    const advice =
      ended.code === SSH_FAILED
        ? `Make sure that "ssh ${user}@${node.address}" works`
        : `${user} needs sudo without a password. Otherwise leave out --ssh, and run metadctl setup on each machine`;
    throw new CommandError(`${node.address}: ${reasonIn(ended)}\n${advice}.`, EXIT.unavailable);
  }

  async #run(node: RecordedNode, script: string, input: string | Buffer): Promise<string> {
    const ended = await this.#ssh(node, script, input);
    if (ended.code === 0) return ended.stdout;
    const code = ended.code === EXIT.conflict ? EXIT.conflict : EXIT.failed;
    const reason = reasonIn(ended)
      .replace(/^metadctl: /m, '')
      .replaceAll(NAME_OF_STDIN, () => this.#options.fileOf(node));
    throw new CommandError(`${node.address}: ${reason}`, code);
  }

  #ssh({ address }: RecordedNode, script: string, input?: string | Buffer): Promise<Ended> {
    const { user, signal } = this.#options;
    const command = `${user === 'root' ? '' : 'sudo -n '}sh -c '${script}'`;
    return run('ssh', [...SSH_OPTIONS, '-l', user, address, command], { signal, input });
  }
}

function readPackage(file: string): Buffer {
  const bytes = readUserBytes(file, MAX_PACKAGE_BYTES);
  if (bytes.toString('latin1', 0, 21) === '!<arch>\ndebian-binary') return bytes;
  throw new CommandError(`--package: ${file} is not a Debian package`, EXIT.usage);
}

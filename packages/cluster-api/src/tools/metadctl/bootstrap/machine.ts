import { hash } from 'node:crypto';
import { readUserBytes } from '../../../common/files/user-file.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { type Ended, type RunOptions, reasonIn, run } from './run-program.ts';

const MAX_PACKAGE_BYTES = 256 * 1024 * 1024;
const MAX_FILE_BYTES = 1024 * 1024;
/**
 * `-a` forwards no SSH agent, because the machine may be an untrusted learner. Everything else, such as ports, keys and
 * jump hosts, comes from the user's ~/.ssh/config.
 */
const SSH_OPTIONS = ['-T', '-a', '-x', '-o', 'ConnectTimeout=20', '-o', 'ServerAliveInterval=15'];
const SSH_FAILED = 255;
/** A script goes on when metadctl is killed. With this lock, those of the next run wait for it. */
const LOCK = ['umask 077', 'exec 9> /run/metadctl.lock', 'umask 022', 'flock 9'];
/** A script prints this line first. It separates the script's output from what the user's shell prints at login. */
const BEGIN = '-- metadctl --';

/** The commands of a script, which stops at the first that fails. The user's shell parses it first, so it has no single quote. */
export type Script = readonly string[];

type Ownership = readonly [owner: `${string}:${string}`, mode: string];
export const NODE_SECRET: Ownership = ['metad:metad', '600'];

/** A machine on which metadctl runs scripts as root. They need only the programs of Debian, so they suit every release. */
export class Machine {
  readonly address: string;
  readonly #user: string | null;
  readonly #signal: AbortSignal;

  /** `user` logs in by SSH. Null: it is the machine of metadctl. */
  constructor(address: string, user: string | null, signal: AbortSignal) {
    this.address = address;
    this.#user = user;
    this.#signal = signal;
  }

  get isLocal(): boolean {
    return this.#user === null;
  }

  /** Returns the output. Throws a CommandError. */
  async run(script: Script, input?: RunOptions['input']): Promise<string> {
    const ended = await this.#start(['set -e', ...LOCK, `echo ${BEGIN}`, ...script].join('; '), input);
    const start = ended.stdout.indexOf(BEGIN);
    const stdout = ended.stdout.slice(start + BEGIN.length).trim();
    if (start >= 0 && ended.code === 0) return stdout;
    const reason = `${this.address}: ${reasonIn({ ...ended, stdout }).replace(/^metadctl: /m, '')}`;
    if (start >= 0 && ended.code === SSH_FAILED)
      throw new CommandError(`${reason}\nRun this command again when the machine is back.`, EXIT.unavailable);
    if (start >= 0)
      throw new CommandError(reason, ended.code === EXIT.conflict ? EXIT.conflict : EXIT.failed);
    const advice =
      ended.code === SSH_FAILED
        ? `Make sure that "ssh ${this.#user}@${this.address}" works, or name another user with --ssh USER`
        : `${this.#user} needs sudo without a password`;
    throw new CommandError(this.isLocal ? reason : `${reason}\n${advice}.`, EXIT.unavailable);
  }

  /** Returns whether a command succeeds. */
  async test(command: string): Promise<boolean> {
    return (await this.run([`if ${command}; then echo yes; fi`])) !== '';
  }

  /** Returns an empty text if the file is missing. */
  async read(path: string): Promise<string> {
    const text = await this.run([`[ ! -e ${word(path)} ] || head -c ${MAX_FILE_BYTES} ${path}`]);
    return text && `${text}\n`;
  }

  /** Replaces a file, whole or not at all. `check` may refuse the new one, which is `$new`. */
  async write(path: string, text: string, [owner, mode]: Ownership, check: Script = []): Promise<void> {
    await this.run(
      [
        `new=${word(path)}.new`,
        'trap "rm -f $new" EXIT',
        'rm -f $new',
        '(umask 077; cat > $new)',
        `[ $(wc -c < $new) = ${Buffer.byteLength(text)} ]`,
        `chown ${owner} $new`,
        `chmod ${mode} $new`,
        ...check,
        'sync $new',
        `mv $new ${path}`,
      ],
      text,
    );
  }

  /** Runs a script in a temporary folder with the file `metad.deb`. */
  withPackage(bytes: Buffer, script: Script): Promise<string> {
    return this.run(
      [
        'dir=$(mktemp -d -p /var/cache)',
        'trap "rm -r $dir" EXIT',
        'cd $dir',
        'cat > metad.deb',
        `echo "${hash('sha256', bytes)}  metad.deb" | sha256sum --check --quiet`,
        // After a failure, this trap tests whether the package is damaged. Not earlier, because the test takes seconds.
        'trap "[ \\$? = 0 ] || dpkg-deb --fsys-tarfile metad.deb > /dev/null 2>&1 || echo --package is cut off or damaged >&2; rm -r $dir" EXIT',
        'name=$(dpkg-deb --field metad.deb Package)',
        '[ "$name" = metad ] || { echo "--package is $name, not metad; pass metad_VERSION_ARCH.deb" >&2; exit 1; }',
        ...script,
      ],
      bytes,
    );
  }

  /** Installs the Debian package, which restarts a node that runs. apt writes to a file, so that it continues when the connection breaks. */
  async installPackage(bytes: Buffer): Promise<void> {
    const install = 'apt-get install -y --reinstall -o DPkg::Lock::Timeout=300 ./metad.deb';
    await this.withPackage(bytes, [
      'export DEBIAN_FRONTEND=noninteractive',
      `{ ${install} || { dpkg --configure -a; apt-get update; ${install}; }; } > log 2>&1 || { tail -n 10 log >&2; exit 1; }`,
    ]);
  }

  #start(script: string, input: RunOptions['input']): Promise<Ended> {
    const options = { signal: this.#signal, input, maxOutput: 2 * MAX_FILE_BYTES };
    if (this.#user === null) return run('sh', ['-c', script], options);
    const command = `${this.#user === 'root' ? '' : 'sudo -n '}sh -c '${script}'`;
    return run('ssh', [...SSH_OPTIONS, '-l', this.#user, this.address, command], options);
  }
}

/** Returns a path that can stand in a script as it is. Throws a CommandError for any other. */
export function word(path: string): string {
  if (/^(\/[\w.+@:-]+)+\/?$/.test(path)) return path;
  throw new CommandError(
    `expected an absolute path of letters, digits and ._+@:-, not ${JSON.stringify(path)}`,
    EXIT.usage,
  );
}

export function readPackage(file: string): Buffer {
  const bytes = readUserBytes(file, MAX_PACKAGE_BYTES);
  if (bytes.toString('latin1', 0, 21) === '!<arch>\ndebian-binary') return bytes;
  throw new CommandError(`--package: ${file} is not a Debian package`, EXIT.usage);
}

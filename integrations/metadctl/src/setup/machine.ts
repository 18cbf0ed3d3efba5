import { hash, randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { PassThrough } from 'node:stream';
import { readUserBytes } from '@metad/cluster-api/internal';
import { shellWord } from '../../../operator-shared/src/text.ts';
import { CommandError, EXIT, unavailable, usageError } from '../framework/command-error.ts';
import { SCRIPTS } from '../remote/scripts.ts';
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
const ONE_AT_A_TIME = 'set -e; umask 077; exec 9> /run/metadctl.lock; umask 022; flock 9';
/** A script prints this line first, on both outputs. Anything before it is from the login, such as a banner. */
const BEGIN = '-- metadctl --';
/** Far below the time after which lock.sh gives up. */
const HEARTBEAT_MS = 10_000;
/** Names this command in the locks. Another operator is shown all but the first word. */
const HOLDER = `${randomUUID()} process ${process.pid} on ${hostname().replace(/[^\w.-]/g, '')}`;

/** The variables of a script. No value is ever written into its text, so that only {@link commandOf} quotes. */
type Values = Readonly<Record<Uppercase<string>, string | number>>;

/** Another command holds the lock of a machine. */
export class LockedError extends CommandError {}

type Ownership = readonly [owner: `${string}:${string}`, mode: string];
export const NODE_SECRET: Ownership = ['metad:metad', '600'];

/** A machine on which metadctl runs scripts as root. */
export class Machine {
  readonly address: string;
  readonly #user: string | null;
  readonly #signal: AbortSignal;
  #lock: { readonly release: () => Promise<void> } | 'lost' | null = null;

  /** `user` logs in by SSH. Null: it is the machine of metadctl. */
  constructor(address: string, user: string | null, signal: AbortSignal) {
    this.address = address;
    this.#user = user;
    this.#signal = signal;
  }

  get isLocal(): boolean {
    return this.#user === null;
  }

  /** Runs a script, which stops at the first command that fails. Returns the output. Throws a CommandError. */
  async run(script: string, values: Values = {}, input?: RunOptions['input']): Promise<string> {
    if (this.#lock === 'lost')
      throw unavailable(
        `${this.address}: the connection that locked that machine against other metadctl commands was closed; run this command again`,
      );
    return this.#outputOf(await this.#start(`${ONE_AT_A_TIME}\n${script}`, values, { input }));
  }

  async test(command: string, values?: Values): Promise<boolean> {
    return (await this.run(`if ${command}; then echo yes; fi`, values)) !== '';
  }

  /** Returns an empty text if the file is missing. */
  async read(path: string): Promise<string> {
    const text = await this.run('[ ! -e "$FILE" ] || head -c "$BYTES" "$FILE"', {
      FILE: path,
      BYTES: MAX_FILE_BYTES,
    });
    return text && `${text}\n`;
  }

  /** Replaces a file, completely or not at all. */
  async write(path: string, text: string, [OWNER, MODE]: Ownership): Promise<void> {
    await this.run(SCRIPTS.writeFile, { FILE: path, BYTES: Buffer.byteLength(text), OWNER, MODE }, text);
  }

  /** Checks the Debian package, or installs it, which restarts a node that runs. */
  usePackage(bytes: Buffer, action: 'check' | 'install'): Promise<string> {
    return this.run(SCRIPTS.package, { ACTION: action, SHA256: hash('sha256', bytes) }, bytes);
  }

  /** Keeps `init` and the `cluster` commands of others off this machine, until {@link unlock} or the end of this process. */
  async lock(): Promise<void> {
    if (this.#lock !== null && this.#lock !== 'lost') return;
    const [input, giveUp] = [new PassThrough(), new AbortController()];
    const heartbeat = setInterval(() => input.write('.'), HEARTBEAT_MS).unref();
    const held = Promise.withResolvers<null>();
    const ended = this.#start(
      SCRIPTS.lock,
      { HOLDER },
      {
        input,
        signal: AbortSignal.any([this.#signal, giveUp.signal]),
        onOutput: (text) => text.includes(HOLDER) && held.resolve(null),
      },
    ).finally(() => {
      clearInterval(heartbeat);
      this.#lock = 'lost';
    });
    const failure = await Promise.race([held.promise, ended]);
    if (failure?.code === EXIT.conflict)
      throw new LockedError(`${this.address}: ${afterLogin(failure.stderr)}`, EXIT.conflict);
    if (failure !== null) return void this.#outputOf(failure);
    const release = async () => {
      clearInterval(heartbeat);
      input.end();
      // The machine may be gone by now.
      setTimeout(() => giveUp.abort(), 2_000).unref();
      await Promise.allSettled([ended]);
    };
    this.#lock = { release };
  }

  async unlock(): Promise<void> {
    if (this.#lock !== 'lost') await this.#lock?.release();
  }

  #outputOf({ code, stdout, stderr }: Ended): string {
    if (!stdout.includes(BEGIN)) throw this.#loginFailure({ code, stdout, stderr });
    if (code === 0) return afterLogin(stdout);
    const cause = reasonIn({ code, stdout: afterLogin(stdout), stderr: afterLogin(stderr) });
    const reason = `${this.address}: ${cause.replace(/^metadctl: /m, '')}`;
    if (code === SSH_FAILED) throw unavailable(`${reason}\nRun this command again when the machine is back.`);
    throw new CommandError(reason, code === EXIT.conflict ? EXIT.conflict : EXIT.failed);
  }

  /**
   * The cause is in the last line, after any banner. A cloud image prints its refusal of a root login on standard
   * output.
   */
  #loginFailure(ended: Ended): CommandError {
    const { code, stdout, stderr } = ended;
    const isSudo = code !== SSH_FAILED && this.#user !== 'root' && /\bsudo/.test(stderr);
    const text = reasonIn(code === SSH_FAILED || isSudo || !stdout ? ended : { ...ended, stderr: '' });
    const reason = `${this.address}: ${text.split('\n').at(-1)?.slice(0, 500)}`;
    const advice = isSudo
      ? `${this.#user} needs sudo without a password`
      : `Make sure that "ssh ${this.#user}@${this.address}" works, or specify another user with --ssh USER`;
    return unavailable(this.isLocal ? reason : `${reason}\n${advice}.`);
  }

  #start(script: string, values: Values, more: Partial<RunOptions>): Promise<Ended> {
    const options = { signal: this.#signal, maxOutput: 2 * MAX_FILE_BYTES, ...more };
    const command = commandOf(`echo ${BEGIN}; echo ${BEGIN} >&2\n${script}`, values);
    if (this.#user === null) return run('sh', ['-c', `exec ${command}`], options);
    const sudo = this.#user === 'root' ? '' : 'sudo -n ';
    return run('ssh', [...SSH_OPTIONS, '-l', this.#user, this.address, sudo + command], options);
  }
}

/** The user's shell parses the command first, and not every shell can quote a line break. So each line is one word. */
export function commandOf(script: string, values: Values): string {
  const assignments = Object.entries(values).map(([name, value]) => `${name}=${shellWord(String(value))}`);
  const lines = [...assignments, script].join('\n').split('\n');
  return ['sh', '-c', 'eval "$(printf "%s\\n" "$@")"', 'sh', ...lines].map(shellWord).join(' ');
}

function afterLogin(output: string): string {
  return (output.includes(BEGIN) ? output.slice(output.indexOf(BEGIN) + BEGIN.length) : output).trim();
}

export function readPackage(file: string): Buffer {
  const bytes = readUserBytes(file, MAX_PACKAGE_BYTES);
  if (bytes.toString('latin1', 0, 21) === '!<arch>\ndebian-binary') return bytes;
  throw usageError(`--package: ${file} is not a Debian package`);
}

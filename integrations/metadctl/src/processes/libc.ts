import { constants } from 'node:os';
import { getSystemErrorMessage } from 'node:util';

// The system calls that Node.js does not offer. The constants are those of Linux.

const PR_SET_CHILD_SUBREAPER = 36;
const F_SETFD = 2;
const SIG_SETMASK = 2;
const SIGSET_BYTES = 128;
const WNOHANG = 1;
const [SIG_DFL, SIG_IGN] = [0n, 1n];

const DEFINITIONS = {
  fcntl: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  posix_spawnp: {
    arguments: ['pointer', 'pointer', 'pointer', 'pointer', 'pointer', 'pointer'],
    return: 'i32',
  },
  prctl: { arguments: ['i32', 'u64', 'u64', 'u64', 'u64'], return: 'i32' },
  setsid: { return: 'i32' },
  signal: { arguments: ['i32', 'pointer'], return: 'pointer' },
  sigprocmask: { arguments: ['i32', 'pointer', 'pointer'], return: 'i32' },
  strdup: { arguments: ['pointer'], return: 'pointer' },
  waitpid: { arguments: ['i32', 'pointer', 'i32'], return: 'i32' },
} as const;

/** What a new process starts with. Each character of `argv` and `env` is one byte, because they need not be UTF-8. */
export interface Launch {
  readonly argv: readonly string[];
  readonly env: readonly string[];
  /** The open descriptors above 2. */
  readonly descriptors: readonly number[];
  readonly ignoredSignals: readonly number[];
}

/** How a process has ended. `status` is what a shell reports: the exit code, or 128 plus the number of the signal. */
export interface ProcessEnd {
  readonly status: number;
  readonly isSignaled: boolean;
}

function open() {
  const { emitWarning } = process;
  // The warning that node:ffi is experimental would appear in the output of the user's command.
  process.emitWarning = () => undefined;
  try {
    return process.getBuiltinModule('node:ffi').dlopen(null, DEFINITIONS);
  } finally {
    process.emitWarning = emitWarning;
  }
}

let library: ReturnType<typeof open> | undefined;

function libc() {
  library ??= open();
  return library.functions;
}

/** Makes this process the parent of each descendant whose own parent exits, so that no descendant can leave the tree. */
export function adoptOrphans(): void {
  if (libc().prctl(PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n) !== 0)
    throw new Error('the system refuses PR_SET_CHILD_SUBREAPER');
}

export function leaveSession(): void {
  libc().setsid();
}

/** Starts a process, and returns its id. `child_process` would reset the ignored signals, and reencode the bytes. */
export function spawnProcess({ argv, env, descriptors, ignoredSignals }: Launch): number {
  const { fcntl, signal, sigprocmask } = libc();
  // Node.js has marked the descriptors as close-on-exec, blocks SIGUSR1, and ignores two more signals for itself.
  sigprocmask(SIG_SETMASK, new Uint8Array(SIGSET_BYTES), null);
  for (const descriptor of [0, 1, 2, ...descriptors]) fcntl(descriptor, F_SETFD, 0);
  const { SIGPIPE, SIGXFSZ } = constants.signals;
  for (const number of [SIGPIPE, SIGXFSZ]) signal(number, SIG_DFL);
  for (const number of ignoredSignals) signal(number, SIG_IGN);
  const pid = new Int32Array(1);
  const spawn = (words: readonly string[]) =>
    libc().posix_spawnp(pid, cString(words[0] ?? ''), null, null, cStrings(words), cStrings(env));
  let errno = spawn(argv);
  // As for execvp, an executable file without a #! line is a shell script.
  if (errno === constants.errno.ENOEXEC) errno = spawn(['/bin/sh', '-c', 'exec "$@"', 'sh', ...argv]);
  signal(SIGPIPE, SIG_IGN);
  if (errno !== 0) throw new Error(getSystemErrorMessage(-errno));
  return Number(pid[0]);
}

/** Collects the children that have ended, and returns whether any child is left. */
export function reapChildren(onEnd: (pid: number, end: ProcessEnd) => void): boolean {
  const result = new Int32Array(1);
  for (;;) {
    const pid = libc().waitpid(-1, result, WNOHANG);
    if (pid <= 0) return pid === 0;
    const [signal, code] = [Number(result[0]) & 0x7f, Number(result[0]) >> 8];
    onEnd(pid, { status: signal === 0 ? code : 128 + signal, isSignaled: signal !== 0 });
  }
}

/** The copy is never freed, because a process starts only one command. */
function cString(bytes: string): bigint {
  return libc().strdup(Buffer.from(`${bytes}\0`, 'latin1'));
}

function cStrings(list: readonly string[]): BigUint64Array {
  return BigUint64Array.from([...list.map(cString), 0n]);
}

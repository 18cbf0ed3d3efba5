import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** The `metad` script of this repository. It starts the latest build. */
export const METAD = fileURLToPath(new URL('../../packages/cluster-api/bin/metad.js', import.meta.url));
export const METADCTL = fileURLToPath(new URL('../../packages/cluster-api/bin/metadctl.js', import.meta.url));
/** A larger young generation saves a tenth of the processor time of a start. */
const NODE = [process.execPath, '--min-semi-space-size=16'] as const;
const MAX_LOG_CHARS = 1_000_000;

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

interface ProgramOptions {
  /** Variables in addition to {@link testEnvironment}. */
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** The signal that the program gets when the test process ends. */
  readonly killSignal?: NodeJS.Signals;
}

/** A running program that a test has started. It is killed when the test process ends. */
export class Program {
  readonly exited: Promise<Exit>;
  #exit: Exit | null = null;
  #log = '';
  readonly #child: ChildProcess;

  constructor(command: string, args: readonly string[], options: ProgramOptions = {}) {
    const { env = {}, cwd, killSignal = 'SIGKILL' } = options;
    this.#child = spawn(command, args, { cwd, env: testEnvironment(env), stdio: ['ignore', 'pipe', 'pipe'] });
    running.set(this.#child, killSignal);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#log = (this.#log + text).slice(-MAX_LOG_CHARS);
      });
    }
    this.exited = new Promise((resolve) => {
      this.#child.once('close', (code, signal) => {
        running.delete(this.#child);
        this.#exit = { code, signal };
        resolve(this.#exit);
      });
    });
  }

  /** Its output so far, stdout and stderr together. */
  get log(): string {
    return this.#log;
  }

  /** Null while the process runs. */
  get exit(): Exit | null {
    return this.#exit;
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Sends a signal and waits until the process has ended. */
  end(signal: NodeJS.Signals): Promise<Exit> {
    this.signal(signal);
    return this.exited;
  }
}

/** A running `metad`, or another script of this repository. */
export class ScriptProcess extends Program {
  constructor(script: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    const [command, ...flags] = script.endsWith('.sh') ? ['bash'] : NODE;
    super(command, [...flags, script, ...args], { env });
  }
}

export function spawnMetad(args: readonly string[], env?: NodeJS.ProcessEnv): ScriptProcess {
  return new ScriptProcess(METAD, args, env);
}

const TEST_SETTINGS = {
  // Tests need no time to disconnect from a stopping node.
  METAD_DRAIN_TIME: '0',
  // Each new node fills a file of this size.
  METAD_DISK_RESERVE: '4MiB',
  // Tests must not use the developer's contexts.
  METADCTL_CONFIG: '/dev/null',
};

/** The environment of a program under test. That of the developer must not configure it. */
export function testEnvironment(more: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(METAD_|METADCTL_|AWS_|NODE_OPTIONS|NODE_EXTRA_CA_CERTS|VITEST)/.test(name),
  );
  return { ...Object.fromEntries(inherited), ...TEST_SETTINGS, ...more };
}

const running = new Map<ChildProcess, NodeJS.Signals>();

function killAll(): void {
  for (const [child, signal] of running) child.kill(signal);
}

process.once('exit', killAll);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    killAll();
    process.kill(process.pid, signal);
  });
}

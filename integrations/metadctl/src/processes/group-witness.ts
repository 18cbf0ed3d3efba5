import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

/** Prints the name of each signal in its arguments that it gets, and echoes empty lines. A trap interrupts `read`. */
const SCRIPT = `
for name; do trap "echo SIG$name; trapped=1" "$name"; done
while :; do trapped=; if read -r line; then echo; elif [ -z "$trapped" ]; then exit; fi; done`;

/**
 * An idle shell in the process group of metadctl. A signal that the shell also gets was sent to the whole group, for
 * example by a terminal, `timeout` or systemd. The system does not tell the receiver of a signal about that.
 */
export class GroupWitness {
  readonly #shell;
  readonly #lines: AsyncIterator<string>;
  readonly #seen = new Set<string>();

  constructor(signals: readonly NodeJS.Signals[]) {
    const names = signals.map((signal) => signal.slice('SIG'.length));
    this.#shell = spawn('/bin/sh', ['-c', SCRIPT, 'metadctl-signals', ...names], {
      env: {},
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    // The container image has no shell. Every signal then counts as sent to metadctl alone.
    for (const source of [this.#shell, this.#shell.stdin]) source.on('error', () => undefined);
    this.#lines = createInterface(this.#shell.stdout)[Symbol.asyncIterator]();
  }

  /** Resolves when the shell has reported all signals that it got before this call. */
  async catchUp(): Promise<void> {
    // The shell may have been stopped with the group, while only metadctl was continued.
    this.#shell.kill('SIGCONT');
    this.#shell.stdin.write('\n');
    for (let line = await this.#lines.next(); line.value; line = await this.#lines.next())
      this.#seen.add(line.value);
  }

  /** Returns whether the group got the signal since the last call for that signal. Calls must not overlap. */
  async hasSeen(signal: NodeJS.Signals): Promise<boolean> {
    await this.catchUp();
    return this.#seen.delete(signal);
  }

  close(): void {
    this.#shell.kill('SIGKILL');
  }
}

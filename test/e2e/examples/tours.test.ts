import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { releasePorts, reserveRow } from '../../harness/ports.ts';
import { ScriptProcess, testEnvironment } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../skips.ts';

// Runs the commands of the README and of the manual's tour against the script of `npm start`, and compares their output.

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The ports in the documents: metadata, manage and cluster ports of three nodes and a learner. */
const SHOWN_PORTS = [8080, 9611, 21001].flatMap((first) => [first, first + 1, first + 2, first + 3]);
const NEEDS_PROGRAMS = skipFor(
  ['curl', 'pgrep'].some((name) => spawnSync(name, ['--version']).error) ? 'curl or pgrep is missing' : null,
);

/** Provides a temporary directory. The nodes belong to the script. */
const cluster = useCluster();

interface Step {
  readonly command: string;
  /** Null if the document shows none. */
  readonly output: string | null;
}

/** An `sh` or `js` block is one step. A `console` block has one for each `$`. */
function stepsIn(page: string): Step[] {
  const blocks = readFileSync(join(ROOT, page), 'utf8').matchAll(/^```(\w+)\n(.*?)^```$/gms);
  return [...blocks].flatMap(([, language, block = '']): Step[] => {
    if (language === 'sh') return [{ command: block, output: null }];
    if (language === 'js')
      return [{ command: `node --input-type=module << 'END'\n${block}END`, output: null }];
    const commands = block.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm);
    return [...commands].map(([, command = '', output = '']) => ({ command, output }));
  });
}

/** `…` stands for any lines. */
function patternOf(output: string): RegExp {
  const parts = output.trimEnd().split('…');
  return new RegExp(`^${parts.map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')).join('.*')}$`, 's');
}

/** A reader who follows a document, on other ports. Each method takes the next steps. */
class Reader {
  readonly #steps: Step[];
  readonly #ports: readonly number[];
  readonly #folder: string;
  readonly #script: ScriptProcess;
  #exports = '';

  private constructor(page: string, ports: readonly number[]) {
    this.#steps = stepsIn(page).filter(({ command }) => !command.startsWith('npm start'));
    this.#ports = ports;
    this.#folder = cluster.scratch(page.replaceAll('/', '-'));
    mkdirSync(this.#folder, { recursive: true });
    // Without a terminal, curl would show its progress.
    writeFileSync(join(this.#folder, '.curlrc'), 'silent\nshow-error\n');
    const flags = '--metadata_port 8080 --manage_port 9611 --cluster_port 21001';
    this.#script = new ScriptProcess(join(ROOT, 'examples/three-nodes/start.mjs'), [
      ...['--data_dir', join(this.#folder, 'data')],
      ...this.#withPorts(flags).split(' '),
    ]);
  }

  static async start(page: string): Promise<Reader> {
    const ports = await reserveRow(SHOWN_PORTS.length);
    const reader = new Reader(page, ports);
    const script = reader.#script;
    onTestFinished(async () => {
      await script.end('SIGTERM');
      releasePorts(ports);
    });
    await waitUntil(() => script.exit ?? script.log.includes('Ctrl-C stops'), 'the overview of npm start');
    expect(script.exit, script.log).toBeNull();
    return reader;
  }

  get stepsLeft(): readonly Step[] {
    return this.#steps;
  }

  /** Runs the steps before the first one that contains `text`, or all that are left. */
  async runUpTo(text?: string): Promise<void> {
    while (this.#steps.length > 0 && !(text && this.#steps[0]?.command.includes(text))) {
      const { command, output } = this.#next();
      if (command.startsWith('export ')) this.#exports += `${command}\n`;
      // Reads are local, so a node may still lack the last write.
      else if (command.startsWith('curl '))
        await expect.poll(() => this.run(command), { message: command }).toMatch(patternOf(output ?? ''));
      else expect(await this.run(command), command).toMatch(patternOf(output ?? ''));
    }
  }

  /** Starts the next step in a terminal of its own. A signal reaches its last command, as Ctrl-C would. */
  inAnotherTerminal(program: string): ScriptProcess {
    const file = join(this.#folder, `${this.#steps.length}.sh`);
    const command = this.#next().command.replace(new RegExp(`^${program} `, 'm'), 'exec $&');
    writeFileSync(file, this.#scriptOf(command));
    const terminal = new ScriptProcess(file, []);
    onTestFinished(() => terminal.end('SIGKILL').then(() => undefined));
    return terminal;
  }

  async run(command: string): Promise<string> {
    const script = this.#scriptOf(command);
    const { stdout } = await promisify(execFile)('bash', ['-c', script], { env: testEnvironment({}) });
    return stdout.trimEnd();
  }

  async untilMetric(shownPort: number, line: string): Promise<void> {
    const port = Number(this.#withPorts(String(shownPort)));
    await waitUntil(async () => (await send({ port, path: '/metrics' })).text.includes(`\n${line}\n`), line);
  }

  #next(): Step {
    const step = this.#steps.shift();
    if (step === undefined) throw new Error('the document has no further command');
    return step;
  }

  #scriptOf(command: string): string {
    // Other tests run a node 3 too, so pgrep looks only at the nodes of this script.
    return `set -e; exec 2>&1; cd '${ROOT}'
      export TMPDIR='${this.#folder}' CURL_HOME='${this.#folder}' METADCTL_ENDPOINTS=${this.#withPorts('127.0.0.1:9611')}
      pgrep() { command pgrep --parent ${this.#script.pid} "$@"; }
      ${this.#withPorts(this.#exports + command)}`;
  }

  #withPorts(text: string): string {
    return text.replace(
      /\b\d{4,5}\b/g,
      (shown) => `${this.#ports[SHOWN_PORTS.indexOf(Number(shown))] ?? shown}`,
    );
  }
}

test('the commands of the README print what it shows', NEEDS_PROGRAMS, async () => {
  const reader = await Reader.start('README.md');
  await reader.runUpTo('wait=true');
  const waiting = reader.inAnotherTerminal('curl');
  await reader.untilMetric(9613, 'metad_waiters 1');
  await reader.runUpTo('metadctl undo');
  await waiting.exited;
  expect(waiting.log).toBe('2.5.0');
  await reader.runUpTo();
});

test('the commands of docs/tour.md print what it shows', NEEDS_PROGRAMS, async () => {
  const reader = await Reader.start('docs/tour.md');
  await reader.runUpTo('wait=true');
  const waiting = reader.inAnotherTerminal('curl');
  await reader.untilMetric(9613, 'metad_waiters 1');
  await reader.runUpTo('kill -9');
  await waiting.exited;
  expect(waiting.log).toBe('2.5.0');

  await reader.run('metadctl transfer-leader 3');
  await reader.runUpTo('member invite');
  const learner = reader.inAnotherTerminal('metad');
  await reader.runUpTo('MetadClient');
  expect(await learner.end('SIGINT')).toEqual({ code: 0, signal: null });
  await reader.untilMetric(9611, 'metad_invited_learners 0');

  const program = reader.inAnotherTerminal('node');
  await expect.poll(() => program.log).toMatch(/^\d+ 2\.6\.0\n/);
  expect(reader.stepsLeft).toEqual([]);
});

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { releasePorts, reserveRow } from '../../harness/ports.ts';
import { ScriptProcess, testEnvironment } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { patternOf } from '../../manual/markdown.ts';
import { isLong } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// Runs the commands of the README and then those of the guide's first page against the script of `npm start`, and compares their output.

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The ports in the documents: metadata, manage and cluster ports of three nodes and a learner. */
const SHOWN_PORTS = [8080, 9611, 21001].flatMap((first) => [first, first + 1, first + 2, first + 3]);
const NEEDS_PROGRAMS = skipFor(spawnSync('curl', ['--version']).error ? 'curl is missing' : null);

/** Provides a temporary directory. The nodes belong to the script. */
const cluster = useCluster();

interface Step {
  readonly command: string;
  /** Null if the document shows none. */
  readonly output: string | null;
}

/** An `sh` or `ts` block is one step. A `console` block has one for each `$`. */
function stepsIn(page: string): Step[] {
  const blocks = readFileSync(join(ROOT, page), 'utf8').matchAll(/^```(\w+)\n(.*?)^```$/gms);
  return [...blocks].flatMap(([, language, block = '']): Step[] => {
    if (language === 'sh') return [{ command: block, output: null }];
    if (language === 'ts')
      return [{ command: `node --input-type=module-typescript << 'END'\n${block}END`, output: null }];
    const commands = block.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm);
    return [...commands].map(([, command = '', output = '']) => ({ command, output }));
  });
}

/** A reader who follows some documents, on other ports. Each method takes the next steps. */
class Reader {
  readonly #steps: Step[];
  readonly #ports: readonly number[];
  readonly #folder: string;
  readonly #script: ScriptProcess;
  #exports = '';

  private constructor(pages: readonly string[], ports: readonly number[]) {
    this.#steps = pages.flatMap(stepsIn).filter(({ command }) => !command.startsWith('npm start'));
    this.#ports = ports;
    this.#folder = cluster.scratch(`reader-${ports[0]}`);
    mkdirSync(this.#folder, { recursive: true });
    // Without a terminal, curl would show its progress.
    writeFileSync(join(this.#folder, '.curlrc'), 'silent\nshow-error\n');
    const flags = '--metadata_port 8080 --manage_port 9611 --cluster_port 21001';
    this.#script = new ScriptProcess(join(ROOT, 'examples/three-nodes/start.mjs'), [
      ...['--data_dir', join(this.#folder, 'data')],
      ...this.#withPorts(flags).split(' '),
    ]);
  }

  static async start(...pages: string[]): Promise<Reader> {
    const ports = await reserveRow(SHOWN_PORTS.length);
    const reader = new Reader(pages, ports);
    const script = reader.#script;
    onTestFinished(async () => {
      await script.end('SIGTERM');
      releasePorts(ports);
    });
    await waitUntil(() => script.exit ?? script.log.includes('Ctrl-C stops'), 'the overview of npm start');
    expect(script.exit, script.log).toBeNull();
    return reader;
  }

  /** The output of `npm start`. */
  get log(): string {
    return this.#script.log;
  }

  get pidFile(): string {
    return join(this.#folder, 'data', 'leader.pid');
  }

  get stepsLeft(): readonly Step[] {
    return this.#steps;
  }

  /** Runs the steps before the first one that contains `text`, or all that are left. */
  async runUpTo(text?: string): Promise<void> {
    while (this.#steps.length > 0 && !(text && this.#steps[0]?.command.includes(text))) {
      const { command, output } = this.#next();
      const variable = /^(\w+)=\$\(/.exec(command)?.[1];
      if (command.startsWith('export ')) this.#exports += `${command}\n`;
      else if (variable !== undefined)
        this.#exports += `${variable}=${await this.run(`${command}; echo $${variable}`)}\n`;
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
    return stdout.replaceAll('\r\n', '\n').trimEnd();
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
    return `set -e; exec 2>&1; cd '${ROOT}'
      export TMPDIR='${this.#folder}' CURL_HOME='${this.#folder}' METADCTL_ENDPOINTS=${this.#withPorts('127.0.0.1:9611')}
      ${this.#withPorts(this.#exports + command).replace('.metad/leader.pid', this.pidFile)}`;
  }

  #withPorts(text: string): string {
    return text.replace(
      /\b\d{4,5}\b/g,
      (shown) => `${this.#ports[SHOWN_PORTS.indexOf(Number(shown))] ?? shown}`,
    );
  }
}

/** Follows the steps in which a long poll ends with a write, up to the step that contains `next`. */
async function waitAndWrite(reader: Reader, next: string): Promise<void> {
  await reader.runUpTo('wait=true');
  const waiting = reader.inAnotherTerminal('curl');
  await reader.untilMetric(9613, 'metad_waiters 1');
  await reader.runUpTo(next);
  await waiting.exited;
  expect(waiting.log).toBe('2.5.0');
}

/** Starts a learner, follows the steps up to the one that contains `next`, and stops the learner. */
async function readFromLearner(reader: Reader, next: string): Promise<void> {
  const learner = reader.inAnotherTerminal('metad');
  await reader.runUpTo(next);
  expect(await learner.end('SIGINT')).toEqual({ code: 0, signal: null });
  await reader.untilMetric(9611, 'metad_invited_learners 0');
}

// Without node 1, the first endpoint of metadctl and of the client is gone.
test.for(isLong ? [1, 2, 3] : [1])(
  'the README and then the guide print what they show, if node %i leads',
  NEEDS_PROGRAMS,
  async (leader) => {
    const reader = await Reader.start('README.md', 'docs/guide/try-it.md');
    // A search by name could find the nodes of another cluster, such as those of other tests.
    const kills = reader.stepsLeft.filter(({ command }) => command.includes('kill'));
    expect(kills.map(({ command }) => command)).toEqual(['kill -9 $(cat .metad/leader.pid)']);
    await waitAndWrite(reader, 'member invite');
    await readFromLearner(reader, 'MetadClient');
    const program = reader.inAnotherTerminal('node');
    await expect.poll(() => program.log).toMatch(/^\d+ 2\.5\.0\n/);
    // The guide starts from the sample data.
    await reader.run('metadctl put /clusters/shop/release 2.4.1');
    await reader.runUpTo('kill -9');

    await reader.run(`metadctl transfer-leader ${leader}`);
    await expect.poll(() => reader.log.match(/\d(?=(?: now)? leads in)/g)?.at(-1)).toBe(String(leader));
    const pid = readFileSync(reader.pidFile, 'utf8');
    await reader.runUpTo();
    await expect.poll(() => reader.log.match(/Node \d has ended/g)).toEqual([`Node ${leader} has ended`]);
    // The id of an ended process may be reused.
    expect(existsSync(reader.pidFile) && readFileSync(reader.pidFile, 'utf8')).not.toBe(pid);

    await expect.poll(() => program.log).toMatch(/^\d+ 2\.6\.0\n/m);
  },
);

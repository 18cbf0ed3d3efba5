import { rmSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import { Guest } from '../../../harness/agent-guest.ts';
import type { ScriptProcess } from '../../../harness/script-process.ts';
import { waitUntil } from '../../../harness/wait-until.ts';

/** The content of each file, by its name. */
export type Files = Readonly<Record<string, string>>;

export type Command = 'check' | 'reload';

/** A file lists the values in one branch. The branch has the name of the file, and is below `prefix`. */
export interface Resource {
  readonly name: string;
  readonly prefix: string;
}

/** The commands of this file never hang. */
export const NEVER_HANGING = 'keys';

/**
 * The script of all checks and reloads. A check notes the content that it was given, and a reload copies its file, as a
 * service would load it. The lock keeps the reload of a killed agent from overwriting a newer copy.
 */
const COMMAND = `cd "$(dirname "$0")" || exit
if [ "$2" != ${NEVER_HANGING} ] && [ -e "hang-$1" ]; then
  touch hanging
  while [ -e "hang-$1" ]; do sleep 0.05; done
  touch resumed
fi
if [ "$1" = check ]; then
  content=$(cat "$3") && echo "$2 $content" >> checked
else
  flock lock sh -c "cp $2 loading && mv loading $2.loaded"
fi
`;

/** The content of a file whose branch has these values. */
export function render(values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(([key, value]) => `${key}=${value};`);
  return `[${pairs.sort().join('')}]`;
}

/** A guest whose agent can be stopped, and whose commands can be made to hang. */
export class Machine {
  readonly name: string;
  readonly resources: readonly Resource[];
  readonly #guest: Guest;
  #agent: ScriptProcess | null = null;
  /** The last claim of the running agent. */
  #claim: { readonly word: string; readonly version: number } | null = null;
  /** The length of the list of checked contents that `takeChecked` has returned. */
  #taken = 0;
  #added = 0;

  constructor(options: { name: string; folder: string; address: string; resources: readonly Resource[] }) {
    this.name = options.name;
    this.resources = options.resources;
    const guest = new Guest(options.folder, options.address);
    this.#guest = guest;
    guest.onSent = (text) => {
      const [, word, version] = /^GET \S*[?&](applied|failed)=(\d+)/.exec(text) ?? [];
      if (word !== undefined) this.#claim = { word, version: Number(version) };
    };
    writeFileSync(guest.path('command.sh'), COMMAND);
    for (const resource of options.resources) this.#keep(resource);
  }

  get address(): string {
    return this.#guest.address;
  }

  get log(): string {
    return this.#guest.log;
  }

  get files(): Files {
    return this.#readAll('');
  }

  /** What the reloads have last seen. */
  get loaded(): Files {
    return this.#readAll('.loaded');
  }

  /** Whether the running agent has last said this of a version, or of a later one. */
  hasClaimed(word: 'applied' | 'failed', version: number): boolean {
    return this.#claim?.word === word && this.#claim.version >= version;
  }

  /** Returns the files that were checked since the last call, each as its name and its content. */
  takeChecked(): string[] {
    const lines = (this.#guest.read('checked') ?? '').split('\n').slice(this.#taken, -1);
    this.#taken += lines.length;
    return lines;
  }

  connect(ports: readonly number[]): Promise<void> {
    return this.#guest.connect(ports);
  }

  async start(): Promise<void> {
    this.#claim = null;
    this.#agent = await this.#guest.start('--watch');
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const exit = await this.#agent?.end(signal);
    expect(exit, this.log).toEqual(signal === 'SIGTERM' ? { code: 0, signal: null } : { code: null, signal });
  }

  /** Adds a resource with the content of `role`, and sends SIGHUP. Returns the name of its file. */
  addResource(): string {
    const name = `added-${++this.#added}`;
    this.#guest.keep(name, { prefix: '/self', keys: ['role'] }, templateOf('role'));
    this.#agent?.signal('SIGHUP');
    return name;
  }

  read(name: string): string | null {
    return this.#guest.read(name);
  }

  /** Makes the next commands of this kind hang until `resume`. */
  hang(command: Command): void {
    for (const name of ['hanging', 'resumed']) rmSync(this.#guest.path(name), { force: true });
    writeFileSync(this.#guest.path(`hang-${command}`), '');
  }

  async untilHanging(): Promise<void> {
    await waitUntil(() => this.read('hanging') !== null, `a hanging command on ${this.name}`);
  }

  /** Lets the commands go on. One that hangs must still be alive. */
  async resume(): Promise<void> {
    const isHanging = this.read('hanging') !== null;
    for (const name of ['hang-check', 'hang-reload']) rmSync(this.#guest.path(name), { force: true });
    if (isHanging)
      await waitUntil(() => this.read('resumed') !== null, `the command on ${this.name} to go on`);
  }

  close(): Promise<void> {
    return this.#guest.close();
  }

  #keep({ name, prefix }: Resource): void {
    const script = `sh ${this.#guest.path('command.sh')}`;
    const commands = {
      check_cmd: `${script} check ${name} {{.src}}`,
      reload_cmd: `${script} reload ${name}`,
    };
    this.#guest.keep(name, { prefix, keys: [name], ...commands }, templateOf(name));
  }

  #readAll(suffix: string): Files {
    return Object.fromEntries(
      this.resources.map(({ name }) => [name, this.read(name + suffix) ?? 'missing']),
    );
  }
}

function templateOf(name: string): string {
  return `[{{range gets "/${name}/*"}}{{base .Key}}={{.Value}};{{end}}]`;
}

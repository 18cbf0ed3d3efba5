import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { PACKAGE_VERSION } from '../../../packages/cluster-api/src/process/program.ts';
import type { Ran } from '../../harness/metadctl.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { testEnvironment } from '../../harness/script-process.ts';
import { ROOT } from '../../runner/parts.ts';
import { skipFor } from '../../runner/skips.ts';

export const NEEDS_ROOT = {
  ...skipFor(process.getuid?.() === 0 ? null : 'only root can make namespaces'),
  timeout: 180_000,
};
export const OPERATOR = '10.0.0.9';
const MACHINES = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5', '10.0.0.6', OPERATOR];
const FAKES =
  'on ssh sudo runuser dpkg dpkg-deb dpkg-query apt-get systemctl journalctl metad-gateway metad metadctl';

/**
 * Only 10.0.0.1 is on an interface that leads anywhere. The shell stays, and reaps the nodes.
 *
 * A lab has its own process ids, so it needs its own host name. metadctl removes the temporary backups of its host whose
 * process it does not find, and so would remove those that another test is using.
 */
const NETWORK = `
  hostname $0
  ip link set lo up
  ip link add br0 type veth peer name other
  ip address add 10.0.0.1/24 dev br0
  ip link set br0 up
  ip link set other up
  for last in 2 3 4 5 6 $(seq 41 47); do ip address add 10.0.0.$last/32 dev lo; done
  echo ready
  read -r`;

/**
 * Machines for `metadctl init` and `setup`, with real nodes but the fake ssh, apt and systemd of fakes.sh. Each has its own
 * /etc, /var/lib and home; /var/lib/share is a network share. They share a network without a way out, and all their processes end with the test.
 */
export class Lab {
  readonly #folder = mkdtempSync(join(tmpdir(), 'metad-lab-'));
  readonly #holder: ChildProcess;
  #oldRelease = '';

  private constructor() {
    const namespaces = ['--net', '--uts', '--pid', '--fork', '--kill-child', '--mount-proc'];
    this.#holder = spawn(
      'unshare',
      [...namespaces, 'bash', '--norc', '-ec', NETWORK, basename(this.#folder)],
      {
        env: { PATH: `${process.env.PATH}:/usr/sbin` },
        stdio: ['pipe', 'pipe', 'inherit'],
      },
    );
  }

  /** The machines `installed` have the package. */
  static async open(...installed: readonly string[]): Promise<Lab> {
    const lab = new Lab();
    const closed = once(lab.#holder, 'close');
    onTestFinished(async () => {
      lab.#holder.stdin?.end();
      await closed;
      rmSync(lab.#folder, { recursive: true });
    });
    await Promise.race([once(lab.#holder.stdout ?? lab.#holder, 'data'), closed]);
    for (const name of ['bin', 'share', 'tmp']) mkdirSync(lab.path(name));
    for (const name of FAKES.split(' '))
      symlinkSync(join(import.meta.dirname, 'fakes.sh'), lab.path('bin', name));
    writeFileSync(lab.path('crashes'), '');
    for (const machine of MACHINES) lab.reinstall(machine);
    for (const machine of installed) await lab.ok(machine, 'apt-get install');
    return lab;
  }

  /** Gives a machine empty disks. Its node must be stopped. */
  reinstall(machine: string): void {
    rmSync(this.path(machine), { recursive: true, force: true });
    for (const name of ['etc', 'lib', 'run', 'home'])
      mkdirSync(this.path(machine, name), { recursive: true });
    writeFileSync(this.path(machine, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
    writeFileSync(this.path(machine, 'etc/group'), 'root:x:0:\n');
    writeFileSync(this.path(machine, 'etc/hosts'), '10.0.0.1 one.example\n');
    for (const [name, release] of Object.entries({ metad: PACKAGE_VERSION, old: PREVIOUS_RELEASE.version }))
      writeFileSync(this.path(machine, `home/${name}.deb`), `!<arch>\ndebian-binary\n${release}\nmetad`);
    symlinkSync(this.path('share'), this.path(machine, 'lib/share'));
  }

  /** Lets a machine run the previous release, once it has installed old.deb. */
  buildOldRelease(): void {
    this.#oldRelease = buildPreviousRelease().directory;
  }

  path(...names: readonly string[]): string {
    return join(this.#folder, ...names);
  }

  read(...names: readonly string[]): string {
    return readFileSync(this.path(...names), 'utf8');
  }

  /** Runs a script as root of a machine, in its home. */
  run(machine: string, script: string, env: NodeJS.ProcessEnv = {}): Promise<Ran> {
    const namespaces = `/proc/${this.#holder.pid}/ns`;
    const enter = [
      `--net=${namespaces}/net`,
      `--uts=${namespaces}/uts`,
      `--mount=${namespaces}/mnt`,
      `--pid=${namespaces}/pid_for_children`,
    ];
    const own = {
      PATH: `${this.path('bin')}:${process.env.PATH}`,
      METADCTL_CONFIG: '',
      TMPDIR: this.path('tmp'),
      LAB: this.#folder,
      SOURCE: ROOT,
      OLD_RELEASE: this.#oldRelease,
      OLD_VERSION: PREVIOUS_RELEASE.version,
      NODE: process.execPath,
    };
    return new Promise((resolve) => {
      const args = [...enter, 'on', machine, `exec 2>&1; ${script}`];
      const child = execFile(
        'nsenter',
        args,
        { env: testEnvironment({ ...own, ...env }) },
        (_, output, errors) => resolve({ code: child.exitCode, output: output + errors }),
      );
      child.stdin?.end();
    });
  }

  /** Returns the output. Throws it if the script fails. */
  async ok(machine: string, script: string): Promise<string> {
    const { code, output } = await this.run(machine, script);
    if (code !== 0) throw new Error(`${script} ended with ${code}: ${output}`);
    return output;
  }

  /** Kills metadctl at the first step that matches: see crash.mjs. Returns the output. Throws it if the script ends otherwise. */
  async crash(machine: string, script: string, step: RegExp): Promise<string> {
    const before = this.read('crashes');
    const { code, output } = await this.run(machine, script, { CRASH_AT: step.source });
    if (this.read('crashes') === before)
      throw new Error(`${script} was not killed, but ended with ${code}: ${output}`);
    return output;
  }

  /**
   * Repeats a script until it succeeds, and kills metadctl once at each step that matches: see crash.mjs. Returns these steps.
   * Throws if a run fails for another reason.
   */
  async despiteCrashes(machine: string, script: string, steps: RegExp): Promise<string[]> {
    for (;;) {
      const before = this.read('crashes');
      const { code, output } = await this.run(machine, script, { CRASH_AT: steps.source });
      if (code === 0) return before.match(/.+/g) ?? [];
      if (this.read('crashes') === before) throw new Error(`${output}after the crashes at\n${before}`);
    }
  }
}

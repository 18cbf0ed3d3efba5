import { isTooOld, OLDEST_RELEASE, UPGRADE_STEP } from '@metad/metad-api/internal/releases';
import { printable } from '../../../operator-shared/src/text.ts';
import type { RecordedNode } from '../access/cluster-record.ts';
import { CommandError, conflict } from '../framework/command-error.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import type { Installer } from './installer.ts';
import { type Machine, readPackage } from './machine.ts';
import { formatNodeFile, type NodeFile } from './node-file.ts';

export interface InstallerOptions {
  readonly machineAt: (address: string) => Promise<Machine>;
  /** The path of the Debian package. */
  readonly packageFile: string | undefined;
  readonly print: (text: string) => void;
}

/** Runs `metadctl setup` on machines, one after the other, so that the questions of ssh don't mix. */
export class MachineInstaller implements Installer {
  readonly #options: InstallerOptions;
  readonly #package: Buffer | null;

  constructor(options: InstallerOptions) {
    this.#options = options;
    this.#package = options.packageFile === undefined ? null : readPackage(options.packageFile);
  }

  /** Returns the machines that need the package. Throws a CommandError if one can't get it. Changes nothing. */
  async findLacking(addresses: readonly string[]): Promise<Machine[]> {
    const lacking: Machine[] = [];
    for (const address of addresses) {
      const machine = await this.#options.machineAt(address);
      const state = await machine.run(SCRIPTS.findPackage);
      if (state === 'missing' && this.#package !== null) lacking.push(machine);
      else expectReady(machine, state);
    }
    return lacking;
  }

  async prepare(addresses: readonly string[]): Promise<void> {
    const lacking = await this.findLacking(addresses);
    if (this.#package === null) return;
    for (const machine of lacking) {
      await machine.usePackage(this.#package, 'install');
      this.#options.print(`${machine.address}: installed the package`);
      expectReady(machine, await machine.run(SCRIPTS.findPackage));
    }
  }

  async check(node: RecordedNode, file: NodeFile): Promise<void> {
    await this.#setUp(node, file, 'metadctl setup --dry-run -');
  }

  async install(node: RecordedNode, file: NodeFile): Promise<void> {
    const output = await this.#setUp(node, file, 'metadctl setup -');
    for (const line of output.split('\n')) this.#options.print(`${node.address}: ${printable(line)}`);
  }

  async #setUp(node: RecordedNode, file: NodeFile, command: string): Promise<string> {
    const machine = await this.#options.machineAt(node.address);
    return machine.run(command, {}, formatNodeFile(file));
  }
}

/** An upgrade restarts a node that runs, so it is never a side effect. */
function expectReady({ address }: Machine, state: string): void {
  if (state === 'missing')
    throw new CommandError(
      `${address} does not have the metad Debian package; install it there, or pass it with --package FILE`,
    );
  if (isTooOld(state))
    throw conflict(
      `${address} has a release of metad older than ${OLDEST_RELEASE}; upgrade its package. If that machine is a node of a running cluster, ${UPGRADE_STEP}`,
    );
}

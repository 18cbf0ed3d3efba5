import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingGo } from '../../../release/go.ts';
import { PROVIDER_SOURCE } from '../../../release/provider.ts';
import { RELEASE, sh } from '../shell.ts';

const hasTofu = (await sh('command -v tofu || true')).trim() !== '';

/** A reason for `skipFor`, or null. */
export const missingTofu = hasTofu ? missingGo : 'tofu is not on the PATH; conda-forge has it as opentofu';

export const ARCHIVE = `${RELEASE}/terraform-provider-metad_*_linux_amd64.tar.gz`;
export const REQUIRED = `terraform {
  required_providers {
    metad = { source = "${PROVIDER_SOURCE}" }
  }
}\n`;

export const resource = (type: string, attributes: string, name = 'it'): string =>
  `resource "${type}" "${name}" {\n${attributes}\n}\n`;
export const host = (name: string, attributes: string): string =>
  resource('metad_host', `name = "${name}"\n${attributes}`, name);

/** Unpacks the released provider into `home`. Returns variables with which `tofu` looks nowhere else. */
export async function installProvider(home: string): Promise<NodeJS.ProcessEnv> {
  const [mirror, settings] = [join(home, 'mirror'), join(home, 'tofurc')];
  mkdirSync(mirror);
  await sh(`tar -C ${mirror} -xf ${ARCHIVE}`);
  writeFileSync(settings, `provider_installation {\n  filesystem_mirror {\n    path = "${mirror}"\n  }\n}\n`);
  return { PATH: process.env.PATH, HOME: home, USER: 'tofu', TF_CLI_CONFIG_FILE: settings, TF_INPUT: '0' };
}

/** A folder with a configuration and its state. */
export class Workspace {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;

  private constructor(folder: string, env: NodeJS.ProcessEnv) {
    this.folder = folder;
    this.env = { ...env, TF_CLI_ARGS: '-no-color' };
  }

  static async open(folder: string, env: NodeJS.ProcessEnv, configuration: string): Promise<Workspace> {
    const workspace = new Workspace(folder, env);
    workspace.write(configuration);
    await workspace.ok('init');
    return workspace;
  }

  write(configuration: string): void {
    writeFileSync(join(this.folder, 'main.tf'), REQUIRED + configuration);
  }

  get state(): string {
    return readFileSync(join(this.folder, 'terraform.tfstate'), 'utf8');
  }

  /** Resolves to the output, with single spaces for all white space: `tofu` wraps its messages. */
  ok(...args: readonly string[]): Promise<string> {
    return this.#expect(0, args);
  }

  fails(...args: readonly string[]): Promise<string> {
    return this.#expect(1, args);
  }

  apply(...args: readonly string[]): Promise<string> {
    return this.ok('apply', '-auto-approve', ...args);
  }

  async expectEmptyPlan(): Promise<void> {
    await this.ok('plan', '-detailed-exitcode');
  }

  /** Saves a plan in the file `saved`. Rejects if it is empty. */
  plan(): Promise<string> {
    return this.#expect(2, ['plan', '-detailed-exitcode', '-out=saved']);
  }

  outputs(): Record<string, unknown> {
    const outputs: Record<string, { value: unknown }> = JSON.parse(this.state).outputs;
    return Object.fromEntries(Object.entries(outputs).map(([name, { value }]) => [name, value]));
  }

  /** For a command that may fail. */
  async attempt(...args: readonly string[]): Promise<{ hasSucceeded: boolean; output: string }> {
    const { code, output } = await this.#run(args);
    return { hasSucceeded: code === 0, output };
  }

  async #expect(expected: number, args: readonly string[]): Promise<string> {
    const { code, output } = await this.#run(args);
    if (code !== expected) throw new Error(`tofu ${args.join(' ')} ended with ${code}\n${output}`);
    return output.replaceAll(/\s+/g, ' ');
  }

  #run(args: readonly string[]): Promise<{ code: unknown; output: string }> {
    const options = { cwd: this.folder, env: this.env, maxBuffer: 2 ** 26 };
    return new Promise((resolve) => {
      execFile('tofu', args, options, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : error.code, output: `${stdout}${stderr}` }),
      );
    });
  }
}

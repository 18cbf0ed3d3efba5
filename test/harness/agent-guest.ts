import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildAgent } from './agent.ts';
import { Program } from './script-process.ts';
import { TcpProxy } from './tcp-proxy.ts';

/** A machine with `metad-agent`: its folder, and its way to the nodes. */
export class Guest {
  readonly folder: string;
  readonly address: string;
  /** Gets each piece of text that the agent sends to a node. */
  onSent: ((text: string) => void) | null = null;
  /** The agent to start. Default: that of the current sources. */
  program: string | undefined;
  readonly #proxies: TcpProxy[] = [];
  readonly #nodes: string[] = [];
  #agent: Program | null = null;

  /** `address` is one of the loopback addresses. The nodes see it as the source of the agent's connections. */
  constructor(folder: string, address: string) {
    this.folder = folder;
    this.address = address;
    for (const name of ['conf.d', 'templates']) mkdirSync(this.path(name));
  }

  get log(): string {
    return this.#agent?.log ?? '';
  }

  get isRunning(): boolean {
    return this.#agent?.exit === null;
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Null if the file is missing. */
  read(name: string): string | null {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), 'utf8') : null;
  }

  /** Makes the agent keep the file `name`. Without a template it is equal to its one key. */
  keep(name: string, settings: Record<string, unknown>, template?: string): void {
    const source = template === undefined ? {} : { src: `${name}.tmpl` };
    const lines = Object.entries({ ...source, dest: this.path(name), ...settings }).map(
      ([key, value]) => `${key} = ${JSON.stringify(value)}\n`,
    );
    writeFileSync(this.path(`conf.d/${name}.toml`), `[template]\n${lines.join('')}`);
    if (template !== undefined) writeFileSync(this.path(`templates/${name}.tmpl`), template);
  }

  /** Gives the agent these ports of 127.0.0.1 as its nodes. */
  async connect(ports: readonly number[]): Promise<void> {
    for (const port of ports) {
      const proxy = new TcpProxy({ port, localAddress: this.address, noDelay: true }, (inner, connect) => {
        const outer = connect();
        inner.pipe(outer).pipe(inner);
        inner.on('data', (bytes) => this.onSent?.(bytes.toString()));
        inner.on('error', () => outer.destroy()).on('close', () => outer.destroy());
        outer.on('error', () => inner.resetAndDestroy());
      });
      this.#proxies.push(await proxy.listen());
      this.#nodes.push('-node', `http://127.0.0.1:${proxy.port}`);
    }
  }

  async start(...flags: string[]): Promise<Program> {
    if (this.#nodes.length === 0) throw new Error('without a node, the agent would ask its default address');
    const folders = ['-confdir', this.folder, '-state-dir', this.path('state')];
    this.#agent = new Program(this.program ?? (await buildAgent()), [...this.#nodes, ...folders, ...flags]);
    return this.#agent;
  }

  async kill(): Promise<void> {
    await this.#agent?.end('SIGKILL');
  }

  async close(): Promise<void> {
    await this.kill();
    for (const proxy of this.#proxies) proxy.stopListening();
  }
}

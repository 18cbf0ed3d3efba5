import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeOf } from '@metad/kv-store';
import { isMacClient, MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { MetadManageClient } from '@metad/metad-api/client';
import { expect, onTestFinished } from 'vitest';
import { listening } from '../../packages/metad-api/test/support/listening.ts';
import { addGateway } from '../../packages/metad-api/test/support/test-gateway.ts';
import { settle, TestNode } from '../../packages/metad-api/test/support/test-node.ts';
import { metadctl, type Ran } from '../harness/metadctl.ts';

/** One node with a real store in this process, with `metadctl` for its operators, and guests in the networks red and blue. */
export class InProcessSite {
  readonly node = new TestNode();
  readonly #folder = mkdtempSync(join(tmpdir(), 'site-'));
  #endpoint = '';

  static async open(level = MAX_FEATURE_LEVEL): Promise<InProcessSite> {
    const site = new InProcessSite();
    site.node.replica.applyAll([{ type: 'setFeatureLevel', level }]);
    site.#endpoint = `127.0.0.1:${(await listening(site.node.apps.manage.listener)).port}`;
    onTestFinished(async () => {
      site.node.apps.stop();
      rmSync(site.#folder, { recursive: true });
      await settle();
    });
    for (const network of ['red', 'blue', 'default'])
      await site.node.write('PUT', `/v1/networks/${network}`, { proxies: ['127.0.0.1'] });
    return site;
  }

  get version(): number {
    return this.node.replica.version();
  }

  get client(): MetadManageClient {
    return new MetadManageClient({ endpoints: [`http://${this.#endpoint}`] });
  }

  /** Lets machines with a MAC address in these networks read. */
  addGateway(...networks: string[]): void {
    this.node.replica.applyAll([writeOf([addGateway(...networks)])]);
  }

  /** The words of `line` have no spaces. */
  run(line: string): Promise<Ran> {
    return metadctl(...line.split(' '), '--endpoints', this.#endpoint);
  }

  /** Runs commands that must succeed. Returns the output of the last one. */
  async must(...lines: readonly string[]): Promise<string> {
    let output = '';
    for (const line of lines) {
      const ran = await this.run(line);
      expect(ran, line).toMatchObject({ code: 0 });
      output = ran.output;
    }
    return output;
  }

  /** A new folder with one file. */
  folderWith(name: string, content: string): string {
    const folder = mkdtempSync(join(this.#folder, 'files-'));
    writeFileSync(join(folder, name), content);
    return folder;
  }

  /** A file for `metadctl apply`. */
  fileWith(definition: object): string {
    return join(this.folderWith('fleet.json', JSON.stringify(definition)), 'fleet.json');
  }

  async ask(address: string, path: string): Promise<Response> {
    const sent = isMacClient(address)
      ? { client: address }
      : { client: '127.0.0.1', headers: headersOf(address) };
    return await this.node.metadata(path, sent);
  }

  /** What the machine with this address reads; null for a refusal. */
  async read(address: string, path: string): Promise<string | null> {
    const response = await this.ask(address, path);
    return response.ok ? await response.text() : null;
  }

  async manage(path: string) {
    const response = await this.node.manage('GET', path, undefined, {
      headers: { accept: 'application/json' },
    });
    return response.ok ? JSON.parse(await response.text()) : null;
  }
}

/** Those of a network's proxy. */
export function headersOf(address: string): Record<string, string> {
  const [ip = '', network = 'default'] = address.split('@');
  return { 'x-forwarded-for': ip, 'x-metad-network': network };
}

export function warningsIn(output: string): string[] {
  return [...output.matchAll(/^metadctl: warning: (.*)$/gm)].map(([, text = '']) => text);
}

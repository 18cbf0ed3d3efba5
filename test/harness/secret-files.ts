import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from './cluster.ts';
import { waitUntil } from './wait-until.ts';

const SETTINGS = {
  cert: 'tls_cert',
  key: 'tls_key',
  ca: 'tls_ca',
  token: 'cluster_token_file',
  manageToken: 'manage_token_file',
} as const;

export type Secrets = { readonly [Name in keyof typeof SETTINGS]?: string };

/** The tokens and certificates of the nodes of one test. */
export class SecretFiles {
  readonly #cluster: Cluster;
  readonly #directory: string;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#directory = cluster.scratch('secrets');
  }

  /** Returns the flags for these files. */
  write(id: number, secrets: Secrets): string[] {
    return Object.entries(secrets).flatMap(([name, content]) => {
      const file = join(this.#directory, `${id}.${name}`);
      // With the same size and time, a node notices no change by itself. So each reload belongs to one SIGHUP.
      writeFileSync(file, content.padEnd(4096, '\n'), { mode: 0o600 });
      utimesSync(file, 0, 0);
      return [`--${SETTINGS[name as keyof Secrets]}`, file];
    });
  }

  /** Replaces files, sends SIGHUP, and returns the node's next log line about a reload. */
  reload(id: number, secrets: Secrets): Promise<string> {
    const node = this.#cluster.process(id);
    const { length } = node.log;
    this.write(id, secrets);
    node.signal('SIGHUP');
    return waitUntil(
      () => /(reloaded|cannot reload).*\n/.exec(node.log.slice(length))?.[0],
      `node ${id} to reload`,
    );
  }
}

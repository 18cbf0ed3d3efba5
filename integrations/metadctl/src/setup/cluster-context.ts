import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { unlessFailed } from '@metad/cluster-api/internal';
import { ADDRESS, type RecordedNode } from '../access/cluster-record.ts';
import { conflict } from '../framework/command-error.ts';
import { type Context, ContextFile } from '../framework/context-file.ts';
import type { KeyDirectory } from './key-directory.ts';
import { endpointOf } from './node-settings.ts';

const DEFAULT_NAME = 'prod';

/** The directory with the token of a context, by default of the current one. */
export function directoryOfContext(name: string | undefined): string | undefined {
  const { contexts, current } = new ContextFile();
  const token = contexts.get(name ?? (process.env.METADCTL_CONTEXT || current) ?? '')?.token_file;
  return token && dirname(token);
}

/** The context that uses the token of a key directory. It may not exist yet. */
export class ClusterContext {
  readonly name: string;
  readonly #keys: KeyDirectory;

  /** Throws a CommandError if the name belongs to another cluster. */
  constructor(keys: KeyDirectory, wanted: string | undefined) {
    this.#keys = keys;
    const { contexts } = new ContextFile();
    this.name = wanted ?? [...contexts].find(([, one]) => this.#isOwn(one))?.[0] ?? DEFAULT_NAME;
    const existing = contexts.get(this.name);
    if (existing === undefined || this.#isOwn(existing)) return;
    const same =
      existing.token_file &&
      `To work on that context's cluster, use the keys in ${dirname(existing.token_file)}. `;
    throw conflict(
      `the context ${this.name} exists, and does not use the keys in ${keys.path}. ${same ?? ''}` +
        'For another cluster, choose a different context name with --context',
    );
  }

  /** Empty if the context does not exist. */
  get endpoints(): string[] {
    return endpointsOf(new ContextFile().contexts.get(this.name));
  }

  /** The hosts in all contexts with the same CA. If the keys are an old copy, the present cluster may be there. */
  relatedHosts(): string[] {
    const { authorityFile } = this.#keys;
    const hasSameAuthority = ({ ca = '' }: Context): boolean =>
      unlessFailed(() => readFileSync(ca).equals(readFileSync(authorityFile))) === true;
    const endpoints = [...new ContextFile().contexts.values()].filter(hasSameAuthority).flatMap(endpointsOf);
    return endpoints.flatMap(
      (one) => ADDRESS.safeParse(URL.parse(one)?.hostname.replace(/^\[|\]$/g, '')).data ?? [],
    );
  }

  /** Throws a CommandError if the context has outlived its keys. New keys in their place would fit no node. */
  refuseLostKeys(): void {
    if (this.endpoints.length === 0 || existsSync(this.#keys.tokenFile)) return;
    throw conflict(
      `the context ${this.name} needs ${this.#keys.tokenFile}, which is missing. Restore the key directory from your backup. ` +
        `If the cluster is gone for good, run metadctl context remove ${this.name}`,
    );
  }

  /** Throws a CommandError if a context says that one of these machines has another cluster, even one that lost its disks. */
  refuseKnownMachines(nodes: readonly RecordedNode[]): void {
    for (const [name, context] of new ContextFile().contexts) {
      const known = nodes.find((node) => endpointsOf(context).includes(endpointOf(node)));
      if (known === undefined || this.#isOwn(context)) continue;
      throw conflict(
        `${known.address} is a node of the context ${name}, which does not use the keys in ${this.#keys.path}. ` +
          `If that cluster is gone for good, run metadctl context remove ${name}`,
      );
    }
  }

  /** Adds nodes to the endpoints, in place of `former` ones. A new context becomes the current one. */
  async include(nodes: readonly RecordedNode[], former: readonly RecordedNode[] = []): Promise<void> {
    const file = new ContextFile();
    const existing = file.contexts.get(this.name);
    const [wanted, gone] = [nodes.map(endpointOf), former.map(endpointOf)];
    const kept = endpointsOf(existing).filter((one) => wanted.includes(one) || !gone.includes(one));
    const endpoints = [...new Set([...kept, ...wanted])].join();
    const { authorityFile: ca, tokenFile: token_file } = this.#keys;
    if (existing === undefined) await file.setAndUse(this.name, { endpoints, ca, token_file });
    else if (existing.endpoints !== endpoints) await file.set(this.name, { ...existing, endpoints });
  }

  #isOwn({ token_file }: Context): boolean {
    const real = (file: string): string => (existsSync(file) ? realpathSync(file) : file);
    return token_file !== undefined && real(token_file) === real(this.#keys.tokenFile);
  }
}

function endpointsOf(context: Context | undefined): string[] {
  return context?.endpoints.split(',').map((text) => text.trim().replace(/\/$/, '')) ?? [];
}

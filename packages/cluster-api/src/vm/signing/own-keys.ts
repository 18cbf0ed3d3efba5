import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncFileAsync } from '@metad/kv-store/internal';
import type { SigningAlgorithm } from '@metad/kv-store/internal/vm';
import type { Logger } from 'pino';
import { reasonOf } from '../../process/reason.ts';
import type { CryptoQueue } from './crypto-queue.ts';
import type { PrivateKey } from './private-key.ts';

/**
 * The folder of the private keys, in the data directory. Snapshots and backups have only the state, so they never
 * contain these keys.
 */
export const KEY_FOLDER = 'signing-keys';

const FILE_NAME = /^([0-9a-f]{32})\.json$/;

/**
 * The private keys with which this node signs identity tokens, in memory and in files. A fault of a file never stops
 * the node: the node generates a new key instead.
 */
export class OwnKeys {
  readonly #folder: string;
  readonly #queue: CryptoQueue;
  readonly #logger: Logger;
  /** The keys by id. Null: the key's file is damaged. */
  readonly #keys = new Map<string, PrivateKey | null>();

  constructor(options: { readonly dataDir: string; readonly queue: CryptoQueue; readonly logger: Logger }) {
    this.#folder = join(options.dataDir, KEY_FOLDER);
    this.#queue = options.queue;
    this.#logger = options.logger;
  }

  /** Includes the ids of damaged files. */
  get ids(): string[] {
    return [...this.#keys.keys()];
  }

  get(id: string): PrivateKey | null {
    return this.#keys.get(id) ?? null;
  }

  async load(): Promise<void> {
    if (!existsSync(this.#folder)) return;
    const names = await this.#orWarn(readdir(this.#folder), 'cannot read the signing keys');
    for (const id of (names ?? []).flatMap((name) => FILE_NAME.exec(name)?.[1] ?? [])) {
      const { readKeyText } = await import('./private-key.ts');
      const text = await this.#orWarn(readFile(this.#fileOf(id), 'utf8'), 'cannot read a signing key');
      // The error is not logged, because it may quote the private key.
      const [read] = await Promise.allSettled([readKeyText(text ?? '')]);
      const key = read.status === 'fulfilled' && read.value.id === id ? read.value : null;
      if (key === null)
        this.#logger.warn(
          `this node will generate a new signing key, because its key file is damaged: ${this.#fileOf(id)}`,
        );
      this.#keys.set(id, key);
    }
  }

  async generate(algorithm: SigningAlgorithm): Promise<PrivateKey> {
    const { generateKeyText, readKeyText } = await import('./private-key.ts');
    const text = await this.#queue.run(() => generateKeyText(algorithm));
    const key = await readKeyText(text);
    await this.#orWarn(
      this.#save(key.id, text),
      'cannot save a signing key for identity tokens to disk, so the key will be lost when this node restarts',
    );
    this.#keys.set(key.id, key);
    return key;
  }

  async remove(id: string): Promise<void> {
    this.#keys.delete(id);
    await this.#orWarn(rm(this.#fileOf(id), { force: true }), 'cannot delete an old signing key');
  }

  /** A crash may leave a part of the file. The key is not published then, so the next start deletes it. */
  async #save(id: string, text: string): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    await writeFile(this.#fileOf(id), text, { flag: 'wx', mode: 0o600, flush: true });
    for (const folder of [this.#folder, dirname(this.#folder)]) await syncFileAsync(folder);
  }

  #fileOf(id: string): string {
    return join(this.#folder, `${id}.json`);
  }

  async #orWarn<T>(work: Promise<T>, failure: string): Promise<T | null> {
    try {
      return await work;
    } catch (error) {
      this.#logger.warn({ folder: this.#folder }, `${failure}: ${reasonOf(error)}`);
      return null;
    }
  }
}

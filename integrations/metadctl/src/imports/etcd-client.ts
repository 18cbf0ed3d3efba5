import { isUtf8 } from 'node:buffer';
import { ROOT } from '@metad/kv-store/internal';
import { z } from 'zod';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { showProgress } from '../framework/progress.ts';
import { type Downloader, OversizeResponse, SourceRefusal, unexpected } from './http-client.ts';
import type { ImportBuffer } from './import-buffer.ts';

/**
 * The number of keys in a page. The first page fits a response even with values of 1.5 MiB, etcd's default limit. Later
 * pages aim at `PAGE_BYTES`.
 */
const PAGE_KEYS = { first: 64, max: 2000 };
const PAGE_BYTES = 16 * 1024 * 1024;

const BYTES = z
  .string()
  .default('')
  .transform((base64) => Buffer.from(base64, 'base64'));
const PAGE = z.object({
  header: z.object({ revision: z.string() }),
  kvs: z.array(z.object({ key: BYTES, value: BYTES, lease: z.string().optional() })).default([]),
  more: z.boolean().default(false),
  count: z.coerce.number().default(0),
});

const FAILURE = z.object({ code: z.number(), message: z.string() });
/** The status codes of gRPC, which etcd's JSON gateway passes on. */
const CODE = { invalid: 3, denied: 7, precondition: 9, outOfRange: 11, unauthenticated: 16 } as const;

type Login = { readonly name: string; readonly password: string };

/** The etcd user may not read a range of keys. */
export class AccessDenied extends CommandError {}

/** Reads keys from etcd 3.4 or later, all at one revision. It tries the JSON gateway first, and falls back to gRPC. */
export class EtcdClient {
  readonly #grpc: Downloader;
  #download: Downloader;
  #headers: Readonly<Record<string, string>> = {};
  /** The revision of the first response, at which all later pages are read. */
  #revision: string | undefined;
  #keys = 0;

  private constructor(gateway: Downloader, grpc: Downloader) {
    this.#download = gateway;
    this.#grpc = grpc;
  }

  static async open(
    { gateway, grpc }: { readonly gateway: Downloader; readonly grpc: Downloader },
    login: Login | null,
  ): Promise<EtcdClient> {
    const etcd = new EtcdClient(gateway, grpc);
    if (login === null) return etcd;
    const answer = await etcd.#call('/v3/auth/authenticate', login, {
      [CODE.invalid]: 'check --source-user and --source-password-file',
      [CODE.precondition]: 'leave out --source-user',
    });
    const parsed = z.object({ token: z.string() }).safeParse(answer);
    if (!parsed.success) throw unexpected('etcd', 'a token');
    etcd.#headers = { authorization: parsed.data.token };
    return etcd;
  }

  /** Lists the keys below a path, except those below `skipped`. The slash keeps `/prod` from matching `/prod2`. */
  async *below(
    path: string,
    buffer: ImportBuffer,
    skipped?: string,
  ): AsyncGenerator<readonly [key: string, value: Buffer]> {
    // "0" is the character after "/".
    const [from, to] = path === ROOT ? ['/', '0'] : [`${path}/`, `${path}0`];
    let limit = PAGE_KEYS.first;
    for (let start: Buffer | null = Buffer.from(from); start !== null;) {
      const { kvs, more } = await this.#page(start, Buffer.from(to), limit, from);
      const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
      limit = Math.min(Math.ceil((PAGE_BYTES * kvs.length) / bytes), PAGE_KEYS.max);
      for (const { key, value, lease } of kvs) {
        const text = key.toString();
        if (skipped !== undefined && text.startsWith(`${skipped}/`)) continue;
        this.#keys += 1;
        if (lease !== undefined)
          buffer.note(`${text} has a lease in etcd, but the imported value never expires`);
        if (isUtf8(key)) yield [text, value];
        else buffer.leaveOut(text, 'the key is not UTF-8 text');
      }
      showProgress(`read ${this.#keys.toLocaleString('en')} keys from etcd`);
      const last = kvs.at(-1)?.key;
      if (last !== undefined && last.compare(start) < 0) throw unexpected('etcd', 'the next keys');
      // The next page starts at the last key plus a zero byte, which is the smallest greater key.
      start = more && last !== undefined ? Buffer.concat([last, Buffer.alloc(1)]) : null;
    }
  }

  /** Counts the keys that `below` has not listed. Returns null if the user may not count all keys. */
  async countUnread(): Promise<number | null> {
    // In etcd, a range from a zero byte to a zero byte means all keys.
    const all = Buffer.alloc(1);
    try {
      return (await this.#range(all, all, { count_only: true }, 'all keys')).count - this.#keys;
    } catch (error) {
      if (error instanceof AccessDenied) return null;
      throw error;
    }
  }

  /**
   * Reads a page, and retries with fewer keys if the response is too large. That happens when large values follow many
   * small ones.
   */
  async #page(from: Buffer, to: Buffer, limit: number, name: string): Promise<z.output<typeof PAGE>> {
    try {
      return await this.#range(from, to, { limit }, name);
    } catch (error) {
      if (!(error instanceof OversizeResponse) || limit === 1) throw error;
      return await this.#page(from, to, Math.ceil(limit / 32), name);
    }
  }

  async #range(from: Buffer, to: Buffer, more: object, name: string): Promise<z.output<typeof PAGE>> {
    const range = {
      key: from.toString('base64'),
      range_end: to.toString('base64'),
      revision: this.#revision,
    };
    const answer = await this.#call(
      '/v3/kv/range',
      { ...range, ...more },
      {
        [CODE.invalid]: 'log in with --source-user and --source-password-file',
        [CODE.denied]: `the etcd user may not read ${name}; grant the user read access in etcd, or choose a --prefix that the user may read`,
        [CODE.outOfRange]: `etcd was compacted while the import read revision ${this.#revision}; nothing was written, so run the command again`,
        [CODE.unauthenticated]:
          "the etcd login has expired; run the command again, or raise the lifetime of etcd's tokens",
      },
    );
    const page = PAGE.safeParse(answer);
    if (!page.success) throw unexpected('etcd', 'keys');
    this.#revision ??= page.data.header.revision;
    return page.data;
  }

  /** Sends one request. `advice` has, by gRPC status code, the text to add to an error. */
  async #call(path: string, body: object, advice: Readonly<Record<number, string>>): Promise<unknown> {
    try {
      return await this.#download(path, { body, headers: this.#headers });
    } catch (error) {
      if (!(error instanceof SourceRefusal)) throw error;
      const failure = FAILURE.safeParse(parseJson(error.text)).data;
      if (failure !== undefined) {
        const message = [
          `etcd returned the error ${JSON.stringify(failure.message.slice(0, 200))}`,
          advice[failure.code] ?? [],
        ]
          .flat()
          .join(': ');
        throw failure.code === CODE.denied ? new AccessDenied(message) : new CommandError(message);
      }
      // A 404 or 400 without a gRPC status means that the gateway is off, or refuses the common name of the client
      // certificate. The call is then repeated over gRPC.
      if (this.#download === this.#grpc || (error.httpStatus !== 400 && error.httpStatus !== 404))
        throw error;
      this.#download = this.#grpc;
      return await this.#call(path, body, advice).catch((second: unknown) => {
        throw second instanceof CommandError && second.exitCode === EXIT.unavailable ? error : second;
      });
    }
  }
}

/** Parses JSON. For invalid JSON it returns a string, which the callers' schemas refuse. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return 'invalid';
  }
}

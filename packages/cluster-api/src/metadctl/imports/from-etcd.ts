import { isUtf8 } from 'node:buffer';
import { ROOT } from '@metad/kv-store';
import { NETWORK_NAME } from '@metad/metad-api/internal';
import { z } from 'zod';
import { CommandError, EXIT } from '../command/command-error.ts';
import { hideProgress, showProgress } from '../command/progress.ts';
import { plural } from '../fleet/apply.ts';
import type { Cargo } from './cargo.ts';
import { type Downloader, unexpected } from './download.ts';

// The original Metad keeps its data at PREFIX/path. Its mappings are at /_metad/mapping/GROUP/ADDRESS/key, and its rules at
// /_metad/rule/GROUP/ADDRESS, whatever the prefix is.

export interface EtcdOptions {
  /** A canonical path. */
  readonly prefix: string;
  /** The network of each group to import. Empty: all groups, each under its own name. */
  readonly groups: ReadonlyMap<string, string>;
  readonly login: { readonly name: string; readonly password: string } | null;
}

const OWN = '/_metad';
const GROUP_KEY = /^\/_metad\/(mapping|rule)\/([^/]+)(\/.+)$/s;
/** With values of 1.5 MiB, etcd's limit, a page could exceed that of a response. They are rare. */
const PAGE_KEYS = 2000;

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

/** Reads one revision of etcd 3.4 or later, through its JSON gateway. */
export async function readEtcd(download: Downloader, cargo: Cargo, options: EtcdOptions): Promise<void> {
  const { prefix, groups, login } = options;
  const etcd = new Etcd(download, login === null ? {} : { authorization: await tokenFor(download, login) });
  const seen = new Map<string, number>();
  try {
    for await (const [key, value] of etcd.below(OWN, cargo)) {
      const [, kind, group = '', path = ''] = GROUP_KEY.exec(key) ?? [];
      if (kind === undefined) {
        cargo.leaveOut(key, 'it is neither a mapping nor rules');
        continue;
      }
      seen.set(group, (seen.get(group) ?? 0) + 1);
      const network = networkOf(group, groups);
      if (network === undefined) continue;
      if (kind === 'mapping') cargo.addTarget(network, path, value.toString());
      else cargo.addRules(network, path.slice(1), parseJson(value));
    }
    for await (const [key, value] of etcd.below(prefix, cargo, OWN))
      cargo.addValue(prefix === ROOT ? key : key.slice(prefix.length), value);
  } finally {
    hideProgress();
  }
  for (const group of groups.keys())
    if (!seen.has(group))
      throw new CommandError(
        `etcd has no group ${group}; it has ${[...seen.keys()].join(', ') || 'none'}`,
        EXIT.notFound,
      );
  for (const [group, keys] of seen)
    if (networkOf(group, groups) === undefined)
      cargo.leaveOut(
        `the group ${group} (${plural(keys, 'key')})`,
        `to import it, add --group ${group}=NETWORK`,
      );
  // etcd does not record which prefix a group was started with.
  if (prefix !== ROOT && groups.size === 0 && seen.size > 1)
    cargo.note(
      `the groups ${[...seen.keys()].join(', ')} all read the data of ${prefix}; if some had another prefix, choose with --group`,
    );
  const others = await etcd.countUnread();
  if (others !== 0)
    cargo.leaveOut(
      others === null ? 'any other keys' : plural(others, 'other key'),
      `only keys below ${prefix === ROOT ? '/' : `${prefix}/`} are data`,
    );
}

function networkOf(group: string, groups: EtcdOptions['groups']): string | undefined {
  return groups.size === 0 && NETWORK_NAME.test(group) ? group : groups.get(group);
}

async function tokenFor(download: Downloader, login: object): Promise<string> {
  const answer = z
    .object({ token: z.string() })
    .safeParse(await download('/v3/auth/authenticate', { body: login }));
  if (answer.success) return answer.data.token;
  throw unexpected('etcd', 'a token');
}

function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return 'invalid';
  }
}

class Etcd {
  readonly #download: Downloader;
  readonly #headers: Readonly<Record<string, string>>;
  /** The first response fixes it. */
  #revision: string | undefined;
  #keys = 0;

  constructor(download: Downloader, headers: Readonly<Record<string, string>>) {
    this.#download = download;
    this.#headers = headers;
  }

  /** Lists the keys below a path, except those below `skipped`. The slash keeps `/prod` from matching `/prod2`. */
  async *below(
    path: string,
    cargo: Cargo,
    skipped?: string,
  ): AsyncGenerator<readonly [key: string, value: Buffer]> {
    // "0" is the character after "/".
    const [from, to] = path === ROOT ? ['/', '0'] : [`${path}/`, `${path}0`];
    for (let start: Buffer | null = Buffer.from(from); start !== null; ) {
      const { kvs, more } = await this.#range(start, Buffer.from(to), { limit: PAGE_KEYS });
      for (const { key, value, lease } of kvs) {
        const text = key.toString();
        if (skipped !== undefined && text.startsWith(`${skipped}/`)) continue;
        this.#keys += 1;
        if (lease !== undefined) cargo.note(`${text} has a lease; here it never expires`);
        if (isUtf8(key)) yield [text, value];
        else cargo.leaveOut(text, 'the key is not UTF-8 text');
      }
      showProgress(`read ${this.#keys.toLocaleString('en')} keys of etcd`);
      const last = kvs.at(-1)?.key;
      if (last !== undefined && last.compare(start) < 0) throw unexpected('etcd', 'the next keys');
      start = more && last !== undefined ? Buffer.concat([last, Buffer.alloc(1)]) : null;
    }
  }

  /** Returns null if the user may not count all keys. */
  async countUnread(): Promise<number | null> {
    const all = Buffer.alloc(1);
    const page = await this.#range(all, all, { count_only: true }).catch((error: unknown) => {
      if (this.#headers.authorization === undefined) throw error;
    });
    return page === undefined ? null : page.count - this.#keys;
  }

  async #range(from: Buffer, to: Buffer, more: object): Promise<z.output<typeof PAGE>> {
    const body = {
      key: from.toString('base64'),
      range_end: to.toString('base64'),
      revision: this.#revision,
      ...more,
    };
    const page = PAGE.safeParse(await this.#download('/v3/kv/range', { body, headers: this.#headers }));
    if (!page.success) throw unexpected('etcd', 'keys');
    this.#revision ??= page.data.header.revision;
    return page.data;
  }
}

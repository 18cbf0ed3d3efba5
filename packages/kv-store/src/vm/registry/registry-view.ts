import type Database from 'better-sqlite3';
import { ALL_ROWS, follows, Lookups } from '../../apply/checksums/lookups.ts';
import { type Grant, targetsOf } from '../../commands/grant.ts';
import { canonicalPath, isAtOrBelow } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import { fileOwnersOf, ownerMerges, profileNameOf, winningFiles } from '../commands/profile.ts';
import {
  type Binding,
  type HostRecord,
  type ProfileRecord,
  type RecordKind,
  type Report,
  SESSION_MODES,
  type SessionMode,
} from '../commands/registry.ts';
import { ownedBranchOf, Tenants } from '../commands/tenants.ts';

/**
 * The kinds of index rows in the table `registry`. They follow from the records, mappings and rules, and have no
 * history.
 *
 * - `address`: the Binding of a client, which names the host that owns it.
 * - `id`, `instance`, `member`: the hosts by id, by instance id and by network; see `indexName`. `member` is not about
 *   the members of the cluster.
 * - `user`: the hosts by profile.
 * - `enrolled`: the enrolled hosts by the network that has enrolled them.
 * - `vm`: the enrolled hosts by the UUID of their VM, if that is not their instance id.
 * - `unnamed`: the clients that have a mapping or rules, but no host.
 * - `empty`: the clients that have a host, but neither a mapping nor rules.
 * - `identity`: the hosts that can get identity tokens.
 * - `tenants`: `/nodes/TENANT` and `/profiles/TENANT` for each tenant that may have a branch there. The row `/` keeps the
 *   index from becoming empty again.
 */
export const INDEX_KINDS = [
  'address',
  'id',
  'instance',
  'member',
  'user',
  'enrolled',
  'vm',
  'unnamed',
  'empty',
  'identity',
  'tenants',
] as const;
export type IndexKind = (typeof INDEX_KINDS)[number];
export type RowKind = RecordKind | IndexKind | 'report' | 'left';

export interface RecordRow {
  readonly value: string;
  /** The version that set the value. */
  readonly version: Version;
  /**
   * The version of the last change. For a host this includes its files, its session mode, and the mappings and rules of
   * its addresses.
   */
  readonly touched: Version;
}

/** A boot file without its content. Its owner is a host or a profile: see `fileOwnerOf`. */
export interface BootFileRow {
  readonly owner: string;
  readonly name: string;
  readonly version: Version;
}

interface EnrolledRow {
  readonly name: string;
  readonly vm: string;
  readonly uuid: string;
}

export interface RecordPage {
  /** Only names that start with this. */
  readonly prefix?: string | undefined;
  /** The last name of the previous page. */
  readonly after?: string | undefined;
  readonly limit: number;
}

export interface PageSpan {
  readonly count: number;
  readonly last: string | null;
}

const MAX_VERIFIED_PROFILES = 10_000;

/** The name of a row that leads from an id, an instance id, a network, a profile or a VM to a host. */
export function indexName(key: string, host: string): string {
  return `${encodeURIComponent(key)}/${host}`;
}

/**
 * Reads the table `registry`: hosts, address ranges and networks. Every lookup uses the primary key. For ranges of
 * names: `NAME\0` is the first name after NAME, U+10FFFF is the last character, and `0` follows `/`. Must run inside a
 * transaction. A query that decides what a guest sees must come from `Lookups`.
 */
export class RegistryView {
  readonly #statements: ReturnType<typeof prepareStatements>;
  /** The last list of each profile's files that was verified, as text. */
  readonly #verifiedFiles = new Map<string, string>();

  constructor(db: Database.Database) {
    this.#statements = prepareStatements(db);
  }

  row(kind: RowKind, name: string): RecordRow | undefined {
    return this.#statements.row.get({ kind, key: name });
  }

  /** Reads only the index and verifies nothing, so use it only to choose between two correct ways. */
  seemsToHave(kind: RowKind, name: string): boolean {
    return this.#statements.indexEntry.get(kind, name) !== undefined;
  }

  /** A page of the names of one kind, in byte order. */
  names(kind: RowKind, { prefix = '', after, limit }: RecordPage): string[] {
    const from = after === undefined || follows(prefix, after) ? prefix : `${after}\0`;
    return this.#statements.names({ kind, from, to: `${prefix}\u{10ffff}`, limit }).map(([name]) => name);
  }

  /** Whether a name of this kind starts with `prefix`. Unlike `names`, it does not fail for a damaged first row. */
  has(kind: RowKind, prefix = ''): boolean {
    return this.#statements.any.get({ kind, from: prefix, to: `${prefix}\u{10ffff}` }) === 1;
  }

  /** Counts the names of a page without reading them. `last` is null if there are none. */
  span(kind: RowKind, { prefix = '', after, limit }: RecordPage): PageSpan {
    const from = after === undefined ? prefix : `${after}\0`;
    return this.#statements.span.get(kind, prefix, from, `${prefix}\u{10ffff}`, limit) as PageSpan;
  }

  /** The hosts of a page, up to `last`, that contain `text` in their name or in an address. `text` must be lower case. */
  hostsWith(text: string, page: Omit<RecordPage, 'limit'> & { readonly last: string }): string[] {
    const { prefix = '', after, last } = page;
    const from = after === undefined ? prefix : `${after}\0`;
    return this.#statements.hostsWith.all({ text, prefix, from, last });
  }

  /** The enrolled hosts of a page, up to `last`, each with the name and the UUID of its VM. */
  enrolledHosts(page: Omit<RecordPage, 'limit'> & { readonly last: string }): EnrolledRow[] {
    const { prefix = '', after, last } = page;
    return this.#statements.enrolledHosts.all(prefix, after === undefined ? prefix : `${after}\0`, last);
  }

  /**
   * The hosts after `after`, up to `last`. `tenant` and the lower-case `text` are rough filters, so the caller must
   * check again: a host passes if its record contains the tenant anywhere, and its name or its record contains the
   * text. Each enrolled host passes `text`, because its guest's host name is not stored.
   */
  hostRecords(
    { after, last }: { readonly after: string; readonly last: string },
    { text = '', tenant }: { readonly text?: string | undefined; readonly tenant?: string | undefined } = {},
  ): [name: string, host: HostRecord][] {
    const [escaped, quoted] = [
      JSON.stringify(text).slice(1, -1),
      tenant === undefined ? '' : JSON.stringify(tenant),
    ];
    return this.#statements.hostRecords
      .all({ after, last, text, escaped, quoted })
      .map(([name, value]) => [name, JSON.parse(value)]);
  }

  /** The names of the hosts with this id, with this instance id, in this network, with this profile, or of this VM. */
  hostsBy(
    index: 'id' | 'instance' | 'member' | 'user' | 'vm',
    key: string,
    { prefix = '', after, limit }: RecordPage,
  ): string[] {
    const start = indexName(key, '');
    const page = { prefix: start + prefix, after: after === undefined ? after : start + after, limit };
    return this.names(index, page).map((name) => name.slice(start.length));
  }

  /** Whether readers must keep tenants apart. It is false below `TENANT_RULE_LEVEL`. */
  hasTenants(): boolean {
    return this.has('tenants');
  }

  /** The result is valid until the end of the transaction. */
  tenants(): Tenants {
    return new Tenants((kind, name) => this.row(kind, name)?.value ?? null);
  }

  /** Returns the registered host of an address, and any other name as it is: see `Exposure`. */
  readerOf(client: string): string {
    const host = this.binding(client)?.host;
    return host !== undefined && this.host(host)?.isRegistered ? host : client;
  }

  /** Call it for a client whose mapping and rules were not found. Throws a StoreError if damage has hidden them. */
  verifyNoGrant(client: string): void {
    this.#statements.hiddenGrant.get({ client });
  }

  /** Those of a host's profiles whose boot files it gets. */
  servedProfiles(host: string, profiles: readonly string[] | undefined): readonly string[] | undefined {
    return profiles?.length && this.hasTenants() ? this.tenants().servedProfiles(host, profiles) : profiles;
  }

  host(name: string): HostRecord | undefined {
    return this.#parsed('host', name);
  }

  binding(client: string): Binding | undefined {
    return this.#parsed('address', client);
  }

  /** The clients that have this MAC address and a host. There is at most one in each network. */
  clientsWithMac(mac: string): string[] {
    const inNamedNetworks = this.names('address', { prefix: `${mac}@`, limit: Number.MAX_SAFE_INTEGER });
    return this.row('address', mac) ? [mac, ...inNamedNetworks] : inNamedNetworks;
  }

  profile(name: string): ProfileRecord | undefined {
    return this.#parsed('profile', name);
  }

  /** The profiles of the host that has this address. */
  profilesOf(client: string): readonly string[] | undefined {
    const name = this.binding(client)?.host;
    return name === undefined ? undefined : this.host(name)?.profiles;
  }

  range(name: string): Grant | undefined {
    return this.#parsed('range', name);
  }

  session(host: string): SessionMode | undefined {
    const value = this.row('session', host)?.value;
    return SESSION_MODES.find((mode) => mode === value);
  }

  /** The boot files that belong directly to a host or a profile, without their content. */
  files(owner: string): { readonly name: string; readonly version: Version }[] {
    const { files, unverifiedFiles } = this.#statements;
    const range = { kind: 'file', from: `${owner}/`, to: `${owner}0`, limit: ALL_ROWS };
    // A row's checksum covers its content, which is too large to read again for each host of a profile.
    const isShared = profileNameOf(owner) !== null;
    const rows = (isShared ? unverifiedFiles : files)(range);
    if (isShared && this.#verifiedFiles.get(owner) !== rows.join()) {
      if (this.#verifiedFiles.size >= MAX_VERIFIED_PROFILES) this.#verifiedFiles.clear();
      this.#verifiedFiles.set(owner, files(range).join());
    }
    return rows.map(([name, version]) => ({ name: name.slice(owner.length + 1), version }));
  }

  /** The boot files that a host's guest gets: its own, and those of its profiles. See `winningFiles`. */
  bootFiles(host: string, profiles = this.host(host)?.profiles): BootFileRow[] {
    return winningFiles(
      fileOwnersOf(host, this.servedProfiles(host, profiles)),
      (owner) => this.files(owner),
      (owner) => this.merges(owner),
    );
  }

  /** Whether an owner of boot files has the option `merge`. */
  merges(owner: string): boolean {
    return ownerMerges(owner, (kind, name) => this.#parsed(kind, name));
  }

  file(owner: string, name: string): Buffer | undefined {
    const row = this.row('file', `${owner}/${name}`);
    return row && Buffer.from(row.value, 'base64');
  }

  /**
   * The report that the host's guest posted after its boot, if the report has the host's current id and instance id. A
   * write of data can change the instance id and leave an old report.
   */
  report(name: string): Report | undefined {
    const report = this.#parsed<Report>('report', name);
    const host = report && this.host(name);
    return host && host.id === report?.id && this.instanceIdOf(host) === report.instanceId
      ? report
      : undefined;
  }

  instanceIdOf(host: HostRecord): string {
    return (host.followsSeed ? this.seededInstanceId(host.addresses) : undefined) ?? host.instanceId;
  }

  /**
   * The first instance id in the seeds of these clients. A seed is the branch of the data that the key `cloud-init`
   * points to. It skips an id that belongs to another tenant. A write passes its own `shows` for its planned records.
   */
  seededInstanceId(
    clients: readonly string[],
    shows = (client: string, leaf: string): boolean => this.#shows(client, leaf),
  ): string | undefined {
    const { seedKey, leaf } = this.#statements;
    for (const client of clients) {
      // The full path of the instance id in the mapping tree. `key` is the mapping key at or above that path.
      const whole = `/${client}${SEED_KEY}${INSTANCE_ID}`;
      const [key, target] = seedKey.get({ key: `/${client}${SEED_KEY}`, whole }) ?? [];
      if (key === undefined || target === undefined) continue;
      // A key may lead to several paths (layers), of which the last one wins.
      for (const layer of targetsOf(target).toReversed()) {
        const path = canonicalPath(layer + whole.slice(key.length));
        const found = leaf.get({ key: path });
        if (found !== undefined && shows(client, path)) return found;
      }
    }
    return undefined;
  }

  #shows(client: string, leaf: string): boolean {
    const branch = ownedBranchOf(leaf);
    if (branch === null || !this.hasTenants()) return true;
    const tenants = this.tenants();
    return tenants.showsLeaf(this.readerOf(client), leaf, tenants.ofBranch(branch));
  }

  #parsed<T>(kind: RowKind, name: string): T | undefined {
    const value = this.#statements.value.get({ kind, key: name });
    return value === undefined ? undefined : JSON.parse(value);
  }
}

/** Whether any of these stored host records may have profiles. This check avoids parsing the records. */
export function mayHaveProfiles(...records: readonly (string | null)[]): boolean {
  return records.some((text) => text?.includes('"profiles":'));
}

const SEED_KEY = '/cloud-init';
const INSTANCE_ID = '/meta-data/instance-id';

/** Whether `seededInstanceId` could find anything for a client with this mapping. */
export function mapsSeed(mapping: Grant['mapping']): boolean {
  return mapping.some(([key]) => isAtOrBelow(key, SEED_KEY));
}

function prepareStatements(db: Database.Database) {
  const lookups = new Lookups(db, 'registry');
  const filesIn = (table: string) =>
    lookups.range<[name: string, version: Version]>(`SELECT name, version FROM ${table} WHERE`);
  return {
    row: lookups.one<RecordRow>('SELECT value, version, touched FROM registry WHERE'),
    value: lookups.one<string>('SELECT value FROM registry WHERE').pluck(),
    any: lookups.any(),
    indexEntry: db
      .prepare<[kind: string, name: string]>('SELECT 1 FROM main.registry WHERE kind = +? AND name = ?')
      .pluck(),
    names: lookups.range<[name: string]>('SELECT name FROM registry WHERE'),
    // Without the plus and the cast, SQLite inspects the values of these parameters, and so compiles the statement
    // again for each run.
    span: db.prepare<[kind: string, prefix: string, from: string, to: string, limit: number], PageSpan>(
      `SELECT count(*) AS count, max(name) AS last FROM
         (SELECT name FROM registry WHERE kind = +? AND name >= max(?, ?) AND name < ? ORDER BY name LIMIT CAST(? AS INTEGER))`,
    ),
    // Addresses are stored in lower case. Searching the whole record first avoids parsing most rows.
    hostsWith: db
      .prepare<{ text: string; prefix: string; from: string; last: string }, string>(
        `SELECT name FROM registry AS host WHERE kind = 'host' AND name >= max(:prefix, :from) AND name <= :last
           AND (instr(lower(name), :text)
             OR (instr(host.value, :text) AND EXISTS
             (SELECT 1 FROM json_each(host.value, '$.addresses') AS address WHERE instr(address.value, :text))))
         ORDER BY name`,
      )
      .pluck(),
    enrolledHosts: db.prepare<[prefix: string, from: string, last: string], EnrolledRow>(
      `SELECT name, value ->> '$.enrolled.vm' AS vm, value ->> '$.enrolled.uuid' AS uuid FROM registry
       WHERE kind = 'host' AND name >= max(?, ?) AND name <= +? AND instr(value, '"enrolled":') AND vm IS NOT NULL`,
    ),
    hostRecords: db
      .prepare<
        Record<'after' | 'last' | 'text' | 'escaped' | 'quoted', string>,
        [name: string, value: string]
      >(
        `SELECT name, value FROM registry WHERE kind = 'host' AND name > +:after AND name <= +:last AND instr(value, :quoted)
           AND (instr(lower(name), :text) OR instr(lower(value), :escaped) OR instr(value, '"enrolled":'))
         ORDER BY name`,
      )
      .raw(),
    hiddenGrant: db.prepare<{ client: string }>(
      `SELECT damaged_index() FROM main.registry WHERE kind = 'unnamed' AND name = :client
         AND NOT EXISTS (SELECT 1 FROM main.mapping WHERE path = '/' || :client)`,
    ),
    files: filesIn('registry'),
    unverifiedFiles: filesIn('main.registry'),
    // `cloud-init` may be a key of the mapping, or a group of keys. At most one key on the way to the id is not hidden.
    seedKey: db
      .prepare<{ key: string; whole: string }, [path: string, target: string]>(
        `SELECT path, value FROM mapping WHERE path BETWEEN :key AND :whole AND hidden = 0
           AND instr(:whole || '/', path || '/') = 1`,
      )
      .raw(),
    leaf: new Lookups(db, 'data').one<string>('SELECT value FROM data WHERE hidden = 0 AND').pluck(),
  };
}

/** Converts only ASCII letters to lowercase, like SQLite's `lower`. Use it for the search text of `hostsWith`. */
export function lowerAscii(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

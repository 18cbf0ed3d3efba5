import type { MetadataState } from './answer.ts';
import type { CallOptions } from './call.ts';
import { check, checkOptions, FIELDS, FLAG, OBJECT, TEXT, VERSION } from './checks.ts';
import {
  type Batch,
  type BatchOperation,
  type BatchPatch,
  type Diff,
  type EraseBody,
  type Explanation,
  type HistoryPage,
  type HistoryTree,
  isDiff,
  isExplanation,
  isHistoryPage,
  isRuleSets,
  type JsonInput,
  type RuleSets,
  type UndoBody,
} from './documents.ts';
import { DryRuns } from './dry-runs.ts';
import { nameList, parametersOf, targetOf } from './exchange.ts';
import type { FollowEvent, FollowOptions } from './follow.ts';
import { isNumber, isString, shapeOf } from './guards.ts';
import {
  expectDocument,
  expectState,
  ManageCalls,
  type ManageConnectionOptions,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from './manage-call.ts';
import { ManagedCluster } from './managed-cluster.ts';
import { ManagedCredentials } from './managed-credentials.ts';
import { ManagedLeases } from './managed-leases.ts';
import { ManagedList, ManagedRecords } from './managed-records.ts';
import { ManagedTree, type TreeWriteOptions } from './managed-tree.ts';
import { Audience } from './vm/delivery.ts';
import { Fleet } from './vm/delivery-activity.ts';
import { isLeftover, type Leftover, ManagedExposures } from './vm/managed-exposures.ts';
import { ManagedGateways } from './vm/managed-gateways.ts';
import { ManagedGroups } from './vm/managed-groups.ts';
import { isUnnamedClient, ManagedHosts, type UnnamedClient } from './vm/managed-hosts.ts';
import { ManagedIdentity } from './vm/managed-identity.ts';
import {
  ManagedNetworks,
  type ManagedRange,
  NETWORKS,
  RANGES,
  type RangeListOptions,
  type RangeSettings,
} from './vm/managed-networks.ts';
import { ManagedProfiles } from './vm/managed-profiles.ts';
import { type ManagedReports, REPORTS } from './vm/managed-reports.ts';

export interface HistoryOptions extends ManageReadOptions {
  /**
   * The kind of object that `path` refers to, such as `data`, `mapping`, `rule` or `host`. The default is `data`,
   * except that the path `/` covers every kind by default.
   */
  readonly tree?: HistoryTree | undefined;
  /** Lists only the changes before this version. To read the next page, pass the `next` field of the previous page. */
  readonly before?: number | undefined;
  /** Maximum number of versions: at most 1000, default 100. */
  readonly limit?: number | undefined;
  /**
   * If true, a credential that may read only part of the path receives the changes in that part, instead of an error.
   */
  readonly partial?: boolean | undefined;
  /**
   * Lists only the versions whose author contains this text, ignoring case.
   */
  readonly author?: string | undefined;
  /**
   * If true, the result also has the names of the hosts whose mappings or access rules were changed.
   */
  readonly owners?: boolean | undefined;
}

export interface ErasePreview {
  /** In its canonical form. */
  readonly path: string;
  /** The number of versions with old values at or below the path. */
  readonly versions: number;
  /** Whether there are present values, which stay. */
  readonly present: boolean;
  /**
   * The hidden values at or below the path. A value is hidden while there are values below it, as `/a` is while `/a/b`
   * exists. `erase` removes them too, so `erased` is always true. Absent if there are no hidden values.
   */
  readonly hidden?: { readonly count: number; readonly erased: boolean };
}

const isErasePreview = shapeOf<ErasePreview>({ path: isString, versions: isNumber });

export interface DiffQuery {
  /** The earlier of the two versions to compare. */
  readonly from: number;
  /** The later of the two versions to compare. Default: the newest version. */
  readonly to?: number | undefined;
  /** Compares only the content at and below this path. */
  readonly path?: string | undefined;
  /** Compares only this kind of object, such as `data`, `mapping`, `rule` or `host`. */
  readonly tree?: HistoryTree | undefined;
  /** Maximum number of changes per page. The default is 1000, which is also the highest allowed value. */
  readonly limit?: number | undefined;
  /** To read the next page, pass the `cursor` that was returned with the previous page. */
  readonly cursor?: string | null | undefined;
}

/**
 * Reads and writes through the manage API of a cluster. After a failure that may be temporary, a call is repeated at the
 * next node. Every write has an idempotency key, so it is applied at most once.
 *
 * A call rejects with a `MetadError`, whose `kind` says what to do, or with the reason of its aborted signal.
 */
export class MetadManageClient {
  readonly data: ManagedTree;
  readonly mapping: ManagedTree;
  readonly rules: ManagedRules;
  readonly hosts: ManagedHosts;
  readonly leases: ManagedLeases;
  readonly profiles: ManagedProfiles;
  readonly reports: ManagedReports;
  /** The presence and the reload slots of groups of hosts. */
  readonly groups: ManagedGroups;
  /** The addresses that have a mapping or rules, and no host. */
  readonly clients: ManagedList<UnnamedClient>;
  readonly ranges: ManagedRecords<ManagedRange, RangeSettings, RangeListOptions>;
  /** What machines may see of other tenants. */
  readonly exposures: ManagedExposures;
  /** The hosts and the data that keep an earlier tenant. */
  readonly leftovers: ManagedList<Leftover>;
  readonly networks: ManagedNetworks;
  readonly gateways: ManagedGateways;
  readonly identity: ManagedIdentity;
  readonly credentials: ManagedCredentials;
  readonly cluster: ManagedCluster;
  /** Shows what a write would do, without writing. */
  readonly dryRun: DryRuns;
  /**
   * `audience` and `fleet` are the two halves of one feature, delivery, which tracks whether data have reached the guests.
   * This half says who can read a path, who has queried the metadata ports, and who has been sent a version.
   */
  readonly audience: Audience;
  /** The other half of delivery, for many hosts at once: their counts, their states and their last requests. */
  readonly fleet: Fleet;
  readonly #calls: ManageCalls;

  /** Throws a TypeError when an endpoint is not a URL, and a `MetadError` when another option is invalid. */
  constructor(options: ManageConnectionOptions) {
    this.#calls = new ManageCalls(options);
    this.data = new ManagedTree(this.#calls, 'data');
    this.mapping = new ManagedTree(this.#calls, 'mapping');
    this.rules = new ManagedRules(this.#calls);
    this.hosts = new ManagedHosts(this.#calls);
    this.leases = new ManagedLeases(this.#calls);
    this.profiles = new ManagedProfiles(this.#calls);
    this.reports = new ManagedRecords(this.#calls, REPORTS);
    this.groups = new ManagedGroups(this.#calls);
    this.clients = new ManagedList(this.#calls, {
      name: 'clients',
      isItem: isUnnamedClient,
    });
    this.exposures = new ManagedExposures(this.#calls);
    this.leftovers = new ManagedList(this.#calls, { name: 'leftovers', isItem: isLeftover });
    this.ranges = new ManagedRecords(this.#calls, RANGES);
    this.networks = new ManagedNetworks(this.#calls, NETWORKS);
    this.gateways = new ManagedGateways(this.#calls);
    this.identity = new ManagedIdentity(this.#calls);
    this.credentials = new ManagedCredentials(this.#calls);
    this.cluster = new ManagedCluster(this.#calls);
    this.dryRun = new DryRuns(this.#calls);
    this.audience = new Audience(this.#calls);
    this.fleet = new Fleet(this.#calls);
  }

  /**
   * The highest version that this client has received, or 0 before the first response. A version is a cluster-wide
   * counter, like a revision in etcd.
   */
  get version(): number {
    return this.#calls.version;
  }

  /**
   * Resolves to an object with the same methods as `manage.mapping`, for the clients in the given network (a named address
   * space) instead of the default network.
   */
  async mappingIn(network: string, options: ManageReadOptions = {}): Promise<ManagedTree> {
    // This read fails at a node that does not know networks, and would change the mappings of the default network instead.
    await this.clients.page({ ...checkOptions(options), pageSize: 1 });
    return new ManagedTree(this.#calls, 'mapping', check('the network', network, TEXT));
  }

  /** Applies several writes as one transaction: either all of them are applied, as a single version, or none is. */
  async batch(
    batch: Batch<BatchOperation<JsonInput> | BatchPatch<JsonInput>>,
    options: WriteOptions = {},
  ): Promise<WriteResult> {
    const conditions = check('the batch', batch, FIELDS).if;
    const isVersioned = Array.isArray(conditions) && conditions.every((one) => 'version' in Object(one));
    return this.#calls.write({ method: 'POST', target: '/v1/batch', body: batch, isVersioned }, options);
  }

  /**
   * Reverts the write that created `version`, by writing the old values back. Fails with `gone` if the history no
   * longer has the old values. Fails with `preconditionFailed` if a later write has changed the same paths (pass
   * `overwrite` to undo anyway), or if newer access rules or mappings could reveal the old values to clients (pass
   * `expose` to undo anyway). `reviewedAt` limits `overwrite` to the changes up to that version, such as a preview's.
   */
  async undo(
    version: number,
    given: WriteOptions & {
      readonly overwrite?: boolean;
      readonly expose?: boolean;
      readonly reviewedAt?: number;
    } = {},
  ): Promise<WriteResult> {
    const { overwrite, expose, reviewedAt, ...options } = checkOptions(given, {
      overwrite: FLAG,
      expose: FLAG,
      reviewedAt: VERSION,
    });
    const body: UndoBody = { version, overwrite, expose, reviewedAt };
    return this.#calls.write({ method: 'POST', target: '/v1/undo', body }, options);
  }

  /**
   * Permanently removes the old values at and below a path from the history. To erase the old contents of a boot file,
   * such as `user-data`, use the path `/nodes/HOST/cloud-init/FILE` or `/profiles/NAME/cloud-init/FILE`.
   *
   * Each node then rewrites its database files in the background, so the bytes stay on its disk for a while. A node has
   * finished when its `cleared_version` in the list of members has reached the version that this call returns.
   */
  erase(path: string, options: WriteOptions = {}): Promise<WriteResult> {
    return this.#calls.write(
      { method: 'POST', target: '/v1/erase', body: { path } satisfies EraseBody },
      options,
    );
  }

  /**
   * Lets a restored cluster serve guests and gateways with the access in its backup. Has no effect on any other cluster.
   * Needs the scope `admin`.
   */
  confirmRestore(options: WriteOptions = {}): Promise<WriteResult> {
    return this.#calls.write({ method: 'DELETE', target: '/v1/restore-hold' }, options);
  }

  /** Counts the versions from which `erase` would remove old values, without removing anything. */
  async previewErase(path: string, options: CallOptions = {}): Promise<ErasePreview> {
    const document = await this.#calls.ask(
      { method: 'POST', target: '/v1/erase-preview', body: { path } satisfies EraseBody, isWrite: false },
      options,
    );
    return expectDocument(document, isErasePreview, 'the preview of an erase');
  }

  /**
   * Lists the changes at and below a path, newest first. If the option `tree` is `rule` or `mapping`, the path starts
   * with a client's address. For example, use `/10.0.0.1` for that client, or `/10.0.0.1/node` for the key `node` of
   * its mapping.
   */
  async history(path = '/', given: HistoryOptions = {}): Promise<HistoryPage> {
    const { author, ...options } = checkOptions(given, { partial: FLAG, owners: FLAG });
    const parameters = {
      ...parametersOf(options, 'tree', 'before', 'limit'),
      author,
      partial: options.partial ? 'true' : undefined,
      owners: options.owners ? 'true' : undefined,
    };
    const { document } = await this.#calls.get('/v1/history', path, parameters, options);
    return expectDocument(document, isHistoryPage, 'a page of the history');
  }

  /**
   * Yields an event for each version that changes something at or below a path, exactly once and in order. The iterator
   * has no timeout, and switches to another node if a node fails. It throws only if a node rejects the request itself,
   * for example because access is denied, or if a response exceeds `maxResponseBytes`.
   */
  follow(path = '/', options: FollowOptions = {}): AsyncGenerator<FollowEvent, void, undefined> {
    return this.#calls.follow(path, options);
  }

  /**
   * Returns one page of the differences between two versions. Fails with `gone` if the version `from` is no longer in
   * the history.
   */
  async diff(query: DiffQuery, options: ManageReadOptions = {}): Promise<Diff> {
    const { from, to, path, tree, limit, cursor } = check('the query', query, OBJECT);
    const parameters = { from, to, path, tree, limit, cursor };
    const { document } = await this.#calls.get('/v1/diff', '/', parameters, options);
    return expectDocument(document, isDiff, 'a list of differences');
  }

  /**
   * Reports what the client with the address `ip` can read at a path of the metadata API, and which access rules allow
   * or forbid that access.
   */
  async explain(
    query: { readonly ip: string; readonly path?: string; readonly limit?: number },
    options: ManageReadOptions = {},
  ): Promise<Explanation> {
    const { ip, path, limit } = check('the query', query, OBJECT);
    const { document } = await this.#calls.get('/v1/explain', '/', { ip, path, limit }, options);
    return expectDocument(document, isExplanation, 'an explanation');
  }

  /**
   * Returns the data that the client with the address `ip` would currently receive for a path of the metadata API. To
   * preview a write, use `manage.dryRun` instead.
   */
  async preview(
    query: { readonly ip: string; readonly path: string },
    options: ManageReadOptions = {},
  ): Promise<MetadataState> {
    const { ip, path } = check('the query', query, OBJECT);
    return expectState(await this.#calls.get('/v1/preview', path, { ip }, options));
  }

  /** Aborts every call and closes every connection. */
  close(): void {
    this.#calls.close();
  }
}

/** The access rules of all clients: `manage.rules`. */
export class ManagedRules {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /**
   * Reads the access rules of the clients in `hosts`. Despite its name, `hosts` is a list of client addresses, such as
   * `10.0.0.5`, not of host names. If you omit `hosts`, the result covers all IP addresses in `network`, or in the
   * default network if you omit `network` too.
   */
  async get(
    given: ManageReadOptions & {
      readonly hosts?: readonly string[] | undefined;
      readonly network?: string | undefined;
    } = {},
  ): Promise<{
    readonly rules: RuleSets;
    readonly version: number;
  }> {
    const { hosts, network, ...options } = checkOptions(given);
    // An empty parameter means all clients. A comma alone selects no client.
    const addresses = hosts === undefined ? undefined : nameList(hosts) || ',';
    const parameters = { hosts: addresses, network };
    const { version, document } = await this.#calls.get('/v1/rule', '/', parameters, options);
    return { rules: expectDocument(document, isRuleSets, 'lists of rules'), version };
  }

  /**
   * Replaces all access rules of each client that is listed in `rules`. The rules of other clients do not change. If
   * you pass `onlyIf`, the condition must be true for the rules of every listed client.
   */
  async set(rules: RuleSets, options: TreeWriteOptions = {}): Promise<WriteResult> {
    return this.#calls.writeIf({ method: 'PUT', target: '/v1/rule', body: rules }, options);
  }

  /**
   * Deletes the access rules of the clients in `hosts`. Despite its name, `hosts` is a list of client addresses, such
   * as `10.0.0.5`, not of host names.
   */
  async delete(hosts: readonly string[], options: TreeWriteOptions = {}): Promise<WriteResult> {
    const target = targetOf('/v1/rule', '/', { hosts: nameList(hosts) });
    return this.#calls.writeIf({ method: 'DELETE', target }, options);
  }
}

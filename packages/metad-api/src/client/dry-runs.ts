import { warningDetailsOf } from './answer.ts';
import type { CallOptions } from './call.ts';
import { checkOptions, FLAG } from './checks.ts';
import {
  type Batch,
  type BatchOperation,
  type BatchPatch,
  CHANGE_LIST,
  type Diff,
  type JsonInput,
  type UndoBody,
} from './documents.ts';
import { segmentOf, targetOf } from './exchange.ts';
import { isBoolean, isStrings, shapeOf } from './guards.ts';
import { expectDocument, type ManageCalls, type WriteCondition, type WriteRequest } from './manage-call.ts';
import type { Warned } from './problem-details.ts';
import type { Reach } from './vm/delivery.ts';
import type { NetworkSettings, SessionMode } from './vm/network-settings.ts';

/** What a write would do. A new host will get other ids than those in the preview. */
export interface WritePreview extends Pick<Diff, 'changes' | 'records' | 'truncated'>, Warned {
  /** The version on which the write was tried. */
  readonly version: number;
  readonly warnings: readonly string[];
  /** Whether the write could be undone. */
  readonly undo: boolean;
  /**
   * How many hosts, addresses and ranges the write affects. Present if the option `reach` requested it, and the
   * credential may read hosts and rules.
   */
  readonly reach?: Reach;
  /** The hosts, addresses and ranges that gain or lose a value. This and the next two fields come only with `reach`. */
  readonly effects?: readonly AccessEffect[];
  /** Whether more mappings and rules change than the node has compared. */
  readonly effectsTruncated?: boolean;
  /** Up to 20 paths to which the write newly points a mapping key, and which have no data. Each also has a warning. */
  readonly emptyTargets?: readonly string[];
}

/** The values that a host, an address or a range could newly read after a write, or read no more. */
export interface AccessEffect {
  /** The host that has the address after the write. Null for a range, and for an address that leaves its host. */
  readonly host: string | null;
  /** Null for a range, and if all addresses of the host change alike. */
  readonly address: string | null;
  readonly range: string | null;
  readonly gains: ValueList;
  readonly losses: ValueList;
}

export interface ValueList {
  readonly count: number;
  /** The first 50. */
  readonly paths: readonly string[];
  /** False: the node has not checked all values, so there may be more. */
  readonly exact: boolean;
}

/** The body of `PUT /v1/sessions`. */
export interface SessionChange {
  /** The mode of clients that have none in `clients`, from their host or from their network. */
  readonly default?: SessionMode | undefined;
  /** Modes by address. Null removes one. */
  readonly clients?: Readonly<Record<string, SessionMode | null>> | undefined;
  /** Whether to make all present session tokens invalid. */
  readonly newKey?: boolean | undefined;
}

export interface PreviewOptions extends CallOptions {
  /**
   * If true, the preview also reports how many hosts the write would affect, and how many guests would have their
   * requests refused afterward. This is slower, because the node must scan all hosts, and may query all members.
   */
  readonly reach?: boolean | undefined;
  /**
   * If true, the node may speed up the preview by omitting the list of changes, provided that the write only adds hosts
   * and their data. This option has no effect if `reach` is set.
   */
  readonly brief?: boolean | undefined;
}

/**
 * Previews of writes: `manage.dryRun`. Each fails as its write would, and never writes.
 *
 * @example
 * const preview = await manage.dryRun.batch({ do: [{ delete: '/v1/hosts/web-1' }] });
 * console.log(preview.warnings);
 */
export class DryRuns {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /**
   * Returns the changes and warnings that `manage.batch` would cause, without writing anything. A batch can write data,
   * mappings, rules, hosts, profiles and address ranges.
   */
  batch(
    batch: Batch<BatchOperation<JsonInput> | BatchPatch<JsonInput>>,
    options: PreviewOptions = {},
  ): Promise<WritePreview> {
    return this.#ask({ method: 'POST', target: '/v1/batch-preview', body: batch }, options);
  }

  /** Returns the changes and warnings that `manage.undo` would cause, without writing anything. */
  async undo(
    version: number,
    given: PreviewOptions & { readonly overwrite?: boolean; readonly expose?: boolean } = {},
  ): Promise<WritePreview> {
    const { overwrite, expose, ...options } = checkOptions(given, { overwrite: FLAG, expose: FLAG });
    return this.#ask(
      { method: 'POST', target: '/v1/undo-preview', body: { version, overwrite, expose } satisfies UndoBody },
      options,
    );
  }

  /**
   * Previews the effect of replacing a network's settings. To preview deleting the settings, pass null as `settings`.
   */
  async network(
    name: string,
    settings: NetworkSettings | null,
    given: PreviewOptions & { readonly onlyIf?: WriteCondition | undefined } = {},
  ): Promise<WritePreview> {
    const { onlyIf: condition, ...options } = checkOptions(given);
    const target = targetOf('/v1/networks-preview', segmentOf(name));
    const method = settings === null ? 'DELETE' : 'PUT';
    return this.#ask({ method, target, body: settings ?? undefined, condition }, options);
  }

  /** Returns the changes and warnings that `manage.networks.patch` would cause, without writing anything. */
  async networkPatch(
    name: string,
    changes: NetworkSettings,
    given: PreviewOptions & { readonly onlyIf?: WriteCondition | undefined } = {},
  ): Promise<WritePreview> {
    const { onlyIf: condition, ...options } = checkOptions(given);
    const target = targetOf('/v1/networks-preview', segmentOf(name));
    return await this.#ask({ method: 'PATCH', target, body: changes, condition }, options);
  }

  /** Previews a change to the settings that determine which clients must send a session token (as in EC2's IMDSv2). */
  sessions(change: SessionChange, options: PreviewOptions = {}): Promise<WritePreview> {
    return this.#ask({ method: 'PUT', target: '/v1/sessions-preview', body: change }, options);
  }

  async #ask(request: WriteRequest, given: PreviewOptions): Promise<WritePreview> {
    const { reach, brief, ...options } = checkOptions(given, { reach: FLAG, brief: FLAG });
    const query = [reach && 'reach=true', brief && 'brief=true'].filter(Boolean).join('&');
    const target = query === '' ? request.target : `${request.target}?${query}`;
    const { version, document } = await this.#calls.preview({ ...request, target }, options);
    const { warningDetails, ...preview } = expectDocument(document, isPreview, 'the preview of a write');
    return { version, ...preview, ...warningDetailsOf(preview.warnings, warningDetails) };
  }
}

/** The response body of a preview. The version is in a header. */
export type WritePreviewBody = Omit<WritePreview, 'version'>;

const isPreview = shapeOf<WritePreviewBody>({ ...CHANGE_LIST, warnings: isStrings, undo: isBoolean });

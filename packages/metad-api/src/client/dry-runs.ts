import { isString } from './answer.ts';
import type { Reach } from './audience.ts';
import type { CallOptions } from './call.ts';
import {
  type Batch,
  type BatchOperation,
  type BatchPatch,
  type Diff,
  isDiff,
  isList,
  isRecord,
} from './documents.ts';
import { targetOf } from './exchange.ts';
import { expectDocument, type ManageCalls, type WriteCondition, type WriteRequest } from './manage-call.ts';
import { type NetworkSettings, segmentOf } from './managed-records.ts';
import { MetadError } from './metad-error.ts';

/** What a write would do. The ids of a new host will be others. */
export interface WritePreview extends Pick<Diff, 'changes' | 'records' | 'truncated'> {
  /** The version on which the write was tried. */
  readonly version: number;
  readonly warnings: readonly string[];
  /** Whether the write could be undone. */
  readonly undo: boolean;
  /** If it was asked for, the credential may read hosts and rules, and the node is newer than release 0.3.0. */
  readonly reach?: Reach;
}

export interface PreviewOptions extends CallOptions {
  /** Also counts the hosts that the write reaches. The node goes through all hosts for that. */
  readonly reach?: boolean | undefined;
}

/**
 * Previews of writes: `manage.dryRun`. Each fails as its write would. It resolves to null if the node runs a release without
 * previews, and never writes.
 *
 * @example
 * const preview = await manage.dryRun.batch({ do: [{ delete: '/v1/hosts/web-1' }] });
 * console.log(preview?.warnings);
 */
export class DryRuns {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /** A batch can contain every write of data, mappings, rules, hosts and ranges. */
  batch(
    batch: Batch<BatchOperation | BatchPatch>,
    options: PreviewOptions = {},
  ): Promise<WritePreview | null> {
    return this.#ask({ method: 'POST', target: '/v1/batch-preview', body: batch }, options);
  }

  undo(
    version: number,
    {
      overwrite,
      expose,
      ...options
    }: PreviewOptions & { readonly overwrite?: boolean; readonly expose?: boolean } = {},
  ): Promise<WritePreview | null> {
    return this.#ask(
      { method: 'POST', target: '/v1/undo-preview', body: { version, overwrite, expose } },
      options,
    );
  }

  /** Null stands for the removal of the settings. */
  async network(
    name: string,
    settings: NetworkSettings | null,
    { onlyIf: condition, ...options }: CallOptions & { readonly onlyIf?: WriteCondition | undefined } = {},
  ): Promise<WritePreview | null> {
    const target = targetOf('/v1/networks-preview', segmentOf(name));
    const method = settings === null ? 'DELETE' : 'PUT';
    return await this.#ask({ method, target, body: settings ?? undefined, condition }, options);
  }

  async #ask(request: WriteRequest, { reach, ...options }: PreviewOptions): Promise<WritePreview | null> {
    const target = reach ? `${request.target}?reach=true` : request.target;
    try {
      const { version, document } = await this.#calls.preview({ ...request, target }, options);
      return { version, ...expectDocument(document, isPreview, 'the preview of a write') };
    } catch (error) {
      if (error instanceof MetadError && isMissingRoute(error)) return null;
      throw error;
    }
  }
}

/** A write can be refused with 404, too, but then the message names the host. Every release has this one for a route. */
function isMissingRoute({ status, message }: MetadError): boolean {
  return status === 404 && message === 'Not found';
}

function isPreview(document: unknown): document is Omit<WritePreview, 'version'> {
  return (
    isRecord(document) &&
    isDiff({ ...document, from: 0, to: 0 }) &&
    isList(document.warnings, isString) &&
    typeof document.undo === 'boolean'
  );
}

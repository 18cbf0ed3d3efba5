import type { HistoryChange, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { HistoryEntry, HistoryTree } from '../../client/documents.ts';
import type { Checked } from '../../core/http/problem.ts';
import type { FeatureKind } from '../../core/manage/base/host-writes.ts';
import type { Document } from '../../core/render/document.ts';
import type { WideSchemaOf } from '../../core/routing/client-types.ts';

/** Lets the history show the records of features beside data, mappings and rules. Implemented by `vm/history`. */
export interface HistoryRecords {
  /** Describes the field `records` of a response. */
  readonly schema: WideSchemaOf<HistoryEntry['records']>;
  /** Converts the stored text of a record. */
  documentOf(kind: FeatureKind, text: string): Document;
  /** Returns the records that a request selects: see `HistoryRequest`. */
  select(tree: HistoryTree | undefined, path: string): Checked<RecordScope>;
  /** Returns the path for which a reader of this record needs the scope `read`. Null: it needs the scopes for rules. */
  dataPathOf(kind: FeatureKind, name: string): string | null;
  /** Returns the name of the owner that has had an address from this version until now. */
  ownerSince(view: StateView, address: string, version: Version): string | undefined;
}

export interface RecordScope {
  /** Each selected record has one of these kinds, and a name with that prefix. */
  readonly prefixes: readonly (readonly [HistoryChange['kind'], string])[];
  covers(kind: FeatureKind, name: string): boolean;
}

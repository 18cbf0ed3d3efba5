import type { Operations } from '@metad/kv-store';
import type { Preview } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { WritePreviewBody } from '../../client/dry-runs.ts';
import type { Identity } from '../../core/credentials/credential.ts';
import type { ApiRequest } from '../../core/http/api-request.ts';
import { type Checked, ok } from '../../core/http/problem.ts';
import { detailsOf, textOf, type Warning } from '../../core/http/warning-list.ts';
import {
  documentAnswer,
  documentResponses,
  FORMAT_QUERY,
  type ManageParts,
} from '../../core/manage/base/common.ts';
import { DETAILS } from '../../core/manage/base/details-schema.ts';
import type { CheckedWrite } from '../../core/manage/base/write-plan.ts';
import { problemOf } from '../../core/manage/write/write-problems.ts';
import { type Document, documentOf, record } from '../../core/render/document.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import type { Result } from '../../core/routing/context.ts';
import { queryOf, SWITCH } from '../../core/routing/schemas.ts';
import { inTurns } from '../../core/scheduler.ts';
import { StepMeter, type Steps } from '../../core/steps.ts';
import { CHANGE, ChangeList, costOf, isSameDocument, priorDocument } from './changes.ts';
import type { HistoryRecords } from './history-records.ts';
import { mayReadChange } from './history-scope.ts';

// The query and the response of a preview, which tries a write and stores nothing. All preview routes share them.

const PREVIEW_QUERY = queryOf(
  z.object({
    ...FORMAT_QUERY,
    reach: SWITCH.describe(
      'Also report which hosts the write affects, how many guests would be refused afterwards, and which values would become readable or unreadable',
    ),
    brief: SWITCH.describe(
      'Allow the node to omit the list of changes if the write only adds hosts and their data. Ignored with `reach`',
    ),
  }),
);

export type ReachField = 'reach' | 'effects' | 'effectsTruncated' | 'emptyTargets';

/** Tells what a write would mean for guests. Implemented by `vm/delivery/reach`. */
export interface PreviewReach {
  /** Describes the fields that `find` adds to the response. */
  readonly fields: WideShapeOf<Pick<WritePreviewBody, ReachField>>;
  find(
    http: ApiRequest,
    write: { readonly preview: Preview; readonly operations: Operations },
  ): Promise<Checked<ReachReport>>;
}

/** All fields but `warnings` become fields of the response. */
type ReachReport = Pick<WritePreviewBody, ReachField> & { readonly warnings: readonly Warning[] };

interface PreviewParts extends Pick<ManageParts, 'replica' | 'hostWrites'> {
  readonly historyRecords: HistoryRecords;
  readonly reach: PreviewReach;
}

const previewResponses = ({ historyRecords, reach }: PreviewParts) =>
  documentResponses(
    'What the write would do. Nothing is written. If the write would be refused, so is its preview',
    z
      .object({
        changes: z
          .array(CHANGE)
          .describe('The changes that the write would make, limited to those that the caller may read'),
        records: historyRecords.schema,
        truncated: z.boolean().describe('Whether there are more changes than these'),
        warnings: z.array(z.string()),
        warningDetails: z
          .array(z.union([DETAILS, z.null()]))
          .optional()
          .describe('The details of each item in `warnings`. Absent if no warning has details'),
        undo: z.boolean().describe('Whether the write could be undone'),
      } satisfies WideShapeOf<Omit<WritePreviewBody, ReachField>>)
      .extend(reach.fields)
      .meta({ id: 'WritePreview' }),
  );

export class Previews {
  readonly #parts: PreviewParts;
  readonly #responses: ReturnType<typeof previewResponses>;

  constructor(parts: PreviewParts) {
    this.#parts = parts;
    this.#responses = previewResponses(parts);
  }

  /** Returns the route that previews the writes of `route`. */
  routeOf<Route extends { readonly summary: string; readonly request: object }>(
    route: Route,
    names: { readonly path: string; readonly operationId: string },
  ): Route {
    const request = { ...route.request, query: PREVIEW_QUERY };
    return { ...route, ...names, request, summary: `Preview: ${route.summary}`, responses: this.#responses };
  }

  /** Tries a checked write on the current state, and describes what it would do. */
  async run({ command, plan, request, review, mayReadRules }: CheckedWrite): Promise<Result> {
    const { replica, hostWrites, historyRecords } = this.#parts;
    const wantsReach = request.search?.get('reach') === 'true';
    // A brief preview may leave out changes. Finding the reach of a write needs them all.
    const isBrief = request.search?.get('brief') === 'true' && !wantsReach;
    const outcome = (await replica.preview?.(command, { isBrief })) ?? NO_PREVIEWS;
    if (outcome.type === 'refused') return problemOf(outcome, plan, mayReadRules);
    const { result, version } = outcome;
    if (result.type !== 'applied' && result.type !== 'repeated')
      return problemOf(result, plan, mayReadRules, hostWrites);
    const tried = { preview: outcome, operations: command.operations };
    const reach = mayReadRules && wantsReach ? await this.#parts.reach.find(request.http, tried) : ok(null);
    if (reach.type === 'problem') return reach.problem;
    const found = { warnings: await review(outcome), reach: reach.value };
    const { document } = await inTurns(previewDocument(outcome, found, request.identity, historyRecords));
    return request.findWithdrawal() ?? documentAnswer(document, request.form, { version });
  }
}

const NO_PREVIEWS = {
  type: 'refused',
  reason: 'notFound',
  message: 'this node does not support previews of writes',
} as const;

/** Builds the response of a preview. It lists only the changes that the identity may read. */
function* previewDocument(
  { result, changes, isTruncated }: Preview,
  { warnings, reach }: { readonly warnings: readonly Warning[]; readonly reach: ReachReport | null },
  identity: Identity,
  records: HistoryRecords,
): Steps<{ readonly document: Document }> {
  const [list, meter] = [new ChangeList(), new StepMeter()];
  for (const change of changes.filter((one) => mayReadChange(identity, one, records))) {
    const [before, after] = [
      priorDocument(change.kind, change.before, records),
      priorDocument(change.kind, change.after, records),
    ];
    if (!isSameDocument(before, after)) list.add(change, { before, after });
    if (meter.shouldYieldAfter(costOf(change))) yield;
  }
  const undo = !('isFinal' in result);
  const { warnings: reachWarnings = [], ...reachParts } = reach ?? {};
  const reachFields = Object.entries(reachParts).map(([name, value]) => [name, documentOf(value)]);
  const all = [...reachWarnings, ...warnings];
  const details = detailsOf(all);
  const more = {
    truncated: isTruncated,
    warnings: all.map(textOf),
    ...(details !== null && { warningDetails: documentOf(details) }),
    undo,
    ...Object.fromEntries(reachFields),
  };
  return { document: record({ ...list.fields('changes'), ...more }) };
}

import type { Preview } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { AccessEffect, ValueList, WritePreviewBody } from '../../client/dry-runs.ts';
import type { Reach } from '../../client/vm/delivery.ts';
import type { Identity } from '../../core/credentials/credential.ts';
import { ok } from '../../core/http/problem.ts';
import { detailsOf, textOf, type Warning } from '../../core/http/warning-list.ts';
import { documentAnswer, documentResponses, FORMAT_QUERY } from '../../core/manage/base/common.ts';
import { DETAILS } from '../../core/manage/base/details-schema.ts';
import type { CheckedWrite } from '../../core/manage/base/write-plan.ts';
import { problemOf } from '../../core/manage/write/write-problems.ts';
import { type Document, documentOf, record } from '../../core/render/document.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import type { Result } from '../../core/routing/context.ts';
import { queryOf, type ShapeOf, SWITCH } from '../../core/routing/schemas.ts';
import { inTurns } from '../../core/scheduler.ts';
import { StepMeter, type Steps } from '../../core/steps.ts';
import type { DeliveryParts } from '../../vm/delivery/delivery-parts.ts';
import type { ReachReport } from '../../vm/delivery/reach/reach.ts';
import { findReachIfAsked } from '../../vm/delivery/reach/reach.ts';
import { CHANGE, ChangeList, costOf, isSameDocument, priorDocument, RECORDS } from './changes.ts';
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

const REACH = z.object({
  hosts: z.int(),
  addresses: z.int(),
  ranges: z.int(),
  exact: z.boolean(),
  refused: z
    .int()
    .describe(
      'The number of guests that sent a request in the last 24 hours, and that would be refused after the write',
    ),
  refusedExact: z.boolean().describe('False if the request logs are incomplete, so `refused` may be too low'),
} satisfies ShapeOf<Reach>);
const VALUES = z.object({
  count: z.int(),
  paths: z.array(z.string()).describe('The paths of the first 50 values'),
  exact: z.boolean().describe('False if the node has not checked all values, so `count` may be too low'),
} satisfies ShapeOf<ValueList>);
const NAME = z.string().nullable();
const EFFECT = z.object({
  host: NAME,
  address: NAME,
  range: NAME,
  gains: VALUES,
  losses: VALUES,
} satisfies ShapeOf<AccessEffect>);

const PREVIEW_RESPONSES = documentResponses(
  'What the write would do. Nothing is written. If the write would be refused, so is its preview',
  z
    .object({
      changes: z
        .array(CHANGE)
        .describe('The changes that the write would make, limited to those that the caller may read'),
      records: RECORDS,
      truncated: z.boolean().describe('Whether there are more changes than these'),
      warnings: z.array(z.string()),
      warningDetails: z
        .array(z.union([DETAILS, z.null()]))
        .optional()
        .describe('The details of each item in `warnings`. Absent if no warning has details'),
      undo: z.boolean().describe('Whether the write could be undone'),
      reach: REACH.optional().describe(
        'How many hosts, addresses and ranges the write affects. Present with `reach=true`, if the caller may read hosts and rules',
      ),
      effects: z
        .array(EFFECT)
        .optional()
        .describe('With `reach`: the existing values that each client would gain or lose access to'),
      effectsTruncated: z
        .boolean()
        .optional()
        .describe('Whether `effects` is incomplete, because too many mappings and rules change'),
      emptyTargets: z
        .array(z.string())
        .optional()
        .describe('With `reach`: up to 20 paths that mappings would newly point to, but that have no data'),
    } satisfies WideShapeOf<WritePreviewBody>)
    .meta({ id: 'WritePreview' }),
);

export function previewOf<Route extends { readonly summary: string; readonly request: object }>(
  route: Route,
  names: { readonly path: string; readonly operationId: string },
): Route {
  const request = { ...route.request, query: PREVIEW_QUERY };
  return { ...route, ...names, request, summary: `Preview: ${route.summary}`, responses: PREVIEW_RESPONSES };
}

/** Tries a checked write on the current state, and describes what it would do. */
export async function preview(
  { command, plan, request, review, mayReadRules }: CheckedWrite,
  parts: DeliveryParts,
): Promise<Result> {
  // A brief preview may leave out changes. Finding the reach of a write needs them all.
  const isBrief = request.search?.get('brief') === 'true' && request.search.get('reach') !== 'true';
  const outcome = (await parts.replica.preview?.(command, { isBrief })) ?? NO_PREVIEWS;
  if (outcome.type === 'refused') return problemOf(outcome, plan, mayReadRules);
  const { result, version } = outcome;
  if (result.type !== 'applied' && result.type !== 'repeated') return problemOf(result, plan, mayReadRules);
  const tried = { preview: outcome, operations: command.operations };
  const reach = mayReadRules ? await findReachIfAsked(request, tried, parts) : ok(null);
  if (reach.type === 'problem') return reach.problem;
  const { document } = await inTurns(
    previewDocument(
      outcome,
      { warnings: await review(outcome.access), reach: reach.value },
      request.identity,
    ),
  );
  return request.findWithdrawal() ?? documentAnswer(document, request.form, { version });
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
): Steps<{ readonly document: Document }> {
  const [list, meter] = [new ChangeList(), new StepMeter()];
  for (const change of changes.filter((one) => mayReadChange(identity, one))) {
    const [before, after] = [
      priorDocument(change.kind, change.before),
      priorDocument(change.kind, change.after),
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

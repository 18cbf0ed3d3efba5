import type { Preview } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Reach } from '../client/audience.ts';
import type { Identity } from '../credentials/credential.ts';
import { type Document, record } from '../render/document.ts';
import { queryOf, response } from '../routes/schemas.ts';
import { StepMeter, type Steps } from '../steps.ts';
import { documentContent, FORMAT_QUERY } from './common.ts';
import { CHANGE, ChangeList, costOf, isSameDocument, priorDocument, RECORDS } from './history/changes.ts';
import { mayReadChange } from './history-scope.ts';
import type { Review } from './write-review.ts';

export const PREVIEW_QUERY = queryOf(
  z.object({
    ...FORMAT_QUERY,
    reach: z
      .enum(['true', 'false'], 'expected "true" or "false"')
      .optional()
      .describe('Count the hosts, addresses and ranges that the write reaches'),
  }),
);

export const PREVIEW_RESPONSES = {
  200: response(
    'What the write would do. Nothing is written. If the write would be refused, so is its preview',
    documentContent(
      z
        .object({
          changes: z.array(CHANGE).describe('As far as the sender may read them'),
          records: RECORDS,
          truncated: z.boolean().describe('Whether there are more changes than these'),
          warnings: z.array(z.string()),
          undo: z.boolean().describe('Whether the write could be undone'),
          reach: z
            .object({ hosts: z.int(), addresses: z.int(), ranges: z.int(), exact: z.boolean() })
            .optional()
            .describe('With `reach=true`, if the sender may read hosts and rules'),
        })
        .meta({ id: 'WritePreview' }),
    ),
  ),
};

export function* previewDocument(
  { result, changes, isTruncated }: Preview,
  { warnings, isUndoBlocked, reach }: Review & { readonly reach: Reach | null },
  identity: Identity,
): Steps<{ readonly document: Document }> {
  const [list, meter] = [new ChangeList(), new StepMeter()];
  for (const change of changes.filter((one) => mayReadChange(identity, one))) {
    const [before, after] = [
      priorDocument(change.kind, change.before),
      priorDocument(change.kind, change.after),
    ];
    if (!isSameDocument(before, after)) list.add(change, { before, after });
    if (meter.isFullWith(costOf(change), 0)) yield;
  }
  const undo = !isUndoBlocked && !('isFinal' in result);
  const more = { truncated: isTruncated, warnings, undo, ...(reach && { reach: record({ ...reach }) }) };
  return { document: record({ ...list.members('changes'), ...more }) };
}

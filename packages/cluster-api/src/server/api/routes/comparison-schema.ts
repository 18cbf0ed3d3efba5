import type { ComparedNode, Comparison, LastRepair } from '@metad/metad-api/client';
import type { ShapeOf } from '@metad/metad-api/internal';
import { z } from 'zod';

const NODE = z.int().min(1);

const COMPARED_NODE = z.object({
  verdict: z
    .enum(['agrees', 'outvoted', 'disputed', 'unconfirmed', 'absent'])
    .describe('unconfirmed: it has reported in an incomplete comparison. absent: it has not reported'),
  hash: z
    .string()
    .nullable()
    .describe('The hash of its rows. Null: it is absent, or SQLite reports its state as corrupt'),
  unconfirmed_copy_of: NODE.nullable().describe(
    'The node that sent it a snapshot which no quorum had confirmed. It is a witness only against that node',
  ),
} satisfies ShapeOf<ComparedNode>);

export const COMPARISON = z.object({
  index: z.int().min(0).describe('The index of the log at which the rows were compared'),
  time: z.iso.datetime().describe("When it began, by the cluster's time"),
  trusted: NODE.nullable().describe('The voter whose rows an operator has declared to be right'),
  result: z
    .enum(['equal', 'alone', 'outvoted', 'disputed', 'incomplete'])
    .describe(
      'alone: there is nobody to compare with. outvoted: some nodes differ from a quorum. ' +
        'disputed: nodes differ, and no quorum decides. incomplete: too few voters have confirmed the rows',
    ),
  nodes: z.record(z.string(), COMPARED_NODE),
} satisfies ShapeOf<Comparison>);

export const LAST_REPAIR = z.object({
  time: z.iso.datetime(),
  reason: z.string(),
  cause: z
    .string()
    .max(64)
    .optional()
    .describe('`deletedFile`: the state was whole, and only its file was gone'),
  kept_file: z
    .string()
    .nullable()
    .describe('Where the node keeps the replaced state. Null: an erase has removed it'),
} satisfies ShapeOf<LastRepair>);

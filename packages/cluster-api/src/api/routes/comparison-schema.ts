import type { ComparedNode, Comparison, LastRepair } from '@metad/metad-api/client';
import type { ShapeOf } from '@metad/metad-api/internal';
import { z } from 'zod';

const NODE = z.int().min(1);

const COMPARED_NODE = z.object({
  verdict: z
    .enum(['agrees', 'outvoted', 'disputed', 'unconfirmed', 'absent'])
    .describe(
      'unconfirmed: the node reported its hash, but the consistency check was incomplete. absent: the node did not report',
    ),
  hash: z
    .string()
    .nullable()
    .describe(
      "The hash of the rows in the node's state database. Null if the node did not report, or if SQLite reports that its database is corrupt",
    ),
  unconfirmed_copy_of: NODE.nullable().describe(
    "The node from which this node installed a snapshot that no quorum had verified. Because the data is a copy, a matching hash does not confirm the sender's data, but a different hash still counts as a disagreement",
  ),
} satisfies ShapeOf<ComparedNode>);

export const COMPARISON = z.object({
  index: z.int().min(0).describe('The Raft log index at which the data of the nodes was compared'),
  time: z.iso.datetime().describe("When the consistency check started, by the cluster's clock"),
  trusted: NODE.nullable().describe('The voter whose data an operator has declared to be the correct copy'),
  result: z
    .enum(['equal', 'alone', 'outvoted', 'disputed', 'incomplete'])
    .describe(
      'alone: there is no other node to compare with. outvoted: some nodes differ from a quorum. ' +
        'disputed: nodes differ, and no quorum agrees on one copy. incomplete: too few voters have confirmed the rows',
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
    .describe(
      '`deletedFile`: the data was intact, but the database file had been deleted. `lostWrites`: the snapshot from the leader was missing writes of this node',
    ),
  kept_file: z
    .string()
    .nullable()
    .describe(
      'The file in which the node keeps its database from before the repair. Null if a permanent erase of data has removed the file',
    ),
} satisfies ShapeOf<LastRepair>);

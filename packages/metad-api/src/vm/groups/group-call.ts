import { z } from 'zod';
import { parseWithSchema } from '../peer-queries/parse-json.ts';
import { COUNT, NAME } from '../peer-queries/peer-query.ts';

// The messages in which each node passes the requests of its guests to the leader. They specify a client and its address
// lease, and never a host, so the leader decides from its own state whom a request concerns.

/** Keeps a message below the frame limit of an invited learner. */
export const MAX_BATCH_REPORTS = 1000;

const SENDER = { client: NAME, leaseId: NAME };

const MESSAGE = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('reports'),
    /** The client, its address lease, whether it is up, and the age of the report in milliseconds. */
    reports: z.array(z.tuple([NAME, NAME, z.boolean(), COUNT])).max(MAX_BATCH_REPORTS),
    /** Whether the node has now sent all reports that it has accepted. */
    isComplete: z.boolean(),
  }),
  z.object({ kind: z.literal('take'), ...SENDER }),
  z.object({ kind: z.literal('release'), ...SENDER, token: NAME }),
]);
export type GroupMessage = z.output<typeof MESSAGE>;

/** `done` comes with the token of the sender's slot, if it holds one. After `failed`, the message may be sent again. */
export interface GroupReply {
  readonly status: (typeof REPLY_STATUSES)[number];
  readonly token: string;
}
export const REPLY_STATUSES = ['done', 'slotsTaken', 'forbidden', 'failed'] as const;

export function replyOf(status: GroupReply['status'], token = ''): GroupReply {
  return { status, token };
}

export interface GroupCall {
  /** The sending node. */
  readonly node: number;
  /** A `GroupMessage` as JSON. Empty if the sender is an invited learner that may not pass on reports. */
  readonly text: string;
}

let compiled: typeof MESSAGE | undefined;

export function readMessage(text: string): GroupMessage | null {
  compiled ??= z.compile(MESSAGE);
  return parseWithSchema(compiled, text);
}

import {
  type AppendResult,
  type Entry,
  entryBytes,
  type LeaderNote,
  type Message,
  type SnapshotMeta,
} from '@metad/raft-core';
import { FLAG, INTEGER, inlined, listOf, nullable, numbered, record, trailing } from './codec.ts';
import { ENTRIES, INDEX, LOG_ID, MEMBERSHIP, membershipBytesAtMost, NODE_ID, TERM } from './record-codec.ts';

// The encoding of Raft's messages for the frames of a link.

export const SNAPSHOT_META = record<SnapshotMeta>({
  last: LOG_ID,
  membership: MEMBERSHIP,
  membershipLogId: LOG_ID,
});

const APPEND_RESULT = numbered<AppendResult>('append result', {
  accepted: [0, { matched: INDEX }],
  rejected: [1, { rejected: INDEX, hint: LOG_ID }],
});

const NOTE = inlined<LeaderNote>({ applied: INDEX, required: INDEX });

const ENVELOPE = { from: NODE_ID, to: NODE_ID, term: TERM };

export const MESSAGE = numbered<Message>('message', {
  requestPreVote: [1, { ...ENVELOPE, lastLog: LOG_ID }],
  requestPreVoteResponse: [2, { ...ENVELOPE, granted: FLAG }],
  requestVote: [3, { ...ENVELOPE, lastLog: LOG_ID, transfer: FLAG }],
  requestVoteResponse: [4, { ...ENVELOPE, granted: FLAG }],
  appendEntries: [5, { ...ENVELOPE, previous: LOG_ID, entries: ENTRIES, committed: INDEX, round: INTEGER }],
  appendEntriesResponse: [6, { ...ENVELOPE, result: APPEND_RESULT, round: INTEGER }],
  heartbeat: [7, { ...ENVELOPE, committed: INDEX, round: INTEGER }],
  heartbeatResponse: [8, { ...ENVELOPE, round: INTEGER }],
  installSnapshot: [9, { ...ENVELOPE, snapshot: SNAPSHOT_META, round: INTEGER }],
  timeoutNow: [10, ENVELOPE],
  readIndexRequest: [11, { ...ENVELOPE, reads: listOf(INTEGER) }],
  readIndexResponse: [
    12,
    { ...ENVELOPE, reads: listOf(INTEGER), index: nullable(INDEX), note: trailing(NOTE) },
  ],
});

/** An upper bound for the size of an encoded message. The exact size would cost an encoding. */
export function messageBytesAtMost(message: Message): number {
  switch (message.type) {
    case 'appendEntries':
      return message.entries.reduce((bytes, entry) => bytes + entryBytesAtMost(entry), FIXED_BYTES);
    case 'installSnapshot':
      return FIXED_BYTES + membershipBytesAtMost(message.snapshot.membership);
    case 'readIndexRequest':
    case 'readIndexResponse':
      return FIXED_BYTES + message.reads.length * INTEGER_BYTES;
    default:
      return FIXED_BYTES;
  }
}

function entryBytesAtMost(entry: Entry): number {
  const { payload } = entry;
  return entryBytes(entry) + (payload.type === 'membership' ? membershipBytesAtMost(payload.membership) : 0);
}

/** Maximum size of an encoded integer. */
const INTEGER_BYTES = 9;
/** Upper bound for the envelope, the number of the heartbeat round, and three log ids with their array headers. */
const FIXED_BYTES = 192;

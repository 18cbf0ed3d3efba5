import { type GroupCall, type GroupReply, REPLY_STATUSES, replyOf } from '@metad/metad-api/internal/vm';
import { INTEGER, oneOf, record, TEXT } from '../peers/wire/codec.ts';
import type { MemberCall } from '../peers/wire/member-call.ts';

/**
 * A node passes the requests of the members of groups to the leader. Nodes of 0.11.0 don't know this call, but no group
 * exists below feature level 11.
 */
export const GROUP_CALL: MemberCall<GroupCall, GroupReply> = {
  request: record<GroupCall>({ node: INTEGER, text: TEXT }),
  outcome: record<GroupReply>({ status: oneOf(REPLY_STATUSES, 'reply for a group'), token: TEXT }),
  // The leader holds a request for a slot for a second, and may then have to store the slot.
  timeoutMs: 3000,
  unanswered: () => replyOf('failed'),
  isLimited: true,
};

import { assert } from './assert.ts';
import { compareLogId, type LogId } from './ids.ts';
import type { Membership } from './membership.ts';
import type { Message } from './message.ts';

const CHANGED_BY_ENCODING =
  'a message has lost a Uint8Array or a Map, as happens in JSON; encode messages with serialize from node:v8';

/** Checks for mistakes of a driver's transport that would otherwise lose data silently. Throws an AssertionError. */
export function checkDelivery(message: Message, received: LogId | undefined): void {
  if (message.type === 'appendEntries') {
    for (const { payload } of message.entries) {
      if (payload.type === 'command') assert(ArrayBuffer.isView(payload.data), CHANGED_BY_ENCODING);
      if (payload.type === 'membership') checkMembership(payload.membership);
    }
  } else if (message.type === 'installSnapshot') {
    const { last, membership } = message.snapshot;
    checkMembership(membership);
    assert(received !== undefined, 'with an installSnapshot, step needs the last entry of the received data');
    assert(
      compareLogId(received, last) === 0,
      () =>
        `the received snapshot ends at entry ${received.index}, but its message describes entry ${last.index}; the sender must set message.snapshot to the description of the data that it sends`,
    );
  }
}

function checkMembership({ nodes }: Membership): void {
  assert(typeof nodes.has === 'function', CHANGED_BY_ENCODING);
}

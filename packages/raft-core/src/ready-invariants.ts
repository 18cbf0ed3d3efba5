import { assert } from './assert.ts';
import { type LogIndex, nextIndex } from './ids.ts';
import type { Message } from './message.ts';
import type { Ready } from './ready.ts';
import type { RaftStatus } from './status.ts';

/** Checks a Ready against the status of the node directly after `ready()`. Throws an AssertionError. */
export function checkReady(status: RaftStatus, ready: Ready): void {
  checkWrite(status, ready);
  checkCommitted(status, ready);
  for (const message of ready.early) {
    assert(promisesNothing(message), () => `${message.type} must wait for the disk (thesis §3.8)`);
    checkEnvelope(status, message);
  }
  for (const message of ready.messages) {
    checkEnvelope(status, message);
    checkPromise(status, message);
  }
}

function checkWrite(status: RaftStatus, { entries, snapshot, hardState, mustSync }: Ready): void {
  assert(mustSync || (entries.length === 0 && snapshot === null), 'entries and snapshots must be synced');
  if (hardState !== null) {
    const { term, votedFor, committed } = hardState;
    assert(term === status.term && votedFor === status.votedFor, 'the current term and vote must be written');
    assert(committed === status.committed, 'the current commit index must be written');
  }
  let previous = entries[0] === undefined ? status.lastLog.index : entries[0].index - 1;
  for (const { index, term } of entries) {
    assert(index === previous + 1, 'entries must be written without a gap');
    assert(term <= status.term, 'no entry may be of a later term than the node');
    previous = index;
  }
  assert(previous === status.lastLog.index, 'the whole log must be written');
  if (snapshot !== null) assert(snapshot.last.index <= status.applied, 'a snapshot must count as applied');
}

/** Each entry must be applied once, in order, and after it is on disk. */
function checkCommitted({ applied, committed }: RaftStatus, ready: Ready): void {
  let next: LogIndex = nextIndex(applied);
  for (const { index } of ready.committed) {
    assert(index === next, 'committed entries must follow the applied ones');
    next = nextIndex(index);
  }
  assert(next <= committed + 1, 'only committed entries may be applied');
}

/** Whether the message remains true if the node crashes right after sending it. */
function promisesNothing(message: Message): boolean {
  switch (message.type) {
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
    case 'timeoutNow':
    case 'readIndexRequest':
    case 'readIndexResponse':
      return true;
    case 'requestPreVote':
    case 'requestPreVoteResponse':
    case 'requestVote':
    case 'requestVoteResponse':
    case 'appendEntriesResponse':
    case 'heartbeatResponse':
      return false;
  }
}

function checkEnvelope({ id, term }: RaftStatus, message: Message): void {
  assert(message.from === id && message.to !== id, 'a message must be from this node to another one');
  // A pre-vote and its response carry a term that has not started.
  if (message.type === 'requestPreVote' || message.type === 'requestPreVoteResponse') return;
  assert(message.term <= term, 'no message may be of a later term than the node');
}

/**
 * Promises of the current term must be true after this write. Those of earlier terms were checked when they
 * were made.
 */
function checkPromise({ id, term, votedFor, lastLog }: RaftStatus, message: Message): void {
  if (message.term !== term) return;
  switch (message.type) {
    case 'requestVote':
      assert(votedFor === id, 'a candidate must have voted for itself');
      return;
    case 'requestVoteResponse':
      assert(!message.granted || votedFor === message.to, 'a granted vote must be on disk');
      return;
    case 'appendEntriesResponse':
      if (message.result.type !== 'accepted') return;
      assert(message.result.matched <= lastLog.index, 'acknowledged entries must be on disk');
      return;
    default:
      return;
  }
}

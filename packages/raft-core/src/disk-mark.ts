import type { LogIndex, Term } from './ids.ts';
import type { InitialState } from './log-reader.ts';
import type { Message } from './message.ts';

/*
 * Detects a disk that was rolled back, for example to a snapshot of a virtual machine. Such a disk has forgotten votes
 * and acknowledgements that other nodes have counted. The node itself cannot know that. But each of its messages
 * promised that something was on its disk, and its peers remember this. The peers report these promises to the node
 * when they connect. A node whose disk has less than it promised must stop permanently, so that the other nodes see it
 * as crashed.
 *
 * Two cases remain undetected: promises that the node makes before a peer has reported the earlier promises, and a copy
 * that is at least as long as the newest log but ends with entries that have been replaced since.
 */

/** A lower bound for the state of a node's disk, derived from the node's own messages. */
export interface DiskMark {
  /** The latest term in which the node has promised something. */
  readonly term: Term;
  /** The index up to which the node's log matched the log of that term's leader. It can decrease only in a later term. */
  readonly matched: LogIndex;
  /** The index up to which the node's log was committed. It never decreases. */
  readonly committed: LogIndex;
}

export const NO_MARK: DiskMark = { term: 0 as Term, matched: 0 as LogIndex, committed: 0 as LogIndex };

/** Adds the promises of one message. Returns `mark` itself if nothing is new. */
export function markMessage(mark: DiskMark, message: Message): DiskMark {
  switch (message.type) {
    case 'appendEntries':
    case 'heartbeat':
      // A leader announces a commit only after its own disk has the entries.
      return markCommitted(markMatched(mark, message.term, message.committed), message.committed);
    case 'appendEntriesResponse': {
      const { term, result } = message;
      return markMatched(mark, term, result.type === 'accepted' ? result.matched : NO_MARK.matched);
    }
    case 'installSnapshot':
    case 'heartbeatResponse':
    case 'requestVote':
    case 'requestVoteResponse':
      return markMatched(mark, message.term, NO_MARK.matched);
    default:
      // A pre-vote carries a term that has not started. The other messages promise nothing.
      return mark;
  }
}

/** Records in the mark that the node has applied the log up to `index`. */
export function markCommitted(mark: DiskMark, index: LogIndex): DiskMark {
  return index <= mark.committed ? mark : { ...mark, committed: index };
}

function markMatched(mark: DiskMark, term: Term, matched: LogIndex): DiskMark {
  if (term < mark.term || (term === mark.term && matched <= mark.matched)) return mark;
  return { ...mark, term, matched };
}

/** Returns the mark of a node's disk at startup. The mark covers every promise that the disk still fulfills. */
export function markDisk({ hardState, lastLog }: Pick<InitialState, 'hardState' | 'lastLog'>): DiskMark {
  return { term: hardState.term, matched: lastLog.index, committed: lastLog.index };
}

/**
 * Whether a disk has lost something that `known` says it had. `own` is the disk's mark at start, plus all promises
 * since. The result is true only if the disk was rolled back: terms never decrease, committed entries stay, and only a
 * leader of a later term truncates entries that matched.
 */
export function hasForgotten(own: DiskMark, known: DiskMark): boolean {
  if (own.term < known.term || own.committed < known.committed) return true;
  return own.term === known.term && own.matched < known.matched;
}

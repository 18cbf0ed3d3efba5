import { commandForLevel, FIRST_FEATURE_LEVEL } from '@metad/kv-store';
import type { Call, CallOutcome } from './call.ts';
import type { PeerFrame } from './frame.ts';

/**
 * The version of the peer protocol that release 0.1.0 speaks. While a cluster is upgraded, it has nodes of that release
 * and of this one.
 */
export const FIRST_PROTOCOL = 2;

/** Returns a frame as release 0.1.0 can read it, or null if it has no meaning there. */
export function frameForFirstProtocol(frame: PeerFrame): PeerFrame | null {
  switch (frame.type) {
    case 'ping':
      return { type: 'ping', sentAt: null };
    case 'pong':
    case 'disk':
    case 'tokenCall':
    case 'tokenAnswer':
      return null;
    case 'call': {
      const call = callForFirstProtocol(frame.call);
      return call && { ...frame, call };
    }
    case 'answer':
      return { ...frame, outcome: outcomeForFirstProtocol(frame.outcome) };
    default:
      return frame;
  }
}

function callForFirstProtocol(call: Call): Call | null {
  if (call.type === 'moveMembers') return null;
  if (call.type !== 'propose') return call;
  const command = commandForLevel(call.command, FIRST_FEATURE_LEVEL);
  return command && { ...call, command };
}

/** Leaves out what release 0.1.0 does not know: the flag `isFinal` of a result, and the error `disksFull`. */
function outcomeForFirstProtocol(outcome: CallOutcome): CallOutcome {
  if (outcome.type === 'done' && outcome.result.type === 'applied') {
    const { type, version } = outcome.result;
    return { ...outcome, result: { type, version } };
  }
  if (outcome.type === 'refused' && outcome.error.type === 'disksFull')
    return { type: 'refused', error: { type: 'overloaded' } };
  return outcome;
}

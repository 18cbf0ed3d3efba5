import { type Problem, shedWrite, unknownOutcome } from '@metad/metad-api/internal';
import { unreachable } from '@metad/raft-core';
import type { CallError, CallOutcome } from '../../peers/wire/call.ts';

/**
 * The problem that a client receives for a call (a write or a membership change) that was refused or has an unknown
 * outcome. It is the same on every port.
 */
export function problemOf(outcome: Exclude<CallOutcome, { type: 'done' }>): Problem {
  return outcome.type === 'unknown' ? unknownOutcome(outcome.message) : refusalProblem(outcome.error);
}

export function refuse(error: CallError): Promise<CallOutcome> {
  return Promise.resolve({ type: 'refused', error });
}

function refusalProblem(error: CallError): Problem {
  switch (error.type) {
    case 'forwardToLeader': {
      const { leader } = error;
      const message =
        leader === null
          ? 'no leader is known: try again'
          : `node ${leader} is the leader: send the request to it`;
      return { reason: 'noLeader', message, details: { leader } };
    }
    case 'overloaded':
      return shedWrite('too many writes are in flight');
    case 'tooLarge': {
      const message = `the request is too large for one log entry (at most ${error.maxBytes} bytes)`;
      return { reason: 'tooLarge', message };
    }
    case 'stateFull': {
      const limit = `max_state_size is ${error.maxBytes} bytes`;
      const message = `the cluster's replicated state is full (${limit}): delete something first, or raise that limit`;
      return { reason: 'stateFull', message };
    }
    case 'disksFull': {
      const nodes = error.nodes.map((node) => `node ${node}`).join(', ');
      const message = `too few voters have enough disk space for this write (nearly full: ${nodes}): free up space on those nodes, or delete data`;
      return { reason: 'noRoom', message };
    }
    case 'stopping':
      return { reason: 'stopping', message: 'this node is stopping: use another node' };
    case 'inProgress': {
      const { term, leader, index } = error.change;
      const change = { leader_id: { term, node_id: leader }, index };
      const message = `another change of membership (log index ${index}) is not committed yet: try again later`;
      return { reason: 'inProgress', message, details: { change }, headers: { 'Retry-After': '1' } };
    }
    case 'outdated': {
      const message =
        'the members or the leader have changed since the status on which this change is based, so nothing was changed; read the status again';
      return { reason: 'preconditionFailed', message };
    }
    case 'emptyMembership':
      return { reason: 'emptyMembership', message: 'a cluster needs at least one voter' };
    case 'learnerNotFound': {
      const { node } = error;
      const message = `node ${node} is not a member; to add it, run metadctl member add`;
      return { reason: 'learnerNotFound', message, details: { node } };
    }
    case 'noLink':
      return { reason: 'unavailable', message: error.message };
    case 'conflict':
    case 'forbidden':
    case 'unreachable':
      return { reason: error.type, message: error.message };
    default:
      return unreachable(error);
  }
}

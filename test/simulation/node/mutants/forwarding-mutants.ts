import type { NodeMutant } from './mutant.ts';

/** Bugs of forwarded writes and their tickets. */
export const FORWARDING_MUTANTS: readonly NodeMutant[] = [
  {
    name: 'forwarded-answer-before-apply',
    story: "The leader's answer is passed on before this node has applied the entry.",
    file: 'calls/forwarder.ts',
    edits: [{ from: "answer.type !== 'done' || (await", to: 'true || (await' }],
  },
  {
    name: 'unknown-write-repeated',
    story: 'A write with an unknown outcome is sent again as a new write.',
    file: 'calls/call-router.ts',
    edits: [
      {
        from: 'if (!mayRetry(outcome)) return outcome;',
        to: "if (!mayRetry(outcome) && outcome.type !== 'unknown') return outcome;",
      },
    ],
    seed: 5,
  },
  {
    name: 'ticket-taken-twice',
    story: 'The leader appends each copy of a write.',
    file: 'calls/used-tickets.ts',
    edits: [{ from: 'sender.outcomes.get(serial) ?? execute()', to: 'execute()' }],
    seed: 4,
  },
  {
    name: 'ticket-forgotten-too-early',
    story: 'The leader forgets a ticket when a later one arrives.',
    file: 'calls/used-tickets.ts',
    edits: [{ from: 'if (earlier >= sender.oldest) break;', to: 'if (earlier >= serial) break;' }],
    seed: 6,
  },
  {
    name: 'ticket-of-any-term',
    story: 'The leader takes a ticket of an earlier term, although the sender may have sent the write anew.',
    file: 'calls/leader-calls.ts',
    edits: [
      {
        from: 'const { ticket } = call;',
        to: `const ticket = call.ticket && { ...call.ticket, term: state.term };
          call = { ...call, ticket };`,
      },
    ],
    seed: 3,
  },
  {
    name: 'refusal-of-one-copy',
    story: 'A refusal of the second copy of a write counts for the first one, too.',
    file: 'calls/forwarder.ts',
    edits: [
      { from: 'isDefinite = holdsForAllCopies(answer);', to: "isDefinite = answer.type !== 'unknown';" },
    ],
    seed: 4,
  },
  {
    name: 'resent-before-new-term-applied',
    story: 'A write goes to a new leader before the log has shown that the old one did not append it.',
    file: 'calls/forwarder.ts',
    edits: [
      {
        from: 'if (write.isOpen()) answer = await send();',
        to: `if (this.#options.node.state.term > write.ticket.term) write.end({ type: 'refused', error: { type: 'forwardToLeader', leader: null } });
          if (write.isOpen()) answer = await send();`,
      },
    ],
    seed: 4,
  },
  {
    name: 'resent-after-snapshot',
    story: 'A write counts as lost, although a snapshot may have hidden its entry.',
    file: 'consensus/forwarded-writes.ts',
    edits: [{ from: ' && !write.mayBeSkipped) write.end(lost);', to: ') write.end(lost);' }],
    seed: 7,
  },
  {
    name: 'same-tags-after-restart',
    story: 'Each process uses the same tags, so a write takes the entry of another for its own.',
    file: 'consensus/forwarded-writes.ts',
    edits: [{ from: 'Math.floor(runtime.random() * ORIGINS)', to: 'Math.floor(runtime.random())' }],
  },
];

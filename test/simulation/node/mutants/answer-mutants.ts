import type { NodeMutant } from './mutant.ts';

/** Answers to clients that come too early, or say the wrong thing. */
export const ANSWER_MUTANTS: readonly NodeMutant[] = [
  {
    name: 'read-before-apply',
    story: 'A read is served as soon as its index is confirmed.',
    file: 'consensus/read-barriers.ts',
    edits: [
      { from: 'if (isPassed(group, applied)) this.#finish(id, group);', to: 'this.#finish(id, group);' },
    ],
  },
  {
    name: 'read-after-any-apply',
    story: 'A read is served after the next batch, even if that ends before its index.',
    file: 'consensus/read-barriers.ts',
    edits: [{ from: 'isPassed(group, index)', to: 'group.index !== null' }],
    seed: 4,
  },
  {
    name: 'read-before-confirmation',
    story: 'A read is served after the next batch, even if no quorum has confirmed its index.',
    file: 'consensus/read-barriers.ts',
    edits: [{ from: 'isPassed(group, index)', to: '(group.index ?? 0) <= index' }],
  },
  {
    name: 'read-joins-earlier-read',
    story: 'A read shares the index that an earlier read has already asked for.',
    file: 'consensus/read-barriers.ts',
    edits: [
      {
        from: 'const group = this.#openGroups',
        to: `const [sent] = this.#groups.values();
          if (sent) return sent.resolvers.push(resolve);
          const group = this.#openGroups`,
      },
    ],
    seed: 6,
  },
  {
    name: 'read-before-large-entry',
    story: 'A read takes all entries of a Ready for applied, although a thread still applies one.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'barriers.confirm(id, index, store.state.applied.index',
        to: 'barriers.confirm(id, index, store.state.applied.index + Number(this.isApplyingLarge)',
      },
    ],
    seed: 4,
  },
  {
    name: 'serves-before-catching-up',
    story: 'A node that has started serves reads once it knows a leader.',
    file: 'consensus/node-state.ts',
    edits: [
      {
        from: 'this.#current.caughtUp && !isRemoved',
        to: '(this.#current.caughtUp || leader !== null) && !isRemoved',
      },
    ],
    seed: 3,
  },
  {
    name: 'answer-before-commit',
    story: 'A write is answered when the leader has synced it.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'this.#outgoing.send(turn.ready.messages);',
        to: `this.#outgoing.send(turn.ready.messages);
          for (const entry of turn.ready.entries) this.#options.proposals.settle(entry, { type: 'applied', version: 0 }, null);`,
      },
    ],
  },
  {
    name: 'answer-before-large-entry',
    story: 'A large write is answered when its thread starts.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'this.#applyLarge(large);',
        to: `this.#applyLarge(large);
          this.#settle([large], [{ type: 'applied', version: this.#options.store.state.version + 1 }]);`,
      },
    ],
    seed: 5,
  },
  {
    name: 'answer-before-readers-know',
    story: 'The HTTP thread gets the outcome of a write before the batch that contains it.',
    file: 'consensus/storage.ts',
    edits: [
      {
        from: 'for (const listener of this.#listeners) listener(batch);',
        to: 'this.#runtime.soon(() => { for (const listener of this.#listeners) listener(batch); });',
      },
    ],
  },
  {
    name: 'answer-for-another-entry',
    story: 'A write is done when any entry is applied at its index.',
    file: 'consensus/proposals.ts',
    edits: [{ from: 'pending.logId.term === entry.term ?', to: 'true ?' }],
    seed: 6,
  },
  {
    name: 'answer-at-joint-membership',
    story: 'A change of the voters is done at its first entry, although it may still be undone.',
    file: 'consensus/proposals.ts',
    edits: [
      {
        from: 'entry.payload.membership.configs.length === 1) {',
        to: 'entry.payload.membership.configs.length > 0) {',
      },
      {
        from: 'done(entry, result, entry.payload.membership)',
        to: `done(entry, result, { ...entry.payload.membership, configs: entry.payload.membership.configs.slice(-1) })`,
      },
    ],
    seed: 4,
  },
  {
    name: 'refusal-at-timeout',
    story: 'A write that has timed out is refused, although its entry may still be committed.',
    file: 'consensus/proposals.ts',
    edits: [{ from: 'pending.resolve(unknown(TOO_LATE));', to: 'pending.resolve(superseded());' }],
    seed: 3,
  },
  {
    name: 'refusal-at-stop',
    story: 'A node that stops refuses its open writes, although others may commit them.',
    file: 'consensus/proposals.ts',
    edits: [
      {
        from: 'const stopped = unknown(message);',
        to: 'const stopped = superseded();',
      },
    ],
    seed: 4,
  },
  {
    name: 'refusal-after-snapshot',
    story: 'A write whose entry has arrived inside a snapshot is refused.',
    file: 'consensus/proposals.ts',
    edits: [{ from: 'pending.resolve(unknown(SKIPPED));', to: 'pending.resolve(superseded());' }],
    seed: 268,
  },
];

import type { NodeMutant } from './mutant.ts';

/** Wrong orders between write, sync, send and apply. */
export const DRIVER_MUTANTS: readonly NodeMutant[] = [
  {
    name: 'vote-without-fsync',
    story:
      'A term and a vote are written, but only entries are synced. After a power failure the node votes again.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'const isSyncing = ready.mustSync && ready.snapshot === null',
        to: 'const isSyncing = ready.mustSync && ready.snapshot === null && ready.entries.length > 0',
      },
    ],
  },
  {
    name: 'vote-before-fsync',
    story: 'A vote leaves while its fsync still runs.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'this.#sendEarly(ready);',
        to: `this.#sendEarly(ready);
          this.#outgoing.send(ready.messages.filter(({ type }) => type === 'requestVoteResponse'));`,
      },
    ],
  },
  {
    name: 'acknowledgement-before-fsync',
    story: 'A follower acknowledges entries while their fsync still runs.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'this.#noteReads(ready);',
        to: `this.#noteReads(ready);
          this.#outgoing.send(ready.messages.filter(({ type }) => type === 'appendEntriesResponse'));`,
      },
    ],
  },
  {
    name: 'fsync-before-write',
    story: 'The fsync starts before the write, and so does not cover it.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'const diskFull = this.#catchDiskFull(() => this.#write(ready));',
        to: `const synced = ready.mustSync ? storage.sync() : null;
          synced?.catch(fail);
          const diskFull = this.#catchDiskFull(() => this.#write(ready));`,
      },
      { from: 'storage.sync().then(', to: 'synced.then(' },
    ],
  },
  {
    name: 'failed-fsync-ignored',
    story: 'The turn goes on after a failed fsync.',
    file: 'consensus/driver.ts',
    edits: [{ from: '(error: unknown) => fail(error),', to: '() => resume(() => this.#finish(turn)),' }],
    seed: 3,
  },
  {
    name: 'advance-before-fsync',
    story:
      'A leader has no acknowledgement to send, so it does not wait for its fsync, and counts its own entry too early.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'if (!isSyncing) this.#finish(turn);',
        to: 'if (!isSyncing || ready.messages.length === 0) this.#finish(turn);',
      },
    ],
  },
  {
    name: 'send-after-failed-write',
    story: 'The messages of a Ready leave although the disk was too full for its write.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'if (ready.snapshot !== null) throw diskFull;',
        to: 'if (ready.snapshot !== null) throw diskFull; this.#outgoing.send(ready.messages);',
      },
    ],
    seed: 3,
  },
  {
    name: 'snapshot-skips-fsync',
    story: 'A snapshot arrives during an fsync, and the turn is finished without waiting for the disk.',
    file: 'consensus/driver.ts',
    edits: [{ from: 'this.#options.store.log.syncNow();', to: '' }],
    seed: 116,
  },
  {
    name: 'old-fsync-finishes-new-turn',
    story: 'A snapshot has finished a turn early. The fsync of that turn then counts for a later one.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: '() => resume(() => this.#finish(turn)),',
        to: '() => resume(() => this.#finish(this.#turn ?? turn)),',
      },
    ],
    seed: 166,
  },
  {
    name: 'snapshot-within-turn',
    story: 'A snapshot is stepped while a Ready is out, so its file is dropped before it is installed.',
    file: 'consensus/node.ts',
    edits: [{ from: 'this.#driver.complete() && ', to: '' }],
    seed: 354,
  },
  {
    name: 'apply-before-fsync',
    story:
      'Committed entries are applied before they are synced. A power failure leaves a state that is ahead of its log.',
    file: 'consensus/driver.ts',
    edits: [{ from: 'onDiskBefore(ready).length', to: 'ready.committed.length' }],
  },
  {
    name: 'advance-before-apply',
    story: 'The disk is too full to apply, and the core is told that the entries are applied.',
    file: 'consensus/driver.ts',
    edits: [
      {
        from: 'this.#blocked = { step: () => this.#advance(turn), reason: diskFull.message };\n      return;',
        to: 'turn.applied = ready.committed.length;',
      },
    ],
    seed: 22,
  },
  {
    name: 'apply-beside-large-entry',
    story: 'The entries after a large one are applied while its thread still works.',
    file: 'consensus/driver.ts',
    edits: [{ from: 'turn.stoppedAtLargeEntry = true;', to: 'turn.applied += 1;' }],
    seed: 3,
  },
  {
    name: 'large-entry-ends-within-turn',
    story: 'The core hears of the end of a large entry between a Ready and its advance.',
    file: 'consensus/driver.ts',
    edits: [
      { from: 'this.whenIdle(() => resume(() => finish(results)))', to: 'resume(() => finish(results))' },
    ],
    seed: 3,
  },
  {
    name: 'full-disk-never-retried',
    story: 'A step that has found the disk full waits for ever.',
    file: 'consensus/node.ts',
    edits: [{ from: 'this.#driver.retry();', to: '' }],
    seed: 3,
  },
  {
    name: 'one-full-disk-stops-writes',
    story: "The leader refuses writes while any voter's disk is full, although a majority has space.",
    file: 'disk/disk-watch.ts',
    edits: [{ from: '2 * config.filter(fits).length > config.length', to: 'config.every(fits)' }],
    scenario: 'one voter has a full disk',
  },
  {
    name: 'full-leader-ignores-logs',
    story:
      'A leader with a full disk keeps choosing a successor that needs a snapshot, which it cannot build.',
    file: 'disk/disk-watch.ts',
    edits: [{ from: '(leastBytes, mayTakeOver)', to: '(leastBytes)' }],
    scenario: 'the emptiest voter needs a snapshot from a full leader',
  },
  {
    name: 'large-entry-rethrows-damage',
    story:
      'A large entry finds damage on a full disk, and the node crashes instead of going into quarantine.',
    file: 'consensus/storage.ts',
    edits: [
      {
        from: ' && this.#survives(error)) return new Promise(() => undefined);',
        to: ') this.#survives(error);',
      },
    ],
    scenario: 'a large entry finds damage on a full disk',
  },
];

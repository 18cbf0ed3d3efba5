import type { NodeMutant } from './mutant.ts';

/** Wrong conclusions from a comparison, and wrong steps of a repair. */
export const REPAIR_MUTANTS: readonly NodeMutant[] = [
  {
    name: 'copy-is-a-witness',
    story: 'A damaged leader and its unconfirmed copy outvote the only intact voter.',
    file: 'integrity/verdict.ts',
    edits: [{ from: ' && (report.copyOf === null || report.copyOf === against)', to: '' }],
    seed: 10,
  },
  {
    name: 'note-after-install',
    story: 'An unconfirmed copy is noted after it is installed. A crash in between makes a witness of it.',
    file: 'integrity/data-checks.ts',
    edits: [{ from: '!isConfirmed && !store.setUnconfirmedCopyOf(meanwhile)', to: 'false' }],
    seed: 3,
  },
  {
    name: 'note-names-next-source',
    story:
      'A copy of one node is noted as a copy of the next before that is installed. After a crash it testifies against the wrong node.',
    file: 'integrity/data-checks.ts',
    edits: [{ from: 'before === null || before === from', to: 'true' }],
    seed: 17,
  },
  {
    name: 'dispute-confirms-snapshot',
    story: 'Any comparison confirms the rows of a snapshot, whatever its result.',
    file: 'integrity/data-checks.ts',
    edits: [
      { from: "own === 'agrees' ? (round?.verdict.agreeing ?? []) : []", to: 'round ? [node.id] : []' },
    ],
    seed: 10,
  },
  {
    name: 'hash-after-apply',
    story: 'Applying goes on before the thread has begun to read, so the nodes hash different versions.',
    file: 'integrity/comparisons.ts',
    edits: [{ from: 'return pinned;', to: 'return Promise.resolve();' }],
    seed: 5,
  },
  {
    name: 'missed-comparison-awaited',
    story:
      'A node says nothing about a comparison that it has skipped. The next one waits for it, and so does a snapshot.',
    file: 'integrity/comparisons.ts',
    edits: [{ from: 'this.#reportIfMissed();', to: '' }],
    seed: 77,
  },
  {
    name: 'repair-bypasses-log',
    story: 'A repair is adopted although the log lacks its last entry, or that entry is not committed here.',
    file: 'integrity/data-checks.ts',
    edits: [
      {
        from: '    install();\n',
        to: `if (!this.wants(manifest.meta.last.index)) install();
          else await this.#options.node.resume(() => {
            const batch = store.adoptRepair(manifest.meta.last, this.#options.time());
            return batch === 'full' ? null : batch;
          });`,
      },
    ],
    seed: 50,
  },
  {
    name: 'suspended-node-serves',
    story: 'A node whose state is set aside goes on passing read barriers.',
    file: 'consensus/node.ts',
    edits: [{ from: 'findOutage(this.state)', to: 'findOutage({ ...this.state, damage: null })' }],
    seed: 88,
  },
  {
    name: 'suspended-node-leads',
    story: 'A node whose state is set aside keeps the leadership, or campaigns.',
    file: 'consensus/node.ts',
    edits: [{ from: 'this.#raft.declineLeadership(true);', to: '' }],
    seed: 10,
  },
  {
    name: 'hand-over-is-leadership',
    story: 'A node that leads only to hand over its log acts on the rows of its placeholder.',
    file: 'consensus/node.ts',
    edits: [{ from: "this.#storage.isSuspended && position.role === 'leader'", to: 'false' }],
    seed: 49,
  },
  {
    name: 'drift-ignored',
    story: 'Versions that differ at one index start no comparison, so conditional writes go on to differ.',
    file: 'integrity/drift-check.ts',
    edits: [{ from: 'own === theirs', to: 'true' }],
    seed: 115,
  },
  {
    name: 'drift-checked-once',
    story: 'A disputed drift is not checked again when a new voter could decide which rows are right.',
    file: 'integrity/drift-check.ts',
    edits: [
      { from: 'this.#drifted.get(peer) !== this.#options.votersKey()', to: '!this.#drifted.has(peer)' },
    ],
    scenario: 'a new voter can decide about a drifted learner',
  },
  {
    name: 'snapshot-hides-damage',
    story:
      "Raft's snapshot repairs a node before the node has reported its damage, so the version is not renewed.",
    file: 'integrity/data-checks.ts',
    edits: [{ from: 'if (store.damage !== null) this.repair.request();', to: '' }],
    scenario: 'a damaged node gets a snapshot right after a partition',
    seed: 4,
  },
  {
    name: 'renewal-only-in-memory',
    story:
      'The leader repairs a node before it has renewed the version, and then forgets the renewal in a restart.',
    file: 'integrity/renewal.ts',
    edits: [{ from: 'store.setOwesRenewal(true);', to: '' }],
    scenario: 'all nodes restart before the version is renewed',
  },
  {
    name: 'no-renewal',
    story: 'A repair makes no new version, so guests keep the wrong values that they have read.',
    file: 'integrity/data-checks.ts',
    edits: [{ from: 'frame.atLeast)) this.#renewal.noteDamaged(from)', to: 'frame.atLeast)) null' }],
    seed: 5,
  },
  {
    name: 'repair-asked-once',
    story: 'A node asks for its repair only once, so a lost request leaves it without a state.',
    file: 'integrity/repair.ts',
    edits: [{ from: 'tasks.every(ASK_INTERVAL_MS, () => this.#ask(objection))', to: 'null' }],
    seed: 5,
  },
];

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SEED } from '../../../../../test/runner/effort.ts';
import { applyToLeases, NO_LEASES } from '../../../../../test/simulation/node/lease-state.ts';
import { type Command, writeOf } from '../../../src/commands/command.ts';
import { encodeCommand } from '../../../src/commands/command-codec.ts';
import { LEASE_QUEUE_LEVEL } from '../../../src/commands/feature-level.ts';
import type { LeaseCommand } from '../../../src/commands/lease.ts';
import { entry, openBoth } from '../../support/fixtures.ts';

const NAMES = ['/l', '/l/m'];
const step = fc.record({
  kind: fc.constantFrom('join', 'join', 'join', 'accept', 'withdraw', 'release', 'advance', 'acquire'),
  number: fc.nat(11),
  elapsedMs: fc.constantFrom(500, 1100, 2100),
});

test('the queues equal the model of the simulator, and no two leases share a token', async () => {
  const run = (steps: (typeof step extends fc.Arbitrary<infer Step> ? Step : never)[]) => {
    const { state, reader } = openBoth();
    const apply = (command: Command) =>
      state.apply([entry(state.applied.index + 1, { type: 'command', data: encodeCommand(command) })]);
    apply({ type: 'setFeatureLevel', level: LEASE_QUEUE_LEVEL });
    let model = NO_LEASES;
    for (const [index, { kind, number, elapsedMs }] of steps.entries()) {
      const [name = '', waiter, via] = [NAMES[number % 2], `w${number}`, `node${number % 3}`];
      const token = reader.read((view) => view.leases().find(name))?.token || -1;
      const asked = { name, ttlMs: 3000, holder: waiter };
      const commands: Record<typeof kind, LeaseCommand> = {
        join: { type: 'awaitLease', ...asked, waiter, via, place: 0 },
        accept: { type: 'awaitLease', ...asked, waiter, via: '', place: 0 },
        withdraw: { type: 'withdrawFromLease', name, waiter, via: '' },
        release: { type: 'releaseLease', name, token },
        advance: { type: 'advanceLeases', elapsedMs },
        acquire: { type: 'acquireLease', ...asked },
      };
      if (kind === 'release' && token < 0) continue;
      apply(writeOf([commands[kind]]));
      const modelToken = model.held.find((one) => one.name === name)?.token ?? 0;
      model = applyToLeases(
        model,
        kind === 'release' ? { type: 'releaseLease', name, token: modelToken } : commands[kind],
        index,
      );
      reader.read((view) => {
        for (const one of NAMES) {
          const [lease, expected] = [view.leases().find(one), model.held.find((held) => held.name === one)];
          expect([lease?.waiter, lease?.endsAt]).toEqual([expected?.waiter, expected?.endsAt]);
          expect(
            view
              .leases()
              .queueOf(one)
              .map(({ id }) => id),
          ).toEqual(model.queue.filter((queued) => queued.name === one).map((queued) => queued.waiter));
        }
        const [first, second] = NAMES.map((one) => view.leases().find(one)?.token);
        if (first) expect(second).not.toBe(first);
        expect(view.history({ before: null, limit: 1 })).toEqual([]);
      });
    }
  };
  await fc.assert(fc.property(fc.array(step, { minLength: 100, maxLength: 150 }), run), {
    numRuns: 10,
    seed: SEED,
  });
});

import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { STATE_LIMITS } from '../../../src/apply/command-applier.ts';
import {
  type ContentCommand,
  type Operations,
  type WriteResult,
  writeOf,
} from '../../../src/commands/command.ts';
import { encodeCommand } from '../../../src/commands/command-codec.ts';
import {
  LEASE_CLOCK_LAG_MS,
  LEASE_STEP_MS,
  type LeaseId,
  type WriteLease,
} from '../../../src/commands/lease.ts';
import { isAtOrBelow } from '../../../src/commands/path.ts';
import { version } from '../../../src/commands/version.ts';
import { StateDatabase } from '../../../src/state/state-database.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import { entry, hashOf, temporaryDirectory } from '../../support/fixtures.ts';

const LEAVES = ['/a/1', '/a/2', '/a/3', '/b/1'];
const leaves = fc.uniqueArray(fc.tuple(fc.constantFrom(...LEAVES), fc.constantFrom('x', 'y')), {
  minLength: 1,
  selector: ([path]) => path,
});
const edit: fc.Arbitrary<ContentCommand> = fc.oneof(
  { weight: 3, arbitrary: leaves.map((all) => ({ type: 'merge', tree: 'data', leaves: all }) as const) },
  leaves.map((all) => ({ type: 'replace', tree: 'data', path: '/', leaves: all }) as const),
  fc
    .constantFrom('/', '/a', '/a/1')
    .map((path) => ({ type: 'delete', tree: 'data', paths: [path] }) as const),
);
/** Counts back from the newest acquisition or version. */
const recent = fc.nat(2);
const step = fc.oneof(
  fc.record({
    kind: fc.constant('acquire'),
    name: fc.constantFrom('/l', '/m'),
    ttlMs: fc.constantFrom(1000, 3000),
  }),
  fc.record({ kind: fc.constantFrom('renew', 'release'), recent }),
  fc.record({ kind: fc.constant('advance'), elapsedMs: fc.constantFrom(1, 49, 500, 1000) }),
  fc.record({ kind: fc.constant('undo'), recent }),
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constantFrom('write', 'fenced', 'owned', 'owned'), recent, edit }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;

interface Value {
  readonly text: string;
  readonly owner?: number | undefined;
}

/** Counts each lease down, and remembers for each version what an undo must write. */
class Model {
  version = 0;
  readonly leases = new Map<string, { token: number; ttlMs: number; leftMs: number }>();
  readonly acquired: LeaseId[] = [];
  values = new Map<string, Value>();
  readonly undos = new Map<number, Map<string, string | undefined>>();

  held({ name, token }: LeaseId) {
    return this.leases.get(name)?.token === token ? this.leases.get(name) : undefined;
  }

  change(act: () => void): void {
    const [before, leases] = [new Map(this.values), this.leases.size];
    act();
    const changed = LEAVES.filter((path) => before.get(path)?.text !== this.values.get(path)?.text);
    if (changed.length === 0 && leases === this.leases.size) return;
    this.version += 1;
    const restored = (value?: Value) => (value?.owner === undefined ? value?.text : undefined);
    this.undos.set(this.version, new Map(changed.map((path) => [path, restored(before.get(path))])));
  }

  end(name: string): void {
    const token = this.leases.get(name)?.token;
    this.values = new Map([...this.values].filter(([, { owner }]) => owner !== token));
    this.leases.delete(name);
  }

  edit(command: ContentCommand, owner: number | undefined): void {
    const cleared = 'paths' in command ? command.paths : 'path' in command ? [command.path] : [];
    for (const path of LEAVES) if (cleared.some((one) => isAtOrBelow(path, one))) this.values.delete(path);
    for (const [path, text] of 'leaves' in command ? command.leaves : [])
      this.values.set(path, { text, owner });
  }
}

function play(
  one: Step,
  model: Model,
  write: (operations: Operations, lease?: WriteLease) => WriteResult,
): void {
  const refusal = (cause: string) => ({ type: 'leaseConflict', conflict: { cause } });
  const expectIf = (isAllowed: unknown, result: WriteResult, cause: string, act: () => void) => {
    expect(result).toMatchObject(isAllowed ? { type: 'applied' } : refusal(cause));
    if (isAllowed) model.change(act);
  };
  if (one.kind === 'acquire') {
    const { name, ttlMs } = one;
    const result = write([{ type: 'acquireLease', name, ttlMs, holder: '' }]);
    expectIf(!model.leases.has(name), result, 'leaseHeld', () => {
      model.leases.set(name, { token: model.version + 1, ttlMs, leftMs: ttlMs + LEASE_CLOCK_LAG_MS });
      model.acquired.unshift({ name, token: model.version + 1 });
    });
  } else if (one.kind === 'advance') {
    write([{ type: 'advanceLeases', elapsedMs: one.elapsedMs }]);
    model.change(() => {
      for (const [name, lease] of model.leases) {
        lease.leftMs -= one.elapsedMs;
        if (lease.leftMs <= 0) model.end(name);
      }
    });
  } else if (one.kind === 'undo') {
    const undone = Math.max(model.version - one.recent, 0);
    const result = write([{ type: 'undo', version: version(undone), overwrites: true, exposes: true }]);
    if (result.type !== 'applied') return;
    model.change(() => {
      for (const [path, text] of model.undos.get(undone) ?? [])
        if (text === undefined) model.values.delete(path);
        else model.values.set(path, { text });
    });
    // Rows that are moved back create a version even if they equal the rows that they replace.
    model.version = result.version;
  } else {
    const id = model.acquired[one.recent] ?? { name: '/l', token: 999 };
    const lease = model.held(id);
    if ('edit' in one) {
      const ownsValues = one.kind === 'owned';
      const result = write([one.edit], one.kind === 'write' ? undefined : { ...id, ownsValues });
      expectIf(one.kind === 'write' || lease, result, 'leaseLost', () =>
        model.edit(one.edit, ownsValues ? id.token : undefined),
      );
    } else if (one.kind === 'release') {
      expectIf(lease, write([{ type: 'releaseLease', ...id }]), 'leaseLost', () => model.end(id.name));
    } else {
      write([{ type: 'renewLeases', leases: [id] }]);
      if (lease) lease.leftMs = lease.ttlMs + LEASE_CLOCK_LAG_MS;
    }
  }
}

test.for([
  ['ordinary', STATE_LIMITS.large],
  ['very large', { rows: 1, bytes: 1e9, names: 1e9 }],
] as const)('leases and their values equal a model, with %s deletions', async ([, large]) => {
  const run = (steps: Step[]) => {
    const file = join(temporaryDirectory(), 'state.db');
    const state = StateMachine.open(file, { ...STATE_LIMITS, large });
    const reader = StateDatabase.open(file);
    const write = (operations: Operations, lease?: WriteLease) => {
      const data = encodeCommand(writeOf(operations, lease && { lease }));
      return state.apply([entry(state.applied.index + 1, { type: 'command', data })])
        .results[0] as WriteResult;
    };
    const model = new Model();
    try {
      for (const one of [{ kind: 'acquire', name: '/l', ttlMs: 3000 } as const, ...steps]) {
        play(one, model, write);
        const found = reader.read((view) => ({
          version: view.version(),
          values: new Map(
            view
              .leaves('data', '/')
              .map(([path, text]) => [path, { text, owner: view.leases().ownerOf(path) }]),
          ),
          owned: view.leases().ownedBelow('/').length,
          tokens: new Set(
            view
              .leases()
              .page('/', null, 9)
              .map(({ token }) => token),
          ),
        }));
        const leases = [...model.leases.values()];
        expect(found).toEqual({
          version: model.version,
          values: model.values,
          owned: [...model.values.values()].filter(({ owner }) => owner !== undefined).length,
          tokens: new Set(leases.map(({ token }) => token)),
        });
        const stepsMs = leases.map(({ leftMs }) => Math.min(leftMs, LEASE_STEP_MS));
        expect(state.nextLeaseStepMs ?? Infinity).toBe(Math.min(...stepsMs));
      }
      // This verifies the checksums of all rows.
      hashOf(file);
    } finally {
      reader.close();
      state.close();
    }
  };
  await fc.assert(fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), run), {
    numRuns: Number(process.env.LEASE_RUNS ?? (isLong ? 60 : 15)),
  });
});

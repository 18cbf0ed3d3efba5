import { join } from 'node:path';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { assert, expect, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { STATE_LIMITS } from '../../../src/apply/command-applier.ts';
import { type ContentCommand, type Operations, writeOf } from '../../../src/commands/command.ts';
import { decodeCommand, encodeCommand } from '../../../src/commands/command-codec.ts';
import { MACS_LEVEL, MERGE_LEVEL, PROFILES_LEVEL } from '../../../src/commands/feature-level.ts';
import { version } from '../../../src/commands/version.ts';
import { buildSnapshot } from '../../../src/snapshots/build-snapshot.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import type { Binding, HostRecord } from '../../../src/vm/commands/registry.ts';
import { applyCommands, hashOf, temporaryDirectory } from '../../support/fixtures.ts';
import { findViolations, hostsIn, type Rows, rowsOf } from '../../support/registry-invariants.ts';

/** Most changes are large, and have too many names. */
const TIGHT = { ...STATE_LIMITS, large: { rows: 1, bytes: 1e9, names: 2 } };

const is = fc.constant;
const maybe = <T>(part: fc.Arbitrary<T>) => fc.option(part, { nil: undefined, freq: 2 });
const name = fc.constantFrom('a', 'b', 'c');
const CLIENTS = ['10.0.0.1', '10.0.0.10', '::1', '10.0.0.1@red', '10.0.0.2@red'];
const MACS = ['52:54:00:00:00:01', '52:54:00:00:00:01@red'];
const key = fc.tuple(
  fc.constantFrom('/node', '/node', '/node', '/node/x', '/y', '/profile'),
  name.map((one) => `/nodes/${one}`),
);
const rules = fc.subarray([{ path: '/', mode: 1 } as const, { path: '/a', mode: 0 } as const]);

function stepsWith(macs: readonly string[], level: number) {
  const hasProfiles = level >= PROFILES_LEVEL;
  const withMerge = <Put extends object>(put: Put) =>
    fc
      .constantFrom<{ merge?: boolean }>(
        {},
        ...(level < MERGE_LEVEL ? [] : [{ merge: true }, { merge: false }]),
      )
      .map((more) => ({ ...put, ...more }));
  const clients = [...CLIENTS, ...macs];
  const address = fc.constantFrom(...clients);
  const leaves = fc.array(
    fc.tuple(address, key).map(([client, [at, to]]) => [`/${client}${at}`, to] as const),
    { maxLength: 4 },
  );
  const path = fc.constantFrom('/', '/@red', ...clients.map((client) => `/${client}`));
  const takesOver = fc.boolean();
  const putHost = fc.record({
    type: is('putHost'),
    name,
    creates: is(true),
    takesOver,
    addresses: maybe(fc.subarray(CLIENTS, { maxLength: 2 })),
    macs: macs.length === 0 ? is(undefined) : maybe(fc.subarray([...macs])),
    mapping: maybe(fc.array(key, { maxLength: 2 })),
    rules: maybe(fc.option(rules)),
    files: maybe(fc.subarray([['user-data', 'AA=='] as const])),
    instanceId: maybe(name),
    networks: maybe(fc.subarray(['default', 'red'])),
    identity: maybe(fc.constantFrom({ audiences: ['vault'], claims: [] }, null)),
    session: maybe(fc.constantFrom('required', null)),
  });
  const operation: fc.Arbitrary<ContentCommand> = fc.oneof(
    { arbitrary: putHost, weight: 3 },
    fc.record({ type: is('deleteHost'), name }),
    fc.record({ type: is('bindAddress'), name, address, takesOver, addsNetwork: is(true) }),
    fc.record({ type: is('releaseAddress'), name, address }),
    { arbitrary: fc.record({ type: is('merge'), tree: is('mapping'), leaves }), weight: 2 },
    fc.record({ type: is('replace'), tree: is('mapping'), path, leaves }),
    fc.record({ type: is('delete'), tree: is('mapping'), paths: fc.tuple(path) }),
    fc.record({ type: is('setRules'), rules: fc.tuple(fc.tuple(address, rules)) }),
    fc.record({ type: is('deleteRules'), hosts: fc.tuple(address) }),
    fc.record({
      type: is('setNextGrant'),
      name,
      network: fc.constantFrom('default', 'red'),
      grant: fc.record({ mapping: fc.array(key, { maxLength: 1 }), rules: fc.option(rules) }),
    }),
  );
  // A profile may have the name of a host.
  const profile = fc.constantFrom('a', 'p');
  const files = maybe(fc.subarray([['user-data', 'AA=='] as const, ['vendor-data', 'AQ=='] as const]));
  const profiles = fc.shuffledSubarray(['a', 'p']);
  const enrollSettings = fc
    .record(
      { enroll: profiles, enrollChoices: profiles, enrollLimit: fc.constantFrom(1, null) },
      { requiredKeys: [] },
    )
    .map((settings) => JSON.stringify(settings));
  const enrollment: fc.Arbitrary<ContentCommand> = fc.record({
    type: is('enrollHost'),
    network: is('red'),
    uuid: name,
    vm: name,
    nics: fc.constantFrom([...MACS].reverse(), MACS.slice(1), ['52:54:00:00:00:02@red']),
    tags: profiles,
    files: is([['meta-data', 'AA==']] as const),
  });
  const turnOn: ContentCommand[] = [
    { type: 'putProfile', name: 'p' },
    { type: 'setNetwork', name: 'red', value: '{"enroll":["p"]}' },
  ];
  // A node sends an enrollment alone.
  const enrolling = hasProfiles ? [fc.oneof(is(turnOn), fc.tuple(enrollment), fc.tuple(enrollment))] : [];
  const ofProfiles: fc.Arbitrary<ContentCommand> = fc.oneof(
    {
      arbitrary: fc
        .record({ type: is('putProfile'), name: profile, files, tenant: maybe(name) })
        .chain(withMerge),
      weight: 2,
    },
    fc.record({ type: is('deleteProfile'), name: profile }),
    fc.tuple(putHost, profiles).map(([put, list]) => ({ ...put, profiles: list })),
    fc.record({ type: is('putHost'), name, creates: is(true), takesOver, profiles }).chain(withMerge),
    fc.record({ type: is('setNetwork'), name: is('red'), value: enrollSettings }),
  );
  const any = hasProfiles ? fc.oneof(operation, ofProfiles) : operation;
  /** A number undoes the version that many before the newest. */
  return fc.oneof(
    { arbitrary: fc.array(any, { minLength: 1, maxLength: 3 }), weight: 3 },
    is(0),
    fc.nat(5),
    ...enrolling,
  );
}

const profileRowsIn = ({ records }: Rows) =>
  [...records].filter(([row]) => /^(?:profile |user |file \/)/.test(row));

/** A guest's report, which the state accepts if the address has an owner. */
function reportFrom({ records }: Rows, client: string): ContentCommand {
  const { host, tenure: leaseId = 'none' }: Partial<Binding> = JSON.parse(
    records.get(`address ${client}`) ?? '{}',
  );
  const { instanceId = 'none' }: Partial<HostRecord> = JSON.parse(records.get(`host ${host}`) ?? '{}');
  return { type: 'addReport', address: client, tenure: leaseId, instanceId, part: 'boot', value: '' };
}

test.for([3, 4, 5, 6, 7, 8])(
  'at level %i, every command keeps the invariants, an undo restores the hosts, and a node with a snapshot gets the same rows',
  async (level) => {
    const macs = level < MACS_LEVEL ? [] : MACS;
    const clients = [...CLIENTS, ...macs];
    const property = fc.property(
      fc.array(stepsWith(macs, level), { minLength: 30, maxLength: 40 }),
      fc.boolean(),
      (steps, isTight) => {
        const directory = temporaryDirectory();
        const [file, to] = [join(directory, 'state.db'), join(directory, 'copy.db')];
        const limits = isTight ? TIGHT : STATE_LIMITS;
        const state = StateMachine.open(file, limits);
        const db = new Database(file, { readonly: true });
        applyCommands(state, { type: 'setFeatureLevel', level });
        const past = [rowsOf(db)];
        const report = (client: string) => {
          const before = past[state.version] ?? rowsOf(db);
          const write = { ...writeOf([reportFrom(before, client)]), time: 1 };
          const [result] = applyCommands(state, write).results;
          assert(result !== undefined && result !== null);
          const after = rowsOf(db);
          expect(findViolations({ level, before, operations: write.operations, result, after })).toEqual([]);
          past[state.version] = after;
          return write;
        };
        const writes = steps.map((one, i) => {
          if (i === 15) buildSnapshot({ stateFile: file, to, cluster: '0'.repeat(32) });
          const undone = version(Math.max(1, state.version - Number(typeof one === 'number' && one)));
          const operations: Operations =
            typeof one === 'number'
              ? [{ type: 'undo', version: undone, overwrites: true, exposes: true }]
              : one.filter(({ type }) => level >= 4 || type !== 'setNextGrant');
          const write = { ...writeOf(operations), time: 1, isByAdmin: true } as const;
          const before = past[state.version] ?? rowsOf(db);
          const { result } = state.previewHere(write);
          expect(rowsOf(db)).toEqual(past[state.version]);
          expect(applyCommands(state, write).results).toEqual([result]);
          // Right after a version, nothing stands in the way of its undo.
          if (one === 0 && level >= 4) expect(result).not.toHaveProperty('conflict');
          const rows = rowsOf(db);
          expect(
            findViolations({ level, before, operations, result, after: rows }),
            JSON.stringify(operations),
          ).toEqual([]);
          const [same, restored] = [past[state.version], past[undone - 1]];
          if (same !== undefined) expect(rows).toEqual(same);
          else if (one === 0 && restored !== undefined) {
            expect(rows.grants).toEqual(restored.grants);
            expect(profileRowsIn(rows)).toEqual(profileRowsIn(restored));
            expect(hostsIn(rows)).toEqual(
              expect.arrayContaining(
                hostsIn(restored)
                  .filter(([, host]) => host.isRegistered)
                  .map(([name, host]) => [name, { ...host, born: expect.any(Number) }]),
              ),
            );
          }
          past[state.version] = rows;
          const reported = report(clients[i % clients.length] ?? '');
          if (level < 5) return [write, reported];
          const record = { ...writeOf([{ type: 'recordBackup', value: String(i) }]), time: 1 };
          const ofPlaces = [
            { type: 'recordBackupPlace', place: `p${i % 5}`, value: String(i), isScheduled: i % 2 === 0 },
            { type: 'retireBackupPlace', place: `p${i % 7}` },
          ] as const;
          const records = [
            ...(level < 6 ? [] : ofPlaces).map((one) => ({ ...writeOf([one]), time: 1 })),
            record,
          ];
          const unchanged = { type: 'applied', version: state.version };
          expect(applyCommands(state, ...records).results).toEqual(records.map(() => unchanged));
          return [write, reported, ...records];
        });
        const other = StateMachine.open(to, limits);
        applyCommands(other, ...writes.slice(15).flat());
        const copy = new Database(to, { readonly: true });
        expect(rowsOf(copy)).toEqual(rowsOf(db));
        expect(hashOf(to)).toBe(hashOf(file));
        const settingsOf = (one: Database.Database) =>
          one.prepare('SELECT name, value FROM settings ORDER BY 1').raw().all();
        expect(settingsOf(copy)).toEqual(settingsOf(db));
        const last = JSON.stringify({ time: 1, value: String(steps.length - 1) });
        if (level >= 5) expect(settingsOf(db)).toContainEqual(['backup/last', last]);
        for (const open of [copy, db, other, state]) open.close();
      },
    );
    await fc.assert(property, { numRuns: isLong ? 200 : 12 });
  },
);

test.for<ContentCommand>([
  { type: 'putHost', name: 'a', creates: true, takesOver: false, macs: [] },
  { type: 'bindAddress', name: 'a', address: '52:54:00:00:00:01', takesOver: false, addsNetwork: true },
  { type: 'setRules', rules: [['52:54:00:00:00:01', []]] },
  { type: 'replace', tree: 'mapping', path: '/', leaves: [['/52:54:00:00:00:01@red/a', '/a']] },
  { type: 'setSettings', settings: [['session/client/52:54:00:00:00:01', 'required']] },
  { type: 'putProfile', name: 'p', merge: false },
  { type: 'putHost', name: 'a', creates: true, takesOver: false, merge: true },
])('%j is read as it was written', (command) => {
  expect(decodeCommand(encodeCommand(writeOf([command])))).toEqual(writeOf([command]));
});

import { StoreError } from '@metad/kv-store';
import { pino } from 'pino';
import { expect, test, vi } from 'vitest';
import { isDamageOf, Repair, type RepairOptions } from '../../../src/node/integrity/repair.ts';
import type { Round } from '../../../src/node/integrity/round.ts';

const STATE = '/data/state.db';
const NOW = 100 * 3_600_000;

function outvote({
  isAutomatic = true,
  isDiskFull = false,
  repairedMinutesAgo = 600,
  releases = ['0.6.0'],
  trusted = null as number | null,
}) {
  const steps: string[] = [];
  const store = {
    damage: null,
    lastRepair: { time: NOW - repairedMinutesAgo * 60_000 },
    log: { size: () => ({ bytes: 0 }) },
    setStateAside: (_: string, { lasting }: { lasting: boolean }) => {
      if (isDiskFull) throw new StoreError('full', 'the disk is full');
      steps.push(`set aside, lasting: ${lasting}`);
    },
  };
  new Repair({
    tasks: { every: () => ({}) },
    node: { onState: () => undefined, suspend: () => steps.push('suspend') },
    store,
    peers: { broadcast: () => steps.push('tell the peers') },
    isAutomatic,
    time: () => NOW,
    onSetAside: () => undefined,
    onHopeless: (reason: string) => steps.push(reason),
    logger: pino({ level: 'silent' }),
  } as unknown as RepairOptions).outvoted('it differs', { start: { trusted }, releases } as unknown as Round);
  return steps;
}

const REPAIRS = ['set aside, lasting: true', 'suspend'];

test('an outvoted node sets its state aside for good', () => {
  expect(outvote({ repairedMinutesAgo: 61 })).toEqual(REPAIRS);
});

test('an outvoted node with a full disk tells its peers before it goes into quarantine', () => {
  expect(outvote({ isDiskFull: true })).toEqual([
    'tell the peers',
    'it differs, and the automatic repair failed: the disk is full',
    'suspend',
  ]);
});

test.for([
  [
    { isAutomatic: false },
    'auto_repair is off (to allow the repair, see docs/operations/incidents.md#a-quarantined-node)',
  ],
  [
    { repairedMinutesAgo: 59 },
    'it was repaired less than an hour ago, and repeated damage suggests a faulty disk or memory',
  ],
  [{ releases: ['0.6.0', '0.6.1'] }, 'the voters run different releases (0.6.0, 0.6.1)'],
] as const)(
  'with %j it keeps its state and goes into quarantine, unless an operator has decided',
  ([facts, why]) => {
    expect(outvote(facts as never)).toEqual([
      'tell the peers',
      `it differs, and the node will not repair itself: ${why}`,
    ]);
    expect(outvote({ ...(facts as object), trusted: 2 })).toEqual(REPAIRS);
  },
);

/** Starts a node whose state is set aside at index 7. */
function startDamaged({ isAutomatic = true, needThisVoter = true }) {
  const peers = { broadcast: vi.fn(), needThisVoter };
  const size = { bytes: 0 };
  const onHopeless = vi.fn();
  const every = vi.fn<(ms: number, tick: () => void) => void>();
  new Repair({
    tasks: { every },
    node: { onState: () => undefined, suspend: () => undefined, state: { damage: 'it differs', leader: 2 } },
    store: {
      damage: 'it differs',
      lastRepair: null,
      log: { size: () => size },
      state: { applied: { index: 7 } },
    },
    peers,
    isAutomatic,
    onHopeless,
    logger: pino({ level: 'silent' }),
  } as unknown as RepairOptions).start();
  const [, tick] = every.mock.calls[0] ?? expect.unreachable();
  return { peers, size, onHopeless, tick };
}

test('256 MiB of waiting entries lead to quarantine only once the quorum can do without this voter', () => {
  const { peers, size, onHopeless, tick } = startDamaged({});
  size.bytes = 257 * 1024 ** 2;
  for (let ask = 0; ask < 3; ask += 1) tick();
  expect(onHopeless).not.toHaveBeenCalled();
  peers.needThisVoter = false;
  for (let ask = 0; ask < 2; ask += 1) tick();
  expect(onHopeless).toHaveBeenCalledExactlyOnceWith(
    expect.stringContaining('256 MiB of log entries are waiting'),
  );
});

test('a voter tells its peers before it gives up, and stays if it then hears that another one is damaged', () => {
  const { peers, onHopeless, tick } = startDamaged({ isAutomatic: false, needThisVoter: false });
  expect(peers.broadcast.mock.calls).toMatchObject([[{ type: 'repair', atLeast: Number.MAX_SAFE_INTEGER }]]);
  peers.needThisVoter = true;
  tick();
  expect(peers.broadcast.mock.lastCall).toMatchObject([{ type: 'repair', atLeast: 7 }]);
  expect(onHopeless).not.toHaveBeenCalled();
});

test.for([
  [new StoreError('damaged', 'a malformed page', { damagedFile: STATE }), true, true],
  [new SyntaxError('not JSON'), true, false],
  [new StoreError('damaged', 'a malformed page of the log', { damagedFile: '/data/log.db' }), false, false],
  [new StoreError('io', 'an I/O error'), false, false],
  [new StoreError('damaged', 'a command that cannot be read'), false, false],
] as const)(
  '%s can be damage of the state while applying: %s, elsewhere: %s',
  ([error, inApply, elsewhere]) => {
    expect([isDamageOf(STATE, error, 'apply'), isDamageOf(STATE, error, 'other')]).toEqual([
      inApply,
      elsewhere,
    ]);
  },
);

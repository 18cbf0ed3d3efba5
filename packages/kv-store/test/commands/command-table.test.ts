import { describe, expect, test } from 'vitest';
import {
  type CodedCommand,
  type ContentCommand,
  type Operations,
  writeOf,
} from '../../src/commands/command.ts';
import { BARE_FORMAT, decodeCommand, encodeCommand } from '../../src/commands/command-codec.ts';
import { COMMANDS, mayGrowState, WRITE_FORMATS } from '../../src/commands/command-table.ts';
import { TAGGED_FORMAT } from '../../src/commands/tag.ts';
import { version } from '../../src/commands/version.ts';
import { encodeAtLevel } from '../support/old-commands.ts';

type Operation = Operations[number];

/** What the releases have sent and stored. Add rows, but never change one. */
type Expected<One> = readonly [
  example: One,
  code: number,
  level: number,
  format: number,
  ...('alone' | 'grows')[],
];

const grant = { mapping: [], rules: null };
const address = '10.0.0.1';

const EXPECTED: { readonly [Type in Operation['type']]: Expected<Extract<Operation, { type: Type }>> } = {
  merge: [{ type: 'merge', tree: 'data', leaves: [['/a', '1']] }, 1, 1, 2, 'grows'],
  replace: [{ type: 'replace', tree: 'data', path: '/a', leaves: [] }, 2, 1, 2, 'grows'],
  delete: [{ type: 'delete', tree: 'data', paths: ['/a'] }, 3, 1, 2],
  deleteValue: [{ type: 'deleteValue', tree: 'data', path: '/a' }, 4, 1, 2],
  setRules: [{ type: 'setRules', rules: [[address, []]] }, 5, 1, 2, 'grows'],
  deleteRules: [{ type: 'deleteRules', hosts: [address] }, 6, 1, 2],
  setSettings: [{ type: 'setSettings', settings: [['a', 'b']] }, 8, 2, 3],
  undo: [
    { type: 'undo', version: version(1), overwrites: false, exposes: false },
    16,
    2,
    3,
    'alone',
    'grows',
  ],
  putHost: [{ type: 'putHost', name: 'a', creates: true, takesOver: false }, 32, 3, 4, 'grows'],
  deleteHost: [{ type: 'deleteHost', name: 'a' }, 33, 3, 4],
  bindAddress: [
    { type: 'bindAddress', name: 'a', address, takesOver: false, addsNetwork: false },
    34,
    3,
    4,
    'grows',
  ],
  releaseAddress: [{ type: 'releaseAddress', name: 'a', address }, 35, 3, 4],
  setRange: [{ type: 'setRange', name: '10.0.0.0/8', grant }, 36, 3, 4, 'grows'],
  setNetwork: [{ type: 'setNetwork', name: 'red', value: '{}' }, 37, 3, 4],
  initSettings: [{ type: 'initSettings', settings: [['a', 'b']] }, 38, 3, 4],
  addReport: [
    { type: 'addReport', address, tenure: 't', instanceId: 'i', part: 'boot', value: '' },
    39,
    3,
    4,
    'alone',
    'grows',
  ],
  deleteReport: [{ type: 'deleteReport', name: 'a' }, 40, 3, 4, 'alone'],
  erase: [{ type: 'erase', path: '/a' }, 41, 3, 4, 'alone'],
  setIssuer: [{ type: 'setIssuer', issuer: null }, 42, 3, 4, 'alone'],
  addKey: [
    { type: 'addKey', id: 'k', node: 1, algorithm: 'ES256', publicKey: 'p', follows: '' },
    43,
    3,
    4,
    'alone',
  ],
  acquireLease: [{ type: 'acquireLease', name: '/l', ttlMs: 1000, holder: 'a' }, 64, 8, 10, 'alone', 'grows'],
  awaitLease: [
    { type: 'awaitLease', name: '/l', ttlMs: 1000, holder: 'a', waiter: 'w', via: 'v', place: 1 },
    68,
    11,
    11,
    'alone',
    'grows',
  ],
  withdrawFromLease: [{ type: 'withdrawFromLease', name: '/l', waiter: 'w', via: 'v' }, 69, 11, 11, 'alone'],
  releaseLease: [{ type: 'releaseLease', name: '/l', token: 1 }, 65, 8, 10, 'alone'],
  renewLeases: [{ type: 'renewLeases', leases: [{ name: '/l', token: 1 }] }, 66, 8, 10, 'alone'],
  advanceLeases: [{ type: 'advanceLeases', elapsedMs: 200 }, 67, 8, 10, 'alone'],
  retireKeys: [{ type: 'retireKeys', afterSeconds: 0 }, 44, 3, 4, 'alone'],
  withdrawKey: [{ type: 'withdrawKey', id: 'k' }, 45, 3, 4, 'alone'],
  redateKeys: [{ type: 'redateKeys' }, 46, 4, 5, 'alone'],
  setNextGrant: [{ type: 'setNextGrant', name: 'a', network: 'red', grant }, 48, 4, 5, 'grows'],
  recordBackup: [{ type: 'recordBackup', value: 'v' }, 49, 5, 7, 'alone'],
  recordBackupPlace: [
    { type: 'recordBackupPlace', place: 'p', value: 'v', isScheduled: true },
    50,
    6,
    8,
    'alone',
  ],
  retireBackupPlace: [{ type: 'retireBackupPlace', place: 'p' }, 51, 6, 8, 'alone'],
  putProfile: [
    { type: 'putProfile', name: 'p', files: [['user-data', 'YQ==']], tenant: 't' },
    52,
    7,
    9,
    'grows',
  ],
  deleteProfile: [{ type: 'deleteProfile', name: 'p' }, 53, 7, 9],
  setExposure: [{ type: 'setExposure', name: 'a', exposed: [['/nodes', 'red']] }, 56, 11, 11],
  exposeGrants: [{ type: 'exposeGrants' }, 57, 11, 11],
  reattachHost: [{ type: 'reattachHost', name: 'a', uuid: 'u', proof: 'p' }, 55, 8, 10, 'grows'],
  enrollHost: [
    {
      type: 'enrollHost',
      network: 'red',
      uuid: 'u',
      vm: 'é\n',
      nics: ['52:54:00:00:00:01@red'],
      tags: ['t'],
      files: [['meta-data', 'YQ==']],
    },
    54,
    7,
    9,
    'grows',
  ],
};

function writeWith(...operations: Operation[]) {
  return writeOf(operations as Operations);
}

test('no two commands have the same code, and no two formats the same byte', () => {
  const codes = Object.values(COMMANDS).map(({ code }) => code);
  expect(codes).toEqual([...new Set(codes)]);
  const formats = [BARE_FORMAT, TAGGED_FORMAT, ...Object.values(WRITE_FORMATS)];
  expect(formats).toEqual([...new Set(formats)]);
});

const types = (Object.keys(COMMANDS) as CodedCommand['type'][]).filter(
  (type) =>
    type !== 'setFeatureLevel' &&
    type !== 'compareRows' &&
    type !== 'renewVersion' &&
    type !== 'skipVersions',
);

describe.for(types)('%s', (type) => {
  const [example, code, level, format, ...traits] = EXPECTED[type];
  const write = writeWith(example);

  test('is written in format 10, unless it needs a later one', () => {
    const bytes = encodeCommand(write);
    expect([bytes[0], decodeCommand(bytes)]).toEqual([Math.max(10, format), write]);
  });

  test('has its code, and is read in the format of its level', () => {
    const bytes = encodeAtLevel(write, level) ?? expect.unreachable();
    // The stamp, then six bytes: the list of fields, the author, the key, the preconditions, and two list headers.
    const codeOffset = (level === 1 ? 9 : 17) + 6;
    expect([bytes[0], bytes[codeOffset]]).toEqual([format, code]);
    expect(decodeCommand(bytes)).toEqual({ ...write, ...(level === 1 && { undoBytes: null }) });
  });

  test('shares a write only if it need not be alone', () => {
    const shared = writeWith(EXPECTED.merge[0], example);
    if (traits.includes('alone')) expect(() => encodeCommand(shared)).toThrow(/only operation/);
    else expect(decodeCommand(encodeCommand(shared))).toEqual(shared);
  });

  test('is read in an older format only if it is of level 3 or below', () => {
    for (const older of [3, 4, 5, 7, 8, 9].filter((one) => one < format)) {
      const read = () => decodeCommand(Buffer.from(encodeCommand(write)).fill(older, 0, 1));
      if (level > 3) expect(read).toThrow(`a write of format ${older} has a newer command`);
      else expect(read()).toEqual(write);
    }
  });

  test('needs quota only if it may grow the state', () => {
    expect(mayGrowState(write)).toBe(traits.includes('grows'));
  });
});

test.for([null, 300])('compareRows that trusts %s has its code, and is no part of a write', (trusted) => {
  const command = { type: 'compareRows', trusted } as const;
  const bytes = encodeCommand(command);
  expect(Buffer.from(bytes).toString('hex')).toBe(trusted === null ? '019209a0' : '019209a3333030');
  expect(decodeCommand(bytes)).toEqual(command);
  expect(mayGrowState(command)).toBe(false);
  expect(() => encodeCommand(writeWith(command as never))).toThrow(
    /a write cannot contain a compareRows command/,
  );
  expect(() => encodeCommand({ ...command, trusted: 0 })).toThrow(/invalid node id/);
});

test('an enrollment with a proof is read as it was written', () => {
  const write = writeWith({ ...EXPECTED.enrollHost[0], proof: 'p' });
  expect(decodeCommand(encodeCommand(write))).toEqual(write);
});

test('renewVersion has its code, and is no part of a write', () => {
  const command = { type: 'renewVersion' } as const;
  expect([...encodeCommand(command)]).toEqual([1, 0x91, 10]);
  expect(decodeCommand(encodeCommand(command))).toEqual(command);
  expect(() => encodeCommand(writeWith(command as never))).toThrow(
    /a write cannot contain a renewVersion command/,
  );
  expect(() => decodeCommand(Uint8Array.of(1, 0x92, 10, 1))).toThrow(/expected 1 fields, but found 2/);
});

test('skipVersions has its code, and is no part of a write', () => {
  const command = { type: 'skipVersions', time: 12 } as const;
  expect([...encodeCommand(command)]).toEqual([1, 0x92, 11, 0xa2, 0x31, 0x32]);
  expect(decodeCommand(encodeCommand(command))).toEqual(command);
  expect(() => encodeCommand(writeWith(command as never))).toThrow(/cannot contain a skipVersions command/);
  expect(() => encodeCommand({ ...command, time: -1 })).toThrow(/expected a whole number/);
});

test('setFeatureLevel has its code outside a write, and needs no quota', () => {
  const command = { type: 'setFeatureLevel', level: 2 } as const;
  expect([...encodeCommand(command)]).toEqual([1, 0x92, 7, 2]);
  expect(mayGrowState(command)).toBe(false);
});

test('the removal of a range needs no quota, unless its write also adds something', () => {
  const removal: ContentCommand = { type: 'setRange', name: '10.0.0.0/8', grant: null };
  expect(mayGrowState(writeOf([removal]))).toBe(false);
  expect(mayGrowState(writeOf([removal, EXPECTED.merge[0]]))).toBe(true);
});

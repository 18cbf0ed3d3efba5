import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { STATE_FORMAT } from '../src/apply/tables/state-schema.ts';
import { type Command, type WriteCommand, writeOf } from '../src/commands/command.ts';
import {
  BARE_FORMAT,
  CommandFormatError,
  decodeCommand,
  encodeCommand,
} from '../src/commands/command-codec.ts';
import { WRITE_FORMATS } from '../src/commands/command-table.ts';
import { HOSTS_LEVEL, UNDO_LEVEL } from '../src/commands/feature-level.ts';
import { tagOf, withTag } from '../src/commands/tag.ts';
import { version } from '../src/commands/version.ts';
import { encodeEntry } from '../src/log/entry-codec.ts';
import { LOG_FORMAT } from '../src/log/log-schema.ts';
import { CREATE_MANIFEST, SNAPSHOT_FORMAT } from '../src/snapshots/snapshot-manifest.ts';
import { entry, membershipOf } from './support/fixtures.ts';
import { encodeOldCommand } from './support/old-commands.ts';

/*
 * Later releases must read these files and commands. If a test fails, the format has changed: increase its
 * version, still read the older one, and add a line here. Never change a line.
 */

const commands: readonly Command[] = [
  {
    type: 'merge',
    tree: 'data',
    leaves: [
      ['/a/é', 'x'],
      ['/b', 'long '.repeat(60)],
    ],
  },
  { type: 'replace', tree: 'mapping', path: '/10.0.0.1', leaves: [['/10.0.0.1/node', '/nodes/1']] },
  { type: 'delete', tree: 'data', paths: ['/a', '/'] },
  { type: 'deleteValue', tree: 'mapping', path: '/a' },
  {
    type: 'setRules',
    rules: [
      [
        '10.0.0.1',
        [
          { path: '/a/*', mode: 1 },
          { path: '/', mode: 0 },
        ],
      ],
      ['fe80::1', []],
    ],
  },
  { type: 'deleteRules', hosts: ['10.0.0.1'] },
];

const write: WriteCommand = {
  type: 'write',
  time: 1_700_000_000_123,
  author: 'Jörg (::1)',
  idempotencyKey: 'key-1',
  undoBytes: 2 ** 31,
  preconditions: [
    { type: 'unchangedSince', tree: 'data', path: '/a', version: version(2 ** 40) },
    { type: 'absent', tree: 'mapping', path: '/' },
    { type: 'present', tree: 'data', path: '/b' },
    { type: 'equals', tree: 'data', path: '/c', value: '' },
  ],
  operations: commands.filter(
    (command) =>
      command.type !== 'write' &&
      command.type !== 'setFeatureLevel' &&
      command.type !== 'compareRows' &&
      command.type !== 'renewVersion' &&
      command.type !== 'skipVersions',
  ),
};

const grant = { mapping: [['/config', '["/a","/b"]']], rules: [{ path: '/a', mode: 1 }] } as const;
const hostsWrite: WriteCommand = {
  ...write,
  isByAdmin: true,
  preconditions: (['rules', 'host', 'range', 'network'] as const).map((tree) => ({
    type: 'absent',
    tree,
    path: '/a',
  })),
  operations: [
    {
      type: 'putHost',
      name: 'a',
      creates: true,
      takesOver: false,
      addresses: ['10.0.0.1@red'],
      networks: ['blue'],
      ...grant,
      files: [['user-data', 'AP8=']],
      instanceId: 'i-1',
      tenant: 't',
      session: 'required',
      identity: { audiences: ['x', 'y'], claims: [['role', 'web']] },
    },
    {
      type: 'putHost',
      name: 'a',
      creates: false,
      takesOver: true,
      rules: null,
      session: null,
      identity: null,
    },
    { type: 'bindAddress', name: 'a', address: '::1', takesOver: false, addsNetwork: true },
    { type: 'releaseAddress', name: 'a', address: '::1' },
    { type: 'deleteHost', name: 'a' },
    { type: 'setRange', name: '10.0.0.0/8', grant },
    { type: 'setRange', name: '10.0.0.0/8', grant: null },
    { type: 'setNetwork', name: 'red', value: '{}' },
    { type: 'initSettings', settings: [['a', 'b']] },
  ],
};

test('commands on hosts are read as they were written', () => {
  expect(decodeCommand(encodeCommand(hostsWrite))).toEqual(hostsWrite);
});

test.for([
  [
    { type: 'addReport', address: '::1', tenure: 't', instanceId: 'i', part: 'boot', value: 'v' },
    '94a0a090919627a33a3a31a174a169a4626f6f74a176',
  ],
  [{ type: 'deleteReport', name: 'a' }, '94a0a090919228a161'],
  [{ type: 'erase', path: '/a' }, '94a0a090919229a22f61'],
  [{ type: 'setIssuer', issuer: null }, '94a0a09091922a90'],
  [
    {
      type: 'setIssuer',
      issuer: { url: 'u', algorithms: ['ES256'], lifetimeSeconds: 5, rotationSeconds: 6 },
    },
    '94a0a09091922a94a175a135a136a54553323536',
  ],
  [
    { type: 'addKey', id: 'k', node: 1, algorithm: 'RS256', publicKey: 'p', follows: 'f' },
    '94a0a09091962ba16ba131a55253323536a170a166',
  ],
  [{ type: 'retireKeys', afterSeconds: 0 }, '94a0a09091922ca130'],
  [{ type: 'withdrawKey', id: 'k' }, '94a0a09091922da16b'],
  [{ type: 'redateKeys' }, '94a0a09091912e'],
] as const)('%o keeps its bytes, and must be alone in its write', ([command, hex]) => {
  const { isByAdmin: _, ...plain } = hostsWrite;
  const write = { ...plain, author: '', idempotencyKey: '', preconditions: [], operations: [command] };
  const bytes = Buffer.from(encodeOldCommand(write));
  expect([bytes[0], bytes.toString('hex', 17)]).toEqual([command.type === 'redateKeys' ? 5 : 4, hex]);
  expect(decodeCommand(bytes)).toEqual(write);
  expect(() => encodeCommand({ ...write, operations: [command, command] })).toThrow('only operation');
});

test('a strict write with a list keeps its bytes', () => {
  const operations = [{ type: 'delete', tree: 'data', paths: ['/a'], onlyLists: true }] as const;
  for (const [flags, last] of [
    [{ isStrict: true }, '02'],
    [{ isStrict: true, isByAdmin: true }, '03'],
  ] as const) {
    const bytes = Buffer.from(encodeCommand(writeOf(operations, flags)));
    expect(bytes.toString('hex', 17)).toBe(`95a0a0909194030091a22f6101${last}`);
    expect(decodeCommand(bytes)).toEqual(writeOf(operations, flags));
  }
});

test.for([
  [writeOf([{ type: 'acquireLease', name: '/l', ttlMs: 10, holder: 'h' }]), '94a0a090919440a22f6ca23130a168'],
  [writeOf([{ type: 'releaseLease', name: '/l', token: 7 }]), '94a0a090919341a22f6ca137'],
  [writeOf([{ type: 'renewLeases', leases: [{ name: '/l', token: 7 }] }]), '94a0a0909192429192a22f6ca137'],
  [writeOf([{ type: 'advanceLeases', elapsedMs: 7 }]), '94a0a090919243a137'],
  [
    writeOf([], { isStrict: true, lease: { name: '/l', token: 7, ownsValues: true } }),
    '96a0a090900293a22f6ca13701',
  ],
] as const)('a write about a lease keeps its bytes: %#', ([write, hex]) => {
  const bytes = Buffer.from(encodeCommand(write));
  expect([bytes.toString('hex', 17), decodeCommand(bytes)]).toEqual([hex, write]);
});

test('the record of a backup keeps its bytes, and needs level 5', () => {
  const write = writeOf([{ type: 'recordBackup', value: 'v' }]);
  const bytes = Buffer.from(encodeOldCommand(write));
  expect([bytes[0], bytes.toString('hex', 17)]).toEqual([7, '94a0a090919231a176']);
  expect(decodeCommand(bytes)).toEqual(write);
  expect(() => decodeCommand(Buffer.concat([Buffer.of(5), bytes.subarray(1)]))).toThrow('a newer command');
});

test.for([
  [{ type: 'recordBackupPlace', place: 'p', value: 'v', isScheduled: true }, '94a0a090919432a170a17601'],
  [{ type: 'retireBackupPlace', place: 'p' }, '94a0a090919233a170'],
  [
    { type: 'putHost', name: 'a', creates: true, takesOver: false, macs: ['52:54:00:00:00:13'] },
    '94a0a090919e20a16101009090909090909090909191b135323a35343a30303a30303a30303a3133',
  ],
] as const)('%o keeps its bytes', ([command, hex]) => {
  const bytes = Buffer.from(encodeOldCommand(writeOf([command])));
  expect([bytes[0], bytes.toString('hex', 17)]).toEqual([8, hex]);
});

test.for([
  [
    { type: 'putProfile', name: 'p', files: [['f', 'YQ==']], tenant: 't' },
    '94a0a090919434a1709192a166a459513d3d91a174',
  ],
  [{ type: 'deleteProfile', name: 'p' }, '94a0a090919235a170'],
  [
    {
      type: 'enrollHost',
      network: 'n',
      uuid: 'u',
      vm: 'v',
      nics: ['52:54:00:00:00:13'],
      tags: ['t'],
      files: [['f', 'YQ==']],
    },
    '94a0a090919736a16ea175a17691b135323a35343a30303a30303a30303a313391a17492a166a459513d3d',
  ],
  [
    { type: 'putHost', name: 'a', creates: true, takesOver: false, profiles: ['p'] },
    '94a0a09091dc001020a161010090909090909090909090909191a170',
  ],
] as const)('%o keeps its bytes', ([command, hex]) => {
  const bytes = Buffer.from(encodeOldCommand(writeOf([command])));
  expect([bytes[0], bytes.toString('hex', 17)]).toEqual([9, hex]);
});

test('the grant for a next address keeps its bytes', () => {
  const operations = [{ type: 'setNextGrant', name: 'a', network: 'r', grant }] as const;
  const next = { ...hostsWrite, author: '', idempotencyKey: '', preconditions: [], operations };
  const bytes = Buffer.from(encodeOldCommand(next));
  expect([bytes[0], bytes.toString('hex', 17)]).toEqual([
    5,
    '95a0a090919530a161a17292a72f636f6e666967ab5b222f61222c222f62225d92a22f610101',
  ]);
  expect(decodeCommand(bytes)).toEqual(next);
});

test('a tag keeps its bytes, and does not change its command', () => {
  const tag = { origin: 2 ** 47 + 1, serial: 7 };
  const plain = encodeCommand(write);
  const bytes = Buffer.from(withTag(plain, tag));
  expect(bytes.toString('hex', 0, 17)).toBe('0642e0000000000020401c000000000000');
  expect([tagOf(bytes), decodeCommand(bytes)]).toEqual([tag, write]);
  expect([tagOf(plain), tagOf(bytes.subarray(0, 16))]).toEqual([null, null]);
  for (const broken of [bytes.subarray(0, 9), bytes.subarray(0, 17), withTag(bytes, tag)])
    expect(() => decodeCommand(broken)).toThrow(CommandFormatError);
});

const logAdditions = Object.values(LOG_FORMAT.additions);
const stateAdditions = Object.values(STATE_FORMAT.additions);

const entries = [
  entry(1, { type: 'membership', membership: membershipOf(3, 1) }, 1),
  entry(2, { type: 'blank' }, 2),
  entry(300, { type: 'command', data: Buffer.from([1, 2, 3]) }, 40),
];

/** Removes comments and white space, which may change. Row ids are no part of the format: these tables were released without. */
function tablesOf(ddl: string): string {
  return ddl
    .replaceAll(/--.*$/gm, '')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/(CREATE TABLE (?:data|rules|kept|settings) [^;]*STRICT);/g, '$1, WITHOUT ROWID;')
    .trim();
}

const history: Record<
  'command' | 'level command' | 'write' | 'log' | 'state' | 'snapshot' | 'additions',
  Record<number, string>
> = {
  command: { 1: '986a1fba571d3b87' },
  'level command': { 1: '5b2cd3041f6d21e0' },
  write: { 2: '0528b7433697909f', 3: '8a34d0999557eb40', 4: '5288ddd0e8d9d31f' },
  log: { 1: '944a51ab69c55ef3', 2: '538bb6a89b192498' },
  state: {
    1: 'ea8b20fdbf80b54a',
    2: '7c3c48ebd0a50899',
    3: '96763dad9c822aa0',
  },
  snapshot: { 1: '45000eb86792d628' },
  additions: {
    0: '74b5abef5820d65b',
    1: 'df0cf2f4331c5752',
    2: 'd7d6d90d47c80591',
    3: '0843e6a6818c03ec',
    4: '0dd98a25b864b334',
    5: '2c58ade9c4cf0fc9',
  },
};

test.each([
  ['command', BARE_FORMAT, commands.map((command) => Buffer.from(encodeCommand(command)).toString('hex'))],
  // Added later, as older releases refuse it.
  [
    'level command',
    BARE_FORMAT,
    [Buffer.from(encodeCommand({ type: 'setFeatureLevel', level: 2 })).toString('hex')],
  ],
  ['write', WRITE_FORMATS[UNDO_LEVEL], [Buffer.from(encodeOldCommand(write)).toString('hex')]],
  ['log', LOG_FORMAT.version, [tablesOf(LOG_FORMAT.ddl), LOG_FORMAT.applicationId, entries.map(encodeEntry)]],
  ['state', STATE_FORMAT.version, [tablesOf(STATE_FORMAT.ddl), STATE_FORMAT.applicationId]],
  ['snapshot', SNAPSHOT_FORMAT, [tablesOf(CREATE_MANIFEST)]],
  // To change one, add another.
  ['additions', 0, [...logAdditions.slice(0, 1), ...stateAdditions.slice(0, 2)].map(tablesOf)],
  ['additions', 1, stateAdditions.slice(2).map(tablesOf)],
  ['additions', 2, logAdditions.slice(1, 2).map(tablesOf)],
  ['additions', 3, logAdditions.slice(2, 3).map(tablesOf)],
  ['additions', 4, logAdditions.slice(3, 4).map(tablesOf)],
  ['additions', 5, logAdditions.slice(4).map(tablesOf)],
  ['write', WRITE_FORMATS[HOSTS_LEVEL], [Buffer.from(encodeOldCommand(hostsWrite)).toString('hex')]],
] as const)('the %s format %i has not changed since its release', (name, version, sample) => {
  const hash = createHash('sha256').update(JSON.stringify(sample)).digest('hex');
  expect(hash.slice(0, 16)).toBe(history[name][version]);
});

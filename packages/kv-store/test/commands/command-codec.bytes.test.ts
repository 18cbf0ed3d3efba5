import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { pack } from 'msgpackr/pack';
import { expect, test } from 'vitest';
import { type Command, writeOf } from '../../src/commands/command.ts';
import {
  CommandFormatError,
  decodeCommand,
  encodeCommand,
  stampWrite,
} from '../../src/commands/command-codec.ts';
import { type Plain, packPlain, unpackPlain } from '../../src/commands/message-pack.ts';
import { encodeOldCommand } from '../support/old-commands.ts';

/** Lengths on both sides of each change of a header, and of msgpackr's switch to native code at 64. */
const LENGTHS = [0, 1, 15, 16, 31, 32, 63, 64, 255, 256, 65_535, 65_536];

const CHARACTERS = ['a', '\0', 'é', '€', '𐐀', '\ufeff', '\ufffd'];

/** Each length in UTF-8 bytes, and in UTF-16 units, from which msgpackr guesses the header. */
const TEXTS = CHARACTERS.flatMap((character) =>
  [Buffer.byteLength(character), character.length].flatMap((width) =>
    LENGTHS.map((length) => character.repeat(Math.floor(length / width)) + 'x'.repeat(length % width)),
  ),
);

const put = (value: string): Command => writeOf([{ type: 'merge', tree: 'data', leaves: [['/a', value]] }]);

// The encoder of release 0.2.0 made these hashes. Never change one.
test.for<[string, string, Command[]]>([
  ['strings', 'c3e64395dfdb664cb2024853', TEXTS.map(put)],
  [
    'lists',
    'd5891786bed1d65d23ffd298',
    LENGTHS.map((length) => ({ type: 'deleteRules', hosts: Array(length).fill('h') })),
  ],
  [
    'integers',
    '14f524ff34fcfc933a7f4a6f',
    [1, 31, 32, 63, 64, 127].map((level) => ({ type: 'setFeatureLevel', level })),
  ],
])('%s have the bytes of release 0.2.0', ([, hash, commands]) => {
  const encoded = commands.map(encodeOldCommand);
  expect(createHash('sha256').update(Buffer.concat(encoded)).digest('hex').slice(0, 24)).toBe(hash);
  expect(encoded.map(decodeCommand)).toEqual(commands);
});

/** The shortest form that the MessagePack specification allows, in hex. */
function shortest(value: Plain): string {
  const hex = (number: number, bytes = 1) => number.toString(16).padStart(2 * bytes, '0');
  if (typeof value === 'number') return hex(value);
  if (typeof value !== 'string') {
    const header = value.length < 16 ? hex(0x90 + value.length) : `dc${hex(value.length, 2)}`;
    return header + value.map(shortest).join('');
  }
  const [length, body] = [Buffer.byteLength(value), Buffer.from(value).toString('hex')];
  if (length < 32) return hex(0xa0 + length) + body;
  if (length < 256) return `d9${hex(length)}${body}`;
  return length < 65_536 ? `da${hex(length, 2)}${body}` : `db${hex(length, 4)}${body}`;
}

test('every value has its shortest form, whatever was encoded before', async () => {
  const item = fc.oneof(
    { weight: 10, arbitrary: fc.nat(127) },
    {
      weight: 20,
      arbitrary: fc.string({ unit: fc.constantFrom(...CHARACTERS), maxLength: 130, size: 'max' }),
    },
    { weight: 10, arbitrary: fc.string({ unit: 'binary' }) },
    { weight: 1, arbitrary: fc.constantFrom(...TEXTS) },
  );
  const list = fc.array(fc.oneof(item, fc.array(item)), { maxLength: 20, size: 'max' });
  await fc.assert(
    fc.property(list, fc.constantFrom(1, 9, 17), (value, head) => {
      const bytes = packPlain(value, head);
      expect(bytes.toString('hex')).toBe('00'.repeat(head) + shortest(value));
      expect(unpackPlain(bytes, head, 2)).toEqual(value);
    }),
    { numRuns: 300 },
  );
});

test('encoding and stamping change no other command, and no other output of msgpackr', () => {
  const kept = [1, 100_000, 2, 9000, 100_000, 3].map((length) => {
    const write = put('x'.repeat(length));
    const [frame, bytes] = [pack(`frame ${length}`), encodeCommand(write)];
    stampWrite(encodeCommand(write), { time: 1.7e12, undoBytes: 1 });
    return { length, write, frame, bytes };
  });
  for (const { length, write, frame, bytes } of kept) {
    expect(decodeCommand(bytes)).toEqual(write);
    expect(unpackPlain(frame, 0, 0)).toBe(`frame ${length}`);
  }
});

test('the encoder does not keep the memory of a large command', () => {
  encodeCommand(put('x'.repeat(1_000_000)));
  expect(pack(0).buffer.byteLength).toBeLessThan(1_000_000);
});

test.for(['cc02', 'cd0002', 'ce00000002', 'cb4000000000000000'])(
  'a command refuses the integer %s, which a peer frame accepts',
  (two) => {
    expect(() => decodeCommand(Buffer.from(`019207${two}`, 'hex'))).toThrow(CommandFormatError);
  },
);

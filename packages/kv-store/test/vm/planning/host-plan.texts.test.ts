import { expect, test } from 'vitest';
import { writeOf } from '../../../src/commands/command.ts';
import { decodeCommand, encodeCommand } from '../../../src/commands/command-codec.ts';
import { HOST_TEXTS_LEVEL } from '../../../src/commands/feature-level.ts';
import type { PutHost } from '../../../src/vm/commands/registry.ts';
import { applyCommands, openBoth } from '../../support/fixtures.ts';

const put = (parts: Partial<PutHost>) =>
  writeOf([{ type: 'putHost', name: 'a', creates: true, takesOver: false, ...parts }]);

test('texts keep their bytes', () => {
  const write = put({ texts: [['n', 't']] });
  const bytes = Buffer.from(encodeCommand(write));
  expect([bytes[0], bytes.toString('hex', 17)]).toEqual([
    10,
    '94a0a090919f20a1610100909090909090909090909192a16ea174',
  ]);
  expect(decodeCommand(bytes)).toEqual(write);
});

test('a command that ends with a later part that is not given is refused', () => {
  const start = encodeCommand(put({ texts: [] })).subarray(0, 17);
  for (const fields of [`9e20a1610100${'90'.repeat(10)}`, `9f20a1610100${'90'.repeat(9)}919090`])
    expect(() => decodeCommand(Buffer.concat([start, Buffer.from(`94a0a09091${fields}`, 'hex')]))).toThrow(
      /must omit its last field, (macs|profiles|texts), if it has no value/,
    );
});

test('a write keeps the texts that it omits, and removes those that are empty', () => {
  const { state, reader } = openBoth();
  const textsAfter = (texts?: Record<string, string>) => {
    applyCommands(state, put({ texts: texts && Object.entries(texts) }));
    return JSON.stringify(reader.read((view) => view.registry().host('a')?.texts));
  };
  applyCommands(state, { type: 'setFeatureLevel', level: HOST_TEXTS_LEVEL });
  expect(textsAfter({ z: '1' })).toBe('{"z":"1"}');
  expect(textsAfter({ b: '2' })).toBe('{"b":"2","z":"1"}');
  expect(textsAfter()).toBe('{"b":"2","z":"1"}');
  expect(textsAfter({ b: '', z: '' })).toBeUndefined();
});

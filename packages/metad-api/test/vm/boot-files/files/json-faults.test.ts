import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findJsonFaultLine } from '../../../../src/vm/boot-files/files/json-faults.ts';

test.for<[string, number]>([
  ['', 1],
  ['{\n"a": 1,\n}', 3],
  ['{\n"a": word\n}', 2],
  ['{\n"a": 1\n\n"b": 2}', 4],
  ['[\n"two\nlines"]', 2],
  ['[\n1\n\n', 2],
  ['{}\n{}', 2],
])('%j has its mistake in line %d', ([text, line]) => {
  expect(findJsonFaultLine(text)).toBe(line);
});

test('a long text and deep brackets are JSON', () => {
  expect(findJsonFaultLine(JSON.stringify('\n'.repeat(130_000)))).toBeNull();
  expect(findJsonFaultLine('['.repeat(130_000) + ']'.repeat(130_000))).toBeNull();
});

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test('it finds a mistake exactly if JSON.parse does', async () => {
  const inserted = fc.constantFrom('', ...'{}[]:,"\\ \n\t\u00a001-.ex', '"a"', 'null');
  await fc.assert(
    fc.property(fc.json({ maxDepth: 3 }), fc.nat(), fc.nat(1), inserted, (json, at, removed, insertion) => {
      const start = at % (json.length + 1);
      const text = json.slice(0, start) + insertion + json.slice(start + removed);
      expect(findJsonFaultLine(text) === null).toBe(isJson(text));
    }),
    { numRuns: 2000 },
  );
});

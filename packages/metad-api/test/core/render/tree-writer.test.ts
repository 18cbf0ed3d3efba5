import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { isLong } from '../../../../../test/runner/effort.ts';
import type { Form } from '../../../src/core/http/negotiate.ts';
import type { Tree } from '../../../src/core/render/read-result.ts';
import { renderResult } from '../../../src/core/render/render.ts';
import { compareUtf8 } from '../../../src/core/sort.ts';
import { renderWhole } from '../../support/whole-reads.ts';

const TEXT: Form = { format: 'text', pretty: false };
const COMPACT: Form = { format: 'json', pretty: false };
const PRETTY: Form = { format: 'json', pretty: true };
const YAML: Form = { format: 'yaml', pretty: false };

/** Names that sort differently in paths, or in JavaScript objects. */
const name = fc.constantFrom(
  'a',
  'a-b',
  'a.b',
  'a b',
  'a0',
  '10',
  '9',
  'é',
  '\u{1f511}',
  '\uffee',
  '__proto__',
);
const path = fc.array(name, { minLength: 1, maxLength: 5 }).map((names) => `/${names.join('/')}`);
const tree: fc.Arbitrary<Tree> = fc
  .record({
    leaves: fc.uniqueArray(fc.tuple(path, fc.string({ unit: 'grapheme' })), {
      selector: ([at]) => at,
      maxLength: 60,
    }),
    empty: fc.uniqueArray(path, { maxLength: 3 }),
  })
  .map(({ leaves, empty }) => {
    const paths = [...leaves.map(([at]) => at), ...empty];
    const isBranch = (at: string) => paths.some((other) => other.startsWith(`${at}/`));
    const shown = leaves.filter(([at]) => !isBranch(at) && !empty.includes(at));
    return {
      type: 'tree',
      leaves: shown
        .map(([at, value]) => [at, value.toWellFormed()] as const)
        .sort(([a], [b]) => compareUtf8(a, b)),
      emptyTrees: empty.sort(compareUtf8),
    };
  });

type Model = Map<string, Model | string>;

function modelOf({ leaves, emptyTrees }: Tree): Model {
  const root: Model = new Map();
  for (const [at, value] of [...leaves, ...emptyTrees.map((empty) => [empty, null] as const)]) {
    let object = root;
    const names = at.slice(1).split('/');
    for (const [i, one] of names.entries()) {
      if (i === names.length - 1 && value !== null) object.set(one, value);
      else {
        const next = object.get(one);
        const branch: Model = next instanceof Map ? next : new Map();
        object.set(one, branch);
        object = branch;
      }
    }
  }
  return root;
}

/** Writes the expected JSON. Names are sorted by their bytes. `space` is the line break with indentation, or ''. */
function write(model: Model | string, space: string): string {
  if (typeof model === 'string') return JSON.stringify(model);
  const [line, colon] = space === '' ? ['', ':'] : [space, ': '];
  const fields = [...model]
    .sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
    .map(
      ([key, child]) =>
        `${line}${line === '' ? '' : '  '}${JSON.stringify(key)}${colon}${write(child, space === '' ? '' : `${space}  `)}`,
    );
  return fields.length === 0 ? '{}' : `{${fields.join(',')}${line}}`;
}

test('json: the fields of each object are sorted by name', async () => {
  await fc.assert(
    fc.property(tree, (found) => {
      expect(renderWhole(found, COMPACT)).toBe(write(modelOf(found), ''));
      expect(renderWhole(found, PRETTY)).toBe(write(modelOf(found), '\n'));
    }),
    { numRuns: isLong ? 2000 : 125 },
  );
});

test('yaml: the same document in the same order', async () => {
  await fc.assert(
    fc.property(tree, (found) => {
      const read = parseYaml(renderWhole(found, YAML), { mapAsMap: true });
      expect(JSON.stringify(plain(read))).toBe(JSON.stringify(plain(modelOf(found), true)));
    }),
    { numRuns: isLong ? 1200 : 75 },
  );
});

/** Converts Maps to lists of their fields. */
function plain(model: unknown, sorted = false): unknown {
  if (!(model instanceof Map)) return model;
  const fields = [...model].map(([key, child]) => [key, plain(child, sorted)] as const);
  return sorted ? fields.sort(([a], [b]) => compareUtf8(a, b)) : fields;
}

test('a large tree is rendered in pieces of about one step', () => {
  const leaves = Array.from({ length: 5000 }, (_, i) => [`/a/${i % 10}-x/${10_000 + i}`, 'x'] as const);
  const found: Tree = { type: 'tree', leaves: leaves.sort(([a], [b]) => compareUtf8(a, b)), emptyTrees: [] };
  for (const form of [TEXT, COMPACT, PRETTY, YAML]) {
    const pieces = [...renderResult(found, form)];
    expect(pieces.length).toBeGreaterThanOrEqual(Math.floor(5000 / 512));
    expect(Math.max(...pieces.map((piece) => piece.length))).toBeLessThan(64 * 1024);
  }
});

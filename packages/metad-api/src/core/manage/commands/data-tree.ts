import { canonicalPath, findKeyFault, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { badRequest, invalidJson, ok, type Problem, refuse, tooLarge } from '../../http/problem.ts';
import { describePathExcess, findPathExcess, findWrittenExcess } from '../../http/target.ts';
import { quote } from '../../render/quote.ts';
import {
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonScalar,
  type JsonValue,
  SentNumber,
} from '../../routing/json-body.ts';
import type { Steps } from '../../steps.ts';
import type { LeafLimits, TreeKind } from './tree-commands.ts';
import type { WriteSize } from './write-size.ts';

/** Converts writes to `/v1/data`, the tree of the metadata. It takes any path and any JSON document. */
export function dataTree(limits: LeafLimits): TreeKind {
  return {
    tree: 'data',
    locate: (path) => path,
    leavesOf: (path, document, size) => flatten(path, document, limits, size),
    childName: (_path, name) => (name.trim() === '' ? null : name),
  };
}

/**
 * Converts a JSON document that is written to the canonical path `base` into leaves.
 *
 * - Scalars become strings. Arrays become branches with the names `0`, `1`, …
 * - Empty objects and arrays have no leaves.
 * - A key may be a relative path, such as `a/b`, but must pass `findKeyFault`. Two keys must not lead to one path.
 */
export function* flatten(
  base: string,
  document: JsonValue,
  limits: LeafLimits,
  size: WriteSize,
): ReturnType<TreeKind['leavesOf']> {
  const flattener = new Flattener(base, limits, size);
  const problem = yield* flattener.add(document, '');
  return problem === null
    ? ok({ path: base, leaves: [...flattener.leaves], lists: flattener.lists })
    : refuse(problem);
}

class Flattener {
  readonly leaves = new Map<string, string>();
  /** The paths of the arrays that are not inside another array. */
  readonly lists: string[] = [];
  #isInList = false;
  readonly #base: string;
  readonly #limits: LeafLimits;
  readonly #size: WriteSize;

  constructor(base: string, limits: LeafLimits, size: WriteSize) {
    this.#base = base;
    this.#limits = limits;
    this.#size = size;
  }

  /** `below` is the path from the base to `value`; empty for the base itself. Returns the first problem. */
  *add(value: JsonValue, below: string): Steps<Problem | null> {
    if (this.#size.steps.shouldYieldAfter(1, below.length)) yield;
    if (isJsonObject(value)) return yield* this.#addFields(value, below);
    if (!isJsonArray(value)) return this.#addLeaf(value, below);
    return yield* this.#addItems(value, below);
  }

  *#addItems(items: readonly JsonValue[], below: string): Steps<Problem | null> {
    const wasInList = this.#isInList;
    if (!wasInList) {
      const path = joinPath(this.#base, below || ROOT);
      const excess = this.#size.addName(path.length);
      if (excess !== null) return excess;
      this.lists.push(path);
    }
    this.#isInList = true;
    for (const [i, item] of items.entries()) {
      const problem = yield* this.add(item, `${below}/${i}`);
      if (problem !== null) return problem;
    }
    this.#isInList = wasInList;
    return null;
  }

  *#addFields(object: JsonObject, below: string): Steps<Problem | null> {
    for (const rawKey of Object.keys(object)) {
      const key = rawKey.toWellFormed();
      const excess = findWrittenExcess(below + key, this.#limits);
      if (excess !== null) return excess;
      if (this.#size.steps.shouldYieldAfter(0, key.length)) yield;
      const isName = !key.includes('/') && key !== '' && key !== '.' && key !== '..';
      const fault = isName ? null : findKeyFault(key, object[rawKey]);
      if (fault !== null)
        return badRequest(
          `in the object at ${quote(joinPath(this.#base, below || ROOT))}, ${quote(key)} ${fault}`,
        );
      const path = isName ? `${below}/${key}` : [below, ...segmentsOf(canonicalPath(key))].join('/');
      const problem = yield* this.add(object[rawKey] ?? null, path);
      if (problem !== null) return problem;
    }
    return null;
  }

  #addLeaf(scalar: JsonScalar, below: string): Problem | null {
    const path = joinPath(this.#base, below || ROOT);
    const value = scalarText(scalar);
    if (value === null) return invalidJson('a number is too large; send it as a string');
    return this.#findProblem(path, value) ?? this.#size.addLeaf(this.leaves, path, value);
  }

  #findProblem(path: string, value: string): Problem | null {
    if (path === ROOT)
      return badRequest("the root can't have a value; write an object, or write to a path below the root");
    const excess = findPathExcess(path, this.#limits);
    if (excess !== null) return badRequest(describePathExcess(excess, this.#limits));
    const { maxValueBytes } = this.#limits;
    // A UTF-16 unit takes at most three bytes in UTF-8, so most values need no exact count.
    const isTooLong = value.length * 3 > maxValueBytes && Buffer.byteLength(value) > maxValueBytes;
    if (!isTooLong) return null;
    // Details without a `cause` are sent only for an item of a batch. So the error bodies of the original API stay the
    // same.
    return { ...tooLarge(`the value of ${path} is larger than ${maxValueBytes} bytes`), details: { path } };
  }
}

/** Returns null for a number outside the range of a double. */
function scalarText(value: JsonScalar): string | null {
  if (typeof value === 'string') return value.toWellFormed();
  if (value instanceof SentNumber)
    return Number.isFinite(Number(value.text)) ? plainDecimal(value.text) : null;
  return value === null ? '' : plainDecimal(String(value));
}

/**
 * Writes a number without an exponent, with all its digits. A number that is too small for a double becomes 0.
 * Otherwise a text such as `1e-999999999` would become a gigabyte of zeros.
 */
function plainDecimal(text: string): string {
  if (!text.includes('e') && !text.includes('E')) return text;
  const match = /^(-?)(\d+)(?:\.(\d+))?[eE]([+-]?\d+)$/.exec(text);
  if (match === null) return text;
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = match;
  if (Number(text) === 0) return `${sign}0`;
  const digits = whole + fraction;
  const point = whole.length + Number(exponent);
  if (point <= 0) return `${sign}0.${'0'.repeat(-point)}${digits}`;
  const integer = digits
    .slice(0, point)
    .padEnd(point, '0')
    .replace(/^0+(?=\d)/, '');
  return `${sign}${integer}${point < digits.length ? '.' : ''}${digits.slice(point)}`;
}

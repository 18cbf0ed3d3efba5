import type { Leaf } from '@metad/kv-store';
import { compareUnits, sorted } from '../sort.ts';
import { StepMeter, type Steps } from '../steps.ts';
import type { DocumentWriter } from './document.ts';
import type { Tree } from './read-result.ts';

/** Renders one line for each leaf, without escapes. Yields the text in pieces. */
export function* textLines(leaves: readonly Leaf[]): Generator<string> {
  const meter = new StepMeter();
  let text = '';
  for (const [path, value] of leaves) {
    text += `${path}\t${value}\n`;
    if (!meter.shouldYieldAfter(1, path.length + value.length)) continue;
    yield text;
    text = '';
  }
  yield text;
}

/**
 * Renders a tree as a document, in pieces. The fields of each object are sorted by the UTF-8 bytes of their names. No
 * document is built in memory: the path of each leaf shows which objects end and begin before it. Without `hasFrame`,
 * the start and the end of the outermost object are left out.
 */
export function* writeTree(tree: Tree, writer: DocumentWriter, { hasFrame = true } = {}): Generator<string> {
  const ordering = inNameOrder(entriesOf(tree));
  let step = ordering.next();
  for (; !step.done; step = ordering.next()) yield '';
  const meter = new StepMeter();
  const objects = new ObjectPath(writer);
  if (!hasFrame) writer.take();
  for (const [path, value] of step.value) {
    if (value === null) {
      objects.moveTo(`${path}/`);
      continue;
    }
    objects.write(path, value);
    if (meter.shouldYieldAfter(1, path.length + value.length)) yield writer.take();
  }
  objects.moveTo('/');
  if (hasFrame) writer.endObject();
  yield writer.take();
}

/** A path and its value. The value of an empty branch is null. */
type Entry = readonly [path: string, value: string | null];

function entriesOf({ leaves, emptyTrees }: Tree): readonly Entry[] {
  return emptyTrees.length === 0 ? leaves : [...leaves, ...emptyTrees.map((path): Entry => [path, null])];
}

/** Tracks the objects that are open in the output: the root, and one for each name in `path`, which ends with a slash. */
export class ObjectPath {
  path = '/';
  readonly #writer: DocumentWriter;

  constructor(writer: DocumentWriter) {
    this.#writer = writer;
    writer.beginObject();
  }

  /** Writes a leaf into the object that contains it. */
  write(leaf: string, value: string): void {
    this.writeName(leaf);
    this.#writer.scalar(value);
  }

  /** Like `write`, but the caller writes the value. */
  writeName(leaf: string): void {
    const start = leaf.lastIndexOf('/') + 1;
    if (start !== this.path.length || !leaf.startsWith(this.path)) this.moveTo(leaf.slice(0, start));
    this.#writer.name(leaf.slice(start));
  }

  /** Ends and begins objects until `path` is the innermost one. */
  moveTo(path: string): void {
    while (!path.startsWith(this.path)) this.#leave();
    for (let start = this.path.length; start < path.length; start = this.path.length) {
      const end = path.indexOf('/', start);
      this.#writer.name(path.slice(start, end));
      this.#writer.beginObject();
      this.path = path.slice(0, end + 1);
    }
  }

  #leave(): void {
    this.#writer.endObject();
    this.path = this.path.slice(0, this.path.lastIndexOf('/', this.path.length - 2) + 1);
  }
}

/**
 * Sorts the entries in the order of a depth-first traversal, with the names in each object in order. This is nearly the
 * order of the leaves, so sorting is cheap. Only one case differs: `/a/b` comes before `/a-b` here, and after it in the
 * database.
 */
export function inNameOrder<E extends Entry>(entries: readonly E[]): Steps<readonly E[]> {
  return sorted(entries, ([a], [b]) => compareNames(a, b));
}

/** Compares paths name by name: by their bytes, except that the slash comes first. */
function compareNames(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return x === SLASH ? -1 : y === SLASH ? 1 : compareUnits(x, y);
  }
  return a.length - b.length;
}

const SLASH = 0x2f;

import { ROOT, segmentsOf } from '@metad/kv-store/internal';
import type { Form } from '../http/negotiate.ts';
import type { Tree } from './read-result.ts';
import { formKeyOf, writerOf } from './render.ts';
import { textLines, writeTree } from './tree-writer.ts';

// A field is one name of an object with its value, or in the text format all lines below that name. Fields are
// rendered separately, so that they can be cached, and then joined into the same bytes as a tree that is rendered whole.

/** The texts that join fields into an object. `empty` is the object without fields. `between` is ASCII. */
type Frame = Readonly<Record<'start' | 'between' | 'end' | 'empty', string>>;

const FRAMES = {
  text: { start: '', between: '', end: '', empty: '' },
  yaml: { start: '', between: '', end: '', empty: '{}\n' },
  json: { start: '{', between: ',', end: '}', empty: '{}' },
  prettyJson: { start: '{', between: ',', end: '\n}', empty: '{}' },
};

/** The frame of a whole document. It is ASCII. */
export function frameOf({ format, pretty }: Form): Frame {
  return pretty && format === 'json' ? FRAMES.prettyJson : FRAMES[format];
}

/** An object of a response. The text of its fields depends on its path in the response. */
export class Position {
  readonly form: Form;
  readonly depth: number;
  /** Fields with the same content have the same text at all positions with the same key. */
  readonly key: string;
  /** What must precede the paths of leaves that are rendered as fields of this object. */
  readonly prefix: string;
  readonly #path: string;

  constructor(form: Form, path = ROOT) {
    this.form = form;
    this.#path = path === ROOT ? '' : path;
    this.depth = segmentsOf(path).length;
    this.prefix = form.format === 'text' ? this.#path : '';
    const isIndented = form.format === 'yaml' || (form.format === 'json' && form.pretty);
    this.key = `${formKeyOf(form)}@${isIndented ? this.depth : this.prefix}`;
  }

  child(name: string): Position {
    return new Position(this.form, `${this.#path}/${name}`);
  }

  /** The frame of this object. Below the root, it includes the object's name, so the result is a field of the parent. */
  get frame(): Frame {
    const { form, depth } = this;
    if (depth === 0 || form.format === 'text') return frameOf(form);
    const writer = writerOf(form, depth - 1);
    writer.beginObject();
    writer.take();
    writer.name(this.#path.slice(this.#path.lastIndexOf('/') + 1));
    const name = writer.take();
    if (form.format === 'yaml') return { start: `${name}\n`, between: '', end: '', empty: `${name} {}\n` };
    const end = form.pretty ? `\n${'  '.repeat(depth)}}` : '}';
    return { start: `${name}{`, between: ',', end, empty: `${name}{}` };
  }

  /** Renders the children of a tree as fields of this object, in pieces. */
  render(tree: Tree): Generator<string> {
    return this.form.format === 'text'
      ? textLines(tree.leaves)
      : writeTree(tree, writerOf(this.form, this.depth), { hasFrame: false });
  }
}

/**
 * Returns the text by whose UTF-8 bytes a field is sorted. The text format sorts whole paths: `/a-b` comes after the
 * value `/a`, but before `/a/x`.
 */
export function sortKeyOf({ format }: Form, name: string, isValue: boolean): string {
  return format === 'text' && !isValue ? `${name}/` : name;
}

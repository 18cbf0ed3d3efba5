import type { Leaf } from '@metad/kv-store';
import type { Form } from '../http/negotiate.ts';
import { compareUtf8, firstIndexWhere } from '../sort.ts';
import { StepMeter, type Steps } from '../steps.ts';
import { BodyBuilder, BUFFER_BYTES } from './body-builder.ts';
import { frameOf, type Position, sortKeyOf } from './fields.ts';
import { writerOf } from './render.ts';
import { inNameOrder, ObjectPath } from './tree-writer.ts';

/** The estimated memory of one name in a listing, besides its characters. */
const BYTES_PER_NAME = 64;

/** An update copies the listing in one step, which takes a few milliseconds at these limits. */
const MAX_UPDATED_FIELDS = 32 * 1024;
const MAX_UPDATED_BYTES = 16 * 1024 * 1024;

/**
 * The children of a branch, rendered as fields, with an index. A response can contain any run of these fields without
 * copying it.
 */
export class Listing {
  /** The names of children that were not read, whether they exist or not. */
  readonly holes: readonly string[];
  /** The estimated memory of the index and the text. */
  bytes = 0;
  /** The number of bytes that `with` has added since the whole listing was rendered. */
  #addedBytes = 0;
  readonly #sortKeys: string[] = [];
  /** The offset of each field, and the offset at which one more field would start. */
  readonly #starts: number[] = [];
  /** The length of the separator between two fields. */
  readonly #gap: number;
  #buffers: readonly Buffer[] = [];

  private constructor(holes: readonly string[], gap: number) {
    this.holes = holes;
    this.#gap = gap;
    for (const name of holes) this.bytes += BYTES_PER_NAME + 2 * name.length;
  }

  /** Renders sorted leaves, whose paths start with `position.prefix`. */
  static *render(leaves: readonly Leaf[], position: Position, holes: readonly string[]): Steps<Listing> {
    const { form, depth, prefix } = position;
    const listing = new Listing(holes, frameOf(form).between.length);
    const isText = form.format === 'text';
    const [body, meter, writer] = [new BodyBuilder(), new StepMeter(), writerOf(form, depth)];
    const objects = new ObjectPath(writer);
    writer.take();
    /** The start of all paths in the current field; null if that field is a value. */
    let branch: string | null = null;
    for (const [path, value] of isText ? leaves : yield* inNameOrder(leaves)) {
      if (branch === null || !path.startsWith(branch)) {
        const slash = path.indexOf('/', prefix.length + 1);
        branch = slash < 0 ? null : path.slice(0, slash + 1);
        objects.moveTo('/');
        body.add(writer.take());
        const name = path.slice(prefix.length + 1, slash < 0 ? undefined : slash);
        listing.#starts.push(body.length === 0 ? 0 : body.length + listing.#gap);
        listing.#sortKeys.push(sortKeyOf(form, name, branch === null));
        listing.bytes += BYTES_PER_NAME + 2 * path.length;
      }
      if (isText) body.add(`${path}\t${value}\n`);
      else objects.write(path, value);
      if (!meter.shouldYieldAfter(1, path.length + value.length)) continue;
      body.add(writer.take());
      yield;
    }
    objects.moveTo('/');
    body.add(writer.take());
    listing.#starts.push(body.length + listing.#gap);
    listing.#buffers = body.buffers();
    listing.bytes += body.length;
    return listing;
  }

  /**
   * Whether `with` may be called. It never lowers the estimates of size, so the listing must be rendered again before
   * they have doubled.
   */
  get isWorthUpdating(): boolean {
    return (
      this.#addedBytes < this.bytes / 2 && this.count <= MAX_UPDATED_FIELDS && this.bytes <= MAX_UPDATED_BYTES
    );
  }

  /** Returns a copy in which the fields of `fresh` replace the children with these names. */
  with(names: Iterable<string>, fresh: Listing, form: Form): Listing {
    const result = new Listing(this.holes, this.#gap);
    result.bytes = this.bytes + fresh.bytes;
    result.#addedBytes = this.#addedBytes + fresh.bytes;
    const body = new BodyBuilder();
    const append = (source: Listing, from: number, to: number): void => {
      if (from >= to) return;
      if (body.length > 0) body.add(frameOf(form).between);
      const shift = body.length - (source.#starts[from] ?? 0);
      for (let i = from; i < to; i += 1) {
        result.#sortKeys.push(source.#sortKeys[i] ?? '');
        result.#starts.push((source.#starts[i] ?? 0) + shift);
      }
      body.add(source.run({ from, to }));
    };
    let next = 0;
    const sortKeys = [...names].flatMap((name) => [
      sortKeyOf(form, name, true),
      sortKeyOf(form, name, false),
    ]);
    for (const sortKey of [...new Set(sortKeys)].sort(compareUtf8)) {
      const [old, added] = [this.find(sortKey), fresh.find(sortKey)];
      append(this, next, old.index);
      next = old.index + Number(old.isFound);
      append(fresh, added.index, added.index + Number(added.isFound));
    }
    append(this, next, this.count);
    result.#starts.push(body.length + this.#gap);
    result.#buffers = copyOf(body);
    return result;
  }

  /** The number of fields. */
  get count(): number {
    return this.#sortKeys.length;
  }

  /** Returns the index of the first field that does not sort before `sortKey`, and whether that field has this key. */
  find(sortKey: string): { readonly index: number; readonly isFound: boolean } {
    const index = firstIndexWhere(this.#sortKeys, (key) => compareUtf8(key, sortKey) >= 0);
    return { index, isFound: this.#sortKeys[index] === sortKey };
  }

  /** Returns the text of the fields from index `from` up to, but not including, index `to`. */
  run({ from, to }: { readonly from: number; readonly to: number }): Buffer[] {
    const pieces: Buffer[] = [];
    let start = this.#starts[from] ?? 0;
    let end = (this.#starts[to] ?? 0) - this.#gap;
    for (const buffer of this.#buffers) {
      if (end <= 0) break;
      if (start < buffer.length) pieces.push(buffer.subarray(Math.max(start, 0), end));
      start -= buffer.length;
      end -= buffer.length;
    }
    return pieces;
  }
}

/** Without a copy, each update would add pieces, and would keep the replaced values in memory. */
function copyOf(body: BodyBuilder): Buffer[] {
  const whole = Buffer.allocUnsafeSlow(body.length);
  let offset = 0;
  for (const piece of body.buffers()) offset += piece.copy(whole, offset);
  const buffers: Buffer[] = [];
  for (let start = 0; start < whole.length; start += BUFFER_BYTES)
    buffers.push(whole.subarray(start, start + BUFFER_BYTES));
  return buffers;
}

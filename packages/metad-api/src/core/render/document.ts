import { isUtf8 } from 'node:buffer';
/**
 * A value that can be written as JSON or YAML. Objects are Maps, because a plain object would reorder names that look like
 * numbers, and `__proto__` would not be an ordinary name.
 */
export type Document = Scalar | readonly Document[] | ReadonlyMap<string, Document>;

export type Scalar = string | number | boolean | null;

export function isScalar(document: Document): document is Scalar {
  return typeof document !== 'object' || document === null;
}

function isObject(
  document: readonly Document[] | ReadonlyMap<string, Document>,
): document is ReadonlyMap<string, Document> {
  return document instanceof Map;
}

/** Creates an object with these fields in this order. */
export function record(fields: Readonly<Record<string, Document>>): Document {
  return new Map(Object.entries(fields));
}

/** Converts a plain JSON value to a document. No field may be undefined. */
export function documentOf(value: unknown): Document {
  if (Array.isArray(value)) return value.map(documentOf);
  if (typeof value !== 'object' || value === null) return value as Document;
  return record(Object.fromEntries(Object.entries(value).map(([name, child]) => [name, documentOf(child)])));
}

/**
 * Writes a document in one format, from a sequence of calls in document order. `name` comes before each value of an object,
 * and `item` before each value of an array.
 */
export interface DocumentWriter {
  beginObject(): void;
  name(name: string): void;
  endObject(): void;
  beginArray(): void;
  item(): void;
  endArray(): void;
  scalar(value: Scalar): void;
  /** Returns the text written since the last call. */
  take(): string;
}

/** Returns the text of a whole document. */
export function writeDocument(document: Document, writer: DocumentWriter): string {
  writePart(document, writer);
  return writer.take();
}

/** Writes `document` as a part of a larger one. */
export function writePart(document: Document, writer: DocumentWriter): void {
  if (isScalar(document)) {
    writer.scalar(document);
  } else if (isObject(document)) {
    writer.beginObject();
    for (const [name, child] of document) {
      writer.name(name);
      writePart(child, writer);
    }
    writer.endObject();
  } else {
    writer.beginArray();
    for (const item of document) {
      writer.item();
      writePart(item, writer);
    }
    writer.endArray();
  }
}

/**
 * Returns a file as a JSON value, for an event, an envelope or an explanation: its text, or `{base64}` if it is binary.
 */
export function fileDocument(bytes: Buffer): Document {
  return isUtf8(bytes) ? bytes.toString() : record({ base64: bytes.toString('base64') });
}

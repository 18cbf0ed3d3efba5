import type { Version } from '@metad/kv-store';
import { hasLayers, targetsOf } from '@metad/kv-store/internal';
import { taggedAnswer } from '../../http/answer.ts';
import type { Form } from '../../http/negotiate.ts';
import type { TreeReadOutcome } from '../../read/read-scheduler.ts';
import { buildBody } from '../../render/body-builder.ts';
import { type DocumentWriter, writeDocument, writePart } from '../../render/document.ts';
import { writerOf } from '../../render/render.ts';
import { writeTree } from '../../render/tree-writer.ts';
import type { Steps } from '../../steps.ts';

/**
 * Renders a read of mappings in which a target is a list of layers. Such a target is stored as JSON text, and becomes a
 * real list in JSON and YAML. Reads without layers, and all reads in the text format, are returned unchanged.
 */
export function* showLayers(reading: TreeReadOutcome, form: Form, version: Version): Steps<TreeReadOutcome> {
  if (form.format === 'text' || (reading.type !== 'leaf' && reading.type !== 'tree')) return reading;
  const isLeaf = reading.type === 'leaf';
  const isLayered = isLeaf ? hasLayers(reading.value) : reading.leaves.some(([, value]) => hasLayers(value));
  if (!isLayered) return reading;
  const writer = listWriter(writerOf(form));
  const body = yield* buildBody(isLeaf ? [writeDocument(reading.value, writer)] : writeTree(reading, writer));
  return { type: 'made', answer: taggedAnswer(body.finish(), form, version) };
}

/** Wraps a writer, so that it writes each target with layers as a list. */
function listWriter(inner: DocumentWriter): DocumentWriter {
  return {
    beginObject: () => inner.beginObject(),
    name: (name) => inner.name(name),
    endObject: () => inner.endObject(),
    beginArray: () => inner.beginArray(),
    item: () => inner.item(),
    endArray: () => inner.endArray(),
    scalar: (value) =>
      writePart(typeof value === 'string' && hasLayers(value) ? targetsOf(value) : value, inner),
    take: () => inner.take(),
  };
}

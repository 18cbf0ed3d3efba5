import type { Version } from '@metad/kv-store';
import { ROOT } from '@metad/kv-store/internal';
import { type Answer, type Body, bytesIn, shareable } from '../http/answer.ts';
import { NO_STORE } from '../http/headers.ts';
import { BodyBuilder } from '../render/body-builder.ts';
import { JsonWriter } from '../render/json-writer.ts';
import { ObjectPath } from '../render/tree-writer.ts';
import type { Edits } from '../view/difference.ts';
import type { ClientCopy } from './client-copy.ts';

/** Marks an `Answer` whose body is a patch. The client gets that body within an envelope or an event. */
const MERGE_PATCH = 'application/merge-patch+json';

export function isEmptyPatch({ contentType, body }: Answer): boolean {
  return contentType === MERGE_PATCH && body === '{}';
}

/** Tells what a response with status 200 or 404 shows. Its body must be JSON. */
export function contentOf({ status, contentType, body }: Answer): 'patch' | 'branch' | 'other' {
  if (contentType === MERGE_PATCH) return 'patch';
  const start =
    typeof body === 'string' ? body[0] : body.find(({ length }) => length > 0)?.toString('latin1', 0, 1);
  return status === 200 && start === '{' ? 'branch' : 'other';
}

/**
 * Returns the event for a response in a stream of patches, in pieces, and advances the copy. The event ends with two ids.
 * Clients keep the last one, the cursor. Gateways look for an id that is a plain version.
 */
export function patchStreamEvent(answer: Answer, version: Version, copy: ClientCopy): (string | Buffer)[] {
  const base = copy.cursor;
  const content = contentOf(answer);
  const ids = `\nid: ${version}\nid: ${copy.advance(version, content)}\n\n`;
  if (answer.status !== 200) return [`event: missing\ndata: null${ids}`];
  const isPatch = content === 'patch';
  const start = isPatch ? `event: patch\ndata: {"base":"${base}","patch":` : 'event: state\ndata: ';
  const end = isPatch ? `}${ids}` : ids;
  const { body } = answer;
  return typeof body === 'string' ? [start + body + end] : [start, ...body, end];
}

/** Renders the edits of a source. The fields of the root have no braces, because `/self` may follow them. */
export function renderEdits(edits: Edits, isRoot: boolean): Body {
  const writer = new JsonWriter({ pretty: false });
  writeNested(writer, edits, (value) => writer.scalar(value));
  const body = isRoot ? writer.take().slice(1, -1) : writer.take();
  return shareable({ body, length: bytesIn(body) });
}

/** Joins rendered edits, by their paths in the document. Large ones are not copied. */
export function patchAnswer(parts: ReadonlyMap<string, Body>, root: Body | null, version: Version): Answer {
  const writer = new JsonWriter({ pretty: false });
  const builder = new BodyBuilder();
  const addPart = (body: Body): void => {
    builder.add(writer.take());
    builder.add(body);
  };
  writeNested(writer, parts, addPart, () => {
    if (root === null) return;
    writer.item();
    addPart(root);
  });
  builder.add(writer.take());
  const { length } = builder;
  return {
    status: 200,
    contentType: MERGE_PATCH,
    body: builder.finish(),
    length,
    version,
    headers: NO_STORE,
  };
}

/** Writes the objects that contain these paths. `writeFirst` may add fields to the outermost object. */
function writeNested<T>(
  writer: JsonWriter,
  values: ReadonlyMap<string, T>,
  writeValue: (value: T) => void,
  writeFirst?: () => void,
): void {
  const only = values.get(ROOT);
  if (only !== undefined) {
    writeValue(only);
    return;
  }
  const objects = new ObjectPath(writer);
  writeFirst?.();
  // In this order, the paths below a branch follow each other.
  for (const [path, value] of [...values].sort(([a], [b]) => (a < b ? -1 : 1))) {
    objects.writeName(path);
    writeValue(value);
  }
  objects.moveTo('/');
  writer.endObject();
}

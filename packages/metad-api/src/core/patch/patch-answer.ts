import type { Version } from '@metad/kv-store';
import { segmentsOf } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { type Answer, bytesIn, shareable } from '../http/answer.ts';
import { NO_STORE } from '../http/headers.ts';
import type { Document } from '../render/document.ts';
import { writeJson } from '../render/json-writer.ts';
import type { ClientCopy } from './client-copy.ts';
import type { Edits } from './difference.ts';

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

/** Renders the patches of one version. Clients with equal edits share one response, whatever their mappings and rules are. */
export class PatchAnswers {
  readonly #version: Version;
  /** By the paths of the edits. The values may be large, and are usually the very same strings, so they compare quickly. */
  readonly #byPaths: BoundedCache<{ readonly edits: Edits; readonly answer: Answer }>;

  constructor(version: Version, maxCharacters: number) {
    this.#version = version;
    this.#byPaths = new BoundedCache({ maxWeight: maxCharacters });
  }

  of(edits: Edits): Answer {
    let key = '';
    for (const path of edits.keys()) key += `${path}/`;
    const known = this.#byPaths.get(key);
    if (known !== undefined && isSame(known.edits, edits)) return known.answer;
    const text = writeJson(documentOf(edits), { pretty: false });
    const length = bytesIn(text);
    const body = shareable({ body: text, length });
    const answer = {
      status: 200,
      contentType: MERGE_PATCH,
      body,
      length,
      version: this.#version,
      headers: NO_STORE,
    };
    this.#byPaths.set(key, { edits, answer }, 256 + key.length + length);
    return answer;
  }
}

function isSame(a: Edits, b: Edits): boolean {
  for (const [path, value] of a) if (b.get(path) !== value) return false;
  return a.size === b.size;
}

type Branch = Map<string, Document>;

function documentOf(edits: Edits): Document {
  const root: Branch = new Map();
  for (const [path, value] of edits) {
    const names = segmentsOf(path);
    const last = names.pop() ?? '';
    let branch = root;
    for (const name of names) {
      const known = branch.get(name);
      const child: Branch = known instanceof Map ? known : new Map();
      branch.set(name, child);
      branch = child;
    }
    branch.set(last, value);
  }
  return root;
}

import type { Leaf } from '@metad/kv-store';
import {
  canonicalPath,
  DEFAULT_NETWORK,
  isMacClient,
  joinPath,
  networkPath,
  ROOT,
  segmentsOf,
} from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Mapping } from '../../../client/managed-records.ts';
import { addressOf } from '../../http/client-name.ts';
import { advised, badRequest, type Checked, ok, type Problem, refuse } from '../../http/problem.ts';
import { canonicalRange } from '../../http/range.ts';
import { describePathExcess, findPathExcess } from '../../http/target.ts';
import type { WideSchemaOf } from '../../routing/client-types.ts';
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from '../../routing/json-body.ts';
import type { Steps } from '../../steps.ts';
import { clientIn, type NamedNetwork, notAClient } from './named-network.ts';
import type { LeafLimits, TreeKind } from './tree-commands.ts';
import type { WriteSize } from './write-size.ts';

/**
 * A mapping key can lead to a list of paths, its layers, whose data are merged. Their number is limited, because a read
 * of the key reads each of them.
 */
const MAX_LAYERS = 16;

/** A mapping key is one name. */
const KEY = z.string().regex(/^(?!\.{1,2}$)[^/]+$/);
/**
 * The value of a mapping key. The schema is neither recursive nor a union of types, because client generators produce
 * unusable code for such schemas.
 */
const KEY_VALUE = z
  .unknown()
  .describe(
    `A data path, a list of 1 to ${MAX_LAYERS} data paths to merge (later paths override earlier ones), or an object with nested mapping keys`,
  );
export const MAPPING = z.record(KEY, KEY_VALUE) satisfies WideSchemaOf<Mapping>;

/** The documents that can be written to the root of the mappings, and below it. */
export const MAPPING_SCHEMAS = { root: z.record(z.string(), MAPPING), below: KEY_VALUE };

/** The tree of the mappings. Each client address has a tree of keys, whose values are paths of the data. */
export function mappingTree(limits: LeafLimits, network: NamedNetwork = null): TreeKind {
  const top = networkPath(network ?? DEFAULT_NETWORK);
  const locate = (path: string): string | null => {
    if (path === ROOT) return top;
    const [address = '', ...keys] = segmentsOf(path);
    const client = clientIn(network, address);
    return client === null ? null : `/${[client, ...keys].join('/')}`;
  };
  return {
    tree: 'mapping',
    locate,
    *leavesOf(path, document, size) {
      const stored = locate(path);
      if (stored === null) return refuse(notAClient(network, segmentsOf(path)[0] ?? ''));
      if (looksLikeRange(path)) return refuse(NOT_A_RANGE);
      const leaves = yield* mappingLeaves(
        { path: path === ROOT ? ROOT : stored, document, network },
        limits,
        size,
      );
      return leaves.type === 'ok' ? ok({ path: stored, leaves: leaves.value }) : leaves;
    },
    childName: (path, name) => (path === ROOT ? clientIn(network, name.trim()) : name.trim() || null),
  };
}

const NOT_A_RANGE = advised(
  badRequest('a mapping belongs to one address, so a prefix length in its URL would become a mapping key'),
  'for a range, use /v1/ranges; for a key that is a number, put the key in the body',
  'useRange',
);
/** The smallest mapping key that looks like a prefix length. Smaller numbers are usually the keys of a numbered group. */
const MIN_USUAL_PREFIX = 8;

/** Whether a path begins like `/10.0.8.0/24`. */
function looksLikeRange(path: string): boolean {
  const [, client, digits] = /^\/([^/]+)\/(\d{1,3})(?:@[^/]*)?(?:\/|$)/.exec(path) ?? [];
  if (client === undefined || isMacClient(client)) return false;
  if (Number(digits) < MIN_USUAL_PREFIX) return canonicalRange(`${addressOf(client)}/${digits}`) !== null;
  return Number(digits) <= (client.includes(':') ? 128 : 32);
}

/** Converts a document that is written to the root, to a client or to one of its keys. */
export function* mappingLeaves(
  {
    path,
    document,
    network,
  }: { readonly path: string; readonly document: JsonValue; readonly network: NamedNetwork },
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<Leaf[]>> {
  const reader = new MappingReader(limits, size, network);
  const problem = yield* reader.read(path, document);
  return problem === null ? ok([...reader.leaves]) : refuse(problem);
}

/** Converts a document into leaves, and stops at the first problem. */
class MappingReader {
  readonly leaves = new Map<string, string>();
  readonly #limits: LeafLimits;
  readonly #size: WriteSize;
  readonly #network: NamedNetwork;

  constructor(limits: LeafLimits, size: WriteSize, network: NamedNetwork) {
    this.#network = network;
    this.#size = size;
    this.#limits = limits;
  }

  /** Adds the leaves of a document at `path`, in which the client's address must be canonical. */
  *read(path: string, document: JsonValue): Steps<Problem | null> {
    if (
      this.#size.steps.shouldYieldAfter(1, path.length + (typeof document === 'string' ? document.length : 0))
    )
      yield;
    if (isJsonObject(document)) return yield* this.#readFields(path, document);
    if (path === ROOT) return badRequest('mappings: expected an object with a mapping for each IP address');
    if (segmentsOf(path).length === 1) return badRequest(`the mapping of ${path.slice(1)} must be an object`);
    const target = isJsonArray(document)
      ? yield* this.#readLayers(path, document)
      : this.#readPath(path, 'the target', document);
    return target.type === 'ok' ? this.#size.addLeaf(this.leaves, path, target.value) : target.problem;
  }

  *#readFields(path: string, object: JsonObject): Steps<Problem | null> {
    const excess = findPathExcess(path, this.#limits);
    if (excess !== null) return badRequest(describePathExcess(excess, this.#limits));
    const clients = new Set<string>();
    for (const rawKey of Object.keys(object)) {
      const key = path === ROOT ? clientIn(this.#network, rawKey) : rawKey.toWellFormed();
      if (key === null) return notAClient(this.#network, rawKey);
      if (path === ROOT) {
        // With two spellings of one address, it would be unclear which mapping applies.
        if (clients.has(key)) return badRequest(`the IP address ${key} occurs twice`);
        clients.add(key);
      } else if (key === '' || key === '.' || key === '..' || key.includes('/')) {
        return badRequest(`the mapping key ${JSON.stringify(key)} must be a single name, not a path`);
      }
      const problem = yield* this.read(joinPath(path, `/${key}`), object[rawKey] ?? null);
      if (problem !== null) return problem;
    }
    return null;
  }

  /** Checks a list of layers, and returns it in its stored form: as JSON. */
  *#readLayers(path: string, list: readonly JsonValue[]): Steps<Checked<string>> {
    if (list.length === 0 || list.length > MAX_LAYERS)
      return refuse(
        badRequest(
          `the target of ${path} has ${list.length} layers; expected 1 to ${MAX_LAYERS} data paths to merge`,
        ),
      );
    const layers: string[] = [];
    for (const [i, item] of list.entries()) {
      const layer = this.#readPath(path, `layer ${i + 1}`, item);
      if (layer.type === 'problem') return layer;
      layers.push(layer.value);
      if (this.#size.steps.shouldYieldAfter(1, layer.value.length)) yield;
    }
    return ok(JSON.stringify(layers));
  }

  #readPath(path: string, part: string, target: JsonValue): Checked<string> {
    if (typeof target !== 'string' || !target.startsWith('/'))
      return refuse(badRequest(`${part} of ${path} must be a path that starts with "/"`));
    const wellFormed = target.toWellFormed();
    const excess =
      Buffer.byteLength(wellFormed) > this.#limits.maxPathBytes
        ? 'tooLong'
        : (findPathExcess(path, this.#limits) ?? findPathExcess(canonicalPath(wellFormed), this.#limits));
    return excess === null ? ok(wellFormed) : refuse(badRequest(describePathExcess(excess, this.#limits)));
  }
}

import { canonicalPath, joinPath, ROOT, segmentsOf } from '@metad/kv-store';
import { z } from 'zod';
import { canonicalAddress } from '../http/ip-address.ts';
import { badRequest, ok, type Problem, refuse } from '../http/problem.ts';
import { describePathExcess, findPathExcess } from '../http/target.ts';
import { isJsonObject, type JsonObject, type JsonValue } from '../routes/json-body.ts';
import type { Steps } from '../steps.ts';
import { ADDRESS, notAnAddress } from './common.ts';
import type { LeafLimits, TreeKind } from './tree-commands.ts';
import type { WriteSize } from './write-size.ts';

/** A mapping key is one name. */
const KEY = z.string().regex(/^(?!\.{1,2}$)[^/]+$/);
/** Not recursive, and without a type, because generators make unusable code of both. */
const NODE = z.unknown().describe('A path of the data, or an object with more keys');
const CLIENT = z.record(KEY, NODE);

/** The documents that can be written to the root of the mappings, and below it. */
export const MAPPING_DOCUMENTS = { root: z.record(ADDRESS, CLIENT), below: NODE };

/** The tree of the mappings. Each client address has a tree of keys, whose values are paths of the data. */
export function mappingTree(limits: LeafLimits): TreeKind {
  return {
    tree: 'mapping',
    locate,
    *leavesOf(path, document, size) {
      const stored = locate(path);
      if (stored === null) return refuse(notAnAddress(segmentsOf(path)[0]));
      const reader = new MappingReader(limits, size);
      yield* reader.read(stored, document);
      if (reader.problem !== null) return refuse(reader.problem);
      return ok({ path: stored, leaves: [...reader.leaves] });
    },
    childName: (path, name) => (path === ROOT ? canonicalAddress(name.trim()) : name.trim() || null),
  };
}

/** Returns the path with its address in canonical spelling, or null if its first name is not an address. */
function locate(path: string): string | null {
  if (path === ROOT) return ROOT;
  const [host = '', ...keys] = segmentsOf(path);
  const address = canonicalAddress(host);
  return address === null ? null : `/${[address, ...keys].join('/')}`;
}

/** Converts a document into leaves, up to the first problem. */
class MappingReader {
  readonly leaves = new Map<string, string>();
  problem: Problem | null = null;
  readonly #limits: LeafLimits;
  readonly #size: WriteSize;

  constructor(limits: LeafLimits, size: WriteSize) {
    this.#size = size;
    this.#limits = limits;
  }

  /** `path` must have a canonical address. */
  *read(path: string, document: JsonValue): Steps<void> {
    if (this.#size.steps.isFullWith(1, path.length + (typeof document === 'string' ? document.length : 0)))
      yield;
    const depth = segmentsOf(path).length;
    if (depth <= 1 && !isJsonObject(document)) {
      this.problem ??= badRequest(
        depth === 0
          ? 'mappings: expected an object with a mapping for each IP address'
          : `the mapping of ${path.slice(1)} must be an object`,
      );
    } else if (isJsonObject(document)) {
      yield* this.#readMembers(path, document);
    } else {
      this.#readTarget(path, document);
    }
  }

  *#readMembers(path: string, object: JsonObject): Steps<void> {
    const excess = findPathExcess(path, this.#limits);
    if (excess !== null) this.problem ??= badRequest(describePathExcess(excess, this.#limits));
    const written = new Set<string>();
    for (const rawKey of Object.keys(object)) {
      if (this.problem !== null) return;
      const key = path === ROOT ? this.#readHost(rawKey, written) : this.#readKey(rawKey.toWellFormed());
      if (key !== null) yield* this.read(joinPath(path, `/${key}`), object[rawKey] ?? null);
    }
  }

  /** Refuses two spellings of one address, as it would be unclear which mapping counts. */
  #readHost(host: string, written: Set<string>): string | null {
    const address = canonicalAddress(host);
    if (address === null) this.problem = notAnAddress(host);
    else if (written.has(address)) this.problem = badRequest(`the IP address ${address} occurs twice`);
    else written.add(address);
    return address;
  }

  #readKey(key: string): string | null {
    if (key !== '' && key !== '.' && key !== '..' && !key.includes('/')) return key;
    this.problem = badRequest(`the mapping key ${JSON.stringify(key)} must be a single name, not a path`);
    return null;
  }

  #readTarget(path: string, target: JsonValue): void {
    if (typeof target !== 'string' || !target.startsWith('/')) {
      this.problem = badRequest(`the target of ${path} must be a path that starts with "/"`);
      return;
    }
    const wellFormed = target.toWellFormed();
    const excess =
      Buffer.byteLength(wellFormed) > this.#limits.maxPathBytes
        ? 'tooLong'
        : (findPathExcess(path, this.#limits) ?? findPathExcess(canonicalPath(wellFormed), this.#limits));
    this.problem =
      excess === null
        ? this.#size.addLeaf(this.leaves, path, wellFormed)
        : badRequest(describePathExcess(excess, this.#limits));
  }
}

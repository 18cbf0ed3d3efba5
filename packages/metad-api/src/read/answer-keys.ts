import { isAtOrBelow, ROOT } from '@metad/kv-store';
import type { Form } from '../http/negotiate.ts';
import { nameOf } from '../render/render.ts';
import { compareUtf8 } from '../sort.ts';
import type { Access } from '../view/access.ts';
import type { ClientProfile } from '../view/client-profiles.ts';
import { bootAt } from '../view/cloud-init.ts';
import { belowSelf, findMapped, type MappedKey, type MappedSource, SELF } from '../view/mapping.ts';
import { onlySourceOf } from '../view/scope.ts';
import type { CacheNotes } from './cache-notes.ts';

/** A read of the metadata API. */
export interface Question {
  /** The client's address; null for a client that can't be identified. */
  readonly host: string | null;
  readonly path: string;
  readonly form: Form;
  /** Whether the answer goes into an event or an envelope. It is JSON then, even for a boot file. */
  readonly isEmbedded?: boolean;
  readonly reply?: CacheNotes;
}

/** A question without its client: the path and the form of the answer. */
export type RequestedResource = Omit<Question, 'host'>;

/**
 * Returns the cache key of the fragment that holds a whole answer. Two reads with equal keys have the same answer at
 * the same version, and depend on the same paths. So the thousands of machines of one cluster share the answer for
 * `/self/cluster`, whatever their other rules are.
 */
export function answerKey(profile: ClientProfile, { path, form, isEmbedded }: RequestedResource): string {
  const source = onlySourceOf(profile, path);
  const content = source && profile.access && describe(source, profile.access);
  if (content) return JSON.stringify([nameOf(form), ...content]);
  return JSON.stringify([
    profile.id,
    isEmbedded && bootAt(profile, path) !== null ? `embedded ${nameOf(form)}` : nameOf(form),
    path,
  ]);
}

/** One name in the top level of `/self`, or of a group in it. Each member is cached as a fragment of its own. */
export interface Member {
  /** The cache key of the member's fragment. It has the properties of an `answerKey`. */
  readonly key: string;
  /** The mapping keys that the member shows: a single key, or all keys of a group. */
  readonly keys: readonly MappedKey[];
}

export const MAX_MEMBERS = 64;

/** Splits an answer into its members, in their order. Returns null if the answer must be read and cached as a whole. */
export function membersOf(
  { id, access, mapping }: ClientProfile,
  { path, form }: RequestedResource,
): Member[] | null {
  const mapped = isAtOrBelow(path, SELF) ? findMapped(mapping, belowSelf(path)) : null;
  if (mapped?.type !== 'group' || access === null) return null;
  const byName = Map.groupBy(mapped.keys, ({ key }) => key.slice(0, `${key}/`.indexOf('/', 1)));
  if (byName.size > MAX_MEMBERS) return null;
  const names = [...byName.keys()].sort(compareUtf8);
  if (form.format === 'text' && names.some((name, i) => mayComeFirst(name, names[i - 1]))) return null;
  return names.map((name) => {
    const keys = byName.get(name) ?? [];
    const contents = keys.map(({ key, targets }) => [key, describe({ targets, below: ROOT }, access)]);
    const isOwn = contents.some(([, content]) => content === null);
    return { key: JSON.stringify([nameOf(form), isOwn ? [id, path, name] : contents]), keys };
  });
}

/**
 * Whether lines of the member `name` may sort before lines of the previous member, so that the two can't be joined. The
 * text format sorts whole paths: `/a-b` comes after the value `/a`, but before `/a/x`.
 */
function mayComeFirst(name: string, before: string | undefined): boolean {
  return before !== undefined && name.startsWith(before) && name.charAt(before.length) < '/';
}

/** Returns texts that describe everything that decides what a source shows. Null if too many rules apply there. */
function describe({ targets, below }: MappedSource, access: Access): string[] | null {
  const texts = [below];
  for (const target of targets) {
    const rules = access.describeBelow(target);
    if (rules === null) return null;
    texts.push(target, rules);
  }
  return texts;
}

import { isAtOrBelow, ROOT } from '@metad/kv-store';
import type { Form } from '../http/negotiate.ts';
import { formKeyOf } from '../render/render.ts';
import { compareUtf8 } from '../sort.ts';
import type { Access } from '../view/access.ts';
import type { BootViews } from '../view/boot-views.ts';
import { bootAt } from '../view/cloud-init.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { belowSelf, findMapped, type MappedKey, type MappedSource, SELF } from '../view/mapping.ts';
import { onlySourceOf } from '../view/scope.ts';
import type { CacheNotes, EnvelopeNotes } from './cache-notes.ts';

/** A read of the metadata API. */
export interface MetadataQuery {
  /** The client, `ADDRESS` or `ADDRESS@NETWORK`; null for a client that can't be identified. */
  readonly client: string | null;
  readonly path: string;
  readonly form: Form;
  /**
   * See `Caller.guestAddress`. A response that contains this address is not cached, so the address is not part of any
   * cache key.
   */
  readonly guestAddress?: string | undefined;
  /** Whether the response goes into an event of a stream. */
  readonly isEvent?: boolean;
  /** The read writes its notes for the request log and the envelope into this object. */
  readonly response?: CacheNotes & EnvelopeNotes;
}

/** A query without its client: the path and the form of the response. */
export type RequestedResource = Pick<MetadataQuery, 'path' | 'form' | 'isEvent' | 'response'>;

/** Whether the response goes into an event or into an envelope. Such a response is always JSON, even for a boot file. */
export function isEmbedded({ isEvent, response }: RequestedResource): boolean {
  return isEvent === true || response?.hasEnvelope === true;
}

/**
 * Returns the cache key of the fragment (the rendered text) that holds a whole response. Two reads with equal keys have
 * the same response at the same version, and depend on the same paths. Where it can, the key describes only the data
 * paths and the rules below them. So thousands of clients that map one branch at `/self/cluster` share its response,
 * whatever their other rules are. Likewise, all hosts of a profile share the response with its `user-data`.
 */
export function answerKey(
  entitlement: Entitlement,
  resource: RequestedResource,
  bootViews: BootViews | null,
): string {
  const { path, form } = resource;
  const source = onlySourceOf(entitlement, path);
  const content = source && entitlement.access && describe(source, entitlement.access);
  if (content) return JSON.stringify([formKeyOf(form), ...content]);
  const boot = bootAt(entitlement, path);
  if (boot === null) return JSON.stringify([entitlement.id, formKeyOf(form), path]);
  const files = bootViews?.decidingFilesOf(path) ?? null;
  // A file's owner, name and version identify its content.
  const origin = files === null ? entitlement.id : boot.files.filter(({ name }) => files.includes(name));
  return JSON.stringify([origin, formKeyOf(form), path, isEmbedded(resource)]);
}

/**
 * One top-level field of the response for `/self`, or for a group of mapping keys in it. Each field is cached as a
 * fragment of its own.
 */
export interface TopLevelField {
  /** The cache key of the field's fragment. As with `answerKey`, equal keys mean equal content at one version. */
  readonly key: string;
  /** The mapping keys that the field shows: a single key, or all keys of a group. */
  readonly keys: readonly MappedKey[];
}

export const MAX_TOP_LEVEL_FIELDS = 64;

/**
 * Splits a response into its top-level fields, in their order. Returns null if the response must be read and cached as
 * a whole.
 */
export function topLevelFieldsOf(
  { id, access, mapping }: Entitlement,
  { path, form }: RequestedResource,
): TopLevelField[] | null {
  const mapped = isAtOrBelow(path, SELF) ? findMapped(mapping, belowSelf(path)) : null;
  if (mapped?.type !== 'group' || access === null) return null;
  const byName = Map.groupBy(mapped.keys, ({ key }) => key.slice(0, `${key}/`.indexOf('/', 1)));
  if (byName.size > MAX_TOP_LEVEL_FIELDS) return null;
  const names = [...byName.keys()].sort(compareUtf8);
  if (form.format === 'text' && names.some((name, i) => mayComeFirst(name, names[i - 1]))) return null;
  return names.map((name) => {
    const keys = byName.get(name) ?? [];
    const contents = keys.map(({ key, targets }) => [key, describe({ targets, below: ROOT }, access)]);
    // If there are too many rules to describe, the key contains the entitlement's id, so that only clients with this
    // entitlement share the fragment.
    const isUnshareable = contents.some(([, content]) => content === null);
    return { key: JSON.stringify([formKeyOf(form), isUnshareable ? [id, path, name] : contents]), keys };
  });
}

/**
 * Whether lines of the field `name` may sort before lines of the previous field, so that the two can't be joined. The
 * text format sorts whole paths: `/a-b` comes after the value `/a`, but before `/a/x`.
 */
function mayComeFirst(name: string, before: string | undefined): boolean {
  return before !== undefined && name.startsWith(before) && name.charAt(before.length) < '/';
}

/**
 * Returns strings that describe everything that determines the visible content of a source. Returns null if too many
 * rules apply to the source.
 */
function describe({ targets, below }: MappedSource, access: Access): string[] | null {
  const texts = [below];
  for (const target of targets) {
    const rules = access.describeBelow(target);
    if (rules === null) return null;
    texts.push(target, rules);
  }
  return texts;
}

import type { Form } from '../http/negotiate.ts';
import type { Position } from '../render/fields.ts';
import { formKeyOf } from '../render/render.ts';
import type { Access } from '../view/access.ts';
import type { Client } from '../view/client.ts';
import type { Entitlement } from '../view/entitlements.ts';
import type { GuestAccess } from '../view/guest-access.ts';
import type { MappedKey } from '../view/mapping.ts';
import { describeAccess } from '../view/rule-keys.ts';
import { onlySourceOf } from '../view/scope.ts';

/** What a read reports about its response, for the envelope and the request log. */
export interface ReadNotes {
  readonly hasEnvelope: boolean;
  /** The client's access at the version of the response. `changed` is for the 404 that ends a long poll at a handover. */
  access: GuestAccess | 'changed' | null;
  /** The response has not changed since this version of the state. Null if that is unknown. */
  sameSince: number | null;
}

/** A read of the metadata API. */
export interface MetadataQuery {
  readonly client: Client;
  readonly path: string;
  readonly form: Form;
  /**
   * See `Caller.guestAddress`. A response that contains this address is not cached, so the address is not part of any
   * cache key.
   */
  readonly guestAddress?: string | undefined;
  /** Whether the response goes into an event of a stream. */
  readonly isEvent?: boolean;
  /** For a long poll: the time of the clock at which its timeout ends. */
  readonly waitsUntil?: number | undefined;
  readonly response?: ReadNotes;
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
 * whatever their other rules are.
 */
export function answerKey(entitlement: Entitlement, { path, form }: RequestedResource): string {
  const source = onlySourceOf(entitlement, path);
  const { access } = entitlement;
  if (source && access)
    return JSON.stringify(describe(source.targets, access, [formKeyOf(form), source.below]));
  return JSON.stringify([entitlement.id, formKeyOf(form), path]);
}

/** Returns the cache key of a field that shows these mapping keys. As with `answerKey`, equal keys mean equal content. */
export function fieldKey(keys: readonly MappedKey[], position: Position, access: Access): string {
  const texts = [position.key];
  for (const { key, targets } of keys) {
    texts.push(key);
    describe(targets, access, texts);
  }
  return JSON.stringify(texts);
}

/** Adds strings to `texts` that describe everything that determines the visible content of these data paths. */
function describe(targets: readonly string[], access: Access, texts: string[]): string[] {
  for (const target of targets) texts.push(target, describeAccess(access, target));
  return texts;
}

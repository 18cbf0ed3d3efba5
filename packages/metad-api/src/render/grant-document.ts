import { type Grant, type HostRecord, hasLayers, targetsOf } from '@metad/kv-store/internal';
import { isSameGrant } from '@metad/kv-store/internal/host-model';
import { type Document, record } from './document.ts';
import { documentOf } from './read-result.ts';

/** Shows a grant in the form in which it is written. */
export function grantDocument({ mapping, rules }: Grant): { mapping: Document; rules: Document } {
  return {
    mapping: withLists(documentOf({ type: 'tree', leaves: mapping, emptyTrees: [] })),
    rules: rules?.map(({ path, mode }) => record({ path, mode })) ?? null,
  };
}

/** The member `next` of a host. It is left out if its grants are all like the one that the host has `everywhere`. */
export function nextDocument({ next = [] }: HostRecord, everywhere: Grant | null): { next?: Document } {
  if (next.every(([, grant]) => everywhere !== null && isSameGrant(grant, everywhere))) return {};
  return { next: new Map(next.map(([network, grant]) => [network, record(grantDocument(grant))])) };
}

function withLists(node: Document): Document {
  if (node instanceof Map) return new Map([...node].map(([key, member]) => [key, withLists(member)]));
  return typeof node === 'string' && hasLayers(node) ? targetsOf(node) : node;
}

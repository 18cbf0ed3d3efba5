import { type Grant, hasLayers, targetsOf } from '@metad/kv-store/internal';
import { isSameGrant } from '@metad/kv-store/internal/portable';
import type { HostRecord } from '@metad/kv-store/internal/vm';
import { type Document, record } from '../../core/render/document.ts';
import { documentOf } from './tree-document.ts';

/** Returns a grant (a mapping and its rules) in the form in which the manage API takes it. */
export function grantDocument({ mapping, rules }: Grant): { mapping: Document; rules: Document } {
  return {
    mapping: withLists(documentOf({ type: 'tree', leaves: mapping, emptyTrees: [] })),
    rules: rules?.map(({ path, mode }) => record({ path, mode })) ?? null,
  };
}

/**
 * Returns the field `next` of a host's document: the grants that the host will give to the next address that it gets in
 * each network. It is left out if they all equal `everywhere`, the grant that the host has at all its addresses.
 */
export function nextDocument({ next = [] }: HostRecord, everywhere: Grant | null): { next?: Document } {
  if (next.every(([, grant]) => everywhere !== null && isSameGrant(grant, everywhere))) return {};
  return { next: new Map(next.map(([network, grant]) => [network, record(grantDocument(grant))])) };
}

/** Shows each mapping value that merges several targets (layers) as a list of them. */
function withLists(node: Document): Document {
  if (node instanceof Map) return new Map([...node].map(([key, child]) => [key, withLists(child)]));
  return typeof node === 'string' && hasLayers(node) ? targetsOf(node) : node;
}

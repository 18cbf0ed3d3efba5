import { type Grant, hasLayers, targetsOf } from '@metad/kv-store/internal';
import { type Document, record } from './document.ts';
import { documentOf } from './read-result.ts';

/** Shows a grant in the form in which it is written. */
export function grantDocument({ mapping, rules }: Grant): { mapping: Document; rules: Document } {
  return {
    mapping: withLists(documentOf({ type: 'tree', leaves: mapping, emptyTrees: [] })),
    rules: rules?.map(({ path, mode }) => record({ path, mode })) ?? null,
  };
}

function withLists(node: Document): Document {
  if (node instanceof Map) return new Map([...node].map(([key, member]) => [key, withLists(member)]));
  return typeof node === 'string' && hasLayers(node) ? targetsOf(node) : node;
}

import { hash } from 'node:crypto';
import { type Access, commonModeOf, type Match, type RuleNode } from './access.ts';

/** A longer description of a node is replaced by its digest, so that cache keys stay short. */
const MAX_TEXT_LENGTH = 128;

const digests = new WeakMap<RuleNode, string>();

/** Describes an access at and below a path, for cache keys. Clients with equal texts may read the same leaves there. */
export function describeAccess(access: Access, path: string): string {
  return describeRules(access.match(path)) + access.fenceKeyAt(path);
}

/** Like `describeAccess`, without the tenants. The text starts with `+` or `-`. */
export function describeRules(match: Match): string {
  let text = match.rule?.allows ? '+' : '-';
  if (commonModeOf(match) === null)
    for (const node of match.nodes) if (node.modesBelow !== 0) text += describeChildren(node);
  return text;
}

function describeChildren(node: RuleNode): string {
  const known = digests.get(node);
  if (known !== undefined) return known;
  const children = Array.from(node.exact.values(), (child) => JSON.stringify(child.name) + describe(child));
  const text = `(${children.sort().join('')}${node.wildcard === null ? '' : `*${describe(node.wildcard)}`})`;
  if (text.length <= MAX_TEXT_LENGTH) return text;
  const digest = `<${hash('sha256', text, 'base64')}>`;
  digests.set(node, digest);
  return digest;
}

function describe(node: RuleNode): string {
  const mode = node.rule === null ? '' : node.rule.allows ? '+' : '-';
  return node.modesBelow === 0 ? mode : mode + describeChildren(node);
}

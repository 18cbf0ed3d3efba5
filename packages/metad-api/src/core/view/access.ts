// The console also runs this file, in a browser, to preview a change of rules. So it must not import Node.js modules.

import type { AccessRule } from '@metad/kv-store';
import { ALLOW, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal/portable';

/** An access rule, or a target of a mapping, which allows its path. It applies to its path and everything below it. */
export interface MatchedRule {
  readonly allows: boolean;
  /** The path as the operator wrote it. */
  readonly path: string;
  /** Index in the list of rules or targets; `BY_FALLBACK` if no rule matches, and the fallback allows the path. */
  readonly index: number;
}

/** Looks up the tenant of a branch in one state; '' for none. */
export interface TenantSource {
  tenantLookup(): (branch: string) => string;
}

export const BY_FALLBACK = -1;

export interface RuleNode {
  /** Empty for the root and for a wildcard. */
  readonly name: string;
  /**
   * The children with exact names. A small number of children is stored in a list, because a Map takes more memory than
   * the rest of a rule, and more time to look up a new string.
   */
  exact: readonly RuleNode[] | Map<string, RuleNode>;
  wildcard: RuleNode | null;
  rule: MatchedRule | null;
  /** The modes of the rules below this node, as a set of the bits `ALLOWING` and `FORBIDDING`. */
  modesBelow: number;
}

const ALLOWING = 1;
const FORBIDDING = 2;

const NO_NODES: readonly RuleNode[] = [];
/** With more exact children than this, a `RuleNode` keeps them in a Map. */
const MAX_LISTED_CHILDREN = 8;

/**
 * Wildcards at several levels have more combinations than there are rules. So a search for readable branches gives up
 * after this many visits, plus `VISITS_PER_NAME` for each name in a rule.
 */
const MIN_VISITED = 1000;
const VISITS_PER_NAME = 8;

/**
 * The access rules of one client, compiled into a tree of names.
 *
 * All rules that match a path or one of its parents are compared level by level. At the first level where two rules differ,
 * an exact name beats `*`. If they differ nowhere, the longer one wins. A path without any matching rule is forbidden,
 * unless the fallback allows it.
 */
export class Access {
  readonly #root: RuleNode;
  /** Allows the targets of a derived key. Every matching rule takes precedence over this fallback. */
  #fallback: RuleNode | null = null;
  #allowsAnything = false;
  /** The number of branches that a search may visit. */
  #maxVisited = MIN_VISITED;

  /** Shares the compiled rules of another `Access`, or starts without rules. */
  protected constructor(rules?: Access) {
    this.#root = rules ? rules.#root : createNode();
    if (rules === undefined) return;
    this.#fallback = rules.#fallback;
    this.#allowsAnything = rules.#allowsAnything;
    this.#maxVisited = rules.#maxVisited;
  }

  /** Compiles a rule list. A segment `*` matches exactly one name. `fallbackPaths` are allowed where no rule matches. */
  static ofRules(rules: readonly AccessRule[], fallbackPaths: readonly string[] = []): Access {
    const access = new Access();
    for (const [index, { path, mode }] of rules.entries()) {
      access.#add({ path, allows: mode === ALLOW, index }, '*');
    }
    if (access.#root.rule !== null) return access;
    for (const path of fallbackPaths) {
      access.#fallback ??= createNode();
      access.#add({ path, allows: true, index: BY_FALLBACK }, null, access.#fallback);
    }
    return access;
  }

  /** Allows the targets of a mapping. A target is not a pattern: `*` in it is an ordinary name. */
  static ofTargets(targets: readonly string[]): Access {
    const access = new Access();
    for (const [index, path] of targets.entries()) access.#add({ path, allows: true, index }, null);
    return access;
  }

  /** False when no leaf can be read, whatever its path. */
  get allowsAnything(): boolean {
    return this.#allowsAnything;
  }

  /** Returns what the client may read in one state, whose tenants may hide more: see `FencedAccess`. */
  in(_state: TenantSource): Access {
    return this;
  }

  /** Whether the client may see a leaf of this tenant, if the rules allow it. */
  admits(_leaf: string, _tenant?: string): boolean {
    return true;
  }

  /** Describes for a cache key which tenants the client may see at and below a path. Empty if that does not matter. */
  fenceKeyAt(_path: string): string {
    return '';
  }

  /** Whether the client may read the leaf at a canonical path. */
  allows(path: string): boolean {
    return this.decidingRule(path)?.allows ?? false;
  }

  /** Returns a function like `allows` that is faster for sorted leaves, because it matches each parent only once. */
  leafFilter(): (leaf: string) => boolean {
    let parent = ROOT;
    let match = this.match(ROOT);
    return (leaf) => {
      const start = leaf.lastIndexOf('/') + 1;
      if (start !== parent.length || !leaf.startsWith(parent)) {
        parent = leaf.slice(0, start);
        match = this.match(parent.slice(0, -1) || ROOT);
      }
      return matchBelow(match, leaf.slice(start)).rule?.allows ?? false;
    };
  }

  /**
   * Returns the rule that applies to a canonical path. Returns null if no rule matches, in which case the path is
   * forbidden.
   */
  decidingRule(path: string): MatchedRule | null {
    if (path === ROOT) return this.#root.rule;
    return ruleFrom(this.#root, path, 1) ?? (this.#fallback && ruleFrom(this.#fallback, path, 1));
  }

  /**
   * Returns true if everything at and below `path` is allowed, false if it is all forbidden, and null if rules below it
   * decide.
   */
  allowsAllBelow(path: string): boolean | null {
    return commonModeOf(this.match(path));
  }

  /**
   * Returns where to search for readable leaves below `path`: each of them is at or below one of these paths, and no
   * returned path is below another one. Leaves found there still need `allows`. The list is empty when everything is
   * forbidden. Then the data are not read at all, and the response time does not show whether they exist.
   */
  searchPaths(path: string): readonly string[] {
    if (this.decidingRule(path)?.allows) return [path];
    const search = new PathSearch(this.#maxVisited);
    search.collect(this.match(path), path);
    return search.hasGivenUp ? [path] : search.found;
  }

  /** The highest path, at or above `path`, below which everything is forbidden; null if there is none. */
  closedBranch(path: string): string | null {
    let ancestor = ROOT;
    let match = this.match(ROOT);
    for (const segment of segmentsOf(path)) {
      ancestor = joinPath(ancestor, `/${segment}`);
      match = matchBelow(match, segment);
      if (!new PathSearch(this.#maxVisited).allowsSomething(match)) return ancestor;
    }
    return null;
  }

  /** Returns the rules that matter at a canonical path. */
  match(path: string): Match {
    const nodes = this.#fallback === null ? [this.#root] : [this.#root, this.#fallback];
    let match: Match = { nodes, rule: this.#root.rule };
    for (const segment of segmentsOf(path)) match = matchBelow(match, segment);
    return match;
  }

  #add(rule: MatchedRule, wildcard: string | null, root = this.#root): void {
    let node = root;
    for (const segment of segmentsOf(rule.path)) {
      node.modesBelow |= rule.allows ? ALLOWING : FORBIDDING;
      this.#maxVisited += VISITS_PER_NAME;
      if (segment === wildcard) {
        node.wildcard ??= createNode();
        node = node.wildcard;
      } else {
        node = findChild(node, segment) ?? addChild(node, segment);
      }
    }
    node.rule = rule;
    this.#allowsAnything ||= rule.allows;
  }
}

function createNode(name = ''): RuleNode {
  return { name, exact: NO_NODES, wildcard: null, rule: null, modesBelow: 0 };
}

/** Finds the child whose name is `text`, or the part of `text` from `start` to `end`. */
function findChild({ exact }: RuleNode, text: string, start = 0, end = text.length): RuleNode | undefined {
  if (exact instanceof Map) return exact.get(text.slice(start, end));
  for (const child of exact)
    if (child.name.length === end - start && text.startsWith(child.name, start)) return child;
  return undefined;
}

/**
 * Returns the rule at or below `node` that applies to the names of `path` from `start` on. This has the same result as
 * repeating `matchBelow`, but allocates nothing, which matters when one change is checked for thousands of clients.
 */
function ruleFrom(node: RuleNode, path: string, start: number): MatchedRule | null {
  if (start > path.length || node.modesBelow === 0) return node.rule;
  const slash = path.indexOf('/', start);
  const end = slash < 0 ? path.length : slash;
  const { wildcard } = node;
  const child = findChild(node, path, start, end);
  return (
    (child && ruleFrom(child, path, end + 1)) ?? (wildcard && ruleFrom(wildcard, path, end + 1)) ?? node.rule
  );
}

function addChild(node: RuleNode, name: string): RuleNode {
  const child = createNode(name);
  const { exact } = node;
  if (exact instanceof Map) exact.set(name, child);
  // Unlike `push`, this leaves no spare capacity in the list.
  else if (exact.length < MAX_LISTED_CHILDREN) node.exact = exact.toSpliced(exact.length, 0, child);
  else node.exact = new Map([...exact, child].map((one) => [one.name, one]));
  return child;
}

/** The rules that matter at one path. */
export interface Match {
  /** The nodes that match the path, highest precedence first. Their children may apply to paths below it. */
  readonly nodes: readonly RuleNode[];
  /** The rule that applies to the path itself; null if no rule matches. */
  readonly rule: MatchedRule | null;
}

/** See `Access.allowsAllBelow`. */
export function commonModeOf({ nodes, rule }: Match): boolean | null {
  const allows = rule?.allows ?? false;
  const opposite = allows ? FORBIDDING : ALLOWING;
  for (const { modesBelow } of nodes) if ((modesBelow & opposite) !== 0) return null;
  return allows;
}

/** Matches a child of the path. `name` is null for any name that no rule mentions. */
export function matchBelow({ nodes, rule }: Match, name: string | null): Match {
  const below: RuleNode[] = [];
  for (const parent of nodes) {
    const child = name === null ? undefined : findChild(parent, name);
    if (child !== undefined) below.push(child);
    if (!child?.rule && parent.wildcard !== null) below.push(parent.wildcard);
    // A node's rule takes precedence over all remaining nodes, including their children.
    const found = child?.rule ?? parent.wildcard?.rule;
    if (found) return { nodes: below, rule: found };
  }
  return { nodes: below, rule };
}

/** Searches the rules below a path for branches with readable leaves. */
class PathSearch {
  readonly found: string[] = [];
  #visitsLeft: number;

  constructor(maxVisited: number) {
    this.#visitsLeft = maxVisited;
  }

  get hasGivenUp(): boolean {
    return this.#visitsLeft < 0;
  }

  /**
   * Adds `path` if it is allowed, or if a wildcard may allow something below any of its children. Otherwise searches
   * the children that the rules mention.
   */
  collect(match: Match, path: string): void {
    if (this.hasGivenUp) return;
    if (match.rule?.allows || this.allowsSomething(matchBelow(match, null))) {
      this.found.push(path);
      return;
    }
    for (const name of namesBelow(match)) this.collect(matchBelow(match, name), joinPath(path, `/${name}`));
  }

  /** Whether a leaf at or below the matched path may be readable. */
  allowsSomething(match: Match): boolean {
    this.#visitsLeft -= 1;
    if (match.rule?.allows || this.hasGivenUp) return true;
    if (commonModeOf(match) === false) return false;
    if (this.allowsSomething(matchBelow(match, null))) return true;
    for (const name of namesBelow(match)) {
      if (this.allowsSomething(matchBelow(match, name))) return true;
    }
    return false;
  }
}

/** The names of children that rules mention. */
export function namesBelow({ nodes }: Match): Iterable<string> {
  const [first] = nodes;
  if (nodes.length < 2) return first === undefined ? [] : namesIn(first);
  return new Set(nodes.flatMap((node) => [...namesIn(node)]));
}

function namesIn({ exact }: RuleNode): Iterable<string> {
  return exact instanceof Map ? exact.keys() : exact.map(({ name }) => name);
}

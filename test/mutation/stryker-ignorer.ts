/** The part of a node of Babel's syntax tree that is needed here. */
interface Syntax {
  readonly type: string;
  readonly expression?: Syntax;
  readonly callee?: { readonly name?: string };
  /** The statements of a `case`. */
  readonly consequent?: readonly Syntax[];
}

function isAssertion(node: Syntax | undefined): boolean {
  if (node?.type === 'SwitchCase') return node.consequent?.length === 1 && isAssertion(node.consequent[0]);
  if (node?.type === 'ExpressionStatement') return isAssertion(node.expression);
  return node?.callee?.name === 'assert' || node?.callee?.name === 'unreachable';
}

/** Correct code never trips an assertion. So most mutants of assertions survive, each after a run of all tests. */
function shouldIgnore({ node }: { readonly node: Syntax }): string | undefined {
  return isAssertion(node) ? 'an assertion' : undefined;
}

export const strykerPlugins = [{ kind: 'Ignore', name: 'assertions', factory: () => ({ shouldIgnore }) }];

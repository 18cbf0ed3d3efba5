/** The part of Babel's syntax tree that is needed here. */
interface Path {
  readonly node: {
    readonly type: string;
    readonly callee?: { readonly name?: string };
  };
}

/** Correct code never trips an assertion, so most mutants of assertions survive, and each costs a run of all tests. */
function shouldIgnore({ node }: Path): string | undefined {
  const name = node.type === 'CallExpression' ? node.callee?.name : undefined;
  return name === 'assert' || name === 'unreachable' ? 'an assertion' : undefined;
}

export const strykerPlugins = [{ kind: 'Ignore', name: 'assertions', factory: () => ({ shouldIgnore }) }];

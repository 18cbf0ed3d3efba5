import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { API, type Checker, type Symbol as Export, SymbolFlags, TypeFlags } from 'typescript/sync';
import type { DocumentedNames } from './names.ts';

interface Manifest {
  readonly name: string;
  readonly exports: Record<string, string | { readonly '@metad/source': string }>;
}

/** Lists the exports of a checkout. `node` imports the values, and the compiler finds the types. */
export function readExports(checkout: string, node: string): DocumentedNames['exports'] {
  const entries = publicEntries(checkout);
  const api = new API({ cwd: checkout });
  try {
    const snapshot = api.createSnapshot({ openFiles: entries.map(({ file }) => file) });
    const values = importNames(
      entries.map(({ entry }) => entry),
      { checkout, node },
    );
    const found: Record<string, string> = {};
    for (const { entry, file } of entries) {
      const project = snapshot.getDefaultProjectForFile(file);
      const source = project?.program.getSourceFile(file);
      const module = source && project?.checker.getSymbolAtLocation(source);
      if (!project || !module) throw new Error(`the compiler does not know ${file}`);
      for (const symbol of project.checker.getExportsOfModule(module)) {
        const key = `${entry} ${symbol.name}`;
        found[key] = [
          ...(values.includes(key) ? ['value'] : []),
          ...describeType(symbol, project.checker),
        ].join(' ');
      }
    }
    return found;
  } finally {
    api.close();
  }
}

function publicEntries(checkout: string): { entry: string; file: string }[] {
  return globSync('packages/*/package.json', { cwd: checkout })
    .sort()
    .flatMap((path) => {
      const { name, exports }: Manifest = JSON.parse(readFileSync(join(checkout, path), 'utf8'));
      return Object.entries(exports)
        .filter(([subpath]) => !subpath.startsWith('./internal'))
        .map(([subpath, target]) => ({
          entry: name + subpath.slice(1),
          file: join(checkout, dirname(path), typeof target === 'string' ? target : target['@metad/source']),
        }));
    });
}

function importNames(entries: string[], { checkout, node }: { checkout: string; node: string }): string[] {
  const script = `for (const entry of process.argv.slice(1))
    for (const name of Object.keys(await import(entry))) console.log(entry, name);`;
  const args = ['--input-type=module', '--eval', script, ...entries];
  return execFileSync(node, args, { cwd: checkout, encoding: 'utf8' }).split('\n');
}

function describeType(exported: Export, checker: Checker): string[] {
  const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  if (!(symbol.flags & SymbolFlags.Type)) return [];
  const declared = checker.getDeclaredTypeOfSymbol(symbol);
  const statics = symbol.flags & SymbolFlags.Value ? checker.getTypeOfSymbol(symbol) : undefined;
  const members = [declared.flags & TypeFlags.Object ? declared : undefined, statics]
    .flatMap((type) => (type ? checker.getPropertiesOfType(type) : []))
    .filter(
      ({ name, declarations }) => /^[a-z]\w*$/i.test(name) && declarations.some(({ path }) => isOurs(path)),
    );
  return ['type', ...members.map(({ name }) => `.${name}`)];
}

/** Members that a type inherits from `Array` or `Error` change with the compiler. */
function isOurs(path: string): boolean {
  return !path.includes('/.pnpm/');
}

import { runInNewContext } from 'node:vm';
import { read } from './markdown.ts';

// Most limits are private constants of the file that enforces them. They are read from its text, so that no module has to
// export a name only for the manual.

/**
 * Evaluates an expression over the top-level constants of a source file, such as `LIMITS.maxBytes`. The file is given as
 * `PACKAGE/PATH` or `metadctl/PATH`, without `src` and `.ts`.
 */
export function constant(file: string, expression: string): number {
  const path = `${file.startsWith('metadctl/') ? 'integrations' : 'packages'}/${file.replace('/', '/src/')}.ts`;
  const value = evaluate(path, expression);
  if (typeof value !== 'number') throw new Error(`${expression} in ${path} is not a number`);
  return value;
}

function evaluate(path: string, expression: string): unknown {
  const names = expression.match(/\b[A-Z][A-Z\d_]+\b/g) ?? [];
  const scope = names.map((name) => {
    const definition = new RegExp(`^(?:export )?const ${name}(?:: \\w+)? = ([^;]+);`, 'm').exec(
      read(path),
    )?.[1];
    if (definition === undefined)
      throw new Error(`${path} has no constant ${name}: mend test/manual/limits.ts`);
    return [name, evaluate(path, definition)];
  });
  return runInNewContext(`(${expression})`, Object.fromEntries(scope));
}

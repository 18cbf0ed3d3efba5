import { globSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/*
 * Loads test files as plain functions. They get this module when they import vitest. The
 * assertions are vitest's own. A file that imports more than this module exports fails to load.
 */

export { expect, vi } from 'vitest';

export interface LoadedTest {
  /** Unique, and the same in each process. */
  readonly id: string;
  readonly run: () => unknown;
}

const loaded: LoadedTest[] = [];
const path: string[] = [];

export function describe(name: string, body: () => void): void {
  path.push(name);
  body();
  path.pop();
}

export function test(name: string, run: () => unknown): void {
  loaded.push({ id: `${[...path, name].join(' > ')} #${loaded.length}`, run });
}

test.for = (rows: readonly unknown[]) => (name: string, body: (row: unknown) => unknown) => {
  for (const row of rows) test(name, () => body(row));
};

test.each = (rows: readonly unknown[]) => (name: string, body: (...row: unknown[]) => unknown) => {
  const spreads = rows.every(Array.isArray);
  for (const row of rows) test(name, () => (spreads ? body(...(row as unknown[])) : body(row)));
};

/** Call it once in a process. */
export async function loadTests(folder: string, exclude: readonly string[]): Promise<readonly LoadedTest[]> {
  const within = `${pathToFileURL(folder).href}/`;
  const replacements = new Map([
    ['vitest', import.meta.url],
    ['fast-check', import.meta.resolve('./short-properties.ts')],
  ]);
  registerHooks({
    resolve: (specifier, context, next) => {
      const url = context.parentURL?.startsWith(within) && replacements.get(specifier);
      return url ? { url, shortCircuit: true } : next(specifier, context);
    },
  });
  for (const file of globSync('**/*.test.ts', { cwd: folder, exclude }).sort()) {
    path.push(file);
    await import(pathToFileURL(join(folder, file)).href);
    path.pop();
  }
  return loaded;
}

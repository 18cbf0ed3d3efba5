import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

// Programs that use a cluster must not need the dependencies of a node, such as the database addon or the Web framework.
// So `@metad/metad-api/client` loads only its own folder and modules of Node.js.

const SOURCES = fileURLToPath(new URL('../../src/', import.meta.url));
const TYPES_ONLY = /^(?:import|export) type [^;]*;/gm;

/** All modules that a file loads, and the file itself. Files are relative to `src`, other modules are names. */
function modulesFrom(
  file: string,
  platform: 'node' | 'browser' = 'node',
  seen = new Set<string>(),
): Set<string> {
  const name = relative(SOURCES, file);
  if (seen.has(name)) return seen;
  seen.add(name);
  const code = readFileSync(file, 'utf8').replace(TYPES_ONLY, '');
  for (const [, specifier = ''] of code.matchAll(/(?<!")(?:\bfrom|\bimport)\s*\(?\s*['"]([^'"]+)['"]/g)) {
    if (specifier.startsWith('.')) modulesFrom(join(dirname(file), specifier), platform, seen);
    else if (specifier === '#platform')
      modulesFrom(join(SOURCES, `client/${platform}-platform.ts`), platform, seen);
    else seen.add(specifier);
  }
  return seen;
}

test('the client loads only its own folder and Node.js', () => {
  const modules = [...modulesFrom(join(SOURCES, 'client/index.ts'))];
  expect(modules.filter((name) => name.startsWith('node:'))).toContain('node:http');
  expect(modules.filter((name) => !/^(?:node:|client\/)/.test(name))).toEqual([]);
  expect(modules.length).toBeGreaterThan(10);
});

test('in a browser, the client loads only its own folder', () => {
  const modules = [...modulesFrom(join(SOURCES, 'client/index.ts'), 'browser')];
  expect(modules).toContain('client/browser-platform.ts');
  expect(modules.filter((name) => !name.startsWith('client/'))).toEqual([]);
});

test('the server also loads the store', () => {
  expect([...modulesFrom(join(SOURCES, 'index.ts'))]).toContain('@metad/kv-store');
});

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Some machines forbid programs in temporary directories. */
const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/', import.meta.url));

/** A library that changes system calls of a process. */
export type Preload = 'failing-disk' | 'jumping-clock' | 'slow-disk' | 'sync-trap';

/** The path for LD_PRELOAD, or the reason why there is none. The test must then be skipped. */
export type Compiled = { readonly library: string } | { readonly missing: string };

/** Compiles a C file of this directory. The output is removed when this process exits. */
export function compile(name: string, ...flags: readonly string[]): string {
  const source = fileURLToPath(new URL(`${name}.c`, import.meta.url));
  mkdirSync(CACHE, { recursive: true });
  const folder = mkdtempSync(join(CACHE, 'preload-'));
  process.once('exit', () => rmSync(folder, { recursive: true }));
  const output = join(folder, name);
  execFileSync('cc', ['-O2', '-Wall', '-o', output, source, ...flags], { stdio: 'pipe' });
  return output;
}

export function compilePreload(name: Preload): Compiled {
  if (process.platform !== 'linux') return { missing: `LD_PRELOAD is for Linux, not ${process.platform}` };
  try {
    return { library: requirePreload(name) };
  } catch (error) {
    const isAbsent = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    if (isAbsent) return { missing: 'there is no C compiler (cc)' };
    throw error;
  }
}

const libraries = new Map<Preload, string>();

/** Like `compilePreload`, for a test that has already checked that there is a compiler. */
export function requirePreload(name: Preload): string {
  const library = libraries.get(name) ?? compile(name, '-shared', '-fPIC', '-ldl');
  libraries.set(name, library);
  return library;
}

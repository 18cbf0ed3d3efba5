import { registerHooks } from 'node:module';
import type { Mutant } from './mutant.ts';

export type Patch = Pick<Mutant, 'name' | 'file' | 'edits'>;

/** Where a simulator and the code under its test are. All values are URLs. */
export interface Sources {
  /** The simulator's entry. */
  readonly engine: string;
  /** The folder to which `Patch.file` is relative. */
  readonly patched: string;
  /** The folders whose modules are loaded anew. They must contain all that imports a patched file. */
  readonly reloaded: readonly string[];
}

/**
 * Loads a simulator whose code contains the bug. Its modules have other URLs than the real ones, so the real
 * code is not affected, and no file is written. Throws if a text to replace does not occur exactly once, or
 * if the result is not a valid program. The mutant must then be adapted to the changed code.
 */
export async function importPatched(patch: Patch, sources: Sources): Promise<unknown> {
  const query = `?mutant=${patch.name}`;
  const patchedUrl = new URL(patch.file + query, sources.patched).href;
  const hooks = registerHooks({
    resolve: (specifier, context, nextResolve) => {
      const resolved = nextResolve(specifier, context);
      const isOfMutant =
        context.parentURL?.endsWith(query) &&
        sources.reloaded.some((folder) => resolved.url.startsWith(folder));
      return isOfMutant ? { ...resolved, url: resolved.url + query } : resolved;
    },
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      return url === patchedUrl ? { ...loaded, source: patched(patch, String(loaded.source)) } : loaded;
    },
  });
  try {
    return await import(sources.engine + query);
  } catch (error) {
    throw new Error(`mutant ${patch.name} does not load: ${error}`, { cause: error });
  } finally {
    hooks.deregister();
  }
}

/** Returns the source with the bug. Throws if a text to replace does not occur exactly once. */
export function patched({ file, edits }: Patch, source: string): string {
  return edits.reduce((text, { from, to }) => {
    const parts = text.split(from);
    if (parts.length !== 2)
      throw new Error(`expected once in ${file}, found ${parts.length - 1} times: ${from}`);
    return parts.join(to);
  }, source);
}

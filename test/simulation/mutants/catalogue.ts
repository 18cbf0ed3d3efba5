import { registerHooks } from 'node:module';
import { ELECTION_MUTANTS } from './election-mutants.ts';
import { FLOW_MUTANTS } from './flow-mutants.ts';
import { LOG_MUTANTS } from './log-mutants.ts';
import { MEMBERSHIP_MUTANTS } from './membership-mutants.ts';
import type { Mutant } from './mutant.ts';
import { READ_MUTANTS } from './read-mutants.ts';
import { SUCCESSION_MUTANTS } from './succession-mutants.ts';

/** All known bugs that the simulator must detect. */
export const MUTANTS: readonly Mutant[] = [
  ...ELECTION_MUTANTS,
  ...LOG_MUTANTS,
  ...READ_MUTANTS,
  ...SUCCESSION_MUTANTS,
  ...MEMBERSHIP_MUTANTS,
  ...FLOW_MUTANTS,
];

type Simulation = typeof import('@metad/raft-core/simulation');

/** The real simulator, and the package that it tests. */
const ENGINE = import.meta.resolve('@metad/raft-core/simulation');
export const CORE = new URL('..', ENGINE).href;

/** Throws a RangeError with all names if the mutant is unknown. */
export function mutantNamed(name: string): Mutant {
  const mutant = MUTANTS.find((one) => one.name === name);
  if (mutant === undefined) {
    throw new RangeError(
      `unknown mutant ${name}; expected one of ${MUTANTS.map((one) => one.name).join(', ')}`,
    );
  }
  return mutant;
}

/**
 * Loads a simulator whose core contains the bug. Its modules have other URLs than the real ones, so the real
 * core is not affected, and no file is written. Throws if a text to replace does not occur exactly once, or
 * if the result is not a valid program. The mutant must then be adapted to the changed core.
 */
export async function loadMutant(mutant: Mutant): Promise<Simulation> {
  const query = `?mutant=${mutant.name}`;
  const patchedUrl = new URL(`src/${mutant.file}${query}`, CORE).href;
  const hooks = registerHooks({
    resolve: (specifier, context, nextResolve) => {
      const resolved = nextResolve(specifier, context);
      const isOfMutant = context.parentURL?.endsWith(query) && resolved.url.startsWith(CORE);
      return isOfMutant ? { ...resolved, url: resolved.url + query } : resolved;
    },
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      return url === patchedUrl ? { ...loaded, source: patched(mutant, String(loaded.source)) } : loaded;
    },
  });
  try {
    return (await import(ENGINE + query)) as Simulation;
  } catch (error) {
    throw new Error(`mutant ${mutant.name} does not load: ${error}`, { cause: error });
  } finally {
    hooks.deregister();
  }
}

/** Returns the source with the bug. Throws if a text to replace does not occur exactly once. */
export function patched({ file, edits }: Mutant, source: string): string {
  return edits.reduce((text, { from, to }) => {
    const parts = text.split(from);
    if (parts.length !== 2)
      throw new Error(`expected once in ${file}, found ${parts.length - 1} times: ${from}`);
    return parts.join(to);
  }, source);
}

import { dirname, join } from 'node:path';
import type { File } from './rule.ts';

/** The specifiers of all imports and re-exports of a file, those of types too. */
export function importsOf({ text }: File): string[] {
  const statements = text.matchAll(
    /^\s*(?:import|export)\b[^'"]*?\bfrom\s+['"]([^'"]+)['"]|^\s*import\s+['"]([^'"]+)['"]/gm,
  );
  const dynamic = text.matchAll(/\bimport\(\s*['"]([^'"]+)['"]\s*\)/g);
  return [...statements, ...dynamic].map(([, first, second]) => first ?? second ?? '');
}

/** The source files that a file imports by a relative path, as paths from the top of the repository. */
export function importedFiles(file: File): string[] {
  return importsOf(file)
    .filter((other) => /^\..*\.tsx?$/.test(other))
    .map((other) => join(dirname(file.path), other));
}

/** Returns `path: import` for each wrong import. */
export function importsThat(
  files: readonly File[],
  isWrong: (other: string, file: File) => boolean,
  list = importsOf,
): string[] {
  return files.flatMap((file) =>
    list(file)
      .filter((other) => isWrong(other, file))
      .map((other) => `${file.path}: ${other}`),
  );
}

/** Returns the parts that import themselves through other parts. `partOf` names the part to which a file belongs. */
export function partsInCycles(files: readonly File[], partOf: (path: string) => string): string[] {
  const imports = new Map<string, Set<string>>();
  for (const file of files) {
    const from = partOf(file.path);
    const to = importedFiles(file)
      .map(partOf)
      .filter((part) => part !== from);
    imports.set(from, new Set([...(imports.get(from) ?? []), ...to]));
  }
  const reaches = (from: string, to: string, seen = new Set<string>()): boolean =>
    [...(imports.get(from) ?? [])].some((next) => {
      if (next === to) return true;
      if (seen.has(next)) return false;
      seen.add(next);
      return reaches(next, to, seen);
    });
  return [...imports.keys()].filter((part) => reaches(part, part));
}

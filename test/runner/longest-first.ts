import { matchesGlob, relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { LONGEST, ROOT } from './parts.ts';

/** Moves the files of `LONGEST` to the front of their project. In a new clone, Vitest would order them by their size. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const projects = Map.groupBy(await super.sort(files), ({ project }) => project);
    return [...projects.values()].flatMap((own) => {
      const ranks = new Map(own.map((file) => [file, rankOf(relative(ROOT, file.moduleId))]));
      return own.sort((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0));
    });
  }
}

function rankOf(file: string): number {
  const index = LONGEST.findIndex((pattern) => matchesGlob(file, pattern));
  return index === -1 ? LONGEST.length : index;
}

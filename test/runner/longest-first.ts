import { matchesGlob, relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { ROOT, START_ORDER } from './parts.ts';

/** Orders the files of each project by `START_ORDER`. In a new clone, Vitest would order them only by their size. */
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
  const index = START_ORDER.findIndex((pattern) => matchesGlob(file, pattern));
  return index === -1 ? START_ORDER.length : index;
}

import { createHash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Lines and columns count from 1. */
interface Position {
  readonly line: number;
  readonly column: number;
}

/** One mutant and its fate, as Stryker reports it. */
export interface Mutation {
  readonly status: 'Killed' | 'Timeout' | 'Survived' | 'NoCoverage' | 'RuntimeError' | 'Ignored';
  readonly statusReason?: string | undefined;
  readonly location: { readonly start: Position; readonly end: Position };
  readonly replacement: string;
}

/** The results of finished files. A result is valid until its file or a test of the package changes. */
export class Results {
  readonly #folder: string;
  readonly #package: string;

  constructor(paths: { readonly folder: string; readonly package: string }) {
    this.#folder = paths.folder;
    this.#package = paths.package;
  }

  /** The valid result of a file of `src/`, or null. */
  find(file: string): readonly Mutation[] | null {
    if (!existsSync(this.#path(file))) return null;
    const { inputs, mutations } = JSON.parse(readFileSync(this.#path(file), 'utf8'));
    return inputs === this.#hashInputs(file) ? mutations : null;
  }

  /** Stores the result of `run`. An edit during the run makes it invalid. */
  async record(file: string, run: () => Promise<readonly Mutation[]>): Promise<readonly Mutation[]> {
    const inputs = this.#hashInputs(file);
    const mutations = await run();
    const path = this.#path(file);
    mkdirSync(this.#folder, { recursive: true });
    writeFileSync(`${path}.new`, JSON.stringify({ inputs, mutations }));
    renameSync(`${path}.new`, path);
    return mutations;
  }

  #path(file: string): string {
    return join(this.#folder, `${file}.json`);
  }

  #hashInputs(file: string): string {
    const hash = createHash('sha256');
    for (const name of [`src/${file}`, ...globSync('test/**', { cwd: this.#package }).sort()]) {
      const path = join(this.#package, name);
      if (statSync(path).isFile()) hash.update(`${name}\0`).update(readFileSync(path));
    }
    return hash.digest('hex');
  }
}

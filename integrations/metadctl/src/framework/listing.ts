import { InvalidArgumentError } from 'commander';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import type { ManageSession } from './manage-command.ts';
import { formatTable } from './output.ts';

/** One item in each form of output. */
export interface ListEntry {
  readonly document: unknown;
  readonly cells: readonly string[];
  /** The line for `-o value`. Null leaves the item out. */
  readonly value: string | null;
}

/**
 * Prints a list page by page, in the form of `--output`. JSON and YAML come out as if the list were printed at once. In
 * a table, a later page can have wider columns.
 */
export class Listing {
  readonly #session: Pick<ManageSession, 'output' | 'print'>;
  readonly #headings: readonly string[];
  readonly #widths: number[] = [];
  #isEmpty = true;
  /** The last JSON item is held back, because it needs a comma only if another item follows. */
  #held = '';

  constructor(session: Pick<ManageSession, 'output' | 'print'>, headings: readonly string[]) {
    this.#session = session;
    this.#headings = headings;
  }

  add(entries: readonly ListEntry[]): void {
    if (entries.length === 0) return;
    const lines = this.#linesOf(entries);
    this.#isEmpty = false;
    if (lines.length > 0) this.#session.print(lines.join('\n'));
  }

  /** `emptyText` is printed in place of a table without rows. */
  end(emptyText: string): void {
    const { output, print } = this.#session;
    if (this.#isEmpty && output !== 'value') print(output === 'table' ? emptyText : '[]');
    else if (output === 'json') print(`${this.#held}\n]`);
  }

  #linesOf(entries: readonly ListEntry[]): string[] {
    const documents = entries.map(({ document }) => document);
    switch (this.#session.output) {
      case 'value':
        return entries.flatMap(({ value }) => value ?? []);
      case 'yaml':
        return [formatYaml(documents).slice(0, -1)];
      case 'json': {
        const items = documents.map((one) => `  ${JSON.stringify(one, null, 2).replaceAll('\n', '\n  ')}`);
        const first = this.#isEmpty ? '[' : `${this.#held},`;
        this.#held = items.pop() ?? '';
        return [first, ...items.map((item) => `${item},`)];
      }
      case 'table': {
        const rows = entries.map(({ cells }) => cells);
        return [formatTable(this.#isEmpty ? [this.#headings, ...rows] : rows, this.#widths)];
      }
    }
  }
}

/** Returns a parser for the option `--limit`. */
export function limitUpTo(max: number): (text: string) => number {
  return (text) => {
    if (/^[1-9]\d{0,8}$/.test(text) && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`Expected a whole number from 1 to ${max}.`);
  };
}

export const parseLimit = limitUpTo(999_999_999);

import type { Mutation } from './results.ts';

const MAX_CODE_LENGTH = 160;

const isKilled = ({ status }: Mutation) => status === 'Killed' || status === 'Timeout';
const isCounted = ({ status }: Mutation) => status !== 'Ignored';

/** A mutant whose run ended with an error counts as a survivor, because no test is known to kill it. */
export function describeSurvivors(path: string, source: string, mutations: readonly Mutation[]): string[] {
  const lines = source.split('\n');
  return mutations
    .filter((mutation) => isCounted(mutation) && !isKilled(mutation))
    .sort(({ location: { start: a } }, { location: { start: b } }) => a.line - b.line || a.column - b.column)
    .flatMap(({ status, statusReason, location: { start, end }, replacement }) => {
      const spanned = lines.slice(start.line - 1, end.line);
      const before = spanned[0]?.slice(0, start.column - 1) ?? '';
      const after = spanned.at(-1)?.slice(end.column - 1) ?? '';
      const note = status === 'NoCoverage' ? 'no test reaches it' : statusReason;
      return [
        `${path}:${start.line}:${start.column}${note === undefined ? '' : ` (${note})`}`,
        `  - ${oneLine(spanned.join(' '))}`,
        `  + ${oneLine(before + replacement + after)}`,
      ];
    });
}

function oneLine(code: string): string {
  const line = code.trim().replace(/\s+/g, ' ');
  return line.length > MAX_CODE_LENGTH ? `${line.slice(0, MAX_CODE_LENGTH)}…` : line;
}

/** A table with a row for each file. The total leaves out the files without a result. */
export function describeScores(results: ReadonlyMap<string, readonly Mutation[] | null>): string[] {
  const width = Math.max('total'.length, ...[...results.keys()].map((file) => file.length));
  const row = (name: string, ...cells: (string | number)[]) =>
    name.padEnd(width) + cells.map((cell) => String(cell).padStart(10)).join('');
  const scoreRow = (name: string, mutations: readonly Mutation[] | null) => {
    if (mutations === null) return row(name, 'not run');
    const [all, killed] = [mutations.filter(isCounted).length, mutations.filter(isKilled).length];
    return row(name, all, all - killed, all === 0 ? '-' : `${((100 * killed) / all).toFixed(1)}%`);
  };
  const finished = [...results.values()].flatMap((mutations) => mutations ?? []);
  return [
    row('file', 'mutants', 'survived', 'score'),
    ...[...results].map(([file, mutations]) => scoreRow(file, mutations)),
    scoreRow('total', finished),
  ];
}

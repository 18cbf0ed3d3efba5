/** Spreadsheets skip leading spaces, and also take the full-width signs. */
const FORMULA = /^[\s']*[=+\-@\uff1d\uff0b\uff0d\uff20]/;

/** An apostrophe keeps a spreadsheet from taking the cell for a formula. */
export function guarded(text: string): string {
  return FORMULA.test(text) ? `'${text}` : text;
}

/** Reverses `guarded`. */
export function unguarded(cell: string): string {
  return cell.startsWith("'") && FORMULA.test(cell) ? cell.slice(1) : cell;
}

/** A spreadsheet that splits at semicolons or tabs does not see the quotes. So each part of a cell is guarded. */
export function csvLine(cells: readonly string[]): string {
  const guard = (part: string): string => (FORMULA.test(part.replaceAll('"', '')) ? `'${part}` : part);
  return `${cells.map((cell) => `"${cell.replace(/[^;\t\r\n]+/g, guard).replaceAll('"', '""')}"`).join()}\r\n`;
}

// Protects CSV output from formula injection: a spreadsheet would run a cell such as `=cmd()`, and users choose the
// names and values in the cells.

/** The start of a formula. Spreadsheets skip leading spaces, and also accept the full-width signs. */
const FORMULA = /^[\s']*[=+\-@\uff1d\uff0b\uff0d\uff20]/;

/** Puts an apostrophe before a text that a spreadsheet would take for a formula. */
export function escapeFormula(text: string): string {
  return FORMULA.test(text) ? `'${text}` : text;
}

/** Removes the apostrophe that protects a cell from being taken for a formula. */
export function unescapeFormula(cell: string): string {
  return cell.startsWith("'") && FORMULA.test(cell) ? cell.slice(1) : cell;
}

/**
 * Formats one line of CSV with quoted cells. A spreadsheet that splits at semicolons or tabs ignores these quotes. So
 * each part of a cell between such separators gets its own apostrophe if it looks like a formula.
 */
export function csvLine(cells: readonly string[]): string {
  const guard = (part: string): string => (FORMULA.test(part.replaceAll('"', '')) ? `'${part}` : part);
  return `${cells.map((cell) => `"${cell.replace(/[^;\t\r\n]+/g, guard).replaceAll('"', '""')}"`).join()}\r\n`;
}

import { NETWORK_NAME } from '@metad/metad-api/internal';
import { isHostName } from '../framework/argument-parsers.ts';
import { type Columns, type Row, textAt } from './columns.ts';

/** A row, with the header of its table and the host that it specifies. */
export interface NamedRow extends Row {
  readonly header: Row;
  readonly columns: Columns;
  /** Empty if the row does not specify a host. Can be invalid. */
  readonly name: string;
}

/** NetBox writes this for all devices without a name. */
const UNNAMED = 'Unnamed device';

/** The non-empty cells that form the name of a row, in their order. */
export function namePartsOf(row: Row, { prefixes, name }: Columns): string[] {
  if (['', UNNAMED].includes(textAt(row, name))) return [];
  return [...prefixes, name].map((at) => textAt(row, at)).filter((part) => part !== '');
}

/**
 * Returns a key that tells the machines of a table apart. All of NetBox's unnamed devices are treated as one machine.
 * Empty if the row has no machine.
 */
export function machineOf(row: NamedRow): string {
  return textAt(row, row.columns.name) === UNNAMED ? UNNAMED : row.name;
}

/**
 * Derives a valid host name for `--fix-names`: drops accents, and replaces spaces and punctuation with hyphens. Returns
 * the text unchanged if it is valid already, or if the result would be invalid. Other letters are never dropped,
 * because the rest would not identify the machine.
 */
export function fixName(text: string): string {
  if (isHostName(text)) return text;
  const fixed = hyphenated(text);
  return isHostName(fixed) ? fixed : text;
}

/** Like `fixName`, for the name of a network in lower case. */
export function fixNetwork(text: string): string {
  if (NETWORK_NAME.test(text)) return text;
  const fixed = hyphenated(text);
  return NETWORK_NAME.test(fixed) ? fixed : text;
}

function hyphenated(text: string): string {
  return text
    .normalize('NFKD')
    .replace(/[\p{M}\p{Cf}]/gu, '')
    .split(/[^\p{L}\p{N}_.]+/u)
    .filter((word) => word !== '')
    .join('-');
}

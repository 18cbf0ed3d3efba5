import type { ProblemDetails } from '../../client/problem-details.ts';
import { escapeCharacter } from '../escape.ts';
import { WARNING_DETAILS_HEADER, WARNING_HEADER } from './headers.ts';
import { advised, type MessageWithDetails } from './problem.ts';

// A response carries warnings in two lists of equal length: their texts, and their details.

export type Warning = string | MessageWithDetails;

export function textOf(warning: Warning): string {
  return typeof warning === 'string' ? warning : warning.message;
}

/** Returns one item for each warning: its details, or null. Returns null if no warning has details. */
export function detailsOf(warnings: readonly Warning[]): (Partial<ProblemDetails> | null)[] | null {
  const details = warnings.map((one) => (typeof one === 'string' ? null : (one.details ?? null)));
  return details.some((one) => one !== null) ? details : null;
}

/** Proxies refuse responses whose headers have more than 4 KiB. */
const MAX_BYTES = { texts: 2048, details: 1280 };
const MAX_CHARACTERS = 320;

const MORE = advised(
  { message: 'there are more warnings' },
  'metadctl host show lists those of boot files',
  'listWarnings',
);

/** Returns the response headers with as many warnings as fit. If some are left out, a last warning says so. */
export function warningHeaders(
  warnings: readonly Warning[],
  shownCount = warnings.length,
): Record<string, string> {
  if (warnings.length === 0) return {};
  const listed = shownCount < warnings.length ? [...warnings.slice(0, shownCount), MORE] : warnings;
  const texts = asciiJson(listed.map((one) => textOf(one).slice(0, MAX_CHARACTERS)));
  const found = detailsOf(listed);
  const details = found === null ? '' : asciiJson(found);
  if (texts.length > MAX_BYTES.texts || details.length > MAX_BYTES.details)
    return warningHeaders(warnings, shownCount - 1);
  return { [WARNING_HEADER]: texts, ...(found !== null && { [WARNING_DETAILS_HEADER]: details }) };
}

function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(/[^ -~]/g, escapeCharacter);
}

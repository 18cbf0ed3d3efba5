import type { MetadataValue } from '@metad/metad-api/client';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';

/** `table` is for people. `value` has values without names, for scripts. */
export const OUTPUT_FORMS = ['table', 'json', 'yaml', 'value'] as const;
export type OutputForm = (typeof OUTPUT_FORMS)[number];

/** The functions that format a document for `-o table` and `-o value`. Each command has its own. */
export interface TextForms {
  readonly table: () => string;
  readonly value: () => string;
}

export function formatContent(content: MetadataValue, form: Exclude<OutputForm, 'table'>): string {
  if (form !== 'value') return formatData(content, form);
  return leavesOf(content)
    .map(([, value]) => value)
    .join('\n');
}

/** Formats any document. `text` produces the forms that are not JSON or YAML. */
export function formatDocument(document: unknown, form: OutputForm, text: TextForms): string {
  return form === 'json' || form === 'yaml' ? formatData(document, form) : text[form]();
}

function formatData(document: unknown, form: 'json' | 'yaml'): string {
  return form === 'json' ? JSON.stringify(document, null, 2) : formatYaml(document).slice(0, -1);
}

/** Escapes the control characters that a terminal would obey. Pipes and files get the text unchanged. */
export function forStream(stream: { readonly isTTY?: boolean }, text: string): string {
  return stream.isTTY ? withoutControls(text) : text;
}

/** Escapes control characters and bidirectional overrides, except tabs and line breaks. */
export function withoutControls(text: string): string {
  return text.replace(
    /(?![\t\n]|\r\n)[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu,
    (character) => `\\u{${character.charCodeAt(0).toString(16)}}`,
  );
}

export function leavesOf(content: MetadataValue, path = ''): [path: string, value: string][] {
  if (typeof content === 'string') return [[path === '' ? '/' : path, content]];
  return Object.entries(content).flatMap(([name, value]) => leavesOf(value, `${path}/${name}`));
}

/** Formats rows in columns, separated by two blanks. `widths` carries the widths from one part of a table to the next. */
export function formatTable(rows: readonly (readonly string[])[], widths: number[] = []): string {
  for (const row of rows)
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  return rows
    .map((row) =>
      row.map((cell, at) => (at === row.length - 1 ? cell : cell.padEnd(widths[at] ?? 0))).join('  '),
    )
    .join('\n');
}

import { nameOfFile, readUserText } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { Option } from 'commander';
import { type ParsedText, parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import { asParsed, type Parsed } from '../../../operator-shared/src/files/tree.ts';

// Reads a file of the user as data, for `put -f`, `diff --with` and `edit`. JSON and YAML become a tree, and other text
// becomes one value.

/** How to read a file. Without either flag, its name and its content decide. */
export interface FormatFlags {
  readonly raw?: true | undefined;
  readonly format?: 'json' | 'yaml' | undefined;
}

export function formatOptions(): Option[] {
  return [
    new Option(
      '--raw',
      'Treat the whole file as one text value, instead of parsing it as JSON or YAML',
    ).conflicts('format'),
    new Option(
      '--format <format>',
      'Parse the file in this format, instead of detecting the format automatically',
    ).choices(['json', 'yaml']),
  ];
}

const RAW = 'to store the file as one value, add --raw';
/** YAML would take these first lines for comments, and a guest would get an empty file. */
const BOOT_FILE =
  /^(?:#cloud-[a-z-]+|#include|#part-handler|## *template: *jinja|Content-Type: *multipart\/)/i;

/** Reads a file for `put` or `diff`. `-` is standard input. Throws a FileError if it is invalid or ambiguous. */
export function readDocument(file: string, { raw, format }: FormatFlags = {}): Parsed {
  const [text, name] = [readUserText(file), nameOfFile(file)];
  if (raw) return asParsed(text, name);
  if (format !== undefined) return parseDocument(text, name, format);
  if (text.startsWith('#!')) return asParsed(withoutLastBreak(text), name);
  if (BOOT_FILE.test(text))
    throw new FileError(
      `${name}:1: this is a file for cloud-init; ${RAW}; to store each YAML key separately, add --format yaml`,
    );
  if (/\.[ct]sv$/i.test(file))
    throw new FileError(`${name} is a table; to add hosts, run metadctl apply ${name}; ${RAW}`);
  const hasJsonOrYamlName = /\.(?:json|ya?ml)$/i.test(file);
  try {
    const parsed = parseDocument(text, name);
    // The form `words` is plain text without any YAML structure.
    if (parsed.form !== 'words' || text.trim() === 'null') return parsed;
    // YAML would join the lines of a plain text, such as a certificate.
    if (!hasJsonOrYamlName || !text.trim().includes('\n')) return asParsed(withoutLastBreak(text), name);
    throw new FileError(
      `${name}:1: expected lines such as "key: value", with a space after the colon; ${RAW}`,
    );
  } catch (error) {
    if (error instanceof FileError && !hasJsonOrYamlName && text.trim() !== '') error.message += `; ${RAW}`;
    throw error;
  }
}

/** Parses JSON or YAML that must not be empty. Throws a FileError. */
export function parseDocument(text: string, name: string, format?: FormatFlags['format']): ParsedText {
  const parsed = parseTree(text, name, { isJson: format === 'json' });
  if (parsed.form !== 'empty') return parsed;
  throw new FileError(`${name} is empty; to remove everything, use metadctl delete`);
}

/** Editors and shells end a text with a line break, which is not part of the value. */
export function withoutLastBreak(text: string): string {
  return text.replace(/\r?\n$/, '');
}

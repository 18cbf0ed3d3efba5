import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import type { MetadataValue } from '@metad/metad-api/client';
import { isScalar, parseDocument, visit } from 'yaml';
import { reasonOf } from '../../base/process/reason.ts';
import { CommandError } from './command-error.ts';

/** Reads a JSON or YAML file. `-` is standard input. Throws a CommandError. */
export function readDocument(file: string): MetadataValue {
  const name = file === '-' ? 'standard input' : file;
  return parseContent(readText(file, name), name);
}

export function readText(file: string, name: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(file === '-' ? 0 : file);
  } catch (error) {
    throw new CommandError(`cannot read ${name}: ${reasonOf(error)}`);
  }
  if (isUtf8(bytes)) return bytes.toString();
  throw new CommandError(`${name} is not UTF-8 text; to store binary content, encode it with base64`);
}

/** Parses JSON or YAML. All values become text, exactly as they are written: `1.10` stays `1.10`. */
export function parseContent(text: string, name: string): MetadataValue {
  return parseJson(text) ?? parseYaml(text, name);
}

/** Returns null if the text is not JSON. YAML includes JSON, but a YAML parser takes seconds for 20,000 values. */
function parseJson(text: string): MetadataValue | null {
  try {
    return JSON.parse(text, (_key, value: unknown, context?: { source?: string }) => {
      if (typeof value === 'number') return context?.source;
      return typeof value === 'object' && value !== null ? value : String(value ?? '');
    });
  } catch {
    return null;
  }
}

function parseYaml(text: string, name: string): MetadataValue {
  const document = parseDocument(text);
  const [error] = document.errors;
  if (error !== undefined) {
    const [reason = ''] = error.message.split(/:?\n/);
    throw new CommandError(`${name} is neither JSON nor YAML: ${reason}`);
  }
  if (document.contents === null)
    throw new CommandError(`${name} is empty; to remove everything, use metadctl delete`);
  // YAML would join the lines of a plain text, such as a certificate.
  if (isScalar(document.contents) && document.contents.type === 'PLAIN') return withoutLastBreak(text);
  visit(document, {
    Scalar: (_, scalar) => {
      if (typeof scalar.value !== 'string') scalar.value = scalar.value === null ? '' : (scalar.source ?? '');
    },
  });
  return document.toJS();
}

/** Editors and shells end a text with a line break, which is not part of the value. */
export function withoutLastBreak(text: string): string {
  return text.replace(/\r?\n$/, '');
}

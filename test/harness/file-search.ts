import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/**
 * The files in and below a directory that contain a text, plain or as a part of base64. Don't use it for a database that this
 * process has open: reading releases its locks.
 */
export function filesWith(text: string, directory: string): string[] {
  // Base64 has three alignments. The first and last characters depend on the neighbours.
  const encoded = ['', ' ', '  '].map((before) => btoa(before + text).slice(4, -4));
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((file) => {
      const bytes = readFileSync(file);
      return [text, ...encoded].some((form) => bytes.includes(form));
    })
    .map((file) => relative(directory, file));
}

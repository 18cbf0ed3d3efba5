import { nameOfFile, readUserText } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { z } from 'zod';
import { parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import type { ImportBuffer } from './import-buffer.ts';

const ENTRY = z.object({ key: z.string(), value: z.base64(), flags: z.string().default('0') });

/** Reads the output of `consul kv export`. Throws a FileError. */
export function readConsul(file: string, buffer: ImportBuffer): void {
  const { tree, where } = parseTree(readUserText(file), nameOfFile(file));
  const fail = (keys: number[]): never => {
    throw new FileError(
      `${where(keys)}: expected the output of consul kv export: a list with "key" and a base64 "value"`,
    );
  };
  const entries: readonly unknown[] = Array.isArray(tree) ? tree : fail([]);
  for (const [at, entry] of entries.entries()) {
    const { key, value, flags } = ENTRY.safeParse(entry).data ?? fail([at]);
    const path = key.startsWith('/') ? key : `/${key}`;
    if (flags !== '0') buffer.leaveOut(`the flags ${flags} of ${path}`, 'metad does not store Consul flags');
    // Consul's interface marks a folder with an empty key. Here a branch exists while it has values.
    if (!key.endsWith('/') || value !== '') buffer.addValue(path, Buffer.from(value, 'base64'));
    else if (!String(Object(entries[at + 1]).key).startsWith(key))
      buffer.leaveOut(path, 'the folder is empty');
  }
}

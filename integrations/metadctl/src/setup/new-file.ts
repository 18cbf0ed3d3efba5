import { existsSync, rmSync } from 'node:fs';
import { type FilePermissions, writeDurably } from '@metad/kv-store/internal';
import { failingAs } from '../framework/command-error.ts';

export const PRIVATE: FilePermissions = { mode: 0o600 };

/** Writes a file unless it exists. After a crash it is missing, or whole and with its permissions. Throws a CommandError. */
export function writeIfMissing(file: string, text: string, permissions: FilePermissions): void {
  const part = `${file}.part`;
  failingAs(`cannot write ${file}`, () => {
    rmSync(part, { force: true });
    if (!existsSync(file))
      writeDurably(file, text, { ...permissions, ignoresUmask: true, replaces: false, part });
  });
}

import type { AccessRule } from '@metad/metad-api/client';

/** Replaces characters that could change the terminal or break the line. */
export function printable(text: string): string {
  return text.replace(/\p{C}/gu, (character) =>
    character === '\n' ? '\\n' : `\\u{${character.codePointAt(0)?.toString(16)}}`,
  );
}

export function ruleText({ path, mode }: AccessRule): string {
  return `${mode === 1 ? 'allow' : 'forbid'} ${printable(path)}`;
}

export function formatBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes} bytes`;
  const kib = bytes / 1024;
  if (kib < 1024) return `${kib.toFixed(1)} KiB`;
  return kib < 1024 ** 2 ? `${(kib / 1024).toFixed(1)} MiB` : `${(kib / 1024 ** 2).toFixed(2)} GiB`;
}

/** A user's file can't be read, or is invalid. The message names the file and the cause. */
export class FileError extends Error {
  override readonly name = 'FileError';
}

/** The number of the line that contains an offset, from 1. */
export function lineAt(text: string, offset: number): number {
  const breaks = /\r\n?|\n/g;
  let line = 1;
  while (breaks.test(text) && breaks.lastIndex <= offset) line += 1;
  return line;
}

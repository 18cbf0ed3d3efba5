// The limits of typed text. No field has the attribute `maxlength`: with it, a browser silently cuts pasted text.

export const MAX_NAME_CHARACTERS = 253;
export const MAX_PATH_CHARACTERS = 4096;
export const MAX_LIST_CHARACTERS = 32 * 1024;

/** Returns an error message if the text is longer than the limit, or else null. */
export function findLengthError(text: string, limit: number): string | null {
  if (text.length <= limit) return null;
  return `This text has ${text.length.toLocaleString('en')} characters, but the console accepts at most ${limit.toLocaleString('en')}.`;
}

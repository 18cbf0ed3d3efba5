const MAX_QUOTED_CHARACTERS = 100;

/** Quotes a user's text for a message: escaped, and truncated if it is long. */
export function quote(text: string): string {
  const isLong = text.length > MAX_QUOTED_CHARACTERS;
  return JSON.stringify(isLong ? `${text.slice(0, MAX_QUOTED_CHARACTERS).toWellFormed()}...` : text);
}

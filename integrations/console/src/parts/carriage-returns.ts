// A text area turns each carriage return into a line feed, but values and boot files must be stored exactly. So
// `TextArea` keeps the raw text, with its carriage returns, and these functions repeat each of the user's edits on it.

/** Returns the text as a text area holds it: with line feeds only. */
export function normalized(raw: string): string {
  return raw.replace(/\r\n?/g, '\n');
}

export interface Edit {
  /** The content of the text area after the edit. */
  readonly shown: string;
  /** The end of its selection. Inserted text ends there. */
  readonly caret: number;
  /** The text that was pasted or dropped; empty for other edits. */
  readonly pasted: string;
}

/**
 * Repeats an edit of a text area on its raw text. `head` and `tail` count the characters at both ends that the edit
 * left unchanged, which are taken from `raw`. The rest comes from `shown`, except that pasted text is taken as it was
 * pasted.
 */
export function applyEdit(raw: string, { shown, caret, pasted }: Edit): string {
  if (!raw.includes('\r') && !pasted.includes('\r')) return shown;
  const before = normalized(raw);
  const pastedAt = caret - normalized(pasted).length;
  const hasPasted = pasted !== '' && pastedAt >= 0 && shown.startsWith(normalized(pasted), pastedAt);
  let tail = 0;
  while (tail < Math.min(before.length, shown.length - caret) && before.at(-1 - tail) === shown.at(-1 - tail))
    tail += 1;
  const maxHead = Math.min(before.length - tail, hasPasted ? pastedAt : caret);
  let head = 0;
  while (head < maxHead && before[head] === shown[head]) head += 1;
  const middle = hasPasted
    ? shown.slice(head, pastedAt) + pasted + shown.slice(caret, shown.length - tail)
    : shown.slice(head, shown.length - tail);
  const parts = [raw.slice(0, rawOffset(raw, head)), middle, raw.slice(rawOffset(raw, before.length - tail))];
  // A lone carriage return and a following line feed would become one line break.
  return parts.reduce(
    (text, part) => text + (text.endsWith('\r') && part.startsWith('\n') ? '\n' : '') + part,
  );
}

/** Converts an offset in the normalized text to the offset in the raw text. */
function rawOffset(raw: string, offset: number): number {
  let at = 0;
  for (let i = 0; i < offset; i += 1) at += raw.startsWith('\r\n', at) ? 2 : 1;
  return at;
}

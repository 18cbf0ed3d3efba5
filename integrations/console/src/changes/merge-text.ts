import { diffArrays } from 'diff';

/** A comparison with more edits would block the page. Then the whole text is treated as changed. */
const MAX_EDITS = 1000;

/** Replaces the lines of the base from `start` up to before `end`. */
interface Hunk {
  readonly start: number;
  end: number;
  text: string;
}

export interface MergedText {
  readonly text: string;
  /** Whether both sides changed the same lines differently. The user's lines have then replaced the colleague's. */
  readonly overwritesTheirLines: boolean;
}

/**
 * A three-way merge by lines. `mine` is the user's edit of `base`, and `theirs` is the text that a colleague has saved
 * meanwhile. In a conflict, `mine` wins.
 */
export function mergeText(texts: Readonly<Record<'base' | 'mine' | 'theirs', string>>): MergedText {
  // Every line gets a line feed, including the last. Otherwise appending a line would be treated as a change of the
  // last line.
  const linesOf = (text: string): string[] => text.split('\n').map((line) => `${line}\n`);
  const base = linesOf(texts.base);
  const [mine, theirs] = [hunksOf(base, linesOf(texts.mine)), hunksOf(base, linesOf(texts.theirs))];
  const lost = theirs.filter((their) => mine.some((my) => overlap(my, their)));
  const kept = [...theirs.filter((their) => !lost.includes(their)), ...mine];
  let [text, at] = ['', 0];
  for (const hunk of kept.sort((a, b) => a.start - b.start || a.end - b.end)) {
    text += base.slice(at, hunk.start).join('') + hunk.text;
    at = hunk.end;
  }
  return {
    text: (text + base.slice(at).join('')).slice(0, -1),
    overwritesTheirLines: lost.some((their) => !mine.some((my) => isSame(my, their))),
  };
}

function hunksOf(base: string[], lines: string[]): Hunk[] {
  const parts = diffArrays(base, lines, { maxEditLength: MAX_EDITS });
  if (parts === undefined) return [{ start: 0, end: base.length, text: lines.join('') }];
  const hunks: Hunk[] = [];
  let at = 0;
  for (const { added, removed, value } of parts) {
    const start = at;
    if (!added) at += value.length;
    if (!added && !removed) continue;
    if (hunks.at(-1)?.end !== start) hunks.push({ start, end: start, text: '' });
    const hunk = hunks.at(-1) as Hunk;
    hunk.end = at;
    if (added) hunk.text += value.join('');
  }
  return hunks;
}

/** Whether two hunks conflict or are equal. Two different insertions at one position don't conflict: both stay. */
function overlap(one: Hunk, other: Hunk): boolean {
  return isSame(one, other) || (one.start < other.end && other.start < one.end);
}

function isSame(one: Hunk, other: Hunk): boolean {
  return one.start === other.start && one.end === other.end && one.text === other.text;
}

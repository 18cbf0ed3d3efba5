import { EVENT_ID, type Event, parseEvents, YAMLException } from 'js-yaml';

// Users' files are read with the library `js-yaml`, although a node uses the library `yaml`. For 40,000 keys, `js-yaml`
// took under 0.1 s. `yaml` took 12 s, and 0.4 s without its check for repeated keys. metadctl uses `yaml` only to edit
// small files in place (its contexts, a node's settings and a host's meta-data), because `yaml` keeps comments.
//
// `js-yaml` is stricter than other readers about control characters, tabs and closing brackets. This file makes it
// accept them.

export const MAX_DEPTH = 100;

/** Characters that js-yaml refuses, such as the escapes in a coloured message of the day. */
const UNPRINTABLE = /(?![\0\t\n\r])[\p{Cc}\ufffe\uffff]/gu;
/** Tabs after the first text of a line, and so not those of the indentation. */
const INNER_TABS = /(?<=\S) *\t[ \t]*/g;
const BEFORE_CLOSER = /^(?= *[\]}])/gm;

/**
 * Parses YAML into events, or throws a YAMLException. The parser gets a copy without control characters and inner tabs.
 * The events have only offsets, so values taken from `text` keep those characters.
 */
export function eventsOf(text: string): Event[] {
  const cleaned = text.replace(UNPRINTABLE, '_').replace(INNER_TABS, (gap) => ' '.repeat(gap.length));
  return parseEvents(cleaned, { maxDepth: MAX_DEPTH });
}

/**
 * Indents by one space each line that starts with a closing bracket, except within a scalar. People close `key: [` with
 * a bracket right below the key, but YAML wants one more space. Values and line numbers stay the same.
 */
export function indentClosers(text: string): string {
  const indented = text.replace(BEFORE_CLOSER, ' ');
  let events: Event[];
  try {
    events = eventsOf(indented);
  } catch (error) {
    if (error instanceof YAMLException) return indented; // The caller finds this error, too.
    throw error;
  }
  const scalars = events.filter((event) => event.type === EVENT_ID.SCALAR);
  let [next, added] = [0, 0];
  return text.replace(BEFORE_CLOSER, (_, offset: number) => {
    const at = offset + added++;
    while ((scalars[next]?.valueEnd ?? Number.POSITIVE_INFINITY) <= at) next += 1;
    return (scalars[next]?.valueStart ?? Number.POSITIVE_INFINITY) <= at ? '' : ' ';
  });
}

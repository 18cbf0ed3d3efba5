import { dump } from 'js-yaml';

/**
 * Writes YAML that reads back the same, in YAML 1.1 too: `NO` and `52:54:00:12:34:56` get quotes. It never folds a
 * line, so scripts and keys keep their line breaks. The text ends with a line break. `isQuoted` puts quotes around
 * every text value.
 */
export function formatYaml(document: unknown, { isQuoted = false } = {}): string {
  // YAML's end marker `...` is removed, so that the texts of several pages of a list can be joined into one document.
  return dump(document, { lineWidth: -1, noRefs: true, quoteStyle: 'double', forceQuotes: isQuoted }).replace(
    /\n\.\.\.\n$/,
    '\n',
  );
}

import { DEFAULT_SCALAR_STYLE_RULES, dump, SCALAR_STYLE, type ScalarStyleRule, strTag } from 'js-yaml';

/** Go's YAML libraries ignore underscores in numbers, and accept more forms of numbers and dates than YAML does. */
const GO_NUMBER = /^[-+]?(?:0x[\da-f]+|0[ob][-+]?\d+|(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?)$/i;
const GO_TIME = /^\d{4}-\d\d?-\d\d?(?:$|[t ]+\d)/i;

const quoteForGo: ScalarStyleRule = (layout) => {
  const { tag, value } = layout.node;
  if (layout.style !== SCALAR_STYLE.PLAIN || tag !== strTag.tagName) return;
  if (GO_NUMBER.test(value.replaceAll('_', '')) || GO_TIME.test(value))
    layout.style = SCALAR_STYLE.DOUBLE_QUOTED;
};
const scalarStyleRules = [...Object.values(DEFAULT_SCALAR_STYLE_RULES), quoteForGo];

/**
 * Writes YAML that reads back the same, in YAML 1.1 and in Go too: `NO` and `52:54:00:12:34:56` get quotes. It never folds a
 * line, so scripts and keys keep their line breaks. The text ends with a line break. `isQuoted` puts quotes around
 * every text value.
 */
export function formatYaml(document: unknown, { isQuoted = false } = {}): string {
  // YAML's end marker `...` is removed, so that the texts of several pages of a list can be joined into one document.
  return dump(document, {
    lineWidth: -1,
    noRefs: true,
    quoteStyle: 'double',
    forceQuotes: isQuoted,
    scalarStyleRules,
  }).replace(/\n\.\.\.\n$/, '\n');
}

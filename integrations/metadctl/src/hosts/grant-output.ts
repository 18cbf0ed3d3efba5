import type { Grant } from '../../../operator-shared/src/grant.ts';
import { printable, ruleText } from '../../../operator-shared/src/text.ts';
import { formatTable } from '../framework/output.ts';

export function formatGrant({ mapping, rules }: Grant): string[] {
  const keys = [...mapping].map(([key, target]) => [
    `  /self${printable(key)}`,
    printable([target].flat().join(',')),
  ]);
  const allowed =
    rules === null
      ? ['no rules: it may read the targets of its /self mapping']
      : rules.length === 0
        ? ['an empty list of rules: it may read nothing']
        : rules.map(ruleText);
  return [...(keys.length === 0 ? [] : [formatTable(keys)]), ...allowed.map((line) => `  ${line}`)];
}

export const GRANT_HEADINGS = ['RULES', 'KEYS IN /self'];

/** The cells below `GRANT_HEADINGS`. */
export function grantCells({ mapping, rules }: Grant): string[] {
  const keys = [...mapping.keys()].map((key) => printable(key.slice(1)));
  return [String(rules?.length ?? '-'), keys.join(' ') || '-'];
}

/** The fields of a grant in JSON and YAML output. */
export function shownGrant({ mapping, rules }: Grant): object {
  return { mapping: Object.fromEntries(mapping), rules };
}

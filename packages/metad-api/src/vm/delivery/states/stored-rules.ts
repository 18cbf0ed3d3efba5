import type { AccessRule } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { describeSuspect, isInUse, suspectOfRule } from '../../../core/manage/commands/suspect-paths.ts';
import type { Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { describeLosingRule, findLosingRules } from '../../isolation/losing-rules.ts';

const MAX_LISTED = 10;
const PAGE_OWNERS = 64;

type Page = readonly (readonly [owner: string, rules: readonly AccessRule[]])[];

function clientsAfter(view: StateView, after: string | undefined): Page {
  return view.rulesPage(after ?? null, PAGE_OWNERS);
}

function rangesAfter(view: StateView, after: string | undefined): Page {
  const names = view.registry().names('range', { after, limit: PAGE_OWNERS });
  return names.map((name) => [name, view.registry().range(name)?.rules ?? []]);
}

/** Describes the first stored rules that a write would refuse as misspelled or overridden. Each path is listed once, with its first owner. */
export function* findMisspelledRules(feed: ChangeFeed): Steps<string[]> {
  const found = new Map<string, string>();
  for (const pageAfter of [clientsAfter, rangesAfter]) {
    let after: string | undefined;
    do {
      after = feed.read((view) => {
        const page = pageAfter(view, after);
        for (const [owner, rules] of page)
          for (const suspect of rules.map(suspectOfRule))
            if (suspect !== null && !found.has(suspect.path) && !isInUse(view, suspect))
              found.set(suspect.path, `in a rule of ${owner}, ${describeSuspect(suspect)}`);
        for (const losing of findLosingRules(page))
          if (!found.has(losing.forbidden)) found.set(losing.forbidden, describeLosingRule(losing));
        return page[PAGE_OWNERS - 1]?.[0];
      });
      yield;
    } while (after !== undefined && found.size < MAX_LISTED);
  }
  return [...found.values()].slice(0, MAX_LISTED);
}

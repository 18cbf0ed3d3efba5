import { canonicalPath, isAtOrBelow } from '@metad/kv-store/internal/portable';
import type { MetadManageClient } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { Empty, Failure } from '../parts/notice.tsx';
import { Text } from '../parts/text.tsx';
import { useMasking } from '../state/mask.ts';
import { LINKS } from '../state/route.ts';
import { pause, useSession } from '../state/session.ts';
import { type Read, type ReadOptions, useRead } from '../state/use-read.ts';

const MAX_MATCHES = 100;
/** A search may read all data, so it waits for a pause in the typing. */
const TYPING_MS = 150;
const CONTEXT_CHARACTERS = 20;

/** `isHidden`: no read shows the value, because there are values below its path. */
type Match = readonly [path: string, value: string, isHidden?: boolean];

export interface Search {
  readonly query: string;
  readonly matches: readonly Match[];
  readonly isDone: boolean;
  readonly error?: unknown;
}

/**
 * Yields the matches of a query. A query that is a path first yields the names that complete it, which is cheap. Then
 * the node searches all names and values below `roots`.
 */
async function* matchesOf(
  client: MetadManageClient,
  query: string,
  roots: readonly string[],
  options: ReadOptions,
): AsyncGenerator<Match> {
  const slash = query.lastIndexOf('/');
  const branch = canonicalPath(query.slice(0, slash + 1));
  const completions = new Set<string>();
  if (query.startsWith('/') && roots.some((root) => isAtOrBelow(branch, root))) {
    for await (const name of client.data.names(branch, { ...options, prefix: query.slice(slash + 1) })) {
      const path = `${branch.replace(/\/$/, '')}/${name}`;
      completions.add(path);
      yield [path, ''];
    }
  }
  const hidden = new Set<string>();
  const onHidden = (path: string) => hidden.add(path);
  for (const path of roots) {
    for await (const [found, value] of client.data.find(query, { ...options, path, onHidden }))
      if (!completions.has(found)) yield [found, value, hidden.has(found)];
  }
}

/** Runs a search, and returns the matches that have arrived so far. After a change of the data, it searches again. */
export function useSearch(query: string, roots: readonly string[]): Search {
  const { client } = useSession();
  const [partial, setPartial] = useState<Pick<Search, 'query' | 'matches'>>({ query, matches: [] });
  const { value, error, isOutdated }: Read<readonly Match[]> = useRead(
    query,
    async (options) => {
      let matches: readonly Match[] = [];
      if (query === '') return matches;
      if (isOutdated) await pause(TYPING_MS);
      for await (const match of matchesOf(client, query, roots, options)) {
        matches = [...matches, match];
        if (matches.length === MAX_MATCHES) break;
        if (isOutdated) setPartial({ query, matches });
      }
      return matches;
    },
    { isCostly: true },
  );
  const matches = value ?? (partial.query === query ? partial.matches : []);
  return { query, matches, isDone: !isOutdated, error };
}

/** The list of search results, which replaces the tree while there is a query. */
export function Matches({
  search: { query, matches, isDone, error },
  selected,
}: {
  readonly search: Search;
  readonly selected: string;
}) {
  const isMasking = useMasking();
  if (isDone && matches.length === 0 && error === undefined)
    return (
      <Empty icon="search" title="Nothing matches">
        <p>No name and no value contains this text. Try a shorter one.</p>
      </Empty>
    );
  const summary =
    matches.length === MAX_MATCHES
      ? `The first ${MAX_MATCHES} results. Type more to narrow them.`
      : plural(matches.length, 'result');
  return (
    <div class="matches">
      <Failure error={error} />
      <p class="muted" role="status">
        {isDone ? summary : 'Searching…'}
      </p>
      <ul aria-label="Results">
        {matches.map(([path, value, isHidden]) => (
          <li key={path}>
            <a href={LINKS.data(path)} aria-current={canonicalPath(path) === selected}>
              <Text of={path} />
              {isHidden && <span class="muted">Hidden by the values below it</span>}
              {value !== '' && !isMasking && (
                <span class="muted">
                  <Text of={excerpt(value, query)} />
                </span>
              )}
            </a>
          </li>
        ))}
      </ul>
    </div>
  );
}

function excerpt(value: string, query: string): string {
  const start = value.toLowerCase().indexOf(query.toLowerCase()) - CONTEXT_CHARACTERS;
  return start > 0 ? `…${value.slice(start)}` : value;
}

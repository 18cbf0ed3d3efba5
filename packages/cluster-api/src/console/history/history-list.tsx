import { canonicalPath } from '@metad/kv-store/internal/path';
import type { HistoryEntry } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { branchesOf } from '../../operator/differences.ts';
import { Differences } from '../parts/differences.tsx';
import { Badge } from '../parts/layout.tsx';
import { Empty, Forbidden, Loaded } from '../parts/notice.tsx';
import { count, shortened, Time } from '../parts/text.tsx';
import { type HistoryFilter, LINKS } from '../state/route.ts';
import { maySeePartOf } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { linkedDifferences, readHistory } from './read-history.ts';
import { UndoDialog } from './undo-dialog.tsx';
import { useMayUndo } from './use-may-undo.ts';

const PAGE_VERSIONS = 20;
const FIRST_DIFFERENCES = { brief: 6, whole: 20 };

/** The changes that match a filter, and that the token may read. */
export function HistoryList({
  filter,
  limit = PAGE_VERSIONS,
}: {
  readonly filter: HistoryFilter;
  readonly limit?: number;
}) {
  const signedIn = useSession();
  const [starts, setStarts] = useState<readonly number[]>([]);
  const [undoing, setUndoing] = useState<HistoryEntry | null>(null);
  const before = starts.at(-1);
  const read = useRead(
    JSON.stringify([before, filter]),
    (options) => readHistory(signedIn, filter, { ...options, before, limit }),
    // For a filter that rarely matches, the node searches all versions.
    { keepsLast: true, isCostly: filter.kind !== 'all' || filter.author !== '' },
  );
  return (
    <Loaded read={read}>
      {({ changes, next }) => (
        <>
          {changes.length === 0 && <NoChanges filter={filter} hasOlder={next !== null} />}
          <ol class="history">
            {changes.map((entry) => (
              <Entry key={entry.version} entry={entry} isBrief onUndo={() => setUndoing(entry)} />
            ))}
          </ol>
          {(next !== null || before !== undefined) && (
            <footer class="row pages">
              <button
                type="button"
                disabled={before === undefined}
                onClick={() => setStarts(starts.slice(0, -1))}
              >
                Newer
              </button>
              <button
                type="button"
                disabled={next === null}
                onClick={() => next !== null && next !== before && setStarts([...starts, next])}
              >
                Older
              </button>
            </footer>
          )}
          {undoing && <UndoDialog entry={undoing} onClose={() => setUndoing(null)} />}
        </>
      )}
    </Loaded>
  );
}

function NoChanges({
  filter: { kind, name, author },
  hasOlder,
}: {
  readonly filter: HistoryFilter;
  readonly hasOlder: boolean;
}) {
  const { scopes } = useSession();
  const path = canonicalPath(name);
  // The node leaves out what the token may not read, so it would look as if nobody had changed the path.
  if (kind === 'data' && !maySeePartOf(scopes, path))
    return <Forbidden needs={`the scope read for ${shortened(path)}`} />;
  const cause =
    kind === 'all' && author === '' ? 'Changes appear here as they are made.' : 'No version matches.';
  return (
    <Empty icon="history" title="No changes to show">
      <p>{hasOlder ? 'There may be older ones.' : `${cause} A node keeps only the newest versions.`}</p>
    </Empty>
  );
}

export function Entry({
  entry,
  isBrief,
  onUndo,
}: {
  readonly entry: HistoryEntry;
  readonly isBrief: boolean;
  readonly onUndo: () => void;
}) {
  const { version, time, author, changed, erased = [], undo } = entry;
  const { scopes } = useSession();
  const isOffered = useMayUndo(entry);
  return (
    <li aria-label={`Version ${version}`}>
      <div class="who">
        <a href={LINKS.version(version)}>
          <strong>Version {version}</strong>
        </a>
        <a class="muted" href={LINKS.history({ author })} title="Show the changes of this author">
          <bdi>{shortened(author)}</bdi>
        </a>
        <p class="muted">
          <Time iso={time} />
        </p>
      </div>
      <div class="what">
        {changed === null ? (
          <p class="muted">Too many changes to list{branchesOf(entry)}.</p>
        ) : (
          <Differences
            of={linkedDifferences(entry, scopes)}
            first={FIRST_DIFFERENCES[isBrief ? 'brief' : 'whole']}
            isBrief={isBrief}
          />
        )}
        {erased.length > 0 && <p class="muted">Erased: {count(erased.length, 'old value')}.</p>}
      </div>
      {!undo && <Badge>can't be undone</Badge>}
      {isOffered && (
        <button type="button" aria-label={`Undo version ${version}`} onClick={onUndo}>
          Undo
        </button>
      )}
    </li>
  );
}

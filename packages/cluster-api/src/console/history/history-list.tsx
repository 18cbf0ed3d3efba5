import { ROOT } from '@metad/kv-store/internal/path';
import type { HistoryEntry } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { branchesOf, differencesIn } from '../../operator/differences.ts';
import { Differences } from '../parts/differences.tsx';
import { Badge, PageHead } from '../parts/layout.tsx';
import { Empty, Loaded } from '../parts/notice.tsx';
import { count, shortened, Time } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { UndoDialog } from './undo-dialog.tsx';
import { useMayUndo } from './use-may-undo.ts';

const PAGE_VERSIONS = 20;
const FIRST_DIFFERENCES = 6;

export function HistoryPage() {
  return (
    <>
      <PageHead title="History">
        <span class="muted">who changed what, newest first</span>
      </PageHead>
      <div class="card">
        <HistoryList path={null} />
      </div>
    </>
  );
}

/** The changes of the data at and below a path. Null: all changes that the token may read. */
export function HistoryList({ path }: { readonly path: string | null }) {
  const { client } = useSession();
  const [starts, setStarts] = useState<readonly number[]>([]);
  const [undoing, setUndoing] = useState<HistoryEntry | null>(null);
  const before = starts.at(-1);
  const part = path === null ? { partial: true } : ({ tree: 'data' } as const);
  const read = useRead(
    `${before} ${path}`,
    (options) => client.history(path ?? ROOT, { ...options, ...part, before, limit: PAGE_VERSIONS }),
    // For a path that rarely changes, the node searches all versions.
    { keepsLast: true, isCostly: path !== null },
  );
  return (
    <Loaded read={read}>
      {({ changes, next }) => (
        <>
          {changes.length === 0 && (
            <Empty icon="history" title="No changes to show">
              <p>
                {next === null
                  ? 'Changes appear here as they are made. A node keeps only the newest versions.'
                  : 'There may be older ones.'}
              </p>
            </Empty>
          )}
          <ol class="history">
            {changes.map((entry) => (
              <Entry key={entry.version} entry={entry} onUndo={() => setUndoing(entry)} />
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

function Entry({ entry, onUndo }: { readonly entry: HistoryEntry; readonly onUndo: () => void }) {
  const { version, time, author, changed, records, erased = [], undo } = entry;
  const isOffered = useMayUndo(entry);
  return (
    <li aria-label={`Version ${version}`}>
      <div class="who">
        <strong>Version {version}</strong>
        <p class="muted">
          <bdi>{shortened(author)}</bdi>
        </p>
        <p class="muted">
          <Time iso={time} />
        </p>
      </div>
      <div class="what">
        {changed === null ? (
          <p class="muted">Too many changes to list{branchesOf(entry)}.</p>
        ) : (
          <Differences of={differencesIn(changed, records)} first={FIRST_DIFFERENCES} />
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

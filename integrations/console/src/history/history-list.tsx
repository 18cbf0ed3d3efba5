import { canonicalPath } from '@metad/kv-store/internal/portable';
import type { HistoryEntry } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { hasInheritedTime } from '../../../operator-shared/src/history-time.ts';
import { Pages } from '../parts/controls.tsx';
import { Badge } from '../parts/layout.tsx';
import { Empty, Forbidden, Loaded } from '../parts/notice.tsx';
import { shortened, Time } from '../parts/text.tsx';
import { type HistoryFilter, LINKS } from '../state/route.ts';
import { maySeePartOf } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { describeVersion } from './describe-version.ts';
import { readHistory } from './read-history.ts';
import { UndoDialog } from './undo-dialog.tsx';
import { useMayUndo } from './use-may-undo.ts';
import { VersionDetails } from './version-details.tsx';

const PAGE_VERSIONS = 20;

/** Lists the versions that match a filter and that the token may read, newest first. */
export function HistoryList({
  filter,
  limit = PAGE_VERSIONS,
}: {
  readonly filter: HistoryFilter;
  readonly limit?: number;
}) {
  const signedIn = useSession();
  // For each page after the first, up to the shown one: the version before which it starts. The entry of the browser's
  // history keeps the list, so that Back returns to the same page.
  const link = LINKS.history(filter);
  const [starts, setStarts] = useState<readonly number[]>(history.state?.[link] ?? []);
  const turnTo = (next: readonly number[]): void => {
    history.replaceState({ [link]: next }, '');
    setStarts(next);
  };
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
          <Pages cursors={starts} next={next} labels={['Newer', 'Older']} onChange={turnTo} />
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
    return <Forbidden needs={`the scope "read" for ${shortened(path)}`} />;
  const cause =
    kind === 'all' && author === '' ? 'Changes appear here as they are made.' : 'No version matches.';
  return (
    <Empty icon="history" title="No changes to show">
      <p>
        {hasOlder
          ? 'Older versions may match. Choose Older to search them.'
          : `${cause} A node keeps only the newest versions.`}
      </p>
    </Empty>
  );
}

/**
 * One version: its description, author and time, its differences, and Undo if the token may do that. With `isBrief`,
 * the differences are folded and shortened.
 */
export function Entry({
  entry,
  isBrief,
  onUndo,
}: {
  readonly entry: HistoryEntry;
  readonly isBrief: boolean;
  readonly onUndo: () => void;
}) {
  const { version, time, author, changed, records = [], undo } = entry;
  const [isOpen, setOpen] = useState(!isBrief);
  const offersUndo = useMayUndo(entry);
  const sentence = <bdi>{describeVersion(entry)}</bdi>;
  return (
    <li aria-label={`Version ${version}`}>
      <div class="what">
        {changed === null || changed.length + records.length === 0 ? (
          <p class="sentence">{sentence}</p>
        ) : (
          <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
            <summary class="sentence">{sentence}</summary>
            {isOpen && <VersionDetails entry={entry} isBrief={isBrief} />}
          </details>
        )}
      </div>
      <div class="who">
        <a href={LINKS.version(version)}>Version {version}</a>
        <a class="muted" href={LINKS.history({ author })} title="Show the changes of this author">
          <bdi>{shortened(author)}</bdi>
        </a>
        <span class="muted">
          <Time iso={time} />
          {hasInheritedTime(entry) && ' or later'}
        </span>
      </div>
      {!undo && <Badge>can't be undone</Badge>}
      {offersUndo && (
        <button type="button" aria-label={`Undo version ${version}`} onClick={onUndo}>
          Undo
        </button>
      )}
    </li>
  );
}

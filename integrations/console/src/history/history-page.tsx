import { useState } from 'preact/hooks';
import { Rollout } from '../delivery/rollout.tsx';
import { Select, submitting, VERBATIM } from '../parts/controls.tsx';
import { Card, PageHead } from '../parts/layout.tsx';
import { Empty, Loaded } from '../parts/notice.tsx';
import { HISTORY_KINDS, type HistoryFilter, LINKS, navigate } from '../state/route.ts';
import { maySeeData, maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { Entry, HistoryList } from './history-list.tsx';
import { readEntry } from './read-history.ts';
import { UndoDialog } from './undo-dialog.tsx';

/** The rollout lists at most this many hosts that do not have the change. */
const MAX_PENDING_HOSTS = 100;

/** The label of the filter's name field, for each kind of change. */
const NAMES: Readonly<Record<HistoryFilter['kind'], string>> = {
  all: 'Path',
  data: 'Path',
  host: 'Host',
  profile: 'Profile',
  mapping: 'Address',
  rule: 'Address',
  range: 'Range',
  network: 'Network',
};

/** The page History: the versions, with filters by kind, name and author. */
export function HistoryPage({ filter }: { readonly filter: HistoryFilter }) {
  return (
    <>
      <PageHead title="History">
        <span class="muted">who changed what, newest first</span>
      </PageHead>
      <div class="card">
        <Filters filter={filter} />
        <HistoryList key={LINKS.history(filter)} filter={filter} />
      </div>
    </>
  );
}

/** The filter form. Submitting it navigates to a new link. Typed text is kept only while the page has the same link. */
function Filters({ filter }: { readonly filter: HistoryFilter }) {
  const { scopes } = useSession();
  const link = LINKS.history(filter);
  const [edit, setEdit] = useState({ link, typed: filter });
  const typed = edit.link === link ? edit.typed : filter;
  const apply = (next: HistoryFilter): void => {
    const name = next.name.trim();
    setEdit({ link, typed: filter });
    navigate(
      LINKS.history({
        kind: next.kind === 'all' && name ? 'data' : next.kind,
        name,
        author: next.author.trim(),
      }),
    );
  };
  const kinds = HISTORY_KINDS.filter(
    (kind) => kind === 'all' || (kind === 'data' ? maySeeData(scopes) : maySeeHosts(scopes)),
  );
  const field = (part: 'name' | 'author', label: string) => (
    <input
      type="text"
      class="grow"
      aria-label={label}
      placeholder={label}
      value={typed[part]}
      onInput={(event) => setEdit({ link, typed: { ...typed, [part]: event.currentTarget.value } })}
      {...VERBATIM}
    />
  );
  return (
    <form class="toolbar" onSubmit={submitting(() => apply(typed))}>
      <Select
        label="Kind of change"
        options={kinds}
        value={typed.kind}
        onChange={(kind) =>
          apply({
            ...typed,
            kind,
            name: NAMES[kind] === NAMES[typed.kind] && kind !== 'all' ? typed.name : '',
          })
        }
      />
      {field('name', NAMES[typed.kind])}
      {field('author', 'Author')}
      <button type="submit">Filter</button>
      {link !== LINKS.history() && (
        <a class="button" href={LINKS.history()}>
          Clear
        </a>
      )}
    </form>
  );
}

export function VersionPage({ version }: { readonly version: number }) {
  const { client, scopes } = useSession();
  const [isUndoing, setUndoing] = useState(false);
  const read = useRead(String(version), (options) => readEntry(client, version, options), { isCostly: true });
  return (
    <>
      <PageHead title={`Version ${version}`} parent={['History', LINKS.history()]} />
      <Loaded read={read}>
        {(entry) =>
          entry === null ? (
            <Empty icon="history" title="This version is not in the history">
              <p>It is too old or too new, it changed nothing, or your token may not read its changes.</p>
            </Empty>
          ) : (
            <>
              <Card title="Changes">
                <ol class="history">
                  <Entry entry={entry} isBrief={false} onUndo={() => setUndoing(true)} />
                </ol>
              </Card>
              {maySeeHosts(scopes) && (
                <Card title="Rollout">
                  <Rollout version={version} limit={MAX_PENDING_HOSTS} />
                </Card>
              )}
              {isUndoing && <UndoDialog entry={entry} onClose={() => setUndoing(false)} />}
            </>
          )
        }
      </Loaded>
    </>
  );
}

import { canonicalPath, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal/path';
import { useState } from 'preact/hooks';
import { deletionOf, differencesOf } from '../../shared/values.ts';
import { Reach } from '../delivery/reach.tsx';
import { Readers } from '../delivery/readers.tsx';
import { Rollout } from '../delivery/rollout.tsx';
import { HistoryList } from '../history/history-list.tsx';
import { Copy, Switch, submitting } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Field } from '../parts/fields.tsx';
import { Dialog, Table } from '../parts/layout.tsx';
import { MAX_PATH_CHARACTERS } from '../parts/limits.ts';
import { Empty, Failure, Forbidden, Loaded, Notice } from '../parts/notice.tsx';
import { Block, comparePaths, count, DataLink, shortened, Text, Value } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { mayAccess, maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { useWrite } from '../state/use-write.ts';
import { type Content, readContent } from './content.ts';
import { type Draft, draftOf, Editor } from './editor.tsx';
import { UncoveredValues, useUncovered, withUncovered } from './uncovered-values.tsx';

const TABS = ['Content', 'Readers', 'History'] as const;
/**
 * After a save, the rollout (which hosts have received the change) lists at most this many hosts that do not have the
 * change.
 */
const MAX_PENDING_HOSTS = 5;

/**
 * The panel of the selected path, with tabs for its content, its readers and its history. It opens read-only: each
 * change begins with a button.
 */
export function PathPanel({ path }: { readonly path: string }) {
  const { scopes } = useSession();
  return (
    <section class="card detail" aria-label="Selected path" tabIndex={-1}>
      {mayAccess(scopes, 'read', path) ? (
        <ReadablePath key={path} path={path} />
      ) : path === ROOT ? (
        <Empty icon="branch" title="Choose a branch">
          <p>The tree has the paths that your token may read.</p>
        </Empty>
      ) : (
        <Forbidden needs={`the scope "read" for ${shortened(path)}`} />
      )}
    </section>
  );
}

function ReadablePath({ path }: { readonly path: string }) {
  const { client, scopes } = useSession();
  const [tab, setTab] = useState<(typeof TABS)[number]>('Content');
  const [draft, setDraft] = useDraft<Draft>(`data ${path}`);
  const [deleting, setDeleting] = useState<Content | null>(null);
  // The version of the last write from this panel.
  const [saved, setSaved] = useState<number | null>(null);
  const [isNaming, setNaming] = useState(false);
  const read = useRead(path, (options) => readContent(client, path, options));
  const content = read.value;
  const offersChanges =
    mayAccess(scopes, 'write', path) && content !== undefined && draft === null && tab === 'Content';
  return (
    <>
      <header>
        <Crumbs path={path} />
        <div class="actions">
          {offersChanges && !content.values.has(path) && (content.values.size > 0 || path === ROOT) && (
            <button type="button" onClick={() => setNaming(true)}>
              New
            </button>
          )}
          {offersChanges && content.values.size > 0 && content.isEditable && (
            <button type="button" onClick={() => setDraft(draftOf(content))}>
              Edit
            </button>
          )}
          {offersChanges && content.values.size > 0 && path !== ROOT && (
            <button type="button" class="bad" onClick={() => setDeleting(content)}>
              Delete
            </button>
          )}
          <Switch
            label="View"
            options={TABS.filter((one) => one !== 'Readers' || maySeeHosts(scopes))}
            value={tab}
            onChange={setTab}
          />
        </div>
      </header>
      {tab === 'History' && <HistoryList filter={{ kind: 'data', name: path, author: '' }} />}
      {tab === 'Readers' && <Readers path={path} />}
      {tab === 'Content' && draft === null && saved !== null && maySeeHosts(scopes) && (
        <section key={saved} class="saved" aria-label="Rollout">
          <h3>
            Rollout of <a href={LINKS.version(saved)}>version {saved}</a>
          </h3>
          <Rollout version={saved} limit={MAX_PENDING_HOSTS} />
        </section>
      )}
      {tab === 'Content' && draft !== null && (
        <Editor draft={draft} present={content} onChange={setDraft} onSaved={setSaved} />
      )}
      {tab === 'Content' && draft === null && (
        <Loaded read={read}>
          {(loaded) => (
            <StoredValues
              content={loaded}
              onCreate={offersChanges && path !== ROOT ? () => setDraft(draftOf(loaded)) : null}
            />
          )}
        </Loaded>
      )}
      {deleting && <DeleteDialog content={deleting} onDeleted={setSaved} onClose={() => setDeleting(null)} />}
      {isNaming && <NameDialog branch={path} onClose={() => setNaming(false)} />}
    </>
  );
}

function Crumbs({ path }: { readonly path: string }) {
  const names = segmentsOf(path);
  return (
    <h2 class="crumbs mono">
      {names.length === 0 && '/'}
      {names.map((name, i) => (
        <span key={i}>
          <span class="muted">/</span>
          {i === names.length - 1 ? (
            <Text of={name} />
          ) : (
            <DataLink path={names.slice(0, i + 1).join('/')} text={name} />
          )}
        </span>
      ))}
    </h2>
  );
}

/** Shows a single value as text, and a branch as a table. `onCreate` is null if the user can't create the path. */
function StoredValues({
  content: { path, values, isComplete, isEditable },
  onCreate,
}: {
  readonly content: Content;
  readonly onCreate: (() => void) | null;
}) {
  if (values.size === 0)
    return (
      <Empty icon="value" title={path === ROOT ? 'There are no data yet' : 'There is nothing at this path'}>
        <p>
          {path === ROOT
            ? 'Add a value with the New button, or with metadctl put.'
            : 'If the path was deleted, you can undo the deletion in the History tab.'}
        </p>
        {onCreate && (
          <button type="button" class="primary" onClick={onCreate}>
            Create it
          </button>
        )}
      </Empty>
    );
  const ownValue = values.get(path);
  const tooLargeNote = isEditable ? '' : '. That is too large to edit here; use metadctl edit.';
  if (ownValue !== undefined && values.size === 1)
    return (
      <>
        <Block label="Stored value" of={ownValue} />
        <footer class="row muted">
          <span class="grow">{count(ownValue.length, 'character') + tooLargeNote}</span>
          <Copy text={ownValue} label="Copy the value" />
        </footer>
      </>
    );
  return (
    <>
      <Table label="Values" heads={['Path', 'Value']}>
        {[...values]
          .sort(([a], [b]) => comparePaths(a, b))
          .map(([leaf, value]) => (
            <tr key={leaf}>
              <th scope="row">
                <DataLink path={leaf} text={leaf.slice(path === ROOT ? 1 : path.length + 1)} />
              </th>
              <td>
                <Value of={value} />
              </td>
            </tr>
          ))}
      </Table>
      <footer class="muted">
        {isComplete
          ? count(values.size, 'value') + tooLargeNote
          : `Showing only the first ${count(values.size, 'value')}. To see and edit the rest, choose a smaller branch.`}
      </footer>
    </>
  );
}

/** Confirms the deletion of a path. The write fails if the path has changed since `content` was read. */
function DeleteDialog({
  content,
  onDeleted,
  onClose,
}: {
  readonly content: Content;
  readonly onDeleted: (version: number) => void;
  readonly onClose: () => void;
}) {
  const { client } = useSession();
  const { path, values, isComplete, version } = content;
  const removed = differencesOf({ path, before: values, after: new Map() });
  const uncovered = useUncovered(content, removed);
  const batch =
    uncovered.value && withUncovered({ if: [{ path, version }], do: [deletionOf(path)] }, uncovered.value);
  const write = useWrite([path, version]);
  const remove = async () => {
    const result = batch && (await write.send('Deleted', (options) => client.batch(batch, options)));
    if (!result) return;
    onClose();
    onDeleted(result.version);
  };
  return (
    <Dialog
      title={`Delete ${shortened(path)}?`}
      choices={<Failure error={write.error} />}
      onClose={onClose}
      actions={
        <button type="button" class="danger" disabled={write.isBusy || !batch} onClick={() => void remove()}>
          Delete {isComplete ? count(values.size, 'value') : 'the whole branch'}
        </button>
      }
    >
      {batch && <Reach batch={batch} differences={removed} path={path} />}
      {!isComplete && (
        <Notice
          tone="warn"
          title={`The branch has more than these ${count(values.size, 'value')}. The whole branch will be deleted.`}
        />
      )}
      <Differences of={removed} first={12} />
      <UncoveredValues read={uncovered} />
    </Dialog>
  );
}

/** Asks for the name of a new path below `branch`, then opens the editor there. It writes nothing. */
function NameDialog({ branch, onClose }: { readonly branch: string; readonly onClose: () => void }) {
  const { client } = useSession();
  const [name, setName] = useState('');
  const path = joinPath(branch, canonicalPath(name));
  const [draft, setDraft] = useDraft<Draft>(`data ${path}`);
  const begin = (): void => {
    // If the path exists, the editor shows its content as a conflict with this empty draft.
    setDraft(
      draft ??
        draftOf({ path, values: new Map(), isComplete: true, isEditable: true, version: client.version }),
    );
    navigate(LINKS.data(path));
  };
  return (
    <Dialog
      title={`New in ${shortened(branch)}`}
      onClose={onClose}
      actions={
        <button type="submit" form="new-name" class="primary" disabled={path === branch}>
          Continue
        </button>
      }
    >
      <form id="new-name" onSubmit={submitting(begin)}>
        <Field
          label="Name"
          hint="A slash creates nested branches, as in web/port."
          limit={MAX_PATH_CHARACTERS}
          value={name}
          onInput={setName}
        />
      </form>
    </Dialog>
  );
}

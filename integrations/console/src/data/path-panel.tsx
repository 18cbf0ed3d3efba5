import { canonicalPath, findNameFault, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal/portable';
import { useState } from 'preact/hooks';
import { findUncovered } from '../../../operator-shared/src/hidden-values.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { deletionOf, differencesOf } from '../../../operator-shared/src/values.ts';
import { type Plan, type PlanContext, Review } from '../changes/review.tsx';
import { CurrentReaders } from '../delivery/reach.tsx';
import { Readers } from '../delivery/readers.tsx';
import { Rollout } from '../delivery/rollout.tsx';
import { HistoryList } from '../history/history-list.tsx';
import { Copy, Switch, submitting } from '../parts/controls.tsx';
import { Field } from '../parts/fields.tsx';
import { Dialog, Table } from '../parts/layout.tsx';
import { MAX_PATH_CHARACTERS } from '../parts/limits.ts';
import { Empty, Forbidden, Loaded, messageOf } from '../parts/notice.tsx';
import { Block, comparePaths, DataLink, shortened, Text, Value } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { mayAccess, maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { type Content, readContent } from './content.ts';
import { type Draft, draftOf, Editor } from './editor.tsx';
import { LeaseBadge, LeaseNotice, leaseWarnings } from './leased-values.tsx';
import { withUncovered } from './uncovered-values.tsx';

const TABS = ['Content', 'Readers', 'History'] as const;
/** After a save, the rollout lists at most this many hosts that do not have the change. */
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
  const [isDeleting, setDeleting] = useState(false);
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
            <button type="button" class="bad" onClick={() => setDeleting(true)}>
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
      {isDeleting && (
        <Review
          title={`Delete ${shortened(path)}?`}
          words={[
            `Delete ${content?.isComplete ? plural(content.values.size, 'value') : 'the whole branch'}`,
            'Deleted',
          ]}
          isRemoval
          plan={(context) => planDeletion(path, context)}
          onDone={({ version }) => {
            setDeleting(false);
            setSaved(version);
          }}
          onClose={() => setDeleting(false)}
        >
          <CurrentReaders path={path} />
        </Review>
      )}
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
  content: { path, values, isComplete, isEditable, leased = [] },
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
            : 'If the path was deleted, the History tab shows whether you can undo the deletion.'}
        </p>
        {onCreate && (
          <button type="button" class="primary" onClick={onCreate}>
            Create it
          </button>
        )}
      </Empty>
    );
  const ownValue = values.get(path);
  const leaseAt = (leaf: string) => leased.find((one) => one.path === leaf);
  const tooLargeNote = isEditable ? '' : '. That is too large to edit here; use metadctl edit.';
  if (ownValue !== undefined && values.size === 1)
    return (
      <>
        <LeaseNotice of={leaseAt(path)} />
        <Block label="Stored value" of={ownValue} />
        <footer class="row muted">
          <span class="grow">{plural(ownValue.length, 'character') + tooLargeNote}</span>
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
                <DataLink path={leaf} text={leaf.slice(path === ROOT ? 1 : path.length + 1)} />{' '}
                <LeaseBadge of={leaseAt(leaf)} />
              </th>
              <td>
                <Value of={value} />
              </td>
            </tr>
          ))}
      </Table>
      <footer class="muted">
        {isComplete
          ? plural(values.size, 'value') + tooLargeNote
          : `Showing only the first ${plural(values.size, 'value')}. To see and edit the rest, choose a smaller branch.`}
      </footer>
    </>
  );
}

/** Plans to delete a path, and the hidden values that this would uncover. */
async function planDeletion(path: string, { client, signal }: PlanContext): Promise<Plan> {
  const { values, isComplete, leased = [], version } = await readContent(client, path, { signal });
  const removed = differencesOf({ path, before: values, after: new Map() });
  const uncovered = await findUncovered(client, { roots: [path], values, version }, removed, { signal });
  const hidden = uncovered.differences;
  return {
    differences: [...hidden, ...removed],
    warnings: [
      ...(isComplete ? [] : ['The whole branch will be deleted, including values that are not listed here']),
      ...(hidden.length > 0 ? [`This also deletes ${plural(hidden.length, 'hidden value')}`] : []),
      ...uncovered.warnings,
      ...leaseWarnings(leased, removed),
    ],
    batch: withUncovered({ if: [{ path, version }], do: [deletionOf(path)] }, uncovered),
  };
}

/** Asks for the name of a new path below `branch`, then opens the editor there. It writes nothing. */
function NameDialog({ branch, onClose }: { readonly branch: string; readonly onClose: () => void }) {
  const { client } = useSession();
  const [name, setName] = useState('');
  const path = joinPath(branch, canonicalPath(name.trim()));
  const [refused, setRefused] = useState<{ path: string; fault: string } | null>(null);
  const [draft, setDraft] = useDraft<Draft>(`data ${path}`);
  const pathFault = name.trim() === '' ? null : findNameFault(name.trim(), { mayEndInSlash: true });
  const nameFault = pathFault && `The path ${pathFault}.`;
  const begin = async () => {
    const content = await readContent(client, path, { consistency: 'local' });
    if (content.values.size > 0) throw new Error('This name exists. Choose another name, or edit that path');
    setDraft(draft ?? draftOf(content));
    navigate(LINKS.data(path));
  };
  const refuse = (error: unknown) => setRefused({ path, fault: messageOf(error) });
  return (
    <Dialog
      title={`New in ${shortened(branch)}`}
      onClose={onClose}
      actions={
        <button
          type="submit"
          form="new-name"
          class="primary"
          disabled={path === branch || nameFault !== null}
        >
          Continue
        </button>
      }
    >
      <form id="new-name" onSubmit={submitting(() => begin().catch(refuse))}>
        <Field
          label="Name"
          hint="A slash creates nested branches, as in web/port."
          fault={nameFault ?? (refused?.path === path ? refused.fault : null)}
          limit={MAX_PATH_CHARACTERS}
          value={name}
          onInput={setName}
        />
      </form>
    </Dialog>
  );
}

import { canonicalPath, segmentsOf } from '@metad/kv-store/internal/portable';
import type { ExplainedLeaf, Explanation, Refusal } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { describeClientRefusal, MAX_VALUES, reasonOf } from '../../../operator-shared/src/explanation.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { Switch, submitting, VERBATIM } from '../parts/controls.tsx';
import { Badge, Card, Table } from '../parts/layout.tsx';
import { findLengthError, MAX_PATH_CHARACTERS } from '../parts/limits.ts';
import { Empty, Loaded, Notice } from '../parts/notice.tsx';
import { Block, comparePaths, DataLink, ProfileLinks, shortened, Text, Value } from '../parts/text.tsx';
import { LINKS, navigate, SELF } from '../state/route.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { Exposed } from './exposed.tsx';

const VIEWS = ['Explained', 'Response'] as const;
const MAX_OTHER_PATHS = 5;

interface ExplainQuery {
  readonly address: string;
  readonly path: string;
}

/**
 * The card "What it sees", like `metadctl explain`: the values that an address gets at a path, each with its source and
 * the deciding rule. The node evaluates the mapping and the rules; the console only shows its explanation.
 */
export function ExplainCard({
  address,
  path,
  linkOf,
  otherPaths,
  namesOwner = false,
  children,
}: {
  readonly address: string;
  readonly path: string;
  /** Returns the page's link for another path. The explained path is in the link, so that it survives a reload. */
  readonly linkOf: (path: string) => string;
  /** The paths outside `/self` that the rules allow. They are offered as shortcuts. */
  readonly otherPaths: readonly string[];
  /** Whether to say which host or range has the address. */
  readonly namesOwner?: boolean;
  readonly children?: ComponentChildren;
}) {
  const [view, setView] = useState<(typeof VIEWS)[number]>('Explained');
  const [edit, setEdit] = useState<{ readonly of: string; readonly text: string } | null>(null);
  const typed = edit?.of === path ? edit.text : path;
  const lengthError = findLengthError(typed, MAX_PATH_CHARACTERS);
  const ask = (text: string): void => {
    setEdit(null);
    navigate(linkOf(canonicalPath(text || SELF)), { replace: true });
  };
  return (
    <Card
      title="What it sees"
      actions={<Switch label="View" options={VIEWS} value={view} onChange={setView} />}
    >
      <form class="toolbar" onSubmit={submitting(() => ask(typed))}>
        {children}
        <input
          type="text"
          class="grow"
          aria-label="Path that it reads"
          value={typed}
          onInput={(event) => setEdit({ of: path, text: event.currentTarget.value })}
          {...VERBATIM}
        />
        <button type="submit" disabled={lengthError !== null}>
          Explain
        </button>
        {[SELF, ...otherPaths.slice(0, MAX_OTHER_PATHS)]
          .filter((other) => other !== path)
          .map((other) => (
            <button key={other} type="button" class="chip" onClick={() => ask(other)}>
              {other === '/' ? 'everything' : <Text of={other} />}
            </button>
          ))}
      </form>
      {lengthError !== null && <Notice tone="bad" title={lengthError} />}
      <Refusals address={address} />
      {view === 'Explained' ? (
        <Explained address={address} path={path} namesOwner={namesOwner} />
      ) : (
        <Response address={address} path={path} />
      )}
    </Card>
  );
}

/**
 * Warns if the node would refuse the address's requests. The node refuses before it applies any rule, so both views
 * show it.
 */
function Refusals({ address }: Pick<ExplainQuery, 'address'>) {
  const { client } = useSession();
  const read = useRead(address, (options) => client.explain({ ip: address, path: SELF, limit: 1 }, options));
  const refusals = read.value?.refusals ?? [];
  if (refusals.length === 0) return null;
  const isCertain = refusals.some(({ certain }) => certain);
  return (
    <Notice
      tone={isCertain ? 'warn' : 'info'}
      title={isCertain ? 'The client gets none of this data' : 'The client may be refused'}
    >
      {refusals.map((refusal) => (
        <p key={refusal.cause}>{describeClientRefusal(refusal)}</p>
      ))}
    </Notice>
  );
}

function Response({ address, path }: ExplainQuery) {
  const { client } = useSession();
  const read = useRead(`${address} ${path}`, (options) => client.preview({ ip: address, path }, options));
  return (
    <Loaded read={read}>
      {(state) => (state.found ? <Block label="Response" of={textOf(state.value)} /> : <Nothing />)}
    </Loaded>
  );
}

function textOf(document: unknown): string {
  return typeof document === 'string' ? document : JSON.stringify(document, null, 2);
}

function Nothing({ because }: { readonly because?: Refusal | undefined }) {
  return (
    <Empty icon="lock" title="The client sees nothing here">
      <p>
        {because
          ? describeClientRefusal(because)
          : 'The client gets 404: there is no value at this path that it may read.'}
      </p>
    </Empty>
  );
}

function Explained({ address, path, namesOwner }: ExplainQuery & { readonly namesOwner: boolean }) {
  const { client } = useSession();
  const read = useRead(`${address} ${path}`, (options) =>
    client.explain({ ip: address, path, limit: MAX_VALUES }, options),
  );
  return (
    <Loaded read={read}>
      {(explanation) => (
        <>
          {namesOwner && <Owner explanation={explanation} />}
          <Exposed explanation={explanation} />
          <ExplainedValues explanation={explanation} />
        </>
      )}
    </Loaded>
  );
}

/** Says which host, range or mapping serves the address. */
function Owner({ explanation: { ip, host, range, mapping, rules } }: { readonly explanation: Explanation }) {
  const { scopes } = useSession();
  if (host)
    return (
      <p class="padded">
        This address belongs to <a href={LINKS.host(host)}>{shortened(host)}</a>.
      </p>
    );
  const withoutRangeText =
    mapping === null && rules === null
      ? 'No host, range or mapping has this address.'
      : 'This address has a mapping or rules of its own, but does not belong to a host.';
  return (
    <p class="padded">
      {range ? `The range ${range} serves this address.` : withoutRangeText}{' '}
      {hasScope(scopes, 'rules') && <a href={LINKS.addHost(ip)}>Make it a host</a>}
    </p>
  );
}

/**
 * The table of the values at the explained path, including those that a rule hides or a later layer shadows. Layers are
 * several paths that a mapping merges into one key.
 */
function ExplainedValues({ explanation }: { readonly explanation: Explanation }) {
  const { branches, bootFiles, profileFiles = {}, answer, truncated } = explanation;
  if (bootFiles !== undefined && answer.status === 200)
    return (
      <>
        <Block label="Response" of={textOf(answer.document)} />
        <footer class="muted">
          This response comes from the host's boot files. Access rules do not apply to boot files.
          {Object.entries(profileFiles).map(([file, profiles]) => (
            <div key={file} class="muted">
              {file} comes from <ProfileLinks of={profiles} />.
            </div>
          ))}
        </footer>
      </>
    );
  // For one path, the layer that wins comes first.
  const leaves = branches
    .flatMap(({ layer, leaves }) => leaves.map((leaf) => ({ leaf, layer })))
    .sort((a, b) => comparePaths(a.leaf.path, b.leaf.path) || (b.layer ?? 0) - (a.layer ?? 0));
  const empty = branches.filter((branch) => branch.leaves.length === 0);
  const noBootFiles = explanation.refusals.find(({ cause }) => cause === 'noBootFiles');
  if (leaves.length === 0 && (empty.length === 0 || noBootFiles)) return <Nothing because={noBootFiles} />;
  const visible = leaves.filter(({ leaf }) => leaf.visible).length;
  return (
    <>
      <div class="sees">
        <Table label="Values and reasons" heads={['Path', 'Value', 'Comes from', 'Decided by']}>
          {leaves.map(({ leaf, layer }, i) => (
            <ExplainedRow key={i} leaf={leaf} layer={layer} explanation={explanation} />
          ))}
          {empty.map(({ path, data }) => (
            <tr key={`${path} ${data}`} class="dim">
              <th scope="row">
                <Text of={relativePath(explanation, path)} />
              </th>
              <td>
                <Badge>empty</Badge>
              </td>
              <td>
                <DataLink path={data} />
              </td>
              <td>there is no value</td>
            </tr>
          ))}
        </Table>
      </div>
      <footer class="muted">
        The client sees {visible} of {plural(leaves.length, 'value')} here.
        {(truncated || answer.truncated) &&
          ' There are more values than listed: enter a more specific path to see them.'}
        {answer.status === 413 && ' The whole response is too large, so the client gets 413.'}
      </footer>
    </>
  );
}

function ExplainedRow({
  leaf,
  layer,
  explanation,
}: {
  readonly leaf: ExplainedLeaf;
  readonly layer: number | undefined;
  readonly explanation: Explanation;
}) {
  const { path, data, visible, shadowedBy } = leaf;
  const value = valueAt(explanation, path);
  return (
    <tr class={visible ? '' : 'dim'}>
      <th scope="row">
        <Text of={relativePath(explanation, path)} />
      </th>
      <td>
        {visible && (value === null ? '–' : <Value of={value} />)}
        {!visible && (shadowedBy === undefined ? <Badge tone="bad">hidden</Badge> : <Badge>shadowed</Badge>)}
      </td>
      <td>
        <DataLink path={data} />{' '}
        {layer !== undefined && <Badge tone={visible ? 'accent' : 'plain'}>layer {layer + 1}</Badge>}
      </td>
      <td>
        <bdi>{shadowedBy === undefined ? reasonOf(leaf) : `${shortened(shadowedBy)} wins`}</bdi>
      </td>
    </tr>
  );
}

/** Takes the value from the client's own response, so that the table can't show more than the client gets. */
function valueAt({ path: asked, answer }: Explanation, path: string): string | null {
  let part = answer.document;
  for (const name of segmentsOf(path).slice(segmentsOf(asked).length))
    part =
      typeof part === 'object' && part !== null && Object.hasOwn(part, name) ? Reflect.get(part, name) : null;
  return typeof part === 'string' ? part : null;
}

/** Returns `path` relative to the explained path, which the field above the table shows already. */
function relativePath({ path: asked }: Explanation, path: string): string {
  return asked === '/' || asked === path ? path : path.slice(asked.length + 1);
}

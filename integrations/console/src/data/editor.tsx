import type { BatchCondition } from '@metad/metad-api/client';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { differencesOf, type Values } from '../../../operator-shared/src/values.ts';
import { Reach } from '../delivery/reach.tsx';
import { onReviewKey, Switch } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { TextArea } from '../parts/fields.tsx';
import { useFocusReturn } from '../parts/layout.tsx';
import { findLengthError } from '../parts/limits.ts';
import { Failure, messageOf, Notice, Warnings } from '../parts/notice.tsx';
import { Secret } from '../parts/secret.tsx';
import { shortened } from '../parts/text.tsx';
import { mayDiscard } from '../state/drafts.ts';
import { mayAccess } from '../state/scopes.ts';
import { isKind, useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { useLateSuccess, useWrite } from '../state/use-write.ts';
import {
  type Content,
  FORMATS,
  findValueAbove,
  MAX_CHARACTERS,
  mergeValues,
  operationsOf,
  type Source,
  sourceOf,
  valuesIn,
} from './content.ts';
import { leaseWarnings } from './leased-values.tsx';
import { UncoveredValues, useUncovered, withUncovered } from './uncovered-values.tsx';

const YAML_START = /^[\w.-]+:\s/;

/** The unsaved text of the editor. */
export interface Draft extends Source {
  /** The content when the user began to edit, or at the last merge. */
  readonly base: Content;
}

export function draftOf(base: Content): Draft {
  return { base, ...sourceOf(base.path, base.values) };
}

interface Props {
  readonly draft: Draft;
  /** The newest content. Undefined while it is unknown. */
  readonly present: Content | undefined;
  readonly onChange: (draft: Draft | null) => void;
  readonly onSaved: (version: number) => void;
}

/**
 * Edits a value as text, or a branch as YAML. The user must review the differences before saving. If a colleague
 * changes the content meanwhile, the editor keeps the text and offers a merge.
 */
export function Editor({ draft, present = draft.base, onChange, onSaved }: Props) {
  const { client } = useSession();
  const { base, format, text } = draft;
  const { path } = base;
  // The parsed values while the user reviews them. Null while the text is edited.
  const [review, setReview] = useState<Values | null>(null);
  const [overridden, setOverridden] = useState<readonly string[]>([]);
  const [parseError, setParseError] = useState<string | null>(null);
  const theirs = useMemo(
    () => differencesOf({ path, before: base.values, after: present.values }),
    [base, present],
  );
  const hasConflict = theirs.length > 0 || !present.isComplete;
  // The condition specifies the newest version, not that of the base, so the write succeeds if a colleague has changed
  // the content and then changed it back. This is safe: Save is disabled while the newest content differs from the
  // base.
  const condition: BatchCondition =
    base.values.size === 0 ? { path, absent: true } : { path, version: present.version };
  const mine = review === null ? [] : differencesOf({ path, before: base.values, after: review });
  const uncovered = useUncovered({ ...base, version: present.version }, mine);
  const write = useWrite([text, format, condition]);
  const isApplied =
    review !== null &&
    present.isComplete &&
    differencesOf({ path, before: present.values, after: review }).length === 0;
  useLateSuccess(write, isApplied, () => onChange(null));
  useFocusReturn();
  const area = useRef<HTMLTextAreaElement>(null);
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => (review === null ? area : heading).current?.focus(), [review === null]);

  // YAML's names and quotes make the text longer than the values.
  const lengthError = findLengthError(text, 2 * MAX_CHARACTERS);
  const parse = (): Values | null => {
    try {
      setParseError(null);
      return lengthError !== null ? null : valuesIn(path, draft);
    } catch (error) {
      setParseError(messageOf(error));
      return null;
    }
  };
  const merge = (): void => {
    const mine = parse();
    if (mine === null) return;
    const merged = mergeValues({ base: base.values, mine, theirs: present.values });
    onChange({ ...sourceOf(path, merged.values), base: present });
    setReview(merged.values);
    setOverridden(merged.overridden);
    write.clear();
  };
  const batch =
    review !== null &&
    mine.length > 0 &&
    uncovered.value !== undefined &&
    withUncovered(
      { if: [condition], do: operationsOf({ path, before: base.values, after: review }) },
      uncovered.value,
    );
  const save = async () => {
    const result = batch && (await write.send('Saved', (options) => client.batch(batch, options)));
    if (!result) return;
    onChange(null);
    onSaved(result.version);
  };
  const discard = (): void => {
    if (mayDiscard(text !== sourceOf(path, base.values).text)) onChange(null);
  };
  return (
    <>
      <div class="padded stack">
        {hasConflict && !write.isBusy && (
          <Notice tone="warn" title="This path has changed since you began editing">
            <Differences of={present.isComplete ? theirs : []} first={10} />
            <p>
              Your text is kept.{' '}
              {present.isComplete
                ? 'Your edit and the other change are merged line by line, and you see the result before you save.'
                : 'However, the branch is now too large to edit as a whole. Copy your text, and edit smaller branches one at a time.'}
            </p>
            {present.isComplete && (
              <button type="button" onClick={merge}>
                Apply my changes on top
              </button>
            )}
          </Notice>
        )}
        {base.values.size === 0 && <HiddenValue path={path} />}
        {review === null ? (
          <>
            {base.values.size === 0 && path !== '/' && (
              <Switch
                label="Format"
                options={FORMATS}
                value={format}
                onChange={(next) => onChange({ ...draft, format: next })}
              />
            )}
            <Secret of={path}>
              <TextArea
                area={area}
                keepsCarriageReturns={format === 'Value'}
                class="source"
                aria-label={format}
                rows={Math.min(Math.max(text.split('\n', 30).length + 1, 6), 26)}
                value={text}
                onInput={(next) => onChange({ ...draft, text: next })}
                onKeyDown={onReviewKey(() => setReview(parse()))}
              />
            </Secret>
            {base.values.size === 0 && format === 'Value' && YAML_START.test(text) && (
              <Notice tone="warn" title="This looks like YAML, and would be stored as one value">
                <button type="button" onClick={() => onChange({ ...draft, format: 'YAML' })}>
                  Store a value for each key
                </button>
              </Notice>
            )}
            {lengthError !== null && <Notice tone="bad" title={`${lengthError} Use metadctl put.`} />}
            {parseError !== null && (
              <Notice tone="bad" title="This is not valid YAML">
                <p>{parseError}</p>
              </Notice>
            )}
          </>
        ) : (
          <>
            <h3 ref={heading} tabIndex={-1}>
              {mine.length === 0 ? 'Nothing changes' : plural(mine.length, 'change')}
            </h3>
            {batch && <Reach batch={batch} differences={mine} path={path} />}
            {overridden.length > 0 && (
              <Notice tone="warn" title="Somebody else has changed the same lines, and yours replace theirs">
                <p>Check the differences of {shortened(overridden.join(', '))}.</p>
              </Notice>
            )}
            <Warnings of={leaseWarnings(present.leased ?? [], mine)} />
            <Differences of={mine} />
            <UncoveredValues read={uncovered} />
          </>
        )}
        {!(hasConflict && isKind(write.error, 'preconditionFailed')) && <Failure error={write.error} />}
      </div>
      <footer class="actions in-view">
        <span class="muted grow">
          {write.isBusy && 'Saving…'}
          {review === null &&
            (format === 'YAML'
              ? 'YAML or JSON. Every value is text.'
              : 'The text is stored exactly as it is.')}
        </span>
        <button type="button" disabled={write.isBusy} onClick={discard}>
          Discard
        </button>
        {review === null ? (
          <button
            key="review"
            type="button"
            class="primary"
            aria-keyshortcuts="Control+Enter"
            onClick={() => setReview(parse())}
          >
            Review changes
          </button>
        ) : (
          <>
            <button
              type="button"
              disabled={write.isBusy}
              onClick={() => {
                write.clear();
                setOverridden([]);
                setReview(null);
              }}
            >
              Back to the text
            </button>
            <button
              type="button"
              class="primary"
              disabled={!batch || hasConflict || write.isBusy}
              onClick={() => void save()}
            >
              Save
            </button>
          </>
        )}
      </footer>
    </>
  );
}

/** Warns if creating this path would replace a value above it. */
function HiddenValue({ path }: { readonly path: string }) {
  const { client, scopes } = useSession();
  const { value: above } = useRead(path, (options) =>
    findValueAbove(client, path, { ...options, mayRead: (up) => mayAccess(scopes, 'read', up) }),
  );
  if (!above) return null;
  return (
    <Notice tone="warn" title={`${shortened(above)} is a value`}>
      <p>If you create values below that path, they take the place of its own value.</p>
    </Notice>
  );
}

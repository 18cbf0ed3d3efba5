import { ALLOW, canonicalPath, FORBID } from '@metad/kv-store/internal/portable';
import type { AccessRule, ManagedHost } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { withoutDerivedRules } from '../../../operator-shared/src/derived-rules.ts';
import { type Grant, grantDocument } from '../../../operator-shared/src/grant.ts';
import { editGrant } from '../../../operator-shared/src/grant-edit.ts';
import { ruleText } from '../../../operator-shared/src/text.ts';
import { targetOf } from '../../../operator-shared/src/values.ts';
import { Reach } from '../delivery/reach.tsx';
import { submitting, VERBATIM } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Icon } from '../parts/icon.tsx';
import { Badge, Card, useFocusReturn } from '../parts/layout.tsx';
import { Failure, Notice } from '../parts/notice.tsx';
import { PathCompletion } from '../parts/path-hints.tsx';
import { Text } from '../parts/text.tsx';
import { mayDiscard, useDraft } from '../state/drafts.ts';
import { mayChangeHost } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useLateSuccess, useWrite } from '../state/use-write.ts';
import { hasDifferingAddresses } from './addresses.ts';
import { findRulePathFault, mergeRules } from './rule-edits.ts';

interface Draft {
  /** The host's rules when the user began to edit, or at the last merge. */
  readonly base: Grant['rules'];
  readonly rules: Grant['rules'];
  /** The path of the next rule. */
  readonly typed: string;
  /** Whether the user has agreed that these rules give access to another tenant. */
  readonly expose?: true | undefined;
}

interface RulesOwner {
  readonly host: ManagedHost;
  /** The version at which the host was read. */
  readonly version: number;
  /** The mapping and the rules of the address that the page shows. */
  readonly grant: Grant;
}

interface RulesEditing extends RulesOwner {
  readonly draft: Draft | null;
  readonly setDraft: (draft: Draft | null) => void;
}

const useDraftOf = (host: string) => useDraft<Draft>(`rules ${host}`);

/**
 * Returns the props that the card `Rules` and the `RulesEditor` share, as they stand in different columns of the page.
 */
export function useRulesDraft(owner: RulesOwner): RulesEditing {
  const [draft, setDraft] = useDraftOf(owner.host.name);
  return { ...owner, draft, setDraft };
}

/** Shows the unsaved rules of a host that somebody has removed, so that the user can copy or discard them. */
export function OrphanedRulesDraft({ host }: { readonly host: string }) {
  const [draft, setDraft] = useDraftOf(host);
  if (draft === null) return null;
  const discard = (
    <button type="button" onClick={() => mayDiscard(true) && setDraft(null)}>
      Discard
    </button>
  );
  return (
    <Card title="Your unsaved rules" actions={discard}>
      <RuleList rules={draft.rules} />
    </Card>
  );
}

const isSame = (one: Grant['rules'], other: Grant['rules']): boolean =>
  JSON.stringify(one) === JSON.stringify(other);

export function Rules({ host, grant: { rules }, draft, setDraft }: RulesEditing) {
  const { scopes } = useSession();
  const edit = mayChangeHost(scopes, host) && (
    <button
      type="button"
      disabled={draft !== null}
      onClick={() => setDraft({ base: rules, rules, typed: '' })}
    >
      Edit rules
    </button>
  );
  return (
    <Card title="Rules" actions={edit}>
      <RuleList rules={rules} />
      {rules !== null && host.profiles && (
        <footer class="muted">
          The host may also read the data of its profiles, unless a rule forbids it.
        </footer>
      )}
    </Card>
  );
}

/** Lists rules. `action` renders a button for each, except for derived rules (see shared/derived-rules.ts). */
function RuleList({
  rules,
  action,
}: {
  readonly rules: Grant['rules'];
  readonly action?: (rule: AccessRule) => ComponentChildren;
}) {
  if (rules === null)
    return <p class="padded muted">There are no rules, so the host may read all paths in its mapping.</p>;
  if (rules.length === 0)
    return <p class="padded muted">The list is empty, so no rule lets the host read anything.</p>;
  const writtenRules = new Set(withoutDerivedRules(rules));
  return (
    <ol class="rules">
      {rules.map((rule, i) => (
        <li key={i}>
          <span class="muted">{i + 1}</span>
          {rule.mode === ALLOW ? <Badge tone="good">allow</Badge> : <Badge tone="bad">forbid</Badge>}
          <Text of={rule.path} />
          {writtenRules.has(rule) ? action?.(rule) : <span class="muted">derived from a rule with *</span>}
        </li>
      ))}
    </ol>
  );
}

/** The form that edits a host's rules, with a live preview. It shows nothing without a draft. */
export function RulesEditor({ draft, ...rest }: RulesEditing) {
  return draft && <Editor draft={draft} {...rest} />;
}

function Editor({ host, version, grant, draft, setDraft }: RulesEditing & { readonly draft: Draft }) {
  const { client } = useSession();
  const { base, rules, expose } = draft;
  const typed = draft.typed.trim();
  const write = useWrite([rules, version, expose]);
  const after = { ...grant, rules };
  const pathFault = findRulePathFault(typed, ALLOW);
  const mayForbid = findRulePathFault(typed, FORBID, rules ?? []) === null;
  const input = useRef<HTMLInputElement>(null);
  const change = (parts: Partial<Draft>): void => {
    write.clear();
    setDraft({ ...draft, expose: undefined, ...parts });
    // The pressed button is now gone or disabled, and would lose the focus.
    input.current?.focus();
  };
  const add = (kind: 'allow' | 'forbid') =>
    change({ rules: editGrant(after, { [kind]: [canonicalPath(typed)] }).rules, typed: '' });
  const isUnchanged = isSame(rules, grant.rules);
  // The page is live, so most conflicts show before the user saves. The write's condition on the version catches the
  // others.
  const hasConflict = !isSame(base, grant.rules) && !isUnchanged;
  const canSave = !isUnchanged && !hasConflict;
  useLateSuccess(write, isUnchanged, () => setDraft(null));
  useFocusReturn();
  useLayoutEffect(() => input.current?.focus(), []);
  const path = `/${host.name}`;
  const batch = {
    if: [{ tree: 'host', path, version } as const],
    do: [{ patch: targetOf('/v1/hosts', path), value: { rules: grantDocument(after).rules } }],
    expose,
  };
  const save = async () => {
    const isDone = await write.send('Saved the rules', (options) => client.batch(batch, options));
    if (isDone) setDraft(null);
  };
  return (
    <Card
      title="Edit the rules"
      actions={
        rules !== null && (
          <button type="button" onClick={() => change({ rules: null })}>
            Allow only its mapping
          </button>
        )
      }
    >
      <RuleList
        rules={rules}
        action={(rule) => (
          <button
            type="button"
            class="quiet"
            aria-label={`Remove ${ruleText(rule)}`}
            onClick={() => change({ rules: editGrant(after, { remove_rule: [rule.path] }).rules })}
          >
            <Icon name="close" />
          </button>
        )}
      />
      <PathCompletion text={typed}>
        <form class="toolbar" onSubmit={submitting(() => undefined)}>
          <input
            type="text"
            class="grow"
            ref={input}
            aria-label="Path of a new rule"
            placeholder="/roles/web/secret"
            value={draft.typed}
            onInput={(event) => setDraft({ ...draft, typed: event.currentTarget.value })}
            {...VERBATIM}
          />
          <button type="button" disabled={pathFault !== null} onClick={() => add('allow')}>
            Allow
          </button>
          <button type="button" disabled={!mayForbid} onClick={() => add('forbid')}>
            Forbid
          </button>
        </form>
      </PathCompletion>
      <div class="padded stack">
        {isUnchanged && (
          <p class="muted">
            These are the host's current rules. Add or remove a rule to preview how its access changes.
          </p>
        )}
        {canSave && <Reach batch={batch} onExpose={(checked) => change({ expose: checked || undefined })} />}
        {/* Other addresses, or released ones that may come back, have other mappings or rules than the first. */}
        {(hasDifferingAddresses(host) || host.next !== undefined) && (
          <Notice tone="warn" title="All addresses of this host get these rules." />
        )}
        {hasConflict && (
          <Notice tone="warn" title="Somebody else has changed the rules meanwhile">
            <Differences of={[{ kind: 'rule', place: 'their change', from: base, to: grant.rules }]} />
            <button
              type="button"
              onClick={() => change({ base: grant.rules, rules: mergeRules({ base, mine: rules }, grant) })}
            >
              Apply my changes on top
            </button>
          </Notice>
        )}
        {canSave && <Failure error={write.error} />}
      </div>
      <footer class="actions in-view">
        <span class="muted grow">
          {typed !== '' &&
            (pathFault ??
              'You have entered a path without a rule. Allow or forbid that path before you save.')}
        </span>
        <button type="button" onClick={() => mayDiscard(!isUnchanged || typed !== '') && setDraft(null)}>
          {isUnchanged ? 'Close' : 'Discard'}
        </button>
        <button
          type="button"
          class="primary"
          disabled={!canSave || typed !== '' || write.isBusy}
          onClick={() => void save()}
        >
          Save rules
        </button>
      </footer>
    </Card>
  );
}

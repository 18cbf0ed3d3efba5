import type { ManagedRange } from '@metad/metad-api/client';
import { type Grant, grantOf, NO_GRANT } from '../../../operator-shared/src/grant.ts';
import { editGrant, type MappingKeyEdit } from '../../../operator-shared/src/grant-edit.ts';
import { planRange } from '../../../operator-shared/src/hosts/range-changes.ts';
import { FormCard } from '../changes/form-card.tsx';
import { MappingField } from '../changes/mapping-field.tsx';
import { changedKeys, conflictsOfKeys, MAPPING_HINT, mappingText } from '../changes/mapping-text.ts';
import { newNetworkWarnings } from '../changes/new-network-warnings.ts';
import type { Plan, PlanContext } from '../changes/review.tsx';
import { Field } from '../parts/fields.tsx';
import { MAX_NAME_CHARACTERS } from '../parts/limits.ts';
import { shortened } from '../parts/text.tsx';
import { impliedNetworkHint, inImpliedNetwork } from './implied-network.ts';

export interface RangeDraft {
  readonly range: string;
  /** For a new range, the network whose ranges were listed when the user began. */
  readonly network?: string | undefined;
  /** The mapping when the user began. Null for a new range. */
  readonly base: Grant['mapping'] | null;
  /** The typed mapping, with one `KEY=PATH` on each line. */
  readonly keys: string;
}

export const NEW_RANGE: RangeDraft = { range: '', base: null, keys: '' };

export function rangeDraft(range: ManagedRange): RangeDraft {
  const grant = grantOf(range);
  return { range: range.range, base: grant.mapping, keys: mappingText(grant) };
}

/**
 * Plans to add, edit or remove a range, like `metadctl range replace`, `edit` and `remove`. `keys` are the changed keys
 * of its mapping; null removes the range.
 */
export async function planRangeChange(
  { range, base }: RangeDraft,
  keys: readonly MappingKeyEdit[] | null,
  context: PlanContext,
): Promise<Plan> {
  const state = await context.client.ranges.get(range, { signal: context.signal });
  if (state.found && base === null) throw new Error('This range exists. Edit it instead');
  if (!state.found && base !== null) throw new Error('Somebody has removed this range');
  const grant = state.found ? grantOf(state.value) : null;
  const plan = planRange(
    { range, grant, version: state.version },
    keys && editGrant(grant ?? NO_GRANT, { path: keys }),
  );
  const conflicts = base && grant ? conflictsOfKeys(keys ?? [], { base, present: grant.mapping }) : [];
  return { ...plan, conflicts, warnings: await newNetworkWarnings([range], context) };
}

/** The form that adds a range, or edits its mapping. */
export function RangeEditor({
  draft,
  onChange,
}: {
  readonly draft: RangeDraft;
  readonly onChange: (draft: RangeDraft | null) => void;
}) {
  const range = inImpliedNetwork(draft.range.trim(), draft.network);
  const isNew = draft.base === null;
  const { keys, fault } = changedKeys(draft.base ?? NO_GRANT.mapping, draft.keys);
  const hasNewKeys = keys.length > 0 || fault !== null;
  return (
    <FormCard
      title={isNew ? 'Add a range' : `Mapping of ${range}`}
      isChanged={hasNewKeys || (isNew && range !== '')}
      isComplete={hasNewKeys && range !== ''}
      review={{
        title: `Save the range ${shortened(range)}?`,
        words: ['Save', 'Saved the range'],
        plan: (context) => planRangeChange({ ...draft, range }, keys, context),
        onDone: () => onChange(null),
      }}
      onDiscard={() => onChange(null)}
    >
      {isNew && (
        <Field
          label="Range"
          placeholder="10.0.8.0/24"
          hint={
            impliedNetworkHint(draft.network) ?? 'Write 10.0.8.0/24@red for a range in a network named red.'
          }
          limit={MAX_NAME_CHARACTERS}
          value={draft.range}
          onInput={(text) => onChange({ ...draft, range: text })}
        />
      )}
      <MappingField
        label="Keys in /self"
        placeholder="cluster=/clusters/shop"
        hint={MAPPING_HINT}
        fault={fault}
        rows={4}
        value={draft.keys}
        onInput={(text) => onChange({ ...draft, keys: text })}
      />
    </FormCard>
  );
}

import { PROFILE_NAME } from '@metad/kv-store/internal/vm/host-model';
import type { ManagedProfile } from '@metad/metad-api/client';
import { FormCard } from '../changes/form-card.tsx';
import { type ProfileDraft, planDraft } from '../hosts/profile-plans.ts';
import { Check } from '../parts/controls.tsx';
import { Field } from '../parts/fields.tsx';
import { MAX_NAME_CHARACTERS } from '../parts/limits.ts';
import { LINKS, navigate } from '../state/route.ts';
import { useSession } from '../state/session.ts';

const NAME_RULE =
  'A name has up to 63 letters, digits, dots, hyphens and underscores, and starts with a letter or digit.';

export function ProfileEditor({
  draft,
  present,
  onChange,
}: {
  readonly draft: ProfileDraft;
  readonly present?: ManagedProfile | null;
  readonly onChange: (draft: ProfileDraft | null) => void;
}) {
  const { scopes } = useSession();
  const { isNew, merge } = draft;
  const merges = present?.merge ?? false;
  const [name, tenant] = [draft.name.trim(), draft.tenant?.trim()];
  const presentTenant = present?.tenant ?? '';
  return (
    <FormCard
      title={isNew ? 'The new profile' : 'Edit the profile'}
      isChanged={
        isNew ? name !== '' : (tenant ?? presentTenant) !== presentTenant || (merge ?? merges) !== merges
      }
      review={{
        title: `${isNew ? 'Add' : 'Change'} ${name}?`,
        words: isNew ? ['Add the profile', 'Added the profile'] : ['Save', 'Saved the profile'],
        plan: (context) => planDraft({ ...draft, name, tenant }, context),
        onDone: () => {
          onChange(null);
          navigate(LINKS.profile(name));
        },
      }}
      onDiscard={() => onChange(null)}
    >
      {isNew && (
        <Field
          label="Name"
          placeholder="web"
          fault={name === '' || PROFILE_NAME.test(name) ? null : NAME_RULE}
          limit={MAX_NAME_CHARACTERS}
          value={draft.name}
          onInput={(text) => onChange({ ...draft, name: text })}
        />
      )}
      <Field
        label="Tenant"
        hint="Optional. The tenant owns the profile's data and boot files. A host of another tenant can't get this profile."
        limit={MAX_NAME_CHARACTERS}
        value={draft.tenant ?? presentTenant}
        onInput={(text) => onChange({ shownTenant: presentTenant, ...draft, tenant: text })}
      />
      {scopes.admin === true && (
        <Check
          label="Merge: add this profile's user-data and vendor-data to those of earlier profiles in a host's profile list"
          checked={merge ?? merges}
          onChange={(next) => onChange({ ...draft, merge: next })}
        />
      )}
    </FormCard>
  );
}

import { allAddressesOf, dataPathOf, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { ManagedHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { grantOf } from '../../../operator-shared/src/grant.ts';
import type { BatchPlan } from '../../../operator-shared/src/previews.ts';
import { FormCard } from '../changes/form-card.tsx';
import { MappingField } from '../changes/mapping-field.tsx';
import { changedKeys, MAPPING_HINT, mappingText } from '../changes/mapping-text.ts';
import { type PlanContext, Review } from '../changes/review.tsx';
import { Check } from '../parts/controls.tsx';
import { Field, wordsIn } from '../parts/fields.tsx';
import { MAX_LIST_CHARACTERS } from '../parts/limits.ts';
import { shortened } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { mayAccess } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { ADDRESSES_HINT, TAKE_OVER } from './addresses.ts';
import { type HostWhenOpened, planHost, withDataRemoved } from './host-plans.ts';
import { PROFILES_FIELD } from './profile-plans.ts';

/** The unsaved form. `addresses` holds the typed addresses, and `keys` the typed mapping. */
interface Draft {
  readonly base: HostWhenOpened;
  readonly addresses: string;
  readonly keys: string;
  /** Absent until the user types it. */
  readonly profiles?: string;
  readonly merge?: boolean;
  readonly takesOver: boolean;
}

export const useHostDraft = (name: string) => useDraft<Draft>(`host ${name}`);

export function draftOf(host: ManagedHost): Draft {
  const base = {
    addresses: allAddressesOf(host),
    mapping: grantOf(host).mapping,
    profiles: host.profiles,
    merge: host.merge,
  };
  return { base, addresses: base.addresses.join(' '), keys: mappingText(base), takesOver: false };
}

/** The form for the addresses, the profiles and the mapping of an existing host. */
export function HostEditor({
  name,
  draft,
  onChange,
}: {
  readonly name: string;
  readonly draft: Draft;
  readonly onChange: (draft: Draft | null) => void;
}) {
  const { base, takesOver } = draft;
  const typed = wordsIn(draft.addresses);
  const added = typed.filter((address) => !base.addresses.includes(address));
  const removed = base.addresses.filter((address) => !typed.includes(address));
  const { keys, fault } = changedKeys(base.mapping, draft.keys);
  const profilesText = draft.profiles ?? base.profiles?.join(' ') ?? '';
  const listed = wordsIn(profilesText);
  const profiles = String(listed) === String(base.profiles ?? []) ? undefined : listed;
  const merge = draft.merge === (base.merge ?? false) ? undefined : draft.merge;
  return (
    <FormCard
      title="Edit the addresses, the profiles and the mapping"
      isChanged={
        added.length + removed.length + keys.length > 0 || fault !== null || (profiles ?? merge) !== undefined
      }
      review={{
        title: `Change ${shortened(name)}?`,
        words: ['Save', 'Saved the host'],
        plan: (context) =>
          planHost(
            { name, whenOpened: base, added, removed, mappingEdits: keys, profiles, merge, takesOver },
            context,
          ),
        onDone: () => onChange(null),
      }}
      onDiscard={() => onChange(null)}
    >
      <Field
        label="Addresses"
        hint={ADDRESSES_HINT}
        limit={MAX_LIST_CHARACTERS}
        value={draft.addresses}
        onInput={(addresses) => onChange({ ...draft, addresses })}
      />
      {added.length > 0 && (
        <Check
          label={TAKE_OVER}
          checked={takesOver}
          onChange={(next) => onChange({ ...draft, takesOver: next })}
        />
      )}
      <Field
        {...PROFILES_FIELD}
        value={profilesText}
        onInput={(text) => onChange({ ...draft, profiles: text })}
      />
      {listed.length > 0 && (
        <Check
          label="Merge: add the host's own user-data and vendor-data to those of its profiles"
          checked={merge ?? base.merge ?? false}
          onChange={(next) => onChange({ ...draft, merge: next })}
        />
      )}
      <MappingField
        label="Keys in /self"
        hint={`${MAPPING_HINT} The access rules are updated to match these paths.`}
        fault={fault}
        rows={Math.min(base.mapping.size + 2, 12)}
        value={draft.keys}
        onInput={(text) => onChange({ ...draft, keys: text })}
      />
    </FormCard>
  );
}

/** The dialog that removes a host or a profile, and on request also its data. */
export function Removal({
  noun,
  name,
  plan,
  onClose,
}: {
  readonly noun: 'host' | 'profile';
  readonly name: string;
  readonly plan: (name: string, context: PlanContext) => Promise<BatchPlan>;
  readonly onClose: () => void;
}) {
  const { scopes } = useSession();
  const [withData, setWithData] = useState(false);
  const [path, list] =
    noun === 'host' ? [dataPathOf(name), LINKS.hosts()] : [profilePathOf(name), LINKS.profiles];
  return (
    <Review
      title={`Remove ${shortened(name)}?`}
      words={[`Remove the ${noun}`, `Removed the ${noun}`]}
      isRemoval
      choices={String(withData)}
      plan={async (context) => {
        const removal = await plan(name, context);
        return withData ? withDataRemoved(removal, path, context) : removal;
      }}
      onDone={() => navigate(list)}
      onClose={onClose}
    >
      {mayAccess(scopes, 'write', path) && mayAccess(scopes, 'read', path) && (
        <Check
          label={`Remove its data at ${shortened(path)}, too`}
          checked={withData}
          onChange={setWithData}
        />
      )}
    </Review>
  );
}

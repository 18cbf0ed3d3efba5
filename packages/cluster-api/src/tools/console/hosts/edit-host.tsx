import { allAddressesOf, dataPathOf } from '@metad/kv-store/internal/host-model';
import type { ManagedHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { grantOf } from '../../shared/grant.ts';
import { FormCard } from '../changes/form-card.tsx';
import { MappingField } from '../changes/mapping-field.tsx';
import { changedKeys, MAPPING_HINT, mappingText } from '../changes/mapping-text.ts';
import { Review } from '../changes/review.tsx';
import { Check } from '../parts/controls.tsx';
import { Field, wordsIn } from '../parts/fields.tsx';
import { MAX_LIST_CHARACTERS } from '../parts/limits.ts';
import { shortened } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { mayAccess } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { ADDRESSES_HINT, TAKE_OVER } from './addresses.ts';
import { type HostWhenOpened, planHost, planHostRemoval } from './host-plans.ts';

/** The unsaved form. `addresses` holds the typed addresses, and `keys` the typed mapping. */
interface Draft {
  readonly base: HostWhenOpened;
  readonly addresses: string;
  readonly keys: string;
  readonly takesOver: boolean;
}

export const useHostDraft = (name: string) => useDraft<Draft>(`host ${name}`);

export function draftOf(host: ManagedHost): Draft {
  const base = { addresses: allAddressesOf(host), mapping: grantOf(host).mapping };
  return { base, addresses: base.addresses.join(' '), keys: mappingText(base), takesOver: false };
}

/** The form for the addresses and the mapping of an existing host. */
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
  const review = (close: () => void) => (
    <Review
      title={`Change ${shortened(name)}?`}
      words={['Save', 'Saved the host']}
      plan={(context) =>
        planHost({ name, whenOpened: base, added, removed, mappingEdits: keys, takesOver }, context)
      }
      onDone={() => onChange(null)}
      onClose={close}
    />
  );
  return (
    <FormCard
      title="Edit the addresses and the mapping"
      isChanged={added.length + removed.length + keys.length > 0 || fault !== null}
      review={review}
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
      <MappingField
        label="Keys in /self"
        hint={`${MAPPING_HINT} The rules follow the paths.`}
        fault={fault}
        rows={Math.min(base.mapping.size + 2, 12)}
        value={draft.keys}
        onInput={(text) => onChange({ ...draft, keys: text })}
      />
    </FormCard>
  );
}

/** The dialog that removes a host, and on request also its data at `/nodes/NAME`. */
export function RemoveHost({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
  const { scopes } = useSession();
  const [withData, setWithData] = useState(false);
  const path = dataPathOf(name);
  return (
    <Review
      title={`Remove ${shortened(name)}?`}
      words={['Remove the host', 'Removed the host']}
      isRemoval
      choices={String(withData)}
      plan={(context) => planHostRemoval(name, withData, context)}
      onDone={() => navigate(LINKS.hosts())}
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

import { ruledGrant } from '@metad/kv-store/internal/host-model';
import { fromStored, grantDifferences, NO_GRANT } from '../../operator/grant.ts';
import { editGrant } from '../../operator/grant-edit.ts';
import { FormCard } from '../changes/form-card.tsx';
import { changedKeys, KEYS_HINT } from '../changes/keys.ts';
import { Review } from '../changes/review.tsx';
import { Check } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Field, wordsIn } from '../parts/fields.tsx';
import { Card, PageHead } from '../parts/layout.tsx';
import { MAX_LIST_CHARACTERS, MAX_NAME_CHARACTERS } from '../parts/limits.ts';
import { Forbidden } from '../parts/notice.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { bootPathOf, has, may } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { firstUserData, MAX_FILE_CHARACTERS } from './boot-plans.ts';
import { ADDRESSES_HINT, TAKE_OVER } from './edit-host.tsx';
import { planHost } from './host-plans.ts';

const BLANK = { name: '', addresses: '', keys: '', userData: '' };
type Draft = typeof BLANK & { readonly takesOver?: boolean };

/** `address` fills in that field. */
export function AddHostPage({ address }: { readonly address: string }) {
  const { scopes } = useSession();
  return (
    <>
      <PageHead title="Add a host" parent={['Hosts', LINKS.hosts()]} />
      {has(scopes, 'rules') ? <Form address={address} /> : <Forbidden needs="the scope rules" />}
    </>
  );
}

function Form({ address }: { readonly address: string }) {
  const { scopes } = useSession();
  const [draft, setDraft] = useDraft<Draft>(`new host ${address}`.trim());
  const form: Draft = draft ?? { ...BLANK, addresses: address };
  const bind = (field: keyof typeof BLANK) => ({
    value: form[field],
    onInput: (text: string) => setDraft({ ...form, [field]: text }),
  });
  const name = form.name.trim();
  const { userData, takesOver = false } = form;
  const added = wordsIn(form.addresses);
  const { keys, fault } = changedKeys(NO_GRANT.mapping, form.keys);
  const boot = userData === '' ? null : firstUserData(name, userData);
  const leave = (link: string): void => {
    setDraft(null);
    navigate(link);
  };
  const review = (close: () => void) => (
    <Review
      title={`Add ${name}?`}
      words={['Add the host', 'Added the host']}
      plan={(planning) => planHost({ name, base: null, added, removed: [], keys, takesOver, boot }, planning)}
      onDone={() => leave(LINKS.host(name))}
      onClose={close}
    />
  );
  return (
    <div class="columns even">
      <FormCard
        title="The new host"
        isChanged={draft !== null}
        isComplete={name !== '' && added.length > 0}
        review={review}
        onDiscard={() => leave(LINKS.hosts())}
      >
        <Field label="Name" placeholder="web-3" limit={MAX_NAME_CHARACTERS} {...bind('name')} />
        <Field
          label="Addresses"
          placeholder="10.0.0.13"
          hint={ADDRESSES_HINT}
          limit={MAX_LIST_CHARACTERS}
          {...bind('addresses')}
        />
        <Check
          label={TAKE_OVER}
          checked={takesOver}
          onChange={(next) => setDraft({ ...form, takesOver: next })}
        />
        <Field
          label="More keys in /self"
          placeholder={'role=/roles/web\nconfig=/sites/a,/roles/web'}
          hint={`Optional. ${KEYS_HINT}`}
          fault={fault}
          rows={3}
          limit={MAX_LIST_CHARACTERS}
          {...bind('keys')}
        />
        {(may(scopes, 'write', bootPathOf(name)) || userData !== '') && (
          <Field
            label="user-data"
            placeholder="#cloud-config"
            hint="Optional. The boot file for cloud-init."
            rows={6}
            isExact
            limit={MAX_FILE_CHARACTERS}
            {...bind('userData')}
          />
        )}
      </FormCard>
      <Card title="It will get">
        <div class="padded">
          {name === '' ? (
            <p class="muted">Enter a name to see its mapping and its rules.</p>
          ) : (
            <Differences
              of={grantDifferences(name, NO_GRANT, editGrant(fromStored(ruledGrant(name)), { path: keys }))}
            />
          )}
        </div>
      </Card>
    </div>
  );
}

import { canonicalPath } from '@metad/kv-store/internal/portable';
import { bootPathOf } from '@metad/kv-store/internal/vm/host-model';
import {
  type HostMemberChanges,
  type HostMembers,
  mapMembers,
} from '@metad/metad-api/internal/vm/host-members';
import { grantDifferences, NO_GRANT } from '../../../operator-shared/src/grant.ts';
import { editGrant } from '../../../operator-shared/src/grant-edit.ts';
import { withProfileKey } from '../../../operator-shared/src/hosts/profile-changes.ts';
import { FormCard } from '../changes/form-card.tsx';
import { MappingField } from '../changes/mapping-field.tsx';
import { changedKeys, MAPPING_HINT, mappingText, rebasedLines } from '../changes/mapping-text.ts';
import { impliedNetworkHint, inImpliedNetwork } from '../networks/implied-network.ts';
import { MAX_FILE_CHARACTERS } from '../parts/boot-text.ts';
import { Check } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Field, wordsIn } from '../parts/fields.tsx';
import { Card, PageHead } from '../parts/layout.tsx';
import { MAX_LIST_CHARACTERS, MAX_NAME_CHARACTERS } from '../parts/limits.ts';
import { Failure, Forbidden } from '../parts/notice.tsx';
import { PathCompletion } from '../parts/path-hints.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { hasScope, mayAccess } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { ADDRESSES_HINT, TAKE_OVER } from './addresses.ts';
import { firstUserData } from './boot-plans.ts';
import { initialGrantOf, planHost, readPresentGrant } from './host-plans.ts';
import { PROFILES_FIELD } from './profile-plans.ts';
import { findRulePathFault } from './rule-edits.ts';

const BLANK = { name: '', addresses: '', like: '', forbidden: '', userData: '' };
/**
 * The unsaved form. `like` specifies a host to copy. Until the user types a tenant or profiles, the form shows those of
 * the copied host. Likewise, it shows the keys that the first address has now. `keptKeys` is the text of those keys at the
 * time when the user typed `keys`.
 */
type Draft = typeof BLANK & { readonly takesOver?: boolean } & Partial<
    Record<keyof HostMembers | 'profiles' | 'keys' | 'keptKeys', string>
  >;

type AddHostParameters = Readonly<Record<'address' | 'like' | 'name' | 'uuid' | 'network', string>>;

/**
 * The page that adds a host, like `metadctl host add`. Its parameters come from the link, and prefill their fields.
 * `uuid` is the UUID of the VM, and prefills the instance id.
 */
export function AddHostPage(given: AddHostParameters) {
  const { scopes } = useSession();
  return (
    <>
      <PageHead title="Add a host" parent={['Hosts', LINKS.hosts()]} />
      {hasScope(scopes, 'rules') ? <Form {...given} /> : <Forbidden needs='the scope "rules"' />}
    </>
  );
}

function Form({ address, like: linkedLike, name: linkedName, uuid, network }: AddHostParameters) {
  const { client, scopes } = useSession();
  const [draft, setDraft] = useDraft<Draft>(`new host ${address} ${linkedLike} ${network}`.trim());
  const form: Draft = {
    ...BLANK,
    name: linkedName,
    addresses: address,
    like: linkedLike,
    instanceId: uuid,
    ...draft,
  };
  const bind = (field: keyof typeof BLANK) => ({
    value: form[field],
    onInput: (text: string) => setDraft({ ...form, [field]: text }),
  });
  const name = form.name.trim();
  const { userData, takesOver = false } = form;
  const added = wordsIn(form.addresses).map((typed) => inImpliedNetwork(typed, network));
  const like = form.like.trim();
  // Only the link "Make it a host" starts from what an address has now. The user may have typed another address since.
  const source = address !== '' && like === '' ? (added[0] ?? '') : '';
  const keptRead = useRead(
    source,
    async (options) => (source === '' ? null : readPresentGrant(source, client, options)),
    {
      keepsLast: true,
    },
  );
  const kept = keptRead.value ?? null;
  // The key `node` always leads to the host's own data.
  const mapping = new Map([...(kept?.mapping ?? [])].filter(([key]) => key !== '/node'));
  const keptKeys = mappingText({ mapping });
  const keysText = rebasedLines(form.keys ?? '', { from: form.keptKeys ?? '', to: keptKeys });
  const { keys, fault } = changedKeys(mapping, keysText);
  const { value: original } = useRead(like, async (options) => {
    if (like === '' || like.length > MAX_NAME_CHARACTERS) return null;
    const { items } = await client.hosts.page({ ...options, prefix: like, pageSize: 1 });
    return items.find((host) => host.name === like) ?? null;
  });
  const texts = { ...form, tenant: form.tenant ?? original?.tenant };
  const profilesText = form.profiles ?? original?.profiles?.join(' ') ?? '';
  const listed = wordsIn(profilesText);
  const profiles = listed.length === 0 ? undefined : listed;
  const {
    instanceId: idField,
    tenant: tenantField,
    ...otherFields
  } = mapMembers(
    ({ heading, hint }, member) =>
      hint && (
        <Field
          key={member}
          label={heading}
          hint={hint}
          limit={MAX_NAME_CHARACTERS}
          value={texts[member] ?? ''}
          onInput={(text) => setDraft({ ...form, [member]: text })}
        />
      ),
  );
  const paths = form.forbidden
    .slice(0, MAX_LIST_CHARACTERS)
    .split('\n')
    .flatMap((line) => line.trim() || []);
  const newHost = {
    like,
    kept,
    members: mapMembers((_, member) => texts[member]?.trim() || undefined) as HostMemberChanges,
    forbiddenPaths: paths.map(canonicalPath),
  };
  const boot = userData === '' ? null : firstUserData(name, userData);
  const leave = (link: string): void => {
    setDraft(null);
    navigate(link);
  };
  return (
    <div class="columns even">
      <FormCard
        title="The new host"
        isChanged={draft !== null}
        isComplete={name !== '' && added.length > 0 && !keptRead.isOutdated && keptRead.value !== undefined}
        review={{
          title: `Add ${name}?`,
          words: ['Add the host', 'Added the host'],
          plan: (context) =>
            planHost(
              {
                name,
                whenOpened: null,
                added,
                removed: [],
                mappingEdits: keys,
                profiles,
                takesOver,
                boot,
                newHost,
              },
              context,
            ),
          choices: JSON.stringify([newHost.members.tenant, profiles]),
          onDone: () => leave(LINKS.host(name)),
        }}
        onDiscard={() => leave(LINKS.hosts())}
      >
        <Field label="Name" placeholder="web-3" limit={MAX_NAME_CHARACTERS} {...bind('name')} />
        <Field
          label="Addresses"
          placeholder="10.0.0.13"
          hint={`${ADDRESSES_HINT} ${impliedNetworkHint(network) ?? ''}`.trim()}
          limit={MAX_LIST_CHARACTERS}
          {...bind('addresses')}
        />
        <Check
          label={TAKE_OVER}
          checked={takesOver}
          onChange={(next) => setDraft({ ...form, takesOver: next })}
        />
        <Field
          {...PROFILES_FIELD}
          value={profilesText}
          onInput={(text) => setDraft({ ...form, profiles: text })}
        />
        {(mayAccess(scopes, 'write', bootPathOf(name)) || userData !== '') && (
          <Field
            label="user-data"
            placeholder="#cloud-config"
            hint={`The boot file for cloud-init. ${profiles ? 'It replaces the user-data of the profiles.' : 'Without it, a VM that is waiting to be registered boots unconfigured.'}`}
            rows={6}
            keepsCarriageReturns
            limit={MAX_FILE_CHARACTERS}
            {...bind('userData')}
          />
        )}
        {idField}
        <div class="columns even">
          <Field
            label="Like the host"
            placeholder="web-1"
            hint="Optional. Copies the mapping, rules, profiles, tenant and session token setting of an existing host, but not that host's own boot files."
            fault={like !== '' && original === null ? 'There is no host with this name.' : null}
            limit={MAX_NAME_CHARACTERS}
            {...bind('like')}
          />
          {tenantField}
        </div>
        {Object.values(otherFields)}
        <MappingField
          label="More keys in /self"
          placeholder={'role=/roles/web\nconfig=/sites/a,/roles/web'}
          hint={`${kept ? `The host keeps these keys and the rules of ${kept.range ? `the range ${kept.range}` : kept.address}.` : 'Optional.'} ${MAPPING_HINT}`}
          fault={fault}
          rows={3}
          value={keysText}
          onInput={(text) => setDraft({ ...form, keys: text, keptKeys })}
        />
        <Failure error={keptRead.error} />
        <PathCompletion text={form.forbidden}>
          <Field
            label="Forbidden paths"
            placeholder="/roles/web/secret"
            hint="Optional. One on each line."
            fault={paths.map((path) => findRulePathFault(path)).find(Boolean) ?? null}
            rows={2}
            limit={MAX_LIST_CHARACTERS}
            {...bind('forbidden')}
          />
        </PathCompletion>
      </FormCard>
      <Card title="The host will get">
        <div class="padded">
          {name === '' ? (
            <p class="muted">Enter a name to see its mapping and its rules.</p>
          ) : (
            <Differences
              of={grantDifferences(
                name,
                NO_GRANT,
                withProfileKey(
                  editGrant(initialGrantOf(name, original ?? null, kept), {
                    path: keys,
                    forbid: newHost.forbiddenPaths,
                  }),
                  profiles,
                ),
              )}
            />
          )}
        </div>
      </Card>
    </div>
  );
}

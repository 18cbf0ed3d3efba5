import { plural } from '../../../operator-shared/src/text.ts';
import type { ProfileDraft } from '../hosts/profile-plans.ts';
import { Icon } from '../parts/icon.tsx';
import { PageHead, Table } from '../parts/layout.tsx';
import { Empty, Loaded } from '../parts/notice.tsx';
import { ProfileLinks, Text } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { ProfileEditor } from './edit-profile.tsx';

export function ProfilesPage() {
  const { client, scopes } = useSession();
  const [draft, setDraft] = useDraft<ProfileDraft>('new profile');
  const read = useRead('profiles', (options) => client.profiles.page(options), { isCostly: true });
  const add = hasScope(scopes, 'rules') && (
    <button
      type="button"
      class="primary"
      disabled={draft !== null}
      onClick={() => setDraft({ isNew: true, name: '', tenant: '' })}
    >
      <Icon name="plus" />
      Add a profile
    </button>
  );
  return (
    <>
      <PageHead title="Profiles" actions={add}>
        <span class="muted">boot files and data that many hosts share</span>
      </PageHead>
      {draft && <ProfileEditor draft={draft} onChange={setDraft} />}
      <div class="card">
        <Loaded read={read}>
          {({ items, cursor }) =>
            items.length === 0 ? (
              <Empty icon="profiles" title="There are no profiles yet" />
            ) : (
              <>
                <Table label="Profiles" heads={['Name', 'Tenant', 'Boot files', 'Hosts']}>
                  {items.map(({ name, tenant, files, hosts }) => (
                    <tr key={name}>
                      <th scope="row">
                        <ProfileLinks of={[name]} />
                      </th>
                      <td>{tenant && <Text of={tenant} />}</td>
                      <td>{files.join(', ') || <span class="muted">–</span>}</td>
                      <td>{hosts.toLocaleString('en')}</td>
                    </tr>
                  ))}
                </Table>
                {cursor !== null && (
                  <footer class="muted">
                    Showing the first {plural(items.length, 'profile')}. Run metadctl profile list to see all
                    of them.
                  </footer>
                )}
              </>
            )
          }
        </Loaded>
      </div>
    </>
  );
}

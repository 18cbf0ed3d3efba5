import { profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { ManagedProfile } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import {
  enrollmentProfilesOf,
  readNetworksIfAllowed,
} from '../../../operator-shared/src/hosts/held-networks.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { BootFiles } from '../hosts/boot-files.tsx';
import { FileEditor, useFileDraft } from '../hosts/edit-boot-file.tsx';
import { Removal } from '../hosts/edit-host.tsx';
import { HistoryCard } from '../hosts/host-page.tsx';
import { type ProfileDraft, planProfileRemoval } from '../hosts/profile-plans.ts';
import { Pages } from '../parts/controls.tsx';
import { Card, Facts, PageHead } from '../parts/layout.tsx';
import { Empty, Loaded, Warnings } from '../parts/notice.tsx';
import { DataLink, EnrolledLabel, MachineLink, shortened, Text, Value } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS } from '../state/route.ts';
import { hasScope, mayAccess } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { ProfileEditor } from './edit-profile.tsx';

const PAGE_HOSTS = 20;
const MAX_VALUES = 50;

/** The page of one profile: its boot files, hosts and history, with their editors. */
export function ProfilePage({ name }: { readonly name: string }) {
  const { client, scopes } = useSession();
  const path = profilePathOf(name);
  const read = useRead(name, (options) => client.profiles.get(name, options));
  const [draft, setDraft] = useDraft<ProfileDraft>(`profile ${name}`);
  const [fileDraft, setFileDraft] = useFileDraft(path);
  const [isRemoving, setRemoving] = useState(false);
  const profile = read.value?.found ? read.value.value : null;
  const isAdmin = scopes.admin === true;
  const actions = profile !== null && hasScope(scopes, 'rules') && (
    <>
      <button type="button" disabled={draft !== null} onClick={() => setDraft({ isNew: false, name })}>
        Edit profile
      </button>
      {(isAdmin || profile.files.length === 0) && (
        <button type="button" class="bad" onClick={() => setRemoving(true)}>
          Remove profile
        </button>
      )}
    </>
  );
  // The editors stay if somebody removes the profile, so that their text is not lost.
  const fileEditor = fileDraft && (
    <FileEditor owner={path} present={profile?.files ?? []} draft={fileDraft} onChange={setFileDraft} />
  );
  return (
    <>
      <PageHead title={name} parent={['Profiles', LINKS.profiles]} actions={actions} />
      {draft && <ProfileEditor draft={draft} present={profile} onChange={setDraft} />}
      <Warnings title="Guests may ignore a part of the boot files" of={profile?.warnings ?? []} />
      <Loaded read={read}>
        {() => (
          <>
            {profile === null ? (
              <>
                <Empty icon="profiles" title="There is no such profile">
                  <p>If the profile was removed, you can undo the removal in the history below.</p>
                </Empty>
                {fileEditor}
              </>
            ) : (
              <div class="columns host">
                <div class="stack">
                  {fileEditor || (
                    <BootFiles owner={path} of={profile} mayChange={isAdmin} onEdit={setFileDraft} />
                  )}
                  <Values path={path} />
                </div>
                <Details of={profile} />
              </div>
            )}
            <HistoryCard kind="profile" name={name} />
          </>
        )}
      </Loaded>
      {isRemoving && (
        <Removal noun="profile" name={name} plan={planProfileRemoval} onClose={() => setRemoving(false)} />
      )}
    </>
  );
}

function Details({ of: { name, tenant, merge, hosts } }: { readonly of: ManagedProfile }) {
  const { client } = useSession();
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const cursor = cursors.at(-1);
  const { value } = useRead(`${cursor} ${name}`, (options) =>
    client.hosts.page({ ...options, profile: name, conditions: true, cursor, pageSize: PAGE_HOSTS }),
  );
  const { value: networks = [] } = useRead('networks', ({ signal }) =>
    readNetworksIfAllowed({ client, signal }),
  );
  const enrolling = networks
    .filter((one) => enrollmentProfilesOf(one).includes(name))
    .map((one) => (one.enroll?.includes(name) ? one.name : `${one.name} (by tag)`));
  const links = value?.items.map((host) => (
    <div key={host.name}>
      <MachineLink of={{ host: host.name, address: null, range: null }} />
      <EnrolledLabel of={host} />
    </div>
  ));
  return (
    <Card title="Details">
      <Facts
        rows={[
          ['Tenant', tenant && <Text key="tenant" of={tenant} />],
          [
            'Merge',
            merge
              ? 'Its user-data and vendor-data are merged with those of the profiles that a host lists before this one.'
              : null,
          ],
          ['Data', <DataLink key="data" path={profilePathOf(name)} />],
          [
            'Networks',
            enrolling.length > 0 ? (
              <a key="networks" href={LINKS.networks}>
                {shortened(enrolling.join(', '))}
              </a>
            ) : null,
          ],
          [hosts > PAGE_HOSTS ? plural(hosts, 'host') : 'Hosts', hosts === 0 ? 'none' : links],
        ]}
      />
      <Pages cursors={cursors} next={value?.cursor ?? null} onChange={setCursors} />
    </Card>
  );
}

/** The first values of the profile. It shows nothing if there are none, or if the user may not read them. */
function Values({ path }: { readonly path: string }) {
  const { client, scopes } = useSession();
  const { value } = useRead(path, async (options) =>
    mayAccess(scopes, 'read', path)
      ? await client.data.firstLeaves(path, { ...options, pageSize: MAX_VALUES })
      : null,
  );
  if (!value?.leaves.length) return null;
  return (
    <Card title="Values">
      <Facts
        rows={value.leaves.map(([at, text]) => [
          shortened(at.slice(path.length + 1)),
          <Value key={at} of={text} />,
        ])}
      />
      {!value.isComplete && (
        <footer class="muted">
          Showing the first {MAX_VALUES} values. See the Data page for the others.
        </footer>
      )}
    </Card>
  );
}

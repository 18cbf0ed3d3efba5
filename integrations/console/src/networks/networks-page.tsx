import type { FleetCounts, ManagedNetwork } from '@metad/metad-api/client';
import { NETWORK_SETTINGS, type NetworkSetting } from '@metad/metad-api/internal/vm/network-settings';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { Review } from '../changes/review.tsx';
import { SearchBox } from '../parts/controls.tsx';
import { Icon } from '../parts/icon.tsx';
import { PageHead, Table } from '../parts/layout.tsx';
import { Loaded } from '../parts/notice.tsx';
import { ProfileLinks, Text } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { type NetworkDraft, NetworkEditor, networkDraft, planNetwork } from './edit-network.tsx';
import { Ranges } from './ranges.tsx';

const MAX_ROWS = 50;
/** These columns come first. The others follow in the order of their declaration. */
const FIRST = ['proxies', 'session', 'reports', 'neutron'];
const placeOf = (name: string) => (FIRST.includes(name) ? FIRST.indexOf(name) : FIRST.length);
/** These settings share the last column, which is shown only if a network has one of them. */
const ENROLLMENT: readonly (keyof ManagedNetwork)[] = [
  'enroll',
  'enrollChoices',
  'enrollLimit',
  'enrollFqdn',
  'tenant',
];
const COLUMNS = NETWORK_SETTINGS.filter(([name]) => !ENROLLMENT.includes(name)).sort(
  ([a], [b]) => placeOf(a) - placeOf(b),
);
const HEADS = ['Network', 'Hosts', 'Ranges', ...COLUMNS.map(([, setting]) => setting.heading)];

/**
 * The page Networks: each network with its counts and settings, and below them the ranges. If the search singles out
 * one network, only its ranges are listed.
 */
export function NetworksPage() {
  const { client, scopes } = useSession();
  const [query, setQuery] = useState('');
  const [draft, setDraft] = useDraft<NetworkDraft>('network');
  const [clearing, setClearing] = useState<string | null>(null);
  const read = useRead('networks', async (options) => {
    const settings = new Map<string, ManagedNetwork>();
    for await (const one of client.networks.list(options)) settings.set(one.name, one);
    return { settings, counts: await client.fleet.counts(options) };
  });
  const text = query.trim().toLowerCase();
  const matching = read.value?.counts.networks.filter(({ name }) => name.includes(text)) ?? [];
  const singledOut =
    text !== '' && matching.length === 1
      ? matching[0]?.name
      : matching.find(({ name }) => name === text)?.name;
  const showsEnrollment = [...(read.value?.settings.values() ?? [])].some((one) =>
    ENROLLMENT.some((key) => key in one),
  );
  const heads = [...HEADS, ...(showsEnrollment ? ['Enrollment'] : []), ...(scopes.admin ? ['Settings'] : [])];
  const buttonsOf = (name: string, settings: ManagedNetwork | undefined) => (
    <td class="changes">
      <button
        type="button"
        aria-label={`Edit ${name}`}
        disabled={draft !== null}
        onClick={() => setDraft(networkDraft(settings ?? { name }))}
      >
        Edit
      </button>
      <button
        type="button"
        class="bad"
        aria-label={`Remove ${name}`}
        disabled={!settings}
        onClick={() => setClearing(name)}
      >
        Remove
      </button>
    </td>
  );
  const add = scopes.admin && (
    <button
      type="button"
      class="primary"
      disabled={draft !== null}
      onClick={() => setDraft(networkDraft({ name: '' }))}
    >
      <Icon name="plus" />
      Add a network
    </button>
  );
  return (
    <>
      <PageHead title="Networks" actions={add}>
        <span class="muted">separate address spaces, each with its own addresses and ranges</span>
      </PageHead>
      {draft && <NetworkEditor draft={draft} onChange={setDraft} />}
      <div class="card">
        <div class="toolbar">
          <SearchBox
            label="Search networks"
            placeholder="Any part of a name"
            value={query}
            onInput={setQuery}
          />
        </div>
        <Loaded read={read}>
          {({ settings, counts }) =>
            matching.length === 0 ? (
              <p class="padded muted">
                {text === '' ? 'No network has a host, a range or settings yet.' : 'No network matches.'}
              </p>
            ) : (
              <>
                <Table label="Networks" heads={heads}>
                  {matching.slice(0, MAX_ROWS).map((one) => (
                    <NetworkRow key={one.name} counts={one} settings={settings.get(one.name)}>
                      {showsEnrollment && (
                        <EnrollmentCell of={settings.get(one.name) ?? { name: one.name }} />
                      )}
                      {scopes.admin && buttonsOf(one.name, settings.get(one.name))}
                    </NetworkRow>
                  ))}
                </Table>
                {(matching.length > MAX_ROWS || counts.truncated) && (
                  <footer class="muted">
                    Showing the first {Math.min(matching.length, MAX_ROWS)} of{' '}
                    {counts.truncated && 'more than '}
                    {plural(matching.length, 'network')}. Use the search to find others.
                  </footer>
                )}
              </>
            )
          }
        </Loaded>
      </div>
      <Ranges key={singledOut} network={singledOut} />
      {clearing !== null && (
        <Review
          title={`Remove the settings of ${clearing}?`}
          words={['Remove the settings', 'Removed the settings']}
          isRemoval
          plan={(context) => planNetwork(clearing, null, context)}
          onDone={() => setClearing(null)}
          onClose={() => setClearing(null)}
        >
          <p class="muted">The hosts and ranges of the network are not removed.</p>
        </Review>
      )}
    </>
  );
}

function EnrollmentCell({
  of: { enroll, enrollChoices, enrollLimit, enrollFqdn, tenant },
}: {
  readonly of: ManagedNetwork;
}) {
  return (
    <td>
      {enroll ? <ProfileLinks of={enroll} /> : <span class="muted">off</span>}
      {enrollChoices && (
        <div class="muted">
          by tag: <ProfileLinks of={enrollChoices} />
        </div>
      )}
      {enrollLimit && <div class="muted">at most {plural(enrollLimit, 'host')}</div>}
      {enrollFqdn && <div class="muted">names are FQDNs</div>}
      {tenant && (
        <div class="muted">
          tenant: <Text of={tenant} />
        </div>
      )}
    </td>
  );
}

function NetworkRow({
  counts: { name, hosts, ranges },
  settings = { name },
  children,
}: {
  readonly counts: FleetCounts['networks'][number];
  readonly settings: ManagedNetwork | undefined;
  readonly children: ComponentChildren;
}) {
  const muted = (text: string) => <span class="muted">{text}</span>;
  const cellOf = (value: unknown, { type, states: [on, off] = ['on', 'off'] }: NetworkSetting) => {
    if (type === 'switch') return value ? on : muted(off);
    const text = [value].flat().join(', ');
    if (text === '') return muted(type === 'session' ? 'default' : 'none');
    return type === 'proxies' ? <Text of={text} /> : `${text}${type === 'seconds' ? ' s' : ''}`;
  };
  return (
    <tr>
      <th scope="row">{name}</th>
      <td class="short">
        {hosts === 0 ? muted('0') : <a href={LINKS.hosts({ network: name })}>{plural(hosts, 'host')}</a>}
      </td>
      <td>{ranges === 0 ? muted('0') : ranges.toLocaleString('en')}</td>
      {COLUMNS.map(([key, setting]) => (
        <td key={key}>{cellOf(settings[key], setting)}</td>
      ))}
      {children}
    </tr>
  );
}

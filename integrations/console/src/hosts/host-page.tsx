import { allAddressesOf } from '@metad/kv-store/internal/vm/host-model';
import type { HostReport, ManagedHost, RosterHost } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { allowedOutsideSelf } from '../../../operator-shared/src/explanation.ts';
import { grantOfAddress } from '../../../operator-shared/src/hosts/host.ts';
import {
  ConditionNotice,
  RebootNotice,
  StateBadges,
  StatusNotice,
  useListedHost,
} from '../delivery/host-status.tsx';
import { Requests } from '../delivery/requests.tsx';
import { HistoryList } from '../history/history-list.tsx';
import { Select } from '../parts/controls.tsx';
import { Card, PageHead } from '../parts/layout.tsx';
import { Empty, Loaded, Notice, Warnings } from '../parts/notice.tsx';
import { EnrolledLabel } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { hasScope, mayChangeBootFiles, mayChangeHost } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { hasDifferingAddresses } from './addresses.ts';
import { BootFiles } from './boot-files.tsx';
import { FileEditor, useFileDraft } from './edit-boot-file.tsx';
import { draftOf, HostEditor, Removal, useHostDraft } from './edit-host.tsx';
import { ExplainCard } from './explain-card.tsx';
import { Details, Mapping, Report, ReportBadge } from './host-facts.tsx';
import { planHostRemoval } from './host-plans.ts';
import { OrphanedRulesDraft, Rules, RulesEditor, useRulesDraft } from './rules.tsx';

const PARENT = ['Hosts', LINKS.hosts()] as const;

const HISTORY_VERSIONS = 5;

/**
 * The page of one host: what it sees, its boot files, mapping, rules, requests and history, with their editors. `path`
 * is the path that `ExplainCard` explains.
 */
export function HostPage({ name, path }: { readonly name: string; readonly path: string }) {
  const { client, scopes } = useSession();
  const read = useRead(name, async (options) => {
    const [host, report] = await Promise.all([
      client.hosts.get(name, options),
      client.reports.get(name, options),
    ]);
    return { host, report: report.found ? report.value : null };
  });
  const listed = useListedHost(name);
  const status = listed?.standing;
  const [draft, setDraft] = useHostDraft(name);
  const [fileDraft, setFileDraft] = useFileDraft(name);
  const [isRemoving, setRemoving] = useState(false);
  const present = read.value?.host.found ? read.value.host.value : null;
  const changes = present !== null && mayChangeHost(scopes, present) && (
    <>
      <button type="button" disabled={draft !== null} onClick={() => setDraft(draftOf(present))}>
        Edit host
      </button>
      <button type="button" class="bad" onClick={() => setRemoving(true)}>
        Remove host
      </button>
    </>
  );
  const actions = (
    <>
      {present !== null && hasScope(scopes, 'rules') && (
        <a class="button" href={LINKS.addHost('', name)}>
          Add one like this
        </a>
      )}
      {changes}
    </>
  );
  // The editors stay if somebody removes the host, so that their text is not lost.
  const fileEditor = fileDraft && (
    <FileEditor owner={name} present={present?.files ?? []} draft={fileDraft} onChange={setFileDraft} />
  );
  return (
    <>
      <PageHead title={name} parent={PARENT} actions={actions}>
        {present && <EnrolledLabel of={listed ?? present} />}
        {status && <StateBadges of={status} />}
        {read.value?.report && <ReportBadge report={read.value.report} />}
      </PageHead>
      {status && <StatusNotice of={status} />}
      {listed?.condition && <ConditionNotice of={listed.condition} />}
      {listed?.vm && <RebootNotice of={listed.vm} />}
      {draft && <HostEditor name={name} draft={draft} onChange={setDraft} />}
      <Loaded read={read}>
        {({ host, report }) => (
          <>
            {host.found ? (
              <Host host={host.value} version={host.version} report={report} listed={listed} path={path}>
                {(address) =>
                  fileEditor || (
                    <BootFiles
                      owner={name}
                      of={host.value}
                      address={address}
                      mayChange={mayChangeBootFiles(scopes, host.value)}
                      onEdit={setFileDraft}
                    />
                  )
                }
              </Host>
            ) : (
              <>
                <Empty icon="hosts" title="There is no such host">
                  <p>If the host was removed, you can undo the removal in the history below.</p>
                </Empty>
                <OrphanedRulesDraft host={name} />
                {fileEditor}
              </>
            )}
            {host.found && <Requests of={{ host: name }} />}
            <HistoryCard kind="host" name={name} />
          </>
        )}
      </Loaded>
      {isRemoving && (
        <Removal noun="host" name={name} plan={planHostRemoval} onClose={() => setRemoving(false)} />
      )}
    </>
  );
}

export function HistoryCard({ kind, name }: { readonly kind: 'host' | 'profile'; readonly name: string }) {
  const filter = { kind, name, author: '' };
  return (
    <Card title="History" actions={<a href={LINKS.history(filter)}>Open in History</a>}>
      <HistoryList filter={filter} limit={HISTORY_VERSIONS} />
    </Card>
  );
}

/**
 * The page of one address: what it sees, and its requests. It is meant for addresses without a host, such as those that
 * a range or a plain mapping serves.
 */
export function ClientPage({ address, path }: { readonly address: string; readonly path: string }) {
  return (
    <>
      <PageHead title={address} parent={PARENT} />
      <ExplainCard
        address={address}
        path={path}
        linkOf={(next) => LINKS.client(address, next)}
        otherPaths={[]}
        namesOwner
      />
      <Requests of={{ address }} />
    </>
  );
}

/**
 * The cards of an existing host, for the address that the user has chosen. `children` renders the boot files for that
 * address.
 */
function Host({
  host,
  version,
  report,
  listed,
  path,
  children: bootFilesAt,
}: {
  readonly host: ManagedHost;
  readonly version: number;
  readonly report: HostReport | null;
  readonly listed: RosterHost | null;
  readonly path: string;
  readonly children: (address: string | undefined) => ComponentChildren;
}) {
  const warnings = [...(host.warnings ?? []), ...(host.macWarnings ?? [])];
  const addresses = allAddressesOf(host);
  const [chosen, setChosen] = useState('');
  const address = addresses.includes(chosen) ? chosen : addresses[0];
  const grant = grantOfAddress(host, address ?? '');
  const rules = useRulesDraft({ host, version, grant });
  return (
    <>
      <Warnings title="Guests may ignore a part of the boot files" of={warnings} />
      {hasDifferingAddresses(host) && (
        <Notice tone="warn" title="The addresses of this host differ in their mappings or rules">
          <p>
            This page shows the chosen address. To give all addresses the same mapping and rules, run{' '}
            <code>metadctl host edit NAME --like ADDRESS</code>.
          </p>
        </Notice>
      )}
      {host.next !== undefined && (
        <Notice
          tone="warn"
          title="An address that this host has released had a different mapping or different rules than the host"
        >
          <p>
            The host's next address in that network will get no more access than the released address had. See{' '}
            <code>metadctl host show NAME</code>.
          </p>
        </Notice>
      )}
      <div class="columns host">
        <div class="stack">
          <RulesEditor {...rules} />
          {address === undefined ? (
            <div class="card">
              <Empty icon="hosts" title="This host has no address">
                <p>
                  Its guest can't read any metadata yet. Edit the host to add an address, or let a DHCP hook
                  bind one.
                </p>
              </Empty>
            </div>
          ) : (
            <ExplainCard
              address={address}
              path={path}
              linkOf={(next) => LINKS.host(host.name, next)}
              otherPaths={allowedOutsideSelf(grant)}
            >
              {addresses.length > 1 && (
                <Select label="As address" options={addresses} value={address} onChange={setChosen} />
              )}
            </ExplainCard>
          )}
          {bootFilesAt(address)}
          {report && <Report report={report} />}
        </div>
        <div class="stack">
          <Details host={host} listed={listed} />
          <Mapping grant={grant} profiles={host.profiles} />
          <Rules {...rules} />
        </div>
      </div>
    </>
  );
}

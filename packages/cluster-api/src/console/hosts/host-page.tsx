import type { HostReport, ManagedHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { allowedOutsideSelf } from '../../operator/explanation.ts';
import { type Grant, grantOf } from '../../operator/grant.ts';
import { Select } from '../parts/controls.tsx';
import { Badge, Card, Facts, PageHead } from '../parts/layout.tsx';
import { Empty, Loaded, Notice } from '../parts/notice.tsx';
import { DataLink, shortened, Text, Time } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { BootFiles } from './boot-files.tsx';
import { LeftRules, Rules, RulesEditor, useRulesDraft } from './rules.tsx';
import { Sees } from './sees.tsx';

const PARENT = ['Hosts', LINKS.hosts()] as const;

export function HostPage({ name }: { readonly name: string }) {
  const { client } = useSession();
  const read = useRead(name, async (options) => {
    const [host, report] = await Promise.all([
      client.hosts.get(name, options),
      client.reports.get(name, options),
    ]);
    return { host, report: report.found ? report.value : null };
  });
  return (
    <>
      <PageHead title={name} parent={PARENT}>
        {read.value?.report && <ReportBadge report={read.value.report} />}
      </PageHead>
      <Loaded read={read}>
        {({ host, report }) =>
          host.found ? (
            <Host host={host.value} version={host.version} report={report} />
          ) : (
            <Empty icon="hosts" title="There is no such host">
              <p>
                If it was removed, the <a href={LINKS.history}>history</a> can bring it back.
              </p>
            </Empty>
          )
        }
      </Loaded>
      {read.value?.host.found === false && <LeftRules host={name} />}
    </>
  );
}

/** An address that a range or a plain mapping serves. */
export function ClientPage({ address }: { readonly address: string }) {
  return (
    <>
      <PageHead title={address} parent={PARENT} />
      <Sees address={address} otherPaths={[]} namesOwner />
    </>
  );
}

function Host({
  host,
  version,
  report,
}: {
  readonly host: ManagedHost;
  readonly version: number;
  readonly report: HostReport | null;
}) {
  const { addresses, differs, warnings = [] } = host;
  const [chosen, setChosen] = useState('');
  const address = addresses.includes(chosen) ? chosen : addresses[0];
  const grant = grantOf(differs[address ?? ''] ?? host);
  const rules = useRulesDraft({ host, version, grant });
  return (
    <>
      {warnings.length > 0 && (
        <Notice tone="warn" title="Guests may ignore a part of the boot files">
          {warnings.map((warning) => (
            <p key={warning}>{shortened(warning)}</p>
          ))}
        </Notice>
      )}
      {Object.keys(differs).length > 0 && (
        <Notice tone="warn" title="The addresses of this host differ">
          <p>
            This page shows the chosen address. To make them equal, run{' '}
            <code>metadctl host edit NAME --like ADDRESS</code>.
          </p>
        </Notice>
      )}
      {host.next !== undefined && (
        <Notice tone="warn" title="A released address of this host had other rules or keys">
          <p>
            The next address in its network sees no more than it did. See <code>metadctl host show NAME</code>
            .
          </p>
        </Notice>
      )}
      <div class="columns host">
        <div class="stack">
          <RulesEditor {...rules} address={address} />
          {address === undefined ? (
            <div class="card">
              <Empty icon="hosts" title="This host has no address">
                <p>
                  So it sees nothing yet. Give it one with <code>metadctl host add NAME ADDRESS</code>.
                </p>
              </Empty>
            </div>
          ) : (
            <Sees address={address} otherPaths={allowedOutsideSelf(grant)}>
              {addresses.length > 1 && (
                <Select label="As address" options={addresses} value={address} onChange={setChosen} />
              )}
            </Sees>
          )}
          <BootFiles host={host} address={address} />
        </div>
        <div class="stack">
          <Details host={host} />
          <Mapping grant={grant} />
          <Rules {...rules} />
          {report && <Report report={report} />}
        </div>
      </div>
    </>
  );
}

function lines(texts: readonly string[]) {
  return texts.length === 0
    ? null
    : texts.map((text) => (
        <div key={text}>
          <Text of={text} />
        </div>
      ));
}

function Details({
  host: { addresses, networks, instanceId, tenant, session, identity },
}: {
  readonly host: ManagedHost;
}) {
  return (
    <Card title="Details">
      <Facts
        rows={[
          ['Addresses', lines(addresses)],
          ['Networks', lines(networks)],
          ['Instance id', lines([instanceId])],
          ['Tenant', tenant && lines([tenant])],
          ['Session tokens', session],
          ['Audiences', lines(identity?.audiences ?? [])],
          [
            'Claims',
            lines(Object.entries(identity?.claims ?? {}).map(([name, value]) => `${name}=${value}`)),
          ],
        ]}
      />
    </Card>
  );
}

function Mapping({ grant: { mapping } }: { readonly grant: Grant }) {
  const rows = [...mapping].map(([key, target]) => {
    const layers = [target].flat();
    const links = layers.map((path, i) => (
      <div key={i}>
        <DataLink path={path} /> {layers.length > 1 && <span class="muted">layer {i + 1}</span>}
      </div>
    ));
    return [shortened(`/self${key}`), links] as const;
  });
  return (
    <Card title="Mapping">
      {rows.length === 0 ? <p class="padded muted">None, so its /self is empty.</p> : <Facts rows={rows} />}
    </Card>
  );
}

function ReportBadge({ report: { boot, allowed } }: { readonly report: HostReport }) {
  if (boot !== null) return <Badge tone="good">has reported</Badge>;
  return allowed ? <Badge tone="warn">has not reported</Badge> : <Badge>reports are off</Badge>;
}

function Report({ report: { boot, password, allowed } }: { readonly report: HostReport }) {
  return (
    <Card title="Report of the guest">
      {boot === null && password === null ? (
        <p class="padded muted">
          {allowed
            ? 'None yet. The guest reports at the end of its boot, if its user-data has phone_home.'
            : 'No network of this host allows reports. metadctl network can turn them on.'}
        </p>
      ) : (
        <Facts
          rows={[
            ['Booted', boot && <Time key="time" iso={boot.time} />],
            ['From', boot && lines([boot.address])],
            ['Host name', boot && lines([boot.hostname])],
            ['FQDN', boot && lines([boot.fqdn])],
            ['SSH host keys', boot && lines(boot.keys)],
            ['Password', password && 'reported; read it with metadctl host password'],
          ]}
        />
      )}
    </Card>
  );
}

import { allNetworksOf } from '@metad/kv-store/internal/vm/host-model';
import type { HostReport, ManagedHost, RosterHost } from '@metad/metad-api/client';
import { HOST_MEMBERS } from '@metad/metad-api/internal/vm/host-members';
import type { Grant } from '../../../operator-shared/src/grant.ts';
import { withProfileKey } from '../../../operator-shared/src/hosts/profile-changes.ts';
import { describeDrive, describeReboot } from '../../../operator-shared/src/reboots.ts';
import { Badge, Card, Facts } from '../parts/layout.tsx';
import { useEmptyTargets } from '../parts/path-hints.tsx';
import { DataLink, GatewayLink, ProfileLinks, shortened, Text, Time } from '../parts/text.tsx';

// The read-only cards of a host's page.

function lines(texts: readonly string[]) {
  return texts.length === 0
    ? null
    : texts.map((text) => (
        <div key={text}>
          <Text of={text} />
        </div>
      ));
}

/** The host's addresses and settings. The audiences and JWT claims are those of its identity tokens. */
export function Details({
  host,
  listed,
}: {
  readonly host: ManagedHost;
  readonly listed: RosterHost | null;
}) {
  const { addresses, macs = [], identity, profiles, enrolled } = host;
  const members = HOST_MEMBERS.map(
    ([name, { heading }]) =>
      [heading, host[name] && lines([host[name] === true ? 'yes' : String(host[name])])] as const,
  );
  const vm = listed?.vm;
  return (
    <Card title="Details">
      <Facts
        rows={[
          ['Addresses', lines(addresses)],
          ['MAC addresses', lines(macs)],
          ['Networks', lines(allNetworksOf(host))],
          ['Profiles', profiles && <ProfileLinks key="profiles" of={profiles} />],
          // The first of `members` is the instance id. It comes before the VM's rows, so that it is near the VM's UUID.
          ...members.slice(0, 1),
          ['Enrolled', enrolled && `in ${enrolled.network}, only for the VM with the UUID ${enrolled.uuid}`],
          ['VM', vm && lines([vm.name])],
          ['Hypervisor', vm && <GatewayLink key="gateway" name={vm.gateway} />],
          ['UUID', vm?.uuid],
          ['SMBIOS product', vm?.product && lines([vm.product])],
          ['Drive', vm?.drive && describeDrive(vm)],
          [
            'Reboot',
            listed &&
              (vm || (!listed.condition?.vm && (host.files.length > 0 || host.profileFiles))) &&
              describeReboot(vm),
          ],
          ...members.slice(1),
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

/** The keys in `/self` with their targets. It marks targets without data, except profiles, which need none. */
export function Mapping({
  grant,
  profiles,
}: {
  readonly grant: Grant;
  readonly profiles: ManagedHost['profiles'];
}) {
  const empty = useEmptyTargets([...grant.mapping.values()].flat());
  const rows = [...withProfileKey(grant, profiles).mapping].map(([key, target]) => {
    const layers = [target].flat();
    const links = layers.map((path, i) => (
      <div key={i}>
        <DataLink path={path} /> {layers.length > 1 && <span class="muted">layer {i + 1}</span>}{' '}
        {empty.includes(path) && <Badge tone="warn">no data</Badge>}
      </div>
    ));
    return [shortened(`/self${key}`), links] as const;
  });
  return (
    <Card title="Mapping">
      {rows.length === 0 ? (
        <p class="padded muted">This host has no mapping, so its /self is empty.</p>
      ) : (
        <Facts rows={rows} />
      )}
    </Card>
  );
}

export function ReportBadge({ report: { boot, allowed } }: { readonly report: HostReport }) {
  if (boot !== null) return <Badge tone="good">has reported</Badge>;
  return allowed ? <Badge tone="warn">has not reported</Badge> : <Badge>reports are off</Badge>;
}

/** What the guest has posted after its boot. It only says that there is a password, and never shows it. */
export function Report({ report: { boot, password, allowed } }: { readonly report: HostReport }) {
  return (
    <Card title="Report of the guest">
      {boot === null && password === null ? (
        <p class="padded muted">
          {allowed
            ? 'None yet. The guest reports its SSH host keys at the end of its boot, if its user-data has phone_home.'
            : 'No network of this host allows guests to report SSH host keys and passwords. You can turn reports on for a network on the Networks page.'}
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

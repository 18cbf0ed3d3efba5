import type { CredentialScopes } from '@metad/metad-api/client';
import { ClusterPage } from '../cluster/cluster-page.tsx';
import { DataPage } from '../data/data-page.tsx';
import { GuestsPage } from '../delivery/guests-page.tsx';
import { GatewayPage } from '../gateways/gateway-page.tsx';
import { GatewaysPage } from '../gateways/gateways-page.tsx';
import { HistoryPage, VersionPage } from '../history/history-page.tsx';
import { HostsPage } from '../host-list/hosts-page.tsx';
import { AddHostPage } from '../hosts/add-host.tsx';
import { ClientPage, HostPage } from '../hosts/host-page.tsx';
import { NetworksPage } from '../networks/networks-page.tsx';
import type { IconName } from '../parts/icon.tsx';
import { PageHead } from '../parts/layout.tsx';
import { Empty, Forbidden } from '../parts/notice.tsx';
import { ProfilePage } from '../profiles/profile-page.tsx';
import { ProfilesPage } from '../profiles/profiles-page.tsx';
import { LINKS, type Route, routeOf } from '../state/route.ts';
import { hasScope, maySeeData, maySeeHosts } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';

/** An entry of the navigation. */
interface Section {
  readonly title: string;
  readonly icon: IconName;
  readonly link: string;
  /** The routes that belong to this section. */
  readonly routes: readonly Route['type'][];
  readonly isOffered: (scopes: CredentialScopes) => boolean;
  /** The scopes that `isOffered` requires, in words for a user without them. */
  readonly needs: string;
}

const FOR_HOST_READERS = {
  isOffered: maySeeHosts,
  needs: 'the scope "rules", or the scope "read" for all paths',
};

export const SECTIONS: readonly Section[] = [
  {
    title: 'Guests',
    icon: 'guests',
    link: LINKS.guests,
    routes: ['guests'],
    ...FOR_HOST_READERS,
  },
  {
    title: 'Cluster',
    icon: 'cluster',
    link: LINKS.cluster,
    routes: ['cluster'],
    isOffered: (scopes) => hasScope(scopes, 'metrics'),
    needs: 'the scope "metrics"',
  },
  {
    title: 'Hosts',
    icon: 'hosts',
    link: LINKS.hosts(),
    routes: ['hosts', 'host', 'client', 'addHost'],
    ...FOR_HOST_READERS,
  },
  {
    title: 'Profiles',
    icon: 'profiles',
    link: LINKS.profiles,
    routes: ['profiles', 'profile'],
    ...FOR_HOST_READERS,
  },
  {
    title: 'Networks',
    icon: 'networks',
    link: LINKS.networks,
    routes: ['networks'],
    ...FOR_HOST_READERS,
  },
  {
    title: 'Gateways',
    icon: 'gateways',
    link: LINKS.gateways,
    routes: ['gateways', 'gateway'],
    ...FOR_HOST_READERS,
  },
  {
    title: 'Data',
    icon: 'branch',
    link: LINKS.data('/'),
    routes: ['data'],
    isOffered: maySeeData,
    needs: 'the scope "read"',
  },
  {
    title: 'History',
    icon: 'history',
    link: LINKS.history(),
    routes: ['history', 'version'],
    isOffered: (scopes) => maySeeData(scopes) || maySeeHosts(scopes),
    needs: 'the scope "read" or "rules"',
  },
];

/** Returns the section of a route. The start route belongs to the first section that the token may see. */
export function sectionOf({ type }: Route, scopes: CredentialScopes): Section | undefined {
  if (type === 'start') return SECTIONS.find(({ isOffered }) => isOffered(scopes));
  return SECTIONS.find(({ routes }) => routes.includes(type));
}

/** Shows the page of a route, or says which scopes the token is missing for it. */
export function Page({ route: given }: { readonly route: Route }) {
  const { scopes } = useSession();
  const section = sectionOf(given, scopes);
  if (!SECTIONS.some(({ isOffered }) => isOffered(scopes)))
    return (
      <>
        <PageHead title="No pages for this token" />
        <Forbidden needs='one of the scopes "read", "rules" and "metrics"' />
      </>
    );
  if (section !== undefined && !section.isOffered(scopes))
    return (
      <>
        <PageHead title={section.title} />
        <Forbidden needs={section.needs} />
      </>
    );
  const route = given.type === 'start' && section ? routeOf(section.link) : given;
  switch (route.type) {
    case 'guests':
      return <GuestsPage />;
    case 'cluster':
      return <ClusterPage />;
    case 'hosts':
      return <HostsPage filter={route.filter} cursors={route.cursors} />;
    case 'host':
      return <HostPage key={route.name} name={route.name} path={route.path} />;
    case 'client':
      return <ClientPage key={route.address} address={route.address} path={route.path} />;
    case 'addHost':
      return <AddHostPage key={JSON.stringify(route)} {...route} />;
    case 'profiles':
      return <ProfilesPage />;
    case 'profile':
      return <ProfilePage key={route.name} name={route.name} />;
    case 'networks':
      return <NetworksPage />;
    case 'gateways':
      return <GatewaysPage />;
    case 'gateway':
      return <GatewayPage key={route.name} name={route.name} />;
    case 'data':
      return <DataPage path={route.path} />;
    case 'history':
      return <HistoryPage filter={route.filter} />;
    case 'version':
      return <VersionPage key={route.version} version={route.version} />;
    default:
      return (
        <>
          <PageHead title="Not found" />
          <Empty icon="search" title="This link leads nowhere">
            <p>The link may be incomplete. Choose a section in the navigation.</p>
          </Empty>
        </>
      );
  }
}

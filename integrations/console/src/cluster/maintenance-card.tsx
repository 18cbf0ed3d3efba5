import { type ClusterView, listNodes } from '../../../operator-shared/src/cluster-view.ts';
import { findExpiryFaults } from '../../../operator-shared/src/expiries.ts';
import { testCluster } from '../../../operator-shared/src/health.ts';
import {
  backupPlacesOf,
  describeBackup,
  describePlace,
  findBackupFaults,
  lastBackupOf,
} from '../../../operator-shared/src/last-backup.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { Icon } from '../parts/icon.tsx';
import { Card } from '../parts/layout.tsx';
import { Loaded } from '../parts/notice.tsx';
import { LINKS } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useClusterView } from './use-cluster-view.ts';

const REFRESH_MS = 5000;

/**
 * The card on the page Guests with everything that could stop the service soon: failed health tests, an overdue backup,
 * and certificates, invitations and credentials that expire.
 */
export function MaintenanceCard({ hasGatewayWarnings }: { readonly hasGatewayWarnings: boolean }) {
  const { contact } = useSession();
  const read = useClusterView(REFRESH_MS);
  if (contact === 'lost') return null;
  return (
    <Card title="Maintenance" actions={<a href={LINKS.cluster}>Open Cluster</a>}>
      <Loaded read={read.error === undefined ? read : { ...read, value: undefined }}>
        {(view) => {
          const failed = testCluster(view).filter(({ passed }) => !passed);
          const expiries = findExpiryFaults(view);
          const unknown = view.members.filter(({ status }) => !status?.expiries);
          return (
            <ul class="findings">
              {failed.length === 0 ? (
                hasGatewayWarnings ? (
                  <Line tone="warn" text="the nodes work, but gateways need attention" />
                ) : (
                  <Line text="the cluster passes all tests" />
                )
              ) : (
                <Line
                  tone="bad"
                  text={`the cluster fails ${plural(failed.length, 'test')}: ${failed.map(({ test }) => test).join(', ')}`}
                />
              )}
              <Backup view={view} />
              {unknown.length > 0 ? (
                <Line
                  tone="muted"
                  text={`the expiry dates of certificates and credentials on ${listNodes(unknown)} are not known`}
                />
              ) : (
                expiries.length === 0 && <Line text="no certificate, invitation or credential expires soon" />
              )}
              {expiries.map(({ fault, remedy }) => (
                <Line key={fault} tone="warn" text={fault} remedy={remedy} />
              ))}
            </ul>
          );
        }}
      </Loaded>
    </Card>
  );
}

function Backup({ view }: { readonly view: ClusterView }) {
  const last = lastBackupOf(view);
  if (last === null) return <Line tone="muted" text="no backup is recorded" />;
  const places = backupPlacesOf(view);
  const [overdue] = findBackupFaults(view);
  const line = (text: string, isOverdue: boolean) =>
    isOverdue && overdue ? (
      <Line key={text} tone="warn" text={text} remedy={overdue.remedy} />
    ) : (
      <Line key={text} text={text} />
    );
  return (
    <>
      {line(`the last backup was made ${describeBackup(last)}`, last.overdue)}
      {places.map((place) => line(`in ${printable(place.name)}: ${describePlace(place)}`, place.overdue))}
    </>
  );
}

/** One finding. Without `tone`, it shows a check mark. */
function Line({
  tone,
  text,
  remedy,
}: {
  readonly tone?: 'muted' | 'warn' | 'bad';
  readonly text: string;
  readonly remedy?: string;
}) {
  return (
    <li class={tone}>
      <Icon name={tone === undefined ? 'check' : tone === 'muted' ? 'info' : 'warning'} />
      <div>
        <p>{text}.</p>
        {remedy && <p class="muted">{remedy}.</p>}
      </div>
    </li>
  );
}

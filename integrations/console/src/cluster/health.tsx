import type { ClusterView } from '../../../operator-shared/src/cluster-view.ts';
import { readExposureFindings } from '../../../operator-shared/src/exposures.ts';
import { readGatewayFindings } from '../../../operator-shared/src/gateway-checks.ts';
import { readGuestFaults } from '../../../operator-shared/src/guest-lockouts.ts';
import { type Finding, testCluster, warningsOf } from '../../../operator-shared/src/health.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { findRestoreFindings } from '../../../operator-shared/src/unconfirmed-restore.ts';
import { Icon } from '../parts/icon.tsx';
import { Badge, Card } from '../parts/layout.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/** Each read makes the node query the request logs of all members, so the interval is long. */
const GUESTS = { everyMs: 10_000, isCostly: true };
const GATEWAYS = { everyMs: 5000, isCostly: true };

/** The text for each test when it passes. */
const PASSED: Readonly<Record<string, string>> = {
  leader: 'There is a leader',
  writes: 'The cluster accepts writes',
  connections: 'All members are connected',
  current: 'No member is stale',
  quarantine: 'No member is in quarantine',
  data: 'No member is known to be damaged',
  failures: 'Enough voters are running',
  lag: 'No member is far behind',
  disks: 'No disk hangs or is nearly full',
  releases: 'All members run the same release',
  threads: 'No thread is stuck',
  strays: 'No node of another cluster connects',
  gateways: 'Gateways',
};

/** The findings about gateways. Empty while they load. */
export function useGatewayFindings(): readonly Finding[] {
  const { client } = useSession();
  return (
    useRead('gateways', (options) => readGatewayFindings(client.gateways, options), GATEWAYS).value ?? []
  );
}

/** The card with the tests and warnings of `metadctl check health`. Both use the checks in `shared/`. */
export function Health({ view }: { readonly view: ClusterView }) {
  const { client } = useSession();
  const guests = useRead('guests', (options) => readGuestFaults(client.fleet, options), GUESTS);
  const gateways = useGatewayFindings();
  const exposures = useRead(
    'exposures',
    (options) => readExposureFindings(client.exposures, options),
    GUESTS,
  );
  const tests = [
    ...testCluster(view),
    ...findRestoreFindings(view),
    ...gateways.filter(({ warning }) => !warning),
  ];
  const failed = tests.filter(({ passed }) => !passed);
  const warnings = byRemedy([
    ...gateways.filter(({ warning }) => warning),
    ...(exposures.value ?? []),
    ...warningsOf(view, guests.value),
  ]);
  return (
    <Card
      title="Health"
      actions={
        <>
          {failed.length === 0 ? (
            <Badge tone="good">all tests pass</Badge>
          ) : (
            <Badge tone="bad">{plural(failed.length, 'failed test')}</Badge>
          )}
          {warnings.length > 0 && <Badge tone="warn">{plural(warnings.length, 'warning')}</Badge>}
        </>
      }
    >
      <ul class="findings">
        {[...byRemedy(failed), ...warnings].map(
          ([first, ...others]) =>
            first && <Problem key={`${first.test} ${first.remedy}`} finding={first} others={others} />,
        )}
        {tests
          .filter(({ passed }) => passed)
          .map(({ test, note }) => (
            <li key={test}>
              <Icon name="check" />
              {PASSED[test] ?? test}
              {note && `: ${note}`}
            </li>
          ))}
        {view.invited.length > 0 && <li class="muted">These tests do not cover invited learners.</li>}
      </ul>
    </Card>
  );
}

/**
 * Groups the findings by their remedy. One cause often fails several tests, and nodes with the same settings have the
 * same warnings.
 */
function byRemedy(findings: readonly Finding[]): Finding[][] {
  return [...Map.groupBy(findings, ({ remedy }) => remedy).values()];
}

function Problem({
  finding: { test, passed, fault = '', remedy = '' },
  others,
}: {
  readonly finding: Finding;
  readonly others: readonly Finding[];
}) {
  return (
    <li class={passed ? 'warn' : 'bad'}>
      <Icon name="warning" />
      <div>
        <strong>{test}</strong>
        <p>{printable(fault)}.</p>
        {others.length > 0 && (
          <details>
            <summary>{others.length} more with this remedy</summary>
            {[...new Set(others.map((other) => other.fault ?? ''))].map((text) => (
              <p key={text}>{printable(text)}.</p>
            ))}
          </details>
        )}
        <p class="muted">To repair it, {printable(remedy)}.</p>
      </div>
    </li>
  );
}

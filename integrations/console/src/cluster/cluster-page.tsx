import { useState } from 'preact/hooks';
import {
  type ClusterView,
  describeTolerance,
  hasCaughtUp,
  isInvited,
  type Member,
} from '../../../operator-shared/src/cluster-view.ts';
import {
  ageOf,
  lastComparisonOf,
  resultOf,
  summarizeComparison,
} from '../../../operator-shared/src/comparisons.ts';
import {
  chooseRows,
  describeMissingStatus,
  isUnwell,
  summarizeInvited,
} from '../../../operator-shared/src/invited-learner-checks.ts';
import { backupPlacesOf, lastBackupOf } from '../../../operator-shared/src/last-backup.ts';
import { formatLoad, isBusy } from '../../../operator-shared/src/load.ts';
import { formatRoundTrip } from '../../../operator-shared/src/round-trips.ts';
import { slowNoteOf } from '../../../operator-shared/src/slow-nodes.ts';
import { formatBytes, formatSpan, plural, printable } from '../../../operator-shared/src/text.ts';
import { Badge, Card, Facts, PageHead, Table } from '../parts/layout.tsx';
import { Empty, Loaded } from '../parts/notice.tsx';
import { Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { Charts } from './charts.tsx';
import { Health } from './health.tsx';
import { Invitations } from './invitations.tsx';
import { MemberCommands } from './member-commands.tsx';
import { Topology, toneOf } from './topology.tsx';
import { useClusterView } from './use-cluster-view.ts';

const REFRESH_MS = 2000;

/** The columns that need a member's own status. */
const STATUS_HEADS = [
  'Links',
  'Lag',
  'Round trip',
  'CPU',
  'Reads/s',
  'Waiting',
  'Version',
  'Free disk',
  'Release',
];

/**
 * The page Cluster: the leader, the members with their links, health, charts and invitations, as one node sees them.
 */
export function ClusterPage() {
  const { contact } = useSession();
  const read = useClusterView(REFRESH_MS);
  const asked = read.value?.asked;
  // The session notices a dead node long before this read gives up.
  const isViewOutdated = read.error !== undefined || contact === 'lost';
  return (
    <>
      <PageHead title="Cluster">
        {asked && (
          <span class="muted">
            as node {asked.id} {isViewOutdated ? 'last saw it' : 'sees it'}
          </span>
        )}
      </PageHead>
      <Loaded read={read}>
        {(view) =>
          view.members.length > 0 ? (
            <Overview view={view} isViewOutdated={isViewOutdated} />
          ) : (
            <Empty icon="cluster" title="This node has no cluster yet">
              <p>
                {printable(
                  view.asked.waits_for ??
                    'The node is waiting to be added. Run metadctl member add against a member of the cluster.',
                )}
              </p>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

/**
 * The content of the page. With `isViewOutdated`, the node no longer responds, so nothing is shown that could look
 * healthy.
 */
function Overview({
  view,
  isViewOutdated,
}: {
  readonly view: ClusterView;
  readonly isViewOutdated: boolean;
}) {
  const { scopes } = useSession();
  return (
    <>
      {isViewOutdated ? (
        <Card title="Health" actions={<Badge tone="bad">unknown</Badge>}>
          <p class="padded">
            Node {view.asked.id} does not respond. The members had these cluster addresses:
          </p>
          <Facts
            rows={view.members.map(({ id, address }) => [`Node ${id}`, <Text key={id} of={address} />])}
          />
        </Card>
      ) : (
        <>
          <Summary view={view} />
          <div class="columns cluster">
            <div class="stack">
              <Card title="Nodes and links">
                <Topology view={view} />
              </Card>
              <Charts node={view.asked.id} />
            </div>
            <Health view={view} />
          </div>
          <Members view={view} />
        </>
      )}
      {scopes.admin && <Invitations isHidden={isViewOutdated} />}
    </>
  );
}

/** The table of members. Of many invited learners, it first shows only those that need attention. */
function Members({ view }: { readonly view: ClusterView }) {
  const [showsAll, setShowsAll] = useState(false);
  const chosen = chooseRows(view, (learner) => isUnwell(learner, view) || isBusy(learner));
  const members = [...view.members, ...(showsAll ? view.invited : chosen)];
  return (
    <Card title="Members" actions={view.isChanging && <Badge tone="warn">the voters are changing</Badge>}>
      <Table label="All members" heads={['Node', 'Role', 'Address', ...STATUS_HEADS]}>
        {members.map((member) => (
          <MemberRow key={member.id} member={member} view={view} />
        ))}
      </Table>
      {chosen.length < view.invited.length && (
        <footer class="row">
          <span class="muted">{summarizeInvited(view)}</span>
          <button type="button" onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? 'Show fewer' : 'Show all'}
          </button>
        </footer>
      )}
      <MemberCommands members={members} />
    </Card>
  );
}

/** The row of tiles: leader, fault tolerance, members that respond, last consistency check, last backup and release. */
function Summary({ view }: { readonly view: ClusterView }) {
  const { leader, members, invited, voters, faultTolerance, asked } = view;
  const all = [...members, ...invited];
  // An invited learner that has no link with this node is shown as responding if it has a link with the leader.
  const answering = all.filter(
    ({ noAnswer, isConnected }) => noAnswer === null || (noAnswer.cause === 'noLink' && isConnected),
  ).length;
  const learners = all.filter(({ isVoter }) => !isVoter).length;
  // The leader may be known, although it does not respond.
  const leaderId = leader?.id ?? asked.current_leader;
  const backup = lastBackupOf(view);
  const overduePlaces = backupPlacesOf(view).filter(({ overdue }) => overdue).length;
  const overdueNote = backup?.overdue
    ? 'overdue, '
    : overduePlaces > 0
      ? `${plural(overduePlaces, 'location')} overdue; `
      : '';
  // Each tile is a name, a value, a note and a CSS class for the value's colour.
  const tiles = [
    leaderId === null
      ? ['Leader', 'None', 'nothing can be written', 'bad']
      : [
          'Leader',
          `Node ${leaderId}`,
          leader === null ? 'not responding' : `in term ${leader.current_term}`,
          leader === null ? 'warn' : '',
        ],
    leaderId === null
      ? ['Fault tolerance', '0', 'the cluster needs a majority of the voters', 'bad']
      : [
          'Fault tolerance',
          String(faultTolerance),
          describeTolerance(view),
          !view.hasQuorum ? 'bad' : faultTolerance === 0 ? 'warn' : '',
        ],
    [
      'Members up',
      `${answering} of ${all.length}`,
      `${plural(voters.length, 'voter')}, ${plural(learners, 'learner')}`,
      answering < all.length ? 'warn' : '',
    ],
    comparisonTile(view),
    backup === null
      ? ['Last backup', 'None', 'none is recorded', '']
      : [
          'Last backup',
          `${formatSpan(backup.age_ms)} ago`,
          `${overdueNote}version ${backup.version}, ${backup.encrypted ? 'encrypted' : 'not encrypted'}`,
          overdueNote && 'warn',
        ],
    ['Release', printable(asked.release), `feature level ${asked.feature_level}`, ''],
  ];
  return (
    <dl class="tiles">
      {tiles.map(([name, value, note, tone]) => (
        <div key={name} class="card">
          <dt>{name}</dt>
          <dd class={`figure ${tone}`}>{value}</dd>
          <dd class="muted">{note}</dd>
        </div>
      ))}
    </dl>
  );
}

const TONE_OF_RESULT = { equal: '', alone: '', incomplete: 'warn', outvoted: 'warn', disputed: 'bad' };

function comparisonTile(view: ClusterView): string[] {
  const comparison = lastComparisonOf(view);
  const name = 'Last data check';
  if (comparison !== null)
    return [
      name,
      ageOf(comparison),
      summarizeComparison(comparison, view),
      TONE_OF_RESULT[resultOf(comparison, view)],
    ];
  return [name, 'None', 'none since the nodes started', ''];
}

function MemberRow({ member, view }: { readonly member: Member; readonly view: ClusterView }) {
  const { id, role, address, status, lag } = member;
  const links = Object.values(status?.links ?? {});
  const [cpu, reads, waiting] = formatLoad(member) ?? ['–', '–', '–'];
  const slowNote = slowNoteOf(member);
  const missingStatus = isInvited(member) ? describeMissingStatus(member, view) : null;
  return (
    <tr>
      <th scope="row">{id}</th>
      <td>
        <Badge tone={toneOf(member, view)}>{role}</Badge>
        {slowNote !== null && (
          <>
            {' '}
            <Badge tone="warn">{slowNote}</Badge>
          </>
        )}
        {isBusy(member) && (
          <>
            {' '}
            <Badge tone="warn">high load</Badge>
          </>
        )}
        {member.damage !== null && (
          <>
            {' '}
            <Badge tone="bad">damaged</Badge>
          </>
        )}
      </td>
      <td>
        <Text of={address} />
      </td>
      {missingStatus !== null ? (
        <td colSpan={STATUS_HEADS.length} class={toneOf(member, view) === 'warn' ? 'warn' : 'muted'}>
          {printable(missingStatus)}
        </td>
      ) : status === null ? (
        <td colSpan={STATUS_HEADS.length} class="bad">
          {member.isConnected ? 'connected, but does not respond' : 'not connected'}
        </td>
      ) : (
        <>
          <td>{links.length === 0 ? '–' : `${links.filter(Boolean).length} of ${links.length}`}</td>
          <td class={lag === null || hasCaughtUp(member) ? '' : 'warn'}>
            {lag?.toLocaleString('en') ?? '–'}
          </td>
          <td>{formatRoundTrip(member, view) ?? '–'}</td>
          <td>{cpu}</td>
          <td>{reads}</td>
          <td>{waiting}</td>
          <td>{status.version ?? '–'}</td>
          <td class={status.disk_short ? 'bad' : ''}>
            {status.disk_free_bytes === null ? '–' : formatBytes(status.disk_free_bytes)}
          </td>
          <td>{printable(status.release)}</td>
        </>
      )}
    </tr>
  );
}

import type { AppliedState, RolloutHost, Rollout as RolloutResult } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { Check } from '../parts/controls.tsx';
import { Badge, Table, type Tone } from '../parts/layout.tsx';
import { Failure, Loaded, UnreachableNodes } from '../parts/notice.tsx';
import { Ago, MachineLink, shortened, Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/**
 * A rollout is polled. Other reads repeat when the version of the state changes, but a guest's request changes no
 * state.
 */
const REFRESH_MS = 1000;
const ACTIVE_SECONDS = 600;

const STATES: Readonly<Record<AppliedState, { readonly tone: Tone; readonly meaning: string }>> = {
  applied: { tone: 'good', meaning: 'These hosts report that they have applied the change' },
  failed: {
    tone: 'bad',
    meaning:
      'These hosts report that they could not apply the change, or the change causes their requests to be refused',
  },
  delivered: { tone: 'good', meaning: 'These hosts were sent the change' },
  behind: {
    tone: 'warn',
    meaning: 'These hosts have read a value that has since changed, and have not been sent the change',
  },
  unknown: { tone: 'accent', meaning: 'The requests of these hosts may be missing from the request logs' },
  idle: { tone: 'plain', meaning: 'These hosts have not requested any of the changed values' },
  absent: {
    tone: 'plain',
    meaning: 'These hosts are absent from their group, so the rollout does not wait for them',
  },
};
const ORDER = Object.keys(STATES) as AppliedState[];
/**
 * Replaces `STATES.delivered` while the rollout shows whether hosts have applied the change. A delivery alone is then
 * not yet a success.
 */
const UNAPPLIED = {
  tone: 'plain',
  meaning: 'These hosts were sent the change, but have not reported that they have applied it',
} as const;

/**
 * Shows live the rollout of a version, like `metadctl rollout`. It lists up to `limit` hosts that hold the rollout
 * back.
 */
export function Rollout({ version, limit }: { readonly version: number; readonly limit: number }) {
  const { client } = useSession();
  const [countsOnlyRecent, setCountsOnlyRecent] = useState(false);
  /** Whether to show which hosts have applied the version. Null until the user clicks the checkbox. */
  const [choice, setChoice] = useState<boolean | null>(null);
  const activeSeconds = countsOnlyRecent ? ACTIVE_SECONDS : undefined;
  const read = useRead(
    `${version} ${countsOnlyRecent} ${choice}`,
    async (options) => {
      const ask = (applied: boolean) =>
        client.audience.rollout(version, { ...options, limit, activeSeconds, applied });
      if (choice !== null) return await ask(choice);
      // By default, count the guests' claims. Counting deliveries would show a failed host as green, because it was
      // sent the version too. If there are no claims, as when no guest runs the agent, count deliveries instead.
      const byClaims = await ask(true);
      const { counts, hosts } = byClaims;
      return counts.applied || counts.failed || hosts.some(({ claim }) => claim)
        ? byClaims
        : await ask(false);
    },
    { everyMs: REFRESH_MS, isCostly: true, keepsLast: true },
  );
  const applied = choice ?? read.value?.counts.applied !== undefined;
  return (
    <Loaded read={read}>
      {(rollout) => (
        <>
          <div class="padded stack">
            <Failure error={read.error} />
            <Bar rollout={rollout} />
            <ClaimNotes rollout={rollout} />
            <UnreachableNodes of={rollout.silent} />
            {rollout.supersededBy && (
              <p class="warn">
                Version {rollout.supersededBy} has replaced this one before every host{' '}
                {applied ? 'had applied' : 'was sent'} it.
              </p>
            )}
            {!rollout.exact && (
              <p class="muted">
                {rollout.unkept === version
                  ? 'The history does not record what this version changed, so this report assumes that it affects every host.'
                  : `The history does not record what the later version ${rollout.unkept} changed. It may have overwritten the changes of this version.`}
              </p>
            )}
            <Check label="Show whether the hosts have applied it" checked={applied} onChange={setChoice} />
            {(countsOnlyRecent || !rollout.complete) && (
              <Check
                label="Count only the requests of the last 10 minutes"
                checked={countsOnlyRecent}
                onChange={setCountsOnlyRecent}
              />
            )}
          </div>
          {rollout.hosts.length > 0 && (
            <div class="readers">
              <Table
                label="Hosts without the change"
                heads={['Host', 'State', 'Last request', 'Path', 'Has version', 'Note']}
              >
                {rollout.hosts.map((one) => (
                  <PendingHostRow key={one.host ?? one.address ?? one.range} host={one} />
                ))}
              </Table>
            </div>
          )}
          {rollout.truncated && <p class="padded muted">Only the first {limit} hosts are shown.</p>}
        </>
      )}
    </Loaded>
  );
}

/** The bar and the counts of hosts by state. `counts.applied` is present only if the rollout counts claims. */
function Bar({ rollout: { counts } }: { readonly rollout: RolloutResult<AppliedState> }) {
  const byClaims = counts.applied !== undefined;
  const present = ORDER.filter((state) => counts[state]);
  if (present.length === 0) return <p class="muted">This version affects no host.</p>;
  return (
    <div class={byClaims ? 'rollout by-claims' : 'rollout'}>
      <div class="bar" aria-hidden="true">
        {present.map((state) => (
          <span key={state} class={state} style={{ flexGrow: counts[state] ?? 0 }} />
        ))}
      </div>
      <ul aria-label="Hosts by state">
        {ORDER.filter((state) => (state === 'unknown' ? counts.unknown > 0 : state in counts)).map(
          (state) => (
            <li
              key={state}
              class={state}
              title={(byClaims && state === 'delivered' ? UNAPPLIED : STATES[state]).meaning}
            >
              <strong>{counts[state]?.toLocaleString('en')}</strong> {state}
            </li>
          ),
        )}
      </ul>
    </div>
  );
}

/** Warns if a rollout is complete although no host has applied it, or if hosts were failing before this version. */
function ClaimNotes({ rollout }: { readonly rollout: RolloutResult<AppliedState> }) {
  const { counts, complete, failingBefore = 0 } = rollout;
  if (complete && counts.applied === 0 && counts.idle > 0)
    return <p class="warn">No host has applied this version.</p>;
  if (failingBefore === 0) return null;
  return (
    <p class="warn">
      {plural(failingBefore, 'host was', 'hosts were')} failing before this version. Undoing this version
      won't fix those failures.
    </p>
  );
}

function PendingHostRow({ host }: { readonly host: RolloutHost<AppliedState> }) {
  const { state, time, path, version, reason, waiting, failingSince, lockedOut } = host;
  const label = failingSince ? 'failing before' : lockedOut ? 'locked out' : state;
  return (
    <tr>
      <th scope="row">
        <MachineLink of={host} />
      </th>
      <td>
        <Badge tone={(state === 'delivered' ? UNAPPLIED : STATES[state]).tone}>{label}</Badge>
      </td>
      <td>{time === null ? '–' : <Ago iso={time} />}</td>
      <td>{path === null ? '–' : <Text of={path} />}</td>
      <td>{version ?? '–'}</td>
      <td class="muted">
        <bdi>{shortened(reason ?? (waiting ? 'its request is open' : '–'))}</bdi>
      </td>
    </tr>
  );
}

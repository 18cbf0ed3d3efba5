import type { AppliedState, Rollout as Found, RolloutHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { Check } from '../parts/controls.tsx';
import { Badge, Table, type Tone } from '../parts/layout.tsx';
import { Failure, Loaded, Silence } from '../parts/notice.tsx';
import { Ago, MachineLink, shortened, Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/** Requests make no version, so the session's pulse does not tell of them. */
const REFRESH_MS = 1000;
const ACTIVE_SECONDS = 600;

const STATES: Readonly<Record<AppliedState, { readonly tone: Tone; readonly meaning: string }>> = {
  applied: { tone: 'good', meaning: 'They say that they have applied the change' },
  failed: { tone: 'bad', meaning: 'They say that they could not apply the change' },
  delivered: { tone: 'good', meaning: 'They were sent the change' },
  behind: { tone: 'warn', meaning: 'They read a changed value, and were not sent the change' },
  unknown: { tone: 'accent', meaning: 'A node may have lost their requests' },
  idle: { tone: 'plain', meaning: 'They have not asked for a changed value' },
};
const ORDER = Object.keys(STATES) as AppliedState[];
/** When the change must be applied, sending it is not enough. */
const UNAPPLIED = {
  tone: 'plain',
  meaning: 'They were sent the change, and have not said that they have applied it',
} as const;

/** Like `metadctl rollout`, and live. It lists up to `limit` hosts that hold the rollout back. */
export function Rollout({ version, limit }: { readonly version: number; readonly limit: number }) {
  const { client } = useSession();
  const [isRecent, setRecent] = useState(false);
  const [applied, setApplied] = useState(false);
  const activeSeconds = isRecent ? ACTIVE_SECONDS : undefined;
  const read = useRead(
    `${version} ${isRecent} ${applied}`,
    (options) => client.audience.rollout(version, { ...options, limit, activeSeconds, applied }),
    { everyMs: REFRESH_MS, isCostly: true, keepsLast: true },
  );
  return (
    <Loaded read={read}>
      {(found) => (
        <>
          <div class="padded stack">
            <Failure error={read.error} />
            <Bar rollout={found} />
            <Silence of={found.silent} />
            {found.supersededBy && (
              <p class="warn">
                Version {found.supersededBy} has replaced this one before every host{' '}
                {applied ? 'had applied' : 'was sent'} it.
              </p>
            )}
            {!found.exact && (
              <p class="muted">
                {(found.unkept ?? version) === version
                  ? 'The changes of this version are not kept, so it concerns every host.'
                  : `The changes of the later version ${found.unkept} are not kept, and may have replaced these.`}
              </p>
            )}
            <Check label="Show whether the hosts have applied it" checked={applied} onChange={setApplied} />
            {(isRecent || !found.complete) && (
              <Check
                label="Count only the requests of the last 10 minutes"
                checked={isRecent}
                onChange={setRecent}
              />
            )}
          </div>
          {found.hosts.length > 0 && (
            <div class="readers">
              <Table
                label="Hosts that lack the change"
                heads={['Host', 'State', 'Last asked', 'For', 'Has version', 'Note']}
              >
                {found.hosts.map((one) => (
                  <Straggler key={one.host ?? one.address ?? one.range} host={one} />
                ))}
              </Table>
            </div>
          )}
          {found.truncated && <p class="padded muted">These are the first {limit}.</p>}
        </>
      )}
    </Loaded>
  );
}

function Bar({ rollout: { counts } }: { readonly rollout: Found<AppliedState> }) {
  const byClaims = counts.applied !== undefined;
  const present = ORDER.filter((state) => counts[state]);
  if (present.length === 0) return <p class="muted">This version concerns no host.</p>;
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

function Straggler({ host }: { readonly host: RolloutHost<AppliedState> }) {
  const { state, time, path, version, reason, waiting } = host;
  return (
    <tr>
      <th scope="row">
        <MachineLink of={host} />
      </th>
      <td>
        <Badge tone={(state === 'delivered' ? UNAPPLIED : STATES[state]).tone}>{state}</Badge>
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

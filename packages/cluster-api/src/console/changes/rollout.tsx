import type { Rollout as Found, RolloutHost, RolloutState } from '@metad/metad-api/client';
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

const STATES: Readonly<Record<RolloutState, { readonly tone: Tone; readonly meaning: string }>> = {
  delivered: { tone: 'good', meaning: 'They were sent the change' },
  behind: { tone: 'warn', meaning: 'They read a changed value, and were not sent the change' },
  unknown: { tone: 'accent', meaning: 'A node may have lost their requests' },
  idle: { tone: 'plain', meaning: 'They have not asked for a changed value' },
};
const ORDER = Object.keys(STATES) as RolloutState[];

/** Like `metadctl rollout`, and live. It lists up to `limit` hosts that are behind or unknown. */
export function Rollout({ version, limit }: { readonly version: number; readonly limit: number }) {
  const { client } = useSession();
  const [isRecent, setRecent] = useState(false);
  const activeSeconds = isRecent ? ACTIVE_SECONDS : undefined;
  const read = useRead(
    `${version} ${isRecent}`,
    (options) => client.audience.rollout(version, { ...options, limit, activeSeconds }),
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
                Version {found.supersededBy} has replaced this one before every host was sent it.
              </p>
            )}
            {!found.exact && (
              <p class="muted">
                {(found.unkept ?? version) === version
                  ? 'The changes of this version are not kept, so it concerns every host.'
                  : `The changes of the later version ${found.unkept} are not kept, and may have replaced these.`}
              </p>
            )}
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

function Bar({ rollout: { counts } }: { readonly rollout: Found }) {
  const present = ORDER.filter((state) => counts[state] > 0);
  if (present.length === 0) return <p class="muted">This version concerns no host.</p>;
  return (
    <div class="rollout">
      <div class="bar" aria-hidden="true">
        {present.map((state) => (
          <span key={state} class={state} style={{ flexGrow: counts[state] }} />
        ))}
      </div>
      <ul aria-label="Hosts by state">
        {ORDER.filter((state) => state !== 'unknown' || counts.unknown > 0).map((state) => (
          <li key={state} class={state} title={STATES[state].meaning}>
            <strong>{counts[state].toLocaleString('en')}</strong> {state}
          </li>
        ))}
      </ul>
    </div>
  );
}

function Straggler({ host }: { readonly host: RolloutHost }) {
  const { state, time, path, version, reason, waiting } = host;
  return (
    <tr>
      <th scope="row">
        <MachineLink of={host} />
      </th>
      <td>
        <Badge tone={STATES[state].tone}>{state}</Badge>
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

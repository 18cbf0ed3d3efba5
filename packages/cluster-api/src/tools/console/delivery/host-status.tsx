import type { HostStanding } from '@metad/metad-api/client';
import { Badge } from '../parts/layout.tsx';
import { Notice } from '../parts/notice.tsx';
import { shortened } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { REQUESTS_REFRESH_MS } from './requests.tsx';
import { explainGuestStatus, STATES } from './states.ts';

/** Reads the status that the host list gives a host. Null while it is not known. */
export function useHostStatus(name: string): HostStanding | null {
  const { client } = useSession();
  const read = useRead(name, (options) => client.fleet.roster({ ...options, name }), {
    everyMs: REQUESTS_REFRESH_MS,
  });
  const hosts = read.error === undefined ? read.value?.hosts : undefined;
  // A node of release 0.5.0 ignores the filter.
  return hosts?.find((host) => host.name === name)?.standing ?? null;
}

export function StateBadges({ of }: { readonly of: HostStanding }) {
  return (
    <>
      <Badge tone={STATES[of.state].tone}>{of.state}</Badge>{' '}
      {of.failure && <Badge tone={STATES.failed.tone}>failed</Badge>}
    </>
  );
}

/** Says why a host is refused, and which change it has failed to apply. */
export function StatusNotice({ of }: { readonly of: HostStanding }) {
  if (of.cause === null && of.failure === null) return null;
  const isRefused = of.state === 'refused';
  return (
    <Notice
      tone={isRefused ? 'bad' : 'warn'}
      title={isRefused ? 'Its guest is refused' : 'Its guest could not apply a change'}
    >
      <p>
        <bdi>{shortened(explainGuestStatus(of))}</bdi>
      </p>
    </Notice>
  );
}

import type { HostStanding, RefusalCause, StateFilter } from '@metad/metad-api/client';
import type { Tone } from '../parts/layout.tsx';

// The console's words for the state of a host, which follows from the requests of its guest.

/** The colour of each state, and a text that follows a number of hosts. */
export const STATES: Readonly<Record<StateFilter, { readonly tone: Tone; readonly meaning: string }>> = {
  served: { tone: 'good', meaning: 'got a response in the last 10 minutes' },
  refused: { tone: 'bad', meaning: 'were refused in the last 10 minutes, and not served since' },
  silent: { tone: 'plain', meaning: 'sent no request in the last 10 minutes' },
  failed: { tone: 'warn', meaning: 'could not apply a change' },
};

/** Why a guest is refused. */
export const REASONS: Readonly<Record<RefusalCause, string>> = {
  tokenMissing: 'a session token is required, but the guest sent none',
  tokenInvalid: 'the session token has expired, or belongs to another host',
  proxy: 'the proxy is no longer listed in the settings of the network',
  neutron: "OpenStack's proxy is no longer accepted",
  gateway: "the gateway's key is revoked, or has expired",
  noAccess: 'the mapping and rules allow none of the requested paths',
  noBootFiles: 'this host has no boot files',
  unregistered: 'the address had no mapping or rules',
  unavailable: 'the node is unavailable, or lags too far behind the leader',
  overloaded: 'a limit for clients is exceeded',
};

/** Says why a host is refused, and which change it has failed to apply. Empty if neither is the case. */
export function explainGuestStatus({ cause, failure }: HostStanding): string {
  const failed =
    failure && `version ${failure.version} of ${failure.path} failed at the step ${failure.step}`;
  return [cause && REASONS[cause], failed].filter(Boolean).join('; ');
}

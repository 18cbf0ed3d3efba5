import type { HostStanding, RefusalCause, StateFilter } from '@metad/metad-api/client';
import type { Tone } from '../parts/layout.tsx';

export const STATES: Readonly<Record<StateFilter, { readonly tone: Tone; readonly meaning: string }>> = {
  served: { tone: 'good', meaning: 'got an answer in the last 10 minutes' },
  refused: { tone: 'bad', meaning: 'were turned away at their last read' },
  silent: { tone: 'plain', meaning: 'have not asked in the last 10 minutes' },
  failed: { tone: 'warn', meaning: 'say that they could not apply a change' },
};

export const REASONS: Readonly<Record<RefusalCause, string>> = {
  tokenMissing: 'a session token is required, and none is sent',
  tokenInvalid: 'the session token has expired, or is that of another host',
  proxy: 'the proxy is no longer one of the network',
  neutron: "OpenStack's proxy is no longer accepted",
  noAccess: 'the mapping and rules allow nothing that is read',
  unregistered: 'the address had no mapping or rules',
  unavailable: 'the node is unavailable, or too far behind',
  overloaded: 'a limit for clients is exceeded',
};

/** The causes that a setting of the network can have. */
export const NETWORK_CAUSES: readonly RefusalCause[] = ['tokenMissing', 'proxy', 'neutron', 'unavailable'];

/** Why a host is refused, and what it has failed at. Empty if neither applies. */
export function explainStanding({ cause, failure }: HostStanding): string {
  const failed =
    failure && `version ${failure.version} of ${failure.path} failed at the step ${failure.step}`;
  return [cause && REASONS[cause], failed].filter(Boolean).join('; ');
}

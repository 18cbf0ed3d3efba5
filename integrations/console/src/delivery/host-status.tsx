import type { HostCondition, HostStanding, HostVm, RosterHost } from '@metad/metad-api/client';
import { conditionLabel } from '../../../operator-shared/src/hosts/conditions.ts';
import { REBOOT_RISK } from '../../../operator-shared/src/reboots.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { Badge } from '../parts/layout.tsx';
import { asSentence, Notice } from '../parts/notice.tsx';
import { shortened } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { REQUESTS_REFRESH_MS } from './requests.tsx';
import { explainGuestStatus, STATES } from './states.ts';

/** Reads a host's row of the host list, with its status and its VM. Null while it is not known. */
export function useListedHost(name: string): RosterHost | null {
  const { client } = useSession();
  const read = useRead(name, (options) => client.fleet.roster({ ...options, name }), {
    everyMs: REQUESTS_REFRESH_MS,
  });
  return read.error === undefined ? (read.value?.hosts[0] ?? null) : null;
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
      title={
        isRefused
          ? "The requests of this host's guest are refused"
          : "This host's guest could not apply a change"
      }
    >
      <p>
        <bdi>{shortened(explainGuestStatus(of))}</bdi>
      </p>
    </Notice>
  );
}

/** Warns of a VM whose reboot depends on the cluster, and says how to protect it. */
export function RebootNotice({ of }: { readonly of: HostVm }) {
  if (of.reboot !== 'at-risk') return null;
  return (
    <Notice tone="warn" title="This VM's reboots depend on the cluster">
      <p>
        The reason is that {of.cause}. So {REBOOT_RISK}.
      </p>
      <p>To protect the VM, {of.remedy}.</p>
    </Notice>
  );
}

export function ConditionNotice({ of }: { readonly of: HostCondition }) {
  if (of.remedy === null) return null;
  return (
    <Notice tone={of.vm ? 'warn' : 'info'} title={`VM status: ${conditionLabel(of)}`}>
      <p>{asSentence(printable(of.message))}</p>
      <p>Remedy: {printable(of.remedy)}</p>
    </Notice>
  );
}

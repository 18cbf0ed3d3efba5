import { z } from 'zod';
import { Groups } from '../../compact-set.ts';
import { parseWithSchema } from '../parse-json.ts';
import { type FindVms, MAX_REPORTED_NICS, REPORTED_NIC, type Vm, type VmReport } from '../vms/vm-reports.ts';
import {
  ANSWER_TOO_LONG,
  MALFORMED_ANSWER,
  type Members,
  memberIds,
  type PagedQuery,
  queryPages,
} from './paging.ts';
import { COUNT, MAX_CLIENTS_PER_QUERY, NAME, type PeerQuery } from './peer-query.ts';

// A gateway reports only to the nodes in its file. The other members get its VMs by the peer query `vms`, which leaves
// out the gateways that the asking node knows itself. Among voters, the answers are usually empty.

/** Even with the longest names, a page is smaller than the 256 KiB that a node accepts from an invited learner. */
const PAGE_NICS = 100;

const PAGE = z.object({
  vms: z.array(REPORTED_NIC.extend({ gateway: NAME })).max(PAGE_NICS),
  next: COUNT.nullable(),
});

export function writeVmPage(
  { except, from }: Extract<PeerQuery, { kind: 'vms' }>,
  reports: readonly VmReport[],
): string {
  const known = new Set(except);
  const vms: Vm[] = [];
  let total = 0;
  for (const report of reports.filter((one) => !known.has(gatewayOf(one)))) {
    const start = Math.max(0, from - total);
    vms.push(...report.vms.slice(start, start + PAGE_NICS - vms.length));
    total += report.vms.length;
  }
  const next = from + vms.length;
  return JSON.stringify({ vms, next: next < total ? next : null } satisfies z.input<typeof PAGE>);
}

/** Returns the VMs that only other members know. A member that does not answer, as one of 0.6.0, adds none. */
export async function queryPeerVms(members: Members, own: readonly VmReport[]): Promise<FindVms> {
  const except = own.slice(0, MAX_CLIENTS_PER_QUERY).map(gatewayOf);
  const [byNic, seen] = [new Groups<string, Vm>(), new Set<string>()];
  const paged: PagedQuery = {
    maxPages: MAX_REPORTED_NICS / PAGE_NICS,
    now: () => 0,
    queryAt: (from) => ({ kind: 'vms', except, from }),
    takePage(text) {
      const page = parseWithSchema(PAGE, text);
      if (page === null) return MALFORMED_ANSWER;
      if (seen.size >= MAX_REPORTED_NICS) return ANSWER_TOO_LONG;
      for (const vm of page.vms) {
        const place = `${vm.nic} ${vm.gateway}`;
        if (!seen.has(place)) byNic.add(vm.nic, vm);
        seen.add(place);
      }
      return { next: page.next };
    },
  };
  await Promise.all(memberIds(members).map((node) => queryPages(members, node, paged)));
  return (client) => byNic.get(client);
}

function gatewayOf({ vms }: VmReport): string {
  return vms[0]?.gateway ?? '';
}

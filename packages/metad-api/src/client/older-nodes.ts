import type { AssignedNetwork } from './gateway-assignments.ts';

/** The member `lost` of a gateway's report, from the sentences that a gateway of release 0.8.0 sends after a restore. */
export function lostNetworksInText(waiting: readonly string[]): AssignedNetwork[] {
  return waiting.flatMap((sentence) => {
    const [, network, bridge, vlan] =
      /^the cluster lacks (\S+) on ([^\s:]+)(?::(\d+))?$/.exec(sentence) ?? [];
    return network && bridge ? { network, bridge, vlan: vlan ? Number(vlan) : undefined } : [];
  });
}

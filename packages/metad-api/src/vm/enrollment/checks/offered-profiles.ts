import type { ContentCommand } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { profilePathOf } from '@metad/kv-store/internal/vm';
import { detailed, type Problem } from '../../../core/http/problem.ts';
import { quote } from '../../../core/render/quote.ts';
import { type Network, readNetwork } from '../../networks/networks.ts';

/** Refuses a network that would enroll VMs with another tenant's profile. No exposure could let them read it. */
export function findForeignOffer(view: StateView, operations: readonly ContentCommand[]): Problem | null {
  const only = operations.find((one) => one.type === 'setNetwork');
  if (!only?.value) return null;
  const tenantOf = (profile: string): string => view.registry().profile(profile)?.tenant ?? '';
  const foreignIn = ({ tenant, enroll = [], enrollChoices = [] }: Partial<Network>): string[] => {
    const own = tenant || enroll.map(tenantOf).find(Boolean);
    const offered = enroll.length === 0 ? [] : [...enroll, ...enrollChoices];
    return offered.filter((one) => tenantOf(one) !== '' && tenantOf(one) !== own);
  };
  const before: Partial<Network> = readNetwork(view, only.name) ?? {};
  const after: Partial<Network> = { ...before, ...JSON.parse(only.value) };
  const accepted = (before.tenant ?? '') === (after.tenant ?? '') ? foreignIn(before) : [];
  const profile = foreignIn(after).find((one) => !accepted.includes(one));
  if (profile === undefined) return null;
  const message = `any new VM in the network ${quote(only.name)} could read the profile ${quote(profile)} of the tenant ${quote(tenantOf(profile))}; offer only profiles of the network's tenant, or without a tenant`;
  return detailed<Problem>({ reason: 'conflict', message }, { path: profilePathOf(profile) });
}

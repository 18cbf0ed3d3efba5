import { isInvited } from '../access/cluster-record.ts';
import { endpointOf } from '../setup/node-settings.ts';
import { START } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { waitForPort } from './node-port.ts';
import { addressesOrAll, planRenewal } from './plans/upkeep-plans.ts';
import { Machines } from './survey.ts';

/**
 * `cluster renew`. It does not need a response from any node, because nodes with expired certificates can't be queried.
 */
export async function renew(
  addresses: readonly string[],
  days: number | undefined,
  cluster: KnownCluster,
): Promise<void> {
  const { keys } = cluster;
  await cluster.refresh();
  const machines = await Machines.survey(addressesOrAll(addresses, cluster.record), cluster);
  const plan = planRenewal(machines, addresses, cluster.record);
  if (!(await cluster.agreesTo(plan, machines))) return;
  const found = plan.chosen.map(({ holder }) => ({ holder, node: machines.at(holder.address) }));
  await keys.tentatively(async () => {
    for (const { holder, node } of found)
      await keys.certify(holder, isInvited(holder) ? { days } : { days, inUse: node.pair });
  });
  const members = found.flatMap(({ holder }) => (isInvited(holder) ? [] : [holder]));
  for (const { holder, node } of found) {
    await node.writeCertificate(holder, cluster);
    // The node may be down, because it can't start with an expired certificate.
    await node.machine.run(
      `if systemctl is-active --quiet metad; then systemctl reload metad; else ${START}; fi`,
    );
    const end = keys.certificateOf(holder)?.validToDate.toISOString().slice(0, 10);
    cluster.print(`${holder.address}: the certificate is valid until ${end}`);
  }
  for (const node of members) await keys.makeNodeFile(node, cluster.record);
  // A member with `tls_manage_cert` shows that certificate on its manage port, and not the renewed one.
  for (const { holder, node } of found)
    if (node.isLearner || !node.settings.has('tls_manage_cert'))
      await waitForPort(holder, 'certificate', cluster);
  await cluster.refresh(members.map(endpointOf));
  await cluster.save();
  // With expired certificates, no node responded to the first `refresh`, so some members may have been missing from the
  // record.
  const missed = cluster.record.nodes.flatMap((one) =>
    members.some(({ id }) => id === one.id) ? [] : one.address,
  );
  if (addresses.length === 0 && missed.length > 0) return await renew(missed, days, cluster);
  await cluster.waitUntilHealthy(
    members.filter(({ id }) => cluster.record.nodes.some((one) => one.id === id)),
  );
  cluster.print('the cluster works with the new certificates');
}

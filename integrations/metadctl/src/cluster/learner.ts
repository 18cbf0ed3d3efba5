import type { Invitation } from '@metad/metad-api/client';
import { shellWord } from '../../../operator-shared/src/text.ts';
import type { RecordedLearner } from '../access/cluster-record.ts';
import { MemberChanges } from '../admin/member-changes.ts';
import { CommandError, conflict } from '../framework/command-error.ts';
import { type Machine, NODE_SECRET } from '../setup/machine.ts';
import {
  endpointOf,
  learnerSettingsOf,
  PROXMOX_FOLDER,
  PROXMOX_NOTE,
  SETTINGS_DIR,
  withProxmoxPort,
} from '../setup/node-settings.ts';
import { InstalledNode, START } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { waitForPort } from './node-port.ts';
import { planLearner } from './plans/upkeep-plans.ts';
import { surveyWithQuorum } from './survey.ts';

export interface LearnerFlags {
  readonly reports?: true;
  readonly tokens?: true;
  /** The addresses of the hypervisors whose gateways are to prefer it. */
  readonly for?: readonly string[];
}

export async function addLearner(address: string, flags: LearnerFlags, cluster: KnownCluster): Promise<void> {
  const { machines } = await surveyWithQuorum(() => [address], cluster);
  const hypervisors: Machine[] = [];
  for (const one of flags.for ?? []) hypervisors.push(await cluster.machineAt(one));
  for (const machine of hypervisors)
    if (!(await machine.test('[ -e /etc/metad-gateway/gateway.yaml ]')))
      throw new CommandError(
        `${machine.address}: its gateway is not set up; run metad-gateway setup on that hypervisor first`,
      );
  const { learners } = cluster.record;
  const plan = planLearner(machines, cluster.record, {
    address,
    hypervisors: flags.for ?? [],
    isForced: cluster.isForced,
  });
  await cluster.installer.findLacking([address]);
  if (!(await cluster.agreesTo(plan, machines))) return;
  await cluster.installer.prepare([address]);
  const { reports = false, tokens = false } = {
    ...learners?.find((one) => one.address === address),
    ...flags,
  };
  await setUpLearner({ address, reports, tokens }, machines.installed.get(address) ?? null, cluster);
  const endpoint = endpointOf({ address });
  for (const machine of hypervisors) {
    await machine.run('metad-gateway prefer "$NODE"', { NODE: endpoint });
    cluster.print(`${machine.address}: the gateway now tries the learner first`);
  }
  if (hypervisors.length === 0) tellToPrefer(address, cluster);
}

export function tellToPrefer(address: string, cluster: KnownCluster): void {
  const url = shellWord(endpointOf({ address }));
  cluster.print(`To let gateways use this learner, run: metadctl gateway assign NAME... --prefer ${url}`);
  cluster.print(
    `If a gateway has "prefer" in its configuration file, run this on its hypervisor instead: metad-gateway prefer ${url}`,
  );
}

/** Returns the record of the learner on a machine, which may have had another address. */
export function recordOf(
  node: InstalledNode | null,
  address: string,
  { record, keys }: KnownCluster,
): RecordedLearner | undefined {
  const addresses = [node && keys.addressOfLearner(node.pair.key), address];
  return addresses.flatMap((one) => record.learners?.find((learner) => learner.address === one) ?? [])[0];
}

/**
 * Sets up a machine as an invited learner with these rights. A machine that is already such a learner keeps its data.
 */
export async function setUpLearner(
  wanted: RecordedLearner,
  present: InstalledNode | null,
  cluster: KnownCluster,
): Promise<void> {
  const { keys } = cluster;
  const { address, reports, tokens } = wanted;
  const before = recordOf(present, address, cluster);
  const machine = present?.machine ?? (await cluster.machineAt(address));
  let text = learnerSettingsOf(wanted, cluster.record, present?.text);
  const hasPort = present !== null || cluster.record.listen !== undefined;
  if (!hasPort && (await machine.test('[ -e "$FOLDER" ]', { FOLDER: PROXMOX_FOLDER }))) {
    text = withProxmoxPort(text);
    cluster.options.print(`${address}: ${PROXMOX_NOTE}`);
  }
  const node = new InstalledNode(machine, text);
  await node.expectAddressOf(text);
  const values = { DATA: node.dataDir };
  if (present === null && (await machine.test('ls -A "$DATA" 2> /dev/null | grep -qvx lost+found', values)))
    throw conflict(
      `${address}: ${node.dataDir} has the data of another node; move the files out of that directory, and run this command again`,
    );
  await keys.tentatively(() => keys.certify(wanted));
  const others = cluster.record.learners?.filter((one) => ![address, before?.address].includes(one.address));
  const save = (invitation?: Invitation) =>
    cluster.save({
      learners: [
        ...(others ?? []),
        { address, reports, tokens, invitation: invitation?.id, id: invitation?.learners[0] },
      ],
    });
  const invitations = () =>
    cluster.withSession(({ client, signal }) => client.cluster.invitations({ signal }));

  let invitation = (await invitations()).find(({ id }) => id === before?.invitation);
  const isKept =
    present !== null &&
    invitation?.reports === reports &&
    invitation.tokens === tokens &&
    invitation.learners.length > 0 &&
    (await machine.test('[ -e "$DATA/log.db" ]', values));
  if (!isKept)
    invitation = await cluster.withSession(async (session) => {
      const { client, signal } = session;
      if (present !== null) await present.setDataAside(cluster.options.print);
      const former = invitation && (await client.cluster.revokeInvitation(invitation.id, { signal }));
      for (const id of former?.learners ?? []) await new MemberChanges(session).remove(id);
      const made = await client.cluster.invite({ uses: 1, removeAfter: null, reports, tokens }, { signal });
      // The invitation is recorded before the machine gets it, so that a run after an interruption finds it.
      await save(made);
      await machine.write(`${SETTINGS_DIR}/invitation`, `${made.invitation}\n`, NODE_SECRET);
      return made;
    });
  await save(invitation);
  await node.writeCertificate(wanted, cluster);
  // It stops first, so that a run after an interruption does not take the new settings for those of the process.
  if (text !== present?.text) await machine.run('systemctl stop metad');
  await node.writeSettings(text);
  await machine.run(START);
  await waitForPort(wanted, 'data', cluster);
  const used = (await invitations()).find((one) => one.id === invitation?.id);
  await save(used);
  cluster.print(`${address}: learner ${used?.learners[0]} serves requests, and has all data`);
}

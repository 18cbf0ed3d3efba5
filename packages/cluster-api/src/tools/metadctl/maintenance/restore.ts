import { createReadStream } from 'node:fs';
import type { SnapshotManifest } from '@metad/kv-store';
import { VERSION_STEP } from '@metad/kv-store/internal';
import { parseDialAddress } from '../../../common/values/address.ts';
import { printable } from '../../shared/text.ts';
import { findMember, updated, withMembers, withNodesAt } from '../bootstrap/cluster-plan.ts';
import { waitForNodes } from '../bootstrap/form-cluster.ts';
import { word } from '../bootstrap/machine.ts';
import { clusterAddressOf, endpointOf, OWN_SETTINGS_ADVICE } from '../bootstrap/node-settings.ts';
import { MemberChanges } from '../cluster/member-changes.ts';
import { CommandError, conflict, EXIT } from '../framework/command-error.ts';
import { type ClusterRecord, type RecordedNode, votersOf } from '../setup/cluster-record.ts';
import { backUpBesideKeys, findSchedule, installSchedule, type Schedule } from './backup-schedule.ts';
import { listGateways, namesOf, tellHypervisors } from './hypervisors.ts';
import { InstalledNode, planSetup, START, STOP } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { setUpLearner } from './learner.ts';
import { type SourceFlags, withConfirmedBackup } from './restore-source.ts';

// `cluster restore`. The first node gets the backup in a folder beside its data, while everything still runs. Then the
// record names the new cluster, and from there on each run continues that one.

type Restore = NonNullable<ClusterRecord['restore']>;
type Installed = ReadonlyMap<string, InstalledNode | null>;

export async function restore(
  source: string,
  named: readonly string[],
  flags: SourceFlags,
  cluster: KnownCluster,
): Promise<void> {
  const last = cluster.record.restore;
  const member = await findMember(
    cluster.record,
    cluster,
    named.map((address) => endpointOf({ address })),
  );
  if (member !== undefined && !last?.unfinished) cluster.record = updated(cluster.record, member);
  const addresses = named.length > 0 ? named : votersOf(cluster.record).map(({ address }) => address);
  if (addresses.length === 0) throw new CommandError('name the addresses of the voters', EXIT.usage);
  const isSame = last?.source === source && last.checksum.startsWith(flags.checksum ?? '');
  const founder = cluster.record.nodes[0]?.address ?? '';
  const continues =
    isSame &&
    last.unfinished &&
    addresses.includes(founder) &&
    (await InstalledNode.find(founder, cluster)) !== null;
  const view = member === undefined || continues || cluster.isForced ? '' : await cluster.view();
  if (typeof view !== 'string' && view.hasQuorum) {
    const state = `the cluster has a quorum${isSame ? ', and was restored from there already' : ''}`;
    const text = `${state}. A restore drops all writes since the backup; if you want that, pass --force`;
    // Repeating a finished restore is no error, but only with `--checksum`: a folder or a bucket may have a newer
    // backup by now.
    if (isSame && flags.checksum !== undefined && !last.unfinished) return cluster.print(text);
    throw conflict(text);
  }

  await cluster.installer.prepare(addresses).catch((error: unknown) => {
    if (error instanceof CommandError && named.length === 0)
      error.message += '\nTo use other machines, name their addresses.';
    throw error;
  });
  const installed = new Map<string, InstalledNode | null>();
  for (const address of new Set([...(continues ? [founder] : []), ...addresses]))
    installed.set(address, await InstalledNode.findMember(address, cluster));
  const schedule = await findSchedule(
    [...installed.values()].flatMap((node) => node?.machine ?? []),
    cluster,
  );
  const before = cluster.record;
  // The record needs some cluster id, even 'unknown': a new node then waits to be added, and founds no cluster.
  cluster.record = {
    ...withMembers(before, chooseNodes(installed, cluster)),
    cluster: before.cluster ?? 'unknown',
  };
  if (continues) {
    cluster.print('continuing the restore');
    const steps = await planSetup(cluster.record.nodes, installed, cluster);
    await cluster.save();
    for (const step of steps) await step();
  } else
    await withConfirmedBackup(source, { flags, schedule, cluster }, async (file, manifest) => {
      const floor = Math.max(member?.version ?? 0, last?.version ?? 0);
      await begin({ source, file, manifest, floor }, { before, installed }, cluster);
    });
  await formRestoredCluster(installed, cluster);
  if ([...installed.values()].includes(null)) cluster.print(OWN_SETTINGS_ADVICE);
  await finish(schedule, cluster);
}

/** A machine with a node keeps its id, at any address. */
function chooseNodes(installed: Installed, { record, keys }: KnownCluster): RecordedNode[] {
  const present = [...installed].flatMap(([address, node]) =>
    node === null ? [] : [{ id: node.id, address }],
  );
  if (new Set(present.map(({ id }) => id)).size < present.length)
    throw conflict('two of these addresses lead to the same node');
  const { nodes } = withNodesAt([...installed.keys()], withMembers(record, present), keys);
  return nodes.map(({ id, address }) => ({ id, address }));
}

interface Backup {
  readonly source: string;
  readonly file: string;
  readonly manifest: SnapshotManifest;
  /** The highest version that guests are known to have seen. */
  readonly floor: number;
}

/** Restores the backup into a folder of the first node, records the new cluster, and sets up the machines. Stops no node. */
async function begin(
  { source, file, manifest, floor }: Backup,
  { before, installed }: { readonly before: ClusterRecord; readonly installed: Installed },
  cluster: KnownCluster,
): Promise<void> {
  const { nodes, non_members = [] } = cluster.record;
  const releases = new Set<string>();
  for (const { address } of nodes)
    releases.add(await (await cluster.machineAt(address)).run(['metadctl --version']));
  if (releases.size > 1)
    throw conflict('the machines have different releases of metad; install the newest package on all');
  const steps = await planSetup(nodes, installed, cluster);
  const [first] = nodes as [RecordedNode];
  // A new first machine is set up now, because `setup` would refuse it once its data directory has the restored folder.
  if (installed.get(first.address) === null) await steps.shift()?.();

  const { machine, dataDir } =
    installed.get(first.address) ?? (await InstalledNode.expect(first.address, cluster));
  // Release 0.6.0 lacks `--after_version`, so it is passed only if it matters.
  const isAhead = Math.floor(floor / VERSION_STEP) > Math.floor(manifest.version / VERSION_STEP);
  const flags = `--id ${first.id} --advertise_cluster "${clusterAddressOf(first)}" ${isAhead ? `--after_version ${floor}` : ''}`;
  const output = await machine.run(
    [
      `install -d -o metad -g metad -m 700 ${dataDir}`,
      `cd ${dataDir}`,
      'rm -rf restoring',
      `runuser -u metad -- metadctl restore - --data_dir ${dataDir}/restoring ${flags}`,
    ],
    createReadStream(file),
  );
  const [, id, version] = /new cluster ([\da-f-]+) .* at version (\d+)/.exec(output) ?? [];
  if (id === undefined) throw new CommandError(`${first.address}: metadctl restore has named no cluster`);
  await machine.run([`mv -T ${dataDir}/restoring ${dataDir}/restoring-${id}`]);
  for (const [, warning = ''] of output.matchAll(/^WARNING: (.*)/gm)) cluster.warn(warning);

  // The key directory may be a copy that is older than the backup. Then the backup names members that the record lacks.
  const unknown = [...manifest.meta.membership.nodes].flatMap(([id, { addr }]) => {
    const address = parseDialAddress(addr)?.host;
    return address === undefined || [...nodes, ...non_members].some((one) => one.id === id)
      ? []
      : [{ id, address }];
  });
  const old_nodes = [...(before.restore?.unfinished?.old_nodes ?? []), ...before.nodes, ...unknown];
  await cluster.save({
    cluster: id,
    restore: {
      source,
      checksum: manifest.checksum,
      version: Number(version),
      unfinished: { old_nodes, emptied: [] },
    },
    // The learners lose their ids, which belong to the old cluster. One whose machine becomes a voter is dropped.
    learners: before.learners?.flatMap((one) =>
      installed.has(one.address) ? [] : [{ ...one, id: undefined }],
    ),
  });
  for (const step of steps) await step();
}

/** The first node serves before the others stop, so that gateways can use those meanwhile. */
async function formRestoredCluster(installed: Installed, cluster: KnownCluster): Promise<void> {
  const { nodes, cluster: id } = cluster.record;
  const restore = cluster.record.restore as Restore;
  const { old_nodes = [], emptied = [] } = restore.unfinished ?? {};
  const [first, ...others] = nodes as [RecordedNode, ...RecordedNode[]];
  const empty = await cluster.answering(nodes, (status) => status.cluster === null);
  const isNew = ({ id, machine }: InstalledNode) =>
    installed.get(machine.address) === null || empty.some((one) => one.id === id);
  const setAside = (node: InstalledNode) =>
    node.setDataAside(isNew(node) ? () => undefined : cluster.options.print);

  const founder = installed.get(first.address) ?? (await InstalledNode.expect(first.address, cluster));
  const { machine, dataDir } = founder;
  const staged = word(`${dataDir}/restoring-${id}`);
  if (await machine.test(`[ -d ${staged} ]`)) {
    await setAside(founder);
    await machine.run([`cd ${dataDir}`, 'rm -rf restored', `mv ${staged} restored`, 'rm -rf restoring*']);
  }
  const takeOver = `cd ${dataDir}; find restored -mindepth 1 -maxdepth 1 -exec mv -t . {} +; rmdir restored; sync .`;
  await machine.run([`if [ -d ${dataDir}/restored ]; then ${takeOver}; fi`, START]);
  const [status] = await waitForNodes([first], cluster);
  if (status?.cluster !== id) {
    await cluster.save({ restore: { ...restore, source: '' } });
    throw conflict(`node ${first.id} has lost the restored data; to begin anew, run this command again`);
  }
  cluster.print(`node ${first.id} serves the new cluster ${id}, from version ${restore.version}`);
  await tellHypervisors(', unless a voter has kept its address', cluster);

  for (const { address } of others) {
    const node = installed.get(address) ?? (await InstalledNode.expect(address, cluster));
    if (!emptied.includes(node.id)) {
      await setAside(node);
      emptied.push(node.id);
      await cluster.save({ restore: { ...restore, unfinished: { old_nodes, emptied } } });
    }
    await node.machine.run([START]);
  }
  const statuses = await waitForNodes(others, cluster);
  for (const [at, node] of others.entries()) {
    const member = { id: node.id, address: clusterAddressOf(node), votes: true };
    // An empty node replaces itself, if it has lost its data since an earlier run added it.
    const add = (changes: MemberChanges) =>
      statuses[at]?.cluster === id ? changes.add(member) : changes.replace(node.id, member);
    await cluster.withSession((session) => add(new MemberChanges(session)), [first]);
  }
  await cluster.waitUntilHealthy(nodes);
}

/** The cluster works. So what fails here is reported, and does not keep the other steps from running. */
async function finish(schedule: Schedule | null, cluster: KnownCluster): Promise<void> {
  const { unfinished, ...restore } = cluster.record.restore as Restore;
  const { nodes } = cluster.record;
  for (const old of new Map(unfinished?.old_nodes.map((node) => [node.address, node])).values()) {
    if (nodes.some(({ id, address }) => id === old.id || address === old.address)) continue;
    const stop = async (node: InstalledNode | null) => {
      if (node?.id !== old.id || node.isLearner) return;
      await node.machine.run([STOP]);
      cluster.print(`${old.address}: stopped the old node ${old.id}`);
    };
    const advice = `could not stop the old node ${old.id} at ${old.address}; make sure that it never starts again`;
    await cluster.attempt(InstalledNode.find(old.address, cluster).then(stop), advice);
  }
  for (const learner of cluster.record.learners ?? [])
    await cluster.attempt(
      InstalledNode.expect(learner.address, cluster).then((node) => setUpLearner(learner, node, cluster)),
      `the learner at ${learner.address} may serve old data; stop it, or run metadctl cluster add-learner ${learner.address}`,
    );
  const advice = 'scheduled backups do not work; run metadctl cluster schedule-backups';
  const isScheduled =
    schedule !== null && (await cluster.attempt(installSchedule(schedule, nodes, cluster), advice));
  if (!isScheduled) await backUpBesideKeys('after-restore', cluster);
  const gateways = namesOf(await listGateways(cluster)) || 'none';
  cluster.print(
    `The backup has these gateways: ${gateways}. Any other, and any with a newer key, needs metadctl gateway add.`,
  );
  await cluster.save({ restore });
  cluster.print(
    `restored ${printable(restore.source)}. Copy ${cluster.keys.shown()} to your other site again, and make new tokens for people and for Prometheus.`,
  );
  if (schedule !== null && !isScheduled) throw new CommandError(`the cluster is restored, but ${advice}`);
}

import { createReadStream } from 'node:fs';
import { readSurvivor } from '@metad/kv-store/internal';
import { type RecordedNode, votersOf } from '../access/cluster-record.ts';
import { CommandError, conflict, usageError } from '../framework/command-error.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import { findMember, updated, withMembers, withNodesAt } from '../setup/cluster-plan.ts';
import { clusterAddressOf, endpointOf, OWN_SETTINGS_ADVICE, SETTINGS_FILE } from '../setup/node-settings.ts';
import { InstalledNode, planSetup } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { canContinue, planRestore, type RestorePlan } from './plans/restore-plan.ts';
import { membersIn, readMachine } from './read-machine.ts';
import { type Backup, type SourceFlags, withBackup } from './restore-source.ts';
import { finishRestore, noteProgress, switchClusters } from './restore-switch.ts';
import { findSchedule } from './schedule-file.ts';
import { Machines } from './survey.ts';

// `cluster restore`, up to the point where nodes stop. The first node gets the backup in a folder beside its data,
// while everything still runs. Then the new cluster is written to the record, and from there on each run continues with
// that cluster.

interface Job {
  readonly source: string;
  readonly flags: SourceFlags;
  readonly cluster: KnownCluster;
  readonly voters: readonly string[];
  /** The risks that the operator has agreed to. */
  readonly accepted: Set<string>;
}

export async function restore(
  source: string,
  named: readonly string[],
  flags: SourceFlags,
  cluster: KnownCluster,
): Promise<void> {
  const last = cluster.record.restore;
  const recorded = cluster.record.nodes.map(({ address }) => address);
  const member = await findMember(
    cluster.record,
    cluster,
    named.map((address) => endpointOf({ address })),
  );
  const isSame = last?.source === source && last.checksum.startsWith(flags.checksum ?? '');
  // Repeating a finished restore is not an error, but only with `--checksum`: a folder or a bucket may have a newer
  // backup by now.
  const mayBeDone =
    isSame && !last.unfinished && flags.checksum && member?.cluster === cluster.record.cluster;
  if (member !== undefined && !last?.unfinished) cluster.record = updated(cluster.record, member);
  const view = mayBeDone && !cluster.isForced ? await cluster.view() : '';
  if (typeof view !== 'string' && view.hasQuorum)
    return cluster.print(
      'the cluster has a quorum, and was already restored from this backup. To restore it again, pass --force',
    );
  const { record, isForced } = cluster;
  const addresses = named.length > 0 ? named : votersOf(record).map(({ address }) => address);
  if (addresses.length === 0) throw usageError('specify the addresses of the voters');

  const machines = await Machines.survey([...addresses, ...recorded], cluster);
  const continues = isSame && canContinue(machines, record, addresses);
  const voters = [...new Set([...(continues ? recorded.slice(0, 1) : []), ...addresses])];
  const accepted = new Set(continues ? last.unfinished?.accepted : []);
  const job = { source, flags, cluster, voters, accepted };
  // For a new restore, this only refuses early, before the backup is fetched.
  const plan = continues
    ? planRest(machines, job)
    : planRestore(machines, { record, voters, isForced, backup: undefined, restored: undefined });
  const added = voters.filter((address) => !machines.installed.has(address));
  await cluster.installer.findLacking(voters);
  const schedule = await findSchedule(
    voters.flatMap((one) => machines.installed.get(one)?.machine ?? []),
    cluster,
  );
  const isPrepared = continues
    ? await resume(plan, machines, job)
    : await withBackup(source, { flags, schedule, cluster }, (backup) => begin(backup, machines, job));
  if (!isPrepared) return;

  // A question or an installation may have taken long enough for old nodes to return. So nodes stop only by a plan that is fresh.
  for (;;) {
    const now = await Machines.survey(machines.addresses, cluster);
    const rest = planRest(now, job);
    if (!canContinue(now, cluster.record, voters))
      throw conflict(
        `${voters[0]} has lost the restored data; to restart the restore, run this command again`,
      );
    const isStale = needsQuestion(rest, job) && !cluster.flags.yes;
    await agreesTo(rest, now, job);
    await noteProgress({ accepted: [...job.accepted] }, cluster);
    if (isStale) continue;
    await switchClusters({ ...rest, trustsBackup: flags.trust_backup }, now, cluster);
    if (added.length > 0) cluster.print(OWN_SETTINGS_ADVICE);
    return await finishRestore(schedule, now, cluster);
  }
}

function planRest(machines: Machines, { voters, cluster: { record, isForced } }: Job): RestorePlan {
  const backup = record.restore?.unfinished?.backup;
  return planRestore(machines, { record, voters, isForced, backup, restored: record.cluster });
}

/** `--checksum` replaces the confirmation, unless the survey has seen writes that would be lost. */
function needsQuestion({ risks, losses }: RestorePlan, { flags, cluster, accepted }: Job): boolean {
  const asked = flags.checksum === undefined ? risks : cluster.isForced ? [] : losses;
  return asked.some((risk) => !accepted.has(risk));
}

async function agreesTo(
  plan: RestorePlan,
  machines: Machines,
  job: Job,
  question?: string,
): Promise<boolean> {
  const { cluster, accepted } = job;
  const risks = plan.risks.filter((risk) => cluster.flags.dry_run || !accepted.has(risk));
  const isAsked = needsQuestion(plan, job);
  if (isAsked && !cluster.isForced && !cluster.flags.yes && plan.advice) risks.push(plan.advice);
  const isAgreed = await cluster.agreesTo(
    { ...plan, risks },
    machines,
    question ?? (isAsked ? 'Do you want to go on with the restore?' : null),
  );
  for (const risk of plan.risks) accepted.add(risk);
  return isAgreed;
}

async function resume(plan: RestorePlan, machines: Machines, job: Job): Promise<boolean> {
  job.cluster.print('continuing the unfinished restore from the same backup, even if a newer backup exists');
  if (!(await agreesTo(plan, machines, job))) return false;
  const steps = await prepareVoters(machines, job);
  await noteProgress({ accepted: [...job.accepted] }, job.cluster);
  for (const step of steps) await step();
  return true;
}

/** Has the backup confirmed, stages it, records the new cluster, and sets up the machines. Stops no node. */
async function begin(backup: Backup, machines: Machines, job: Job): Promise<boolean> {
  const { cluster, flags, voters, source } = job;
  const { record, isForced } = cluster;
  const { manifest } = backup;
  const facts = {
    cluster: manifest.cluster,
    version: manifest.version,
    term: manifest.meta.last.term,
    hasUncommitted: (readSurvivor(backup.file)?.committedVersion ?? Infinity) < manifest.version,
  };
  const request = { record, voters, isForced, backup: facts, restored: undefined };
  if (flags.checksum === undefined && !cluster.flags.yes) {
    const advice = 'compare the checksum with the log of the job that made the backup';
    if (!process.stdin.isTTY && !cluster.flags.dry_run)
      throw usageError(`${advice}, and pass it with --checksum`);
    cluster.print(`Anyone who can write to the backup location could plant a forged backup, so ${advice}.`);
    if (cluster.flags.dry_run)
      cluster.print(
        'To also inspect the machines that the backup lists as members, add --checksum or --yes.',
      );
    const question = `Do you trust this backup, and want to create a new cluster from it on ${voters.join(', ')}?`;
    if (!(await agreesTo(planRestore(machines, request), machines, job, question))) return false;
  }
  // The key directory may be older than the backup. But only a backup that the operator trusts may say where to log in.
  const { members } = membersIn({ configs: [], nodes: Object.fromEntries(manifest.meta.membership.nodes) });
  await machines.include(members.map(({ address }) => address));
  const plan = planRestore(machines, request);
  if (!(await agreesTo(plan, machines, job))) return false;

  const steps = await prepareVoters(machines, job);
  const [first] = cluster.record.nodes as [RecordedNode];
  // A new first machine is set up now, because `setup` would refuse it once its data directory has the restored folder.
  if (!machines.installed.has(first.address)) await steps.shift()?.();
  const restored = await stage(backup, { first, floor: plan.floor }, cluster);
  const earlier = record.restore?.unfinished;
  const seen = machines.nodes.filter(({ address }) => plan.retire.includes(address));
  const old_nodes = [...(earlier?.old_nodes ?? []), ...record.nodes, ...members, ...seen];
  await cluster.save({
    cluster: restored.cluster,
    restore: {
      source,
      checksum: manifest.checksum,
      version: restored.version,
      unfinished: {
        old_nodes: [...new Map(old_nodes.map(({ id, address }) => [address, { id, address }])).values()],
        backup: facts,
        accepted: [...job.accepted],
        before: record,
      },
    },
    // The learners lose their ids, which belong to the old cluster. One whose machine becomes a voter is dropped.
    learners: record.learners?.flatMap((one) =>
      voters.includes(one.address) ? [] : [{ ...one, id: undefined }],
    ),
  });
  for (const step of steps) await step();
  return true;
}

/** Installs the package, takes the voters into the record, and returns the steps of {@link planSetup}. */
async function prepareVoters({ installed }: Machines, { voters, cluster }: Job) {
  const { record, keys } = cluster;
  // A machine with a node keeps its id, at any address.
  const present = [...installed].flatMap(([address, { id }]) =>
    voters.includes(address) ? { id, address } : [],
  );
  if (new Set(present.map(({ id }) => id)).size < present.length)
    throw conflict(
      'two of the voter addresses lead to the same node; specify only one address for each node',
    );
  await cluster.installer.prepare(voters.filter((address) => !installed.has(address)));
  const releases = new Set<string>();
  for (const address of voters)
    releases.add(await (await cluster.machineAt(address)).run('metadctl --version'));
  if (releases.size > 1)
    throw conflict(
      'the machines have different releases of metad; install the newest package on all machines that will be voters',
    );
  const { nodes } = withNodesAt(voters, withMembers(record, present), keys);
  const members = withMembers(
    record,
    nodes.map(({ id, address }) => ({ id, address })),
  );
  // The record needs some cluster id, even 'unknown': a new node then waits to be added, and bootstraps no cluster.
  cluster.record = { ...members, cluster: record.cluster ?? 'unknown' };
  return await planSetup(members.nodes, installed, cluster);
}

/** Restores the backup into a folder of the first node. Returns the id and the first version of the new cluster. */
async function stage(
  { file }: Backup,
  { first, floor }: { readonly first: RecordedNode; readonly floor: number },
  cluster: KnownCluster,
) {
  const machine = await cluster.machineAt(first.address);
  const node = new InstalledNode(machine, await machine.read(SETTINGS_FILE));
  const values = {
    DATA: node.dataDir,
    ID: first.id,
    ADDRESS: clusterAddressOf(first),
    FLOOR: floor,
  };
  const output = await machine.run(SCRIPTS.stageBackup, values, createReadStream(file));
  for (const [, warning = ''] of output.matchAll(/^WARNING: (.*)/gm)) cluster.warn(warning);
  const FOLDER = `${node.dataDir}/restoring`;
  const { data } = await readMachine(node, cluster.keys, FOLDER);
  if (data === null)
    throw new CommandError(
      `${first.address}: can't read the restored data in ${FOLDER}; check that /var/tmp has free space`,
    );
  await machine.run('mv -T "$FOLDER" "$FOLDER-$CLUSTER"; sync -f "$FOLDER-$CLUSTER"', {
    FOLDER,
    CLUSTER: data.cluster,
  });
  return data;
}

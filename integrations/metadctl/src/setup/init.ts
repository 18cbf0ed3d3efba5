import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type RecordedNode, readRecord } from '../access/cluster-record.ts';
import { MemberChanges } from '../admin/member-changes.ts';
import { readCluster, refuseOldCluster } from '../admin/read-cluster.ts';
import { CommandError, EXIT, unavailable, usageError } from '../framework/command-error.ts';
import { type ProgramOptions, withConnection } from '../framework/manage-command.ts';
import { rethrowWith, withFlags } from './advice.ts';
import { ClusterContext, directoryOfContext } from './cluster-context.ts';
import { findMember, planAdditions, planCluster, updated } from './cluster-plan.ts';
import { withLock } from './directory-lock.ts';
import {
  type Access,
  askEach,
  connectionTo,
  emptyNode,
  findSilence,
  formCluster,
  type Plan,
  unreachable,
  waitForNodes,
} from './form-cluster.ts';
import type { Installer } from './installer.ts';
import { KeyDirectory, lackOfKeys } from './key-directory.ts';
import { type Logins, loginsOf } from './logins.ts';
import { LockedError } from './machine.ts';
import { MachineInstaller } from './machine-installer.ts';
import type { NodeFile } from './node-file.ts';
import { clusterAddressOf, endpointOf, OWN_SETTINGS_ADVICE } from './node-settings.ts';

// `metadctl init`. It keeps no list of finished steps: each step looks at what exists and does the rest, so a second run
// completes an interrupted one. The order lets it fail early. It reaches all machines before it writes a file, and checks
// all of them before it sets up the first.

export interface InitFlags {
  readonly ssh?: string;
  readonly package?: string;
  readonly add?: true;
  readonly listen?: string;
  readonly dir?: string;
  readonly context?: string;
}

export interface Job extends Access {
  readonly context: ClusterContext;
  /** Null: the operator runs `metadctl setup` on each machine. */
  readonly installer: Installer | null;
  /** The flags that the record keeps for later commands. */
  readonly choices: Pick<InitFlags, 'ssh' | 'listen'>;
}

export async function init(
  addresses: readonly string[],
  flags: InitFlags,
  program: ProgramOptions,
): Promise<void> {
  if (flags.package !== undefined && flags.ssh === undefined) throw usageError('--package needs --ssh');
  const { ssh, listen, dir, context } = flags;
  const reword = (text: string) => withFlags(text, { dir, context }, { context });
  const print = (text: string) => program.print(reword(text));
  const options = { ...program, print };
  const signal = options.interruption();
  const keys = new KeyDirectory(resolve(dir ?? (flags.add && directoryOfContext(context)) ?? 'pki'));
  // Before the context is looked at, because that of a personal token would be taken for another cluster's.
  if (flags.add && existsSync(keys.path) && !keys.hasTokens) throw lackOfKeys(keys.path);
  const user = ssh ?? (flags.add && readRecord(keys.path)?.ssh);
  const logins = loginsOf(keys, user ?? 'root', signal);
  const installer = ssh ? new MachineInstaller({ ...logins, packageFile: flags.package, print }) : null;
  const run = async () => {
    const choices = { ...(ssh && { ssh }), ...(listen && { listen }) };
    const job = { keys, options, installer, choices, context: new ClusterContext(keys, context) };
    if (user !== undefined) {
      // This plan only finds the members. Another command may change them until this one has the locks.
      const { record } = await (flags.add ? planAdditions : planCluster)(addresses, job);
      await lockMachines(record.nodes, ssh ? addresses : [], logins);
    }
    if (flags.add) return await addNodes(addresses, job);
    const [first] = (await makeCluster(addresses, job)) ?? [];
    if (first === undefined) return;
    print(describeAccess(first, job));
    print('Next, for each hypervisor: metadctl gateway add NAME --network lan=BRIDGE');
  };
  await withLock(keys.path, signal, () => run().catch(rethrowWith(reword)).finally(logins.unlock));
}

/** Takes the locks of the `cluster` commands, in their order. A member may be down, unless it is `needed`. */
async function lockMachines(members: readonly RecordedNode[], needed: readonly string[], logins: Logins) {
  for (const address of [...members.map((one) => one.address), ...needed].sort())
    await (await logins.machineAt(address)).lock().catch((error: unknown) => {
      if (!(error instanceof CommandError) || error instanceof LockedError || needed.includes(address))
        throw error;
    });
}

/** Returns the nodes when their cluster serves, or null if the operator must set up the machines first. */
export async function makeCluster(
  addresses: readonly string[],
  job: Job,
): Promise<readonly RecordedNode[] | null> {
  const plan = withChoices(await planCluster(addresses, job), job);
  if (!(await startNodes(plan, job))) return null;
  const record = await formCluster(plan, job);
  for (const node of plan.nodes) await job.keys.makeNodeFile(node, record);
  return plan.nodes;
}

async function addNodes(addresses: readonly string[], job: Job): Promise<void> {
  const { keys, context, options } = job;
  const plan = withChoices(await planAdditions(addresses, job), job);
  await withConnection(
    connectionTo(plan.record.nodes.map(endpointOf), keys),
    options,
    async ({ client, signal }) => refuseOldCluster(await readCluster(client.cluster, { signal })),
  );
  if (!(await startNodes(plan, job))) return;
  const statuses = await waitForNodes(plan.nodes, job);
  const wiped = plan.nodes.find(({ id }, at) => plan.voters.includes(id) && statuses[at]?.cluster === null);
  if (wiped !== undefined) throw emptyNode(wiped);
  await withConnection(connectionTo(context.endpoints, keys), options, async (session) => {
    const changes = new MemberChanges(session);
    for (const node of plan.nodes)
      await changes.add({ id: node.id, address: clusterAddressOf(node), votes: true });
  }).catch((error: unknown) => {
    if (!(error instanceof CommandError) || error.exitCode !== EXIT.unavailable) throw error;
    throw unreachable(`the new nodes are running, but the cluster can't add them: ${error.message}`);
  });
  await context.include(plan.nodes);
  const member = await findMember(plan.record, job);
  if (member !== undefined) keys.save(updated(plan.record, member));
  options.print(
    `\nThe context ${context.name} now includes the new nodes. Gateways discover them automatically.\n` +
      `If a gateway uses fixed_nodes, add the new nodes to its configuration file: ${plan.nodes.map(endpointOf).join(', ')}`,
  );
  options.print(OWN_SETTINGS_ADVICE);
  if (keys.has('backup.env'))
    options.print('To schedule backups on the new nodes too, run metadctl cluster schedule-backups.');
}

function withChoices<T extends Plan>(plan: T, { choices }: Job): T {
  return { ...plan, record: { ...plan.record, ...choices } };
}

/** Creates the files and the context, and sets up the machines. Returns whether the nodes run. */
async function startNodes({ record, nodes }: Plan, job: Job): Promise<boolean> {
  const { keys, context, installer, options } = job;
  await installer?.prepare(nodes.map(({ address }) => address));
  const hasNewFiles = nodes.some((node) => !existsSync(keys.fileOf(node)));
  const files = new Map<RecordedNode, NodeFile>();
  await keys.tentatively(async () => {
    keys.save(record);
    // New keys would not fit a cluster that exists.
    if (record.cluster === undefined && record.founded_on === undefined) await keys.makeSharedKeys();
    for (const node of nodes) files.set(node, await keys.makeNodeFile(node, record, job.choices.listen));
    for (const [node, file] of files) await installer?.check(node, file);
  });
  if (hasNewFiles) options.print(`wrote the keys and a setup file for each node to ${keys.shown()}`);
  if (context.endpoints.length === 0) {
    await context.include(record.nodes);
    options.print(`metadctl now uses the context ${context.name}`);
  }
  if (installer === null) return hasNewFiles ? tellToSetUp(nodes, job) : await expectRunning(nodes, job);
  for (const [node, file] of files) await installer.install(node, file);
  return true;
}

function tellToSetUp(nodes: readonly RecordedNode[], { keys, options }: Job): false {
  options.print('\nCopy each file to its machine, and run "metadctl setup FILE" there as root:');
  for (const node of nodes) options.print(`  ${keys.shown(`setup-${node.id}.yaml`)} to ${node.address}`);
  options.print('Then run this command again.');
  return false;
}

async function expectRunning(nodes: readonly RecordedNode[], job: Job): Promise<true> {
  const silence = findSilence(nodes, await askEach(nodes.map(endpointOf), job));
  if (silence === null) return true;
  tellToSetUp(nodes, job);
  throw unavailable(silence);
}

export function describeAccess(node: Pick<RecordedNode, 'address'>, { keys }: Job): string {
  return `
Console: ${endpointOf(node)}/console/
  Let your browser trust ${keys.shown('ca.crt')}, and sign in with the token in ${keys.shown('manage-token')}.
Back up ${keys.shown()}, and keep it secret: whoever has it controls the cluster.`;
}

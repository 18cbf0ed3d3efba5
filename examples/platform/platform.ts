// A small control plane. docs/guide/build-a-platform.md explains it.

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { type FollowEvent, type ManagedHost, MetadError, MetadManageClient } from '@metad/metad-api/client';

const USAGE = `usage: platform.ts add-tenant TENANT BRIDGE VLAN USER_DATA_FILE
       platform.ts add-vm JOB TENANT HOST UUID MAC
       platform.ts remove-vm JOB HOST
       platform.ts follow FILE`;

const manage = new MetadManageClient({
  endpoints: (process.env.MANAGE ?? 'http://127.0.0.1:9611').split(','),
  token: process.env.MANAGE_TOKEN,
  author: 'platform',
});

/** Each step states a result, so a run that broke off can be repeated. */
async function addTenant(tenant: string, bridge: string, vlan: string, userDataFile: string): Promise<void> {
  const cloudInit = { 'user-data': readFileSync(userDataFile) };
  // A tenant that is named like one of your own networks or profiles must not get its user-data into your VMs.
  for (const existing of [await manage.networks.get(tenant), await manage.profiles.get(tenant)])
    if (existing.found && existing.value.tenant !== tenant)
      return fail(`a network or profile ${tenant} exists, and does not belong to that tenant`);
  const { warnings = [] } = await manage.profiles.put(tenant, { tenant, cloudInit });
  for (const warning of warnings) console.error(`warning: ${warning}`);
  await manage.networks.patch(tenant, { tenant, enroll: [tenant], holdUnregistered: true });
  // The gateways come last, so the first VM that they serve finds its profile.
  const assigned = await manage.gateways.assign({
    gateways: 'all',
    add: [{ network: tenant, bridge, vlan: Number(vlan) }],
  });
  for (const { name, reason } of assigned.skipped) console.error(`skipped ${name}: ${reason}`);
  if (assigned.gateways.length === 0) return fail('the cluster has no gateways');
  const { refused } = await manage.gateways.waitUntilApplied(assigned);
  for (const { name, reason } of refused) fail(`${name}: ${reason}`);
  console.log(`${tenant} is assigned to ${assigned.gateways.join(', ')}`);
}

/** The job's id is the idempotency key. So a late retry does not bring back a VM that was removed meanwhile. */
async function addVm(job: string, tenant: string, host: string, uuid: string, mac: string): Promise<void> {
  const { replayed } = await manage.hosts.put(
    host,
    { tenant, profiles: [tenant], instanceId: uuid, addresses: [], macs: [`${mac}@${tenant}`] },
    { onlyIf: 'absent', idempotencyKey: job },
  );
  console.log(replayed ? `${job} was done before` : `added ${host}`);
}

/** A late retry does not remove a new VM with the same name. */
async function removeVm(job: string, host: string): Promise<void> {
  const { replayed } = await manage.hosts.delete(host, { data: true, idempotencyKey: job });
  console.log(replayed ? `${job} was done before` : `removed ${host}`);
}

/** The members that a host has both in a list and in the history. */
type Host = Pick<ManagedHost, 'tenant' | 'enrolled'>;

/** The platform's database: the enrolled VMs by the names of their hosts, and the version to resume from. */
class Inventory {
  readonly hosts: Map<string, Host>;
  readonly storedVersion: number | undefined;
  readonly #file: string;

  constructor(file: string) {
    const stored = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { hosts: {} };
    this.#file = file;
    this.hosts = new Map(Object.entries(stored.hosts));
    this.storedVersion = stored.version;
  }

  /** After a list, the first changes may be known already. Setting them again does no harm. */
  set(name: string, host: Host | null): void {
    if (host?.enrolled === undefined) {
      if (this.hosts.delete(name)) console.log(`gone ${name}`);
      return;
    }
    const { tenant = '', enrolled } = host;
    // The VM's owner has chosen its name, so it is quoted.
    if (!this.hosts.has(name)) console.log(`enrolled ${name} of ${tenant}: ${JSON.stringify(enrolled.vm)}`);
    this.hosts.set(name, { tenant, enrolled });
  }

  /** The hosts and their version are replaced together, so a crash can't separate them. */
  save(version: number): void {
    const text = JSON.stringify({ version, hosts: Object.fromEntries(this.hosts) }, null, 2);
    writeFileSync(`${this.#file}.new`, text, { flush: true });
    renameSync(`${this.#file}.new`, this.#file);
  }
}

async function follow(file: string): Promise<void> {
  const inventory = new Inventory(file);
  const events = manage.follow('/', {
    tree: 'host',
    from: inventory.storedVersion,
    onFailure: ({ endpoint, reason }) => console.error(`${endpoint} ${reason}`),
  });
  for await (const event of events) {
    if (event.type === 'list') await listAnew(inventory);
    if (event.type === 'change') applyChange(inventory, event);
    inventory.save(event.version);
  }
}

async function listAnew(inventory: Inventory): Promise<void> {
  const missing = new Set(inventory.hosts.keys());
  for await (const host of manage.hosts.list()) {
    missing.delete(host.name);
    inventory.set(host.name, host);
  }
  for (const name of missing) inventory.set(name, null);
  console.log('listed all hosts');
}

function applyChange(inventory: Inventory, { records = [] }: Extract<FollowEvent, { type: 'change' }>): void {
  for (const { kind, path, after } of records) {
    // If `after` is unknown, a later event has the host.
    if (kind === 'host' && after !== undefined) inventory.set(path, after as Host | null);
  }
}

function fail(message: string, exitCode = 1): void {
  console.error(message);
  process.exitCode = exitCode;
}

const COMMANDS = new Map<string, (...args: string[]) => Promise<void>>([
  ['add-tenant', addTenant],
  ['add-vm', addVm],
  ['remove-vm', removeVm],
  ['follow', follow],
]);
/** EX_TEMPFAIL: the caller should run the same command again. */
const TRY_AGAIN = 75;

const [name = '', ...args] = process.argv.slice(2);
const command = COMMANDS.get(name);
try {
  if (command?.length === args.length) await command(...args);
  else fail(USAGE, 2);
} catch (error) {
  if (!(error instanceof MetadError)) throw error;
  fail(error.message, error.kind === 'unavailable' || error.kind === 'unknownOutcome' ? TRY_AGAIN : 1);
} finally {
  manage.close();
}

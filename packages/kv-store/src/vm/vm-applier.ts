import { voters } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import type { Plan, Step, VmFeatures } from '../apply/boundary/vm-features.ts';
import type { Recording } from '../apply/history/prior-values.ts';
import { SettingsTable } from '../apply/settings/settings-table.ts';
import { type ContentChange, clientsOf } from '../apply/tables/change.ts';
import { ClientRows, MAPPED_CLIENTS } from '../apply/tables/client-rows.ts';
import type { LargeLimits } from '../apply/tables/large-edits.ts';
import type { Position } from '../apply/tables/position.ts';
import {
  type ConditionKind,
  type ContentCommand,
  isUndo,
  type Refusal,
  type UndoCommand,
  type VmCommand,
  type WriteCommand,
} from '../commands/command.ts';
import type { LoneCommand } from '../commands/command-table.ts';
import { HOSTS_LEVEL, TENANT_RULE_LEVEL } from '../commands/feature-level.ts';
import type { Grant } from '../commands/grant.ts';
import type { Setting } from '../commands/state-content.ts';
import type { Version } from '../commands/version.ts';
import { dataPathOfCondition } from './commands/profile.ts';
import { isRecordKind } from './commands/registry.ts';
import { recordOfBranch } from './commands/tenants.ts';
import { HostEdits } from './hosts/host-edits.ts';
import { findOwnerChanges, ownerChanges } from './hosts/owner-changes.ts';
import { HostPlan } from './planning/host-plan.ts';
import { hostsToRegister, isRegistration, type Registration } from './planning/registration.ts';
import { bootFilesAt } from './registry/boot-file-names.ts';
import { RecordEdits } from './registry/record-edits.ts';
import { indexName } from './registry/registry-view.ts';
import { ReportTable } from './reports/report-table.ts';
import { readKeySet, settingsAfter, withdrawals } from './signing-keys/key-set.ts';
import { TenantApplier } from './tenants/tenant-applier.ts';
import { type TenantChanges, TenantEdits } from './tenants/tenant-edits.ts';
import { TenantPlan } from './tenants/tenant-plan.ts';
import { TenantUndo } from './tenants/tenant-undo.ts';
import { HostExposure } from './undo/host-exposure.ts';
import { RegistryUndo } from './undo/registry-undo.ts';

/** The estimated number of rows for one host, including index rows. */
const ROWS_PER_HOST = 5;

/** Applies the commands for VMs, and keeps the hosts consistent with the mappings. Must run inside a transaction. */
export class VmApplier implements VmFeatures {
  /** A single mapping key can create a host. */
  readonly rowsPerClient = ROWS_PER_HOST;
  readonly branchOf = dataPathOfCondition;
  readonly recordsAt = bootFilesAt;
  readonly #limits: LargeLimits;
  readonly #settings: SettingsTable;
  readonly #clients: ClientRows;
  readonly #reports: ReportTable;
  readonly #records: RecordEdits;
  readonly #undo: RegistryUndo;
  readonly #exposure: HostExposure;
  readonly #tenants: TenantApplier;
  readonly #tenantUndo: TenantUndo;
  /** All clients that have, or had until this write, a mapping, rules or a host. Reads every row. */
  readonly #allClients: Database.Statement<[], string>;
  /** Only for estimates, because it does not verify a miss. */
  readonly #hostText: Database.Statement<[name: string], string>;

  constructor(db: Database.Database, limits: LargeLimits) {
    this.#limits = limits;
    this.#settings = new SettingsTable(db);
    this.#clients = new ClientRows(db);
    this.#reports = new ReportTable(db);
    this.#records = new RecordEdits(db, (host) => this.#reports.dropOutdated(host));
    this.#undo = new RegistryUndo(db, this.#clients);
    this.#exposure = new HostExposure(db);
    this.#tenants = new TenantApplier(db, this.#records, this.#clients, limits.names);
    this.#tenantUndo = new TenantUndo(db);
    this.#hostText = db
      .prepare<[string], string>("SELECT value FROM registry WHERE kind = 'host' AND name = ?")
      .pluck();
    this.#allClients = db
      .prepare<[], string>(
        `${MAPPED_CLIENTS} UNION SELECT host FROM rules
         UNION SELECT name FROM registry WHERE kind IN ('address', 'unnamed') ORDER BY 1`,
      )
      .pluck();
  }

  plan(operations: readonly ContentCommand[], write: WriteCommand, step: Step): Plan | Refusal {
    const hosts = new HostEdits(this.#records, this.#clients, step);
    const { featureLevel } = step.before;
    const plan = new HostPlan(hosts, this.#settings, featureLevel);
    const planned = plan.expand(operations, write);
    if ('cause' in planned) return { type: 'hostConflict', conflict: planned };
    const hasTenants = featureLevel >= TENANT_RULE_LEVEL && this.#tenants.concern(operations);
    const tenants = hasTenants ? new TenantEdits(hosts, (client) => plan.grants.get(client)) : null;
    const conflict =
      tenants && new TenantPlan(tenants, operations, (area, own) => this.#tenants.tenantsIn(area, own)).run();
    if (conflict !== null) return { type: 'hostConflict', conflict };
    return {
      operations: planned,
      finish: (changed, recording) => {
        if (!isRegistration(operations, this.#records))
          return this.#finish(hosts, tenants, changed, recording);
        const ofTenants = tenants?.finish([]);
        const records = hosts.finishNew(recording);
        return withTenants({ ...changed, records, owners: ownerChanges([], records.clients) }, ofTenants);
      },
    };
  }

  labelTenants(changed: ContentChange, recording: Recording): ContentChange {
    return this.#tenants.label(changed, recording);
  }

  /** Plans a write that would be applied as a registration. Returns null for any other write. Changes no row. */
  planRegistration(write: WriteCommand, step: Step): Registration | null {
    const { operations } = write;
    const hosts = hostsToRegister(operations);
    if (hosts === null || isUndo(operations) || step.before.featureLevel < HOSTS_LEVEL) return null;
    const plan = this.plan(operations, write, step);
    if ('type' in plan || !isRegistration(operations, this.#records)) return null;
    return { hosts, commands: plan.operations, records: this.#records.changed() };
  }

  applyAlone(command: Extract<VmCommand, LoneCommand>, { time, before }: Step): readonly Setting[] | null {
    if (command.type === 'addReport' || command.type === 'deleteReport') {
      this.#reports.apply(command, time);
      return null;
    }
    const context = { time, voters: voters(before.membership.membership) };
    return settingsAfter(readKeySet(this.#settings.reader), command, context);
  }

  /** Withdraws the signing keys of all other nodes, because those nodes may be gone permanently. */
  settingsForVoters(voterIds: ReadonlySet<number>): readonly Setting[] {
    return withdrawals(readKeySet(this.#settings.reader).keys.filter(({ node }) => !voterIds.has(node)));
  }

  raiseLevel(level: number, before: Position): boolean {
    const reaches = (one: number): boolean => before.featureLevel < one && level >= one;
    const hasHosts = reaches(HOSTS_LEVEL) && this.#createMappedHosts(before);
    return (reaches(TENANT_RULE_LEVEL) && this.#tenants.upgrade(before.version)) || hasHosts;
  }

  /** Each existing key `node` that points to `/nodes/NAME` creates the host NAME. */
  #createMappedHosts(before: Position): boolean {
    const { version, time } = before;
    const hosts = new HostEdits(this.#records, this.#clients, { version, time, before });
    const all = this.#allClients.all();
    let hasAny = false;
    for (let at = 0; at < all.length; at += this.#limits.rows) {
      const clients = all.slice(at, at + this.#limits.rows);
      hosts.follow(clients);
      const changed = hosts.finish(clients, { version, prior: null });
      hasAny ||= changed !== null;
    }
    return hasAny;
  }

  checkUndo(undo: UndoCommand, write: WriteCommand, { featureLevel }: Position): Refusal | null {
    const reason = this.#undo.check(undo, write, featureLevel);
    if (reason === null) return null;
    return 'cause' in reason
      ? { type: 'hostConflict', conflict: reason }
      : { type: 'undoRefused', obstacle: reason };
  }

  findExposedRange(version: Version, shows: (grant: Grant) => boolean): string | null {
    return this.#exposure.findRange(version, shows);
  }

  findExposedHost(version: Version, shows: (grant: Grant) => boolean): string | null {
    return this.#exposure.findHost(version, shows);
  }

  planUndo({ version, exposes }: UndoCommand, step: Step): Plan | Refusal {
    const hosts = new HostEdits(this.#records, this.#clients, step);
    const operations = this.#undo.restore(version, hosts);
    const hasTenants = step.before.featureLevel >= TENANT_RULE_LEVEL && this.#tenants.concernUndo();
    const tenants = hasTenants ? new TenantEdits(hosts, (client) => this.#clients.grant(client)) : null;
    const branch = tenants && this.#tenantUndo.plan(tenants, version);
    if (branch !== null && !exposes)
      return { type: 'undoRefused', obstacle: { type: 'exposes', host: recordOfBranch(branch)[1] } };
    return { operations, finish: (changed, recording) => this.#finish(hosts, tenants, changed, recording) };
  }

  lastChangeOf(kind: ConditionKind, name: string): Version | undefined {
    return isRecordKind(kind) ? this.#records.stored.row(kind, name)?.touched : undefined;
  }

  rowsOf(command: Exclude<VmCommand, LoneCommand>): number {
    if (command.type === 'initSettings' || command.type === 'exposeGrants') return 0;
    const { stored } = this.#records;
    // A new tenant concerns all hosts that may inherit it.
    if (command.type === 'putProfile' && command.tenant !== undefined) {
      const { tenant = command.tenant } = stored.profile(command.name) ?? {};
      if (tenant !== command.tenant) return this.#rowsOfHosts('');
    }
    if (command.type === 'setNetwork' && this.#tenants.concern([command]))
      return this.#rowsOfHosts(indexName(command.name, ''));
    if (command.type === 'enrollHost') return ROWS_PER_HOST * command.nics.length;
    const present: string[] = JSON.parse(this.#hostText.get(command.name) ?? '{}').addresses ?? [];
    const given = command.type === 'putHost' ? command : undefined;
    const grants = [given, present[0] === undefined ? undefined : this.#clients.grant(present[0])];
    const rowsPerAddress = grants.reduce(
      (sum, grant) => sum + (grant?.mapping?.length ?? 0) + (grant?.rules?.length ?? 0),
      1,
    );
    return (
      ROWS_PER_HOST +
      (given?.profiles?.length ?? 0) +
      rowsPerAddress * (present.length + (given?.addresses?.length ?? 1) + (given?.macs?.length ?? 0))
    );
  }

  /** Estimates the work for the hosts with this prefix in the index `member`, and for the clients without a host. */
  #rowsOfHosts(prefix: string): number {
    const [{ stored }, limit] = [this.#records, this.#limits.rows];
    return (
      ROWS_PER_HOST * (1 + stored.span('member', { prefix, limit }).count) +
      stored.span('unnamed', { limit }).count
    );
  }

  /** Updates the owners of the clients whose mappings or rules have changed, and writes the records. */
  #finish(
    hosts: HostEdits,
    tenants: TenantEdits | null,
    changed: ContentChange,
    recording: Recording,
  ): ContentChange {
    const { mapping, rules } = changed;
    const clients =
      mapping === 'many'
        ? this.#allClients.all()
        : [...new Set([...(mapping ? clientsOf(mapping) : []), ...(rules ?? [])])];
    hosts.follow(clients);
    const owners = findOwnerChanges(hosts, clients, mapping);
    const ofTenants = tenants?.finish(clients);
    return withTenants({ ...changed, owners, records: hosts.finish(clients, recording) }, ofTenants);
  }
}

function withTenants(changed: ContentChange, ofTenants: TenantChanges | undefined): ContentChange {
  const { records } = changed;
  if (ofTenants === undefined || !records) return changed;
  const regranted = [...(records.regranted ?? []), ...ofTenants.regranted];
  const networks = [...new Set([...records.networks, ...ofTenants.networks])];
  return { ...changed, handovers: ofTenants.handovers, records: { ...records, regranted, networks } };
}

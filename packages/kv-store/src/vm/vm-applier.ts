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
import { HOSTS_LEVEL } from '../commands/feature-level.ts';
import type { Grant } from '../commands/grant.ts';
import type { Setting } from '../commands/state-content.ts';
import type { Version } from '../commands/version.ts';
import { dataPathOfCondition } from './commands/profile.ts';
import { isRecordKind } from './commands/registry.ts';
import { HostEdits } from './hosts/host-edits.ts';
import { findOwnerChanges, ownerChanges } from './hosts/owner-changes.ts';
import { HostPlan } from './planning/host-plan.ts';
import { hostsToRegister, isRegistration, type Registration } from './planning/registration.ts';
import { bootFilesAt } from './registry/boot-file-names.ts';
import { RecordEdits } from './registry/record-edits.ts';
import { ReportTable } from './reports/report-table.ts';
import { readKeySet, settingsAfter, withdrawals } from './signing-keys/key-set.ts';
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
  /** All clients that have, or had until this write, a mapping, rules or a host. Reads every row. */
  readonly #allClients: Database.Statement<[], string>;

  constructor(db: Database.Database, limits: LargeLimits) {
    this.#limits = limits;
    this.#settings = new SettingsTable(db);
    this.#clients = new ClientRows(db);
    this.#reports = new ReportTable(db);
    this.#records = new RecordEdits(db, (host) => this.#reports.dropOutdated(host));
    this.#undo = new RegistryUndo(db, this.#clients);
    this.#exposure = new HostExposure(db);
    this.#allClients = db
      .prepare<[], string>(
        `${MAPPED_CLIENTS} UNION SELECT host FROM rules
         UNION SELECT name FROM registry WHERE kind IN ('address', 'unnamed') ORDER BY 1`,
      )
      .pluck();
  }

  plan(operations: readonly ContentCommand[], write: WriteCommand, step: Step): Plan | Refusal {
    const hosts = new HostEdits(this.#records, this.#clients, step);
    const planned = new HostPlan(hosts, this.#settings, step.before.featureLevel).expand(operations, write);
    if ('cause' in planned) return { type: 'hostConflict', conflict: planned };
    return {
      operations: planned,
      finish: (changed, recording) => {
        if (!isRegistration(operations, this.#records)) return this.#finish(hosts, changed, recording);
        const records = hosts.finishNew(recording);
        return { ...changed, records, owners: ownerChanges([], records.clients) };
      },
    };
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

  /** At `HOSTS_LEVEL`, each existing key `node` that points to `/nodes/NAME` creates the host NAME. */
  raiseLevel(level: number, before: Position): boolean {
    if (before.featureLevel >= HOSTS_LEVEL || level < HOSTS_LEVEL) return false;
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

  planUndo(undone: Version, step: Step): Plan {
    const hosts = new HostEdits(this.#records, this.#clients, step);
    return {
      operations: this.#undo.restore(undone, hosts),
      finish: (changed, recording) => this.#finish(hosts, changed, recording),
    };
  }

  lastChangeOf(kind: ConditionKind, name: string): Version | undefined {
    return isRecordKind(kind) ? this.#records.stored.row(kind, name)?.touched : undefined;
  }

  rowsOf(command: Exclude<VmCommand, LoneCommand>): number {
    if (command.type === 'initSettings') return 0;
    if (command.type === 'enrollHost') return ROWS_PER_HOST * command.nics.length;
    const present = this.#records.stored.host(command.name)?.addresses ?? [];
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

  /** Updates the owners of the clients whose mappings or rules have changed, and writes the records. */
  #finish(hosts: HostEdits, changed: ContentChange, recording: Recording): ContentChange {
    const { mapping, rules } = changed;
    const clients =
      mapping === 'many'
        ? this.#allClients.all()
        : [...new Set([...(mapping ? clientsOf(mapping) : []), ...(rules ?? [])])];
    hosts.follow(clients);
    const owners = findOwnerChanges(hosts, clients, mapping);
    return { ...changed, owners, records: hosts.finish(clients, recording) };
  }
}

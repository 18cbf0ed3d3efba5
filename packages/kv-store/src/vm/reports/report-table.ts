import type Database from 'better-sqlite3';
import { RowInserter } from '../../apply/checksums/row-inserter.ts';
import type { Report, ReportCommand } from '../commands/registry.ts';
import { RegistryView } from '../registry/registry-view.ts';

/**
 * The writing side of the reports that guests post after their boot, such as their SSH host keys. Each host has at most
 * one row for them in the table `registry`. A report creates no version. So guests can't push an operator's changes out
 * of the history, and reports invalidate no cache. Must run inside a transaction.
 */
export class ReportTable {
  readonly #stored: RegistryView;
  readonly #set: RowInserter<[kind: 'report', host: string, version: 0, touched: 0, value: string]>;
  readonly #remove: Database.Statement<[host: string]>;

  constructor(db: Database.Database) {
    this.#stored = new RegistryView(db);
    this.#set = new RowInserter(db, 'registry', { replaces: true });
    this.#remove = db.prepare("DELETE FROM main.registry WHERE kind = 'report' AND name = ?");
  }

  apply(command: ReportCommand, time: number): void {
    if (command.type === 'deleteReport') {
      this.#remove.run(command.name);
      return;
    }
    const { address, tenure: leaseId, instanceId, part, value } = command;
    const binding = this.#stored.binding(address);
    if (binding?.tenure !== leaseId) return;
    const host = this.#stored.host(binding.host);
    if (host === undefined || this.#stored.instanceIdOf(host) !== instanceId) return;
    const before = this.#stored.report(binding.host);
    if (before?.[part] !== undefined) return;
    const report: Report = { id: host.id, instanceId, ...before, [part]: { time, address, value } };
    this.#set.insert('report', binding.host, 0, 0, JSON.stringify(report));
  }

  /** Removes the report of a host that was removed or has another instance id. An undo must not restore the report. */
  dropOutdated(host: string): void {
    if (this.#stored.report(host) === undefined) this.#remove.run(host);
  }
}

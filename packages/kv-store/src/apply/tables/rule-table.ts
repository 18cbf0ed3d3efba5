import type Database from 'better-sqlite3';
import type { ContentCommand } from '../../commands/command.ts';
import type { AccessMode, AccessRule } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { RowInserter } from '../checksums/row-inserter.ts';
import { prepareRulesLookup, type RulesLookup } from '../checksums/rules-lookup.ts';
import type { Recording } from '../history/prior-values.ts';

export type RuleCommand = Extract<ContentCommand, { readonly type: 'setRules' | 'deleteRules' }>;

/**
 * The writing side of the access rules. As in the Metad API, `host` here is a client's address, not a host record. Must
 * run inside a transaction.
 */
export class RuleTable {
  readonly #rulesOf: RulesLookup;
  readonly #added: RowInserter<[host: string, rules: string, version: number]>;
  readonly #set: RowInserter<[host: string, rules: string, version: number]>;
  readonly #remove: Database.Statement<[host: string]>;
  readonly #touchAll: Database.Statement<[version: number]>;

  constructor(db: Database.Database) {
    this.#rulesOf = prepareRulesLookup(db);
    this.#added = new RowInserter(db, 'rules');
    this.#set = new RowInserter(db, 'rules', { replaces: true });
    this.#remove = db.prepare('DELETE FROM main.rules WHERE host = ?');
    this.#touchAll = db.prepare('UPDATE main.rules SET version = ?');
  }

  /** Applies commands in order, as one change. Returns the clients whose rules changed; null if there are none. */
  apply(commands: readonly RuleCommand[], { version, prior }: Recording): readonly string[] | null {
    const changed: string[] = [];
    for (const [host, rules] of lastOfEach(commands)) {
      const before = this.#rulesOf(host);
      const after = rules === null ? undefined : encodeRules(rules);
      if (before === after) continue;
      if (after === undefined) this.#remove.run(host);
      else (before === undefined ? this.#added : this.#set).insert(host, after, version);
      // The fourth item, 1, marks a removal.
      prior?.note(after === undefined ? ['rules', host, before ?? null, 1] : ['rules', host, before ?? null]);
      changed.push(host);
    }
    return changed.length === 0 ? null : changed;
  }

  touchAll(version: Version): void {
    this.#touchAll.run(version);
  }
}

/** The new rules of each client; null if they are deleted. */
function lastOfEach(commands: readonly RuleCommand[]): Map<string, readonly AccessRule[] | null> {
  const last = new Map<string, readonly AccessRule[] | null>();
  for (const command of commands) {
    if (command.type === 'setRules') for (const [host, rules] of command.rules) last.set(host, rules);
    else for (const host of command.hosts) last.set(host, null);
  }
  return last;
}

export function encodeRules(rules: readonly AccessRule[]): string {
  return JSON.stringify(rules.map(({ path, mode }) => [path, mode]));
}

/** Reads the column `rules`, and old rules in the history. */
export function decodeRules(text: string): AccessRule[] {
  const rows: [path: string, mode: AccessMode][] = JSON.parse(text);
  return rows.map(([path, mode]) => ({ path, mode }));
}

import { type ClientRows, clearedBy } from '../../apply/tables/client-rows.ts';
import { clientAt, coveringNetworkOf, networkAt } from '../../commands/client.ts';
import type { ContentCommand } from '../../commands/command.ts';
import type { Grant } from '../../commands/grant.ts';
import { isAtOrBelow, ROOT } from '../../commands/path.ts';

interface PlannedGrant {
  readonly mapping: Map<string, string>;
  rules: Grant['rules'];
}

/** The grants that will result from the commands of a write. They are computed before any row changes. */
export class PlannedGrants {
  readonly commands: ContentCommand[] = [];
  readonly #rows: ClientRows;
  readonly #clients = new Map<string, PlannedGrant>();
  readonly #clearedNetworks = new Set<string | null>();
  /** The number of `commands` that `#clients` reflects. The others are evaluated only when `get` needs their result. */
  #evaluatedCount = 0;

  constructor(rows: ClientRows) {
    this.#rows = rows;
  }

  get(client: string): Grant {
    for (const command of this.commands.slice(this.#evaluatedCount)) this.#evaluate(command);
    this.#evaluatedCount = this.commands.length;
    const { mapping, rules } = this.#plannedGrantOf(client);
    return { mapping: [...mapping], rules };
  }

  /** Adds the commands that replace a client's mapping, its rules, or both. An undefined part is left unchanged. */
  set(
    client: string,
    { mapping, rules }: { readonly [part in keyof Grant]?: Grant[part] | undefined },
  ): void {
    const path = `/${client}`;
    if (mapping !== undefined)
      this.commands.push({
        type: 'replace',
        tree: 'mapping',
        path,
        leaves: mapping.map(([key, value]) => [path + key, value]),
      });
    if (rules === null) this.commands.push({ type: 'deleteRules', hosts: [client] });
    else if (rules !== undefined) this.commands.push({ type: 'setRules', rules: [[client, rules]] });
  }

  #evaluate(command: ContentCommand): void {
    if (command.type === 'setRules')
      for (const [client, rules] of command.rules) this.#plannedGrantOf(client).rules = rules;
    if (command.type === 'deleteRules')
      for (const client of command.hosts) this.#plannedGrantOf(client).rules = null;
    if (!('tree' in command) || command.tree !== 'mapping') return;
    for (const path of clearedBy(command)) this.#clear(path);
    if (command.type === 'deleteValue')
      this.#plannedGrantOf(clientAt(command.path)).mapping.delete(keyAt(command.path));
    for (const [path, value] of 'leaves' in command ? command.leaves : [])
      this.#plannedGrantOf(clientAt(path)).mapping.set(keyAt(path), value);
  }

  #clear(path: string): void {
    const network = networkAt(path);
    if (network === null) {
      const [{ mapping }, cleared] = [this.#plannedGrantOf(clientAt(path)), keyAt(path)];
      for (const key of mapping.keys()) if (isAtOrBelow(key, cleared)) mapping.delete(key);
      return;
    }
    this.#clearedNetworks.add(network);
    for (const [client, { mapping }] of this.#clients)
      if (coveringNetworkOf(client) === network) mapping.clear();
  }

  #plannedGrantOf(client: string): PlannedGrant {
    return this.#clients.getOrInsertComputed(client, () => {
      const { mapping, rules } = this.#rows.grant(client);
      return {
        mapping: new Map(this.#clearedNetworks.has(coveringNetworkOf(client)) ? [] : mapping),
        rules,
      };
    });
  }
}

/** The part of a mapping's path after the client. */
function keyAt(path: string): string {
  return path.slice(clientAt(path).length + 1) || ROOT;
}

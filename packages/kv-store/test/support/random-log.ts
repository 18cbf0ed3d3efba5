import { type Entry, type Membership, nodeId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import type { StateLimits } from '../../src/apply/command-applier.ts';
import { type Command, type ContentCommand, type Operations, writeOf } from '../../src/commands/command.ts';
import { MACS_LEVEL } from '../../src/commands/feature-level.ts';
import type { Grant } from '../../src/commands/grant.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { version } from '../../src/commands/version.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { RegistryView } from '../../src/vm/registry/registry-view.ts';
import { entry } from './fixtures.ts';
import { encodeAtLevel } from './old-commands.ts';

/** With these limits a short log has large deletions, trims its history and requests, and leaves rows to purge. */
export const SMALL_LIMITS: StateLimits = {
  history: { maxVersions: 64, maxBytes: 1e6, maxVersionBytes: 2000 },
  requests: { maxAgeMs: 3_600_000, maxRequests: 100 },
  kept: { maxVersions: 12, purgedRows: 1 },
  large: { rows: 4, bytes: 1e9, names: 5 },
};

/** Returns a function that gives the same numbers below its limit in every run. */
export function seeded(seed: number): (limit: number) => number {
  let state = seed * 7919 + 1;
  return (limit) => {
    state = (state * 48_271) % 0x7fff_ffff;
    return Math.floor((state / 0x7fff_ffff) * limit);
  };
}

interface LogPlan {
  readonly seed: number;
  /** The first third of the log raises the feature level to this one, step by step. */
  readonly level: number;
  readonly length: number;
}

/**
 * Makes a log with memberships and all commands of its level, and applies it to the new state `file`. Tests have the
 * hashes that earlier releases made of these logs, so don't change the logs up to level 5.
 */
export function applyRandomLog(file: string, { seed, level, length }: LogPlan): Entry[] {
  const state = StateMachine.open(file, SMALL_LIMITS);
  const db = new Database(file, { readonly: true });
  const random = new RandomEntries(seed, state, db);
  const entries: Entry[] = [];
  while (entries.length < length) {
    const isTimeToRaise = state.featureLevel < Math.min(level, (3 * level * entries.length) / length);
    const next = isTimeToRaise ? random.raise() : random.next();
    if (next === null) continue;
    state.apply([next]);
    entries.push(next);
  }
  db.close();
  state.close();
  return entries;
}

const CLIENTS = ['10.0.0.1', '10.0.0.10', '::1', '10.0.0.1@red', '10.0.0.2@red'];
const MACS = ['52:54:00:00:00:01', '52:54:00:00:00:01@red'];
const PATHS = [
  '/a',
  '/a/b',
  '/a/b/c',
  '/a-b',
  '/𐐀',
  '/～',
  '/nodes/a',
  '/nodes/b/x',
  '/nodes/c/cloud-init/meta-data',
];

class RandomEntries {
  readonly #below: (limit: number) => number;
  readonly #state: StateMachine;
  readonly #db: Database.Database;

  constructor(seed: number, state: StateMachine, db: Database.Database) {
    this.#below = seeded(seed);
    this.#state = state;
    this.#db = db;
  }

  raise(): Entry | null {
    return this.#entryOf({ type: 'setFeatureLevel', level: this.#state.featureLevel + 1 });
  }

  /** Null if the command that it has chosen needs a higher level. */
  next(): Entry | null {
    const index = this.#state.applied.index + 1;
    if (index === 1 || this.#below(25) === 0)
      return entry(index, { type: 'membership', membership: this.#membership() });
    if (this.#below(40) === 0) return this.#entryOf({ type: 'compareRows', trusted: null });
    if (this.#state.featureLevel >= 7 && this.#below(40) === 0)
      return this.#entryOf({ type: 'renewVersion' });
    if (this.#state.featureLevel >= 10 && this.#below(40) === 0)
      return this.#entryOf({ type: 'skipVersions', time: this.#below(2_000_000) });
    const since = {
      type: 'unchangedSince',
      tree: 'data',
      path: this.#path(),
      version: this.#recent(),
    } as const;
    const write = writeOf(this.#operations(), {
      author: this.#oneOf('', 'Jörg (::1)'),
      idempotencyKey: this.#below(2) === 0 ? `key-${this.#below(300)}` : '',
      preconditions: this.#below(10) === 0 ? [since] : [],
      ...(this.#state.featureLevel >= 3 && this.#below(4) > 0 && { isByAdmin: true }),
    });
    // Now and then a clock is an hour behind.
    const time = 1.7e12 + index * 60_000 - (this.#below(30) === 0 ? 3_600_000 : 0);
    return this.#entryOf({ ...write, time, undoBytes: this.#below(15) === 0 ? this.#oneOf(0, 2000) : 1e9 });
  }

  #entryOf(command: Command): Entry | null {
    const data = encodeAtLevel(command, this.#state.featureLevel);
    return data && entry(this.#state.applied.index + 1, { type: 'command', data });
  }

  get #hasMacs(): boolean {
    return this.#state.featureLevel >= MACS_LEVEL;
  }

  get #clients(): readonly string[] {
    return this.#hasMacs ? [...CLIENTS, ...MACS] : CLIENTS;
  }

  #membership(): Membership {
    const voters = [1, ...this.#someOf([2, 3])].map(nodeId);
    const invited = this.#state.featureLevel >= 4 ? this.#someOf([1001, 1002]).map(nodeId) : [];
    const record = (id: number) => ({
      addr: `10.1.0.1:${id}`,
      instance: `i${id}`,
      ...(id > 1000 && { invitation: 'i' }),
    });
    return { configs: [voters], nodes: new Map([...voters, ...invited].map((id) => [id, record(id)])) };
  }

  #operations(): Operations {
    const kind = this.#below(10);
    if (kind < 2)
      return [{ type: 'undo', version: this.#recent(), overwrites: this.#flag(), exposes: this.#flag() }];
    if (kind < 4) return [this.#loneCommand()];
    return Array.from({ length: 1 + this.#below(2) }, () =>
      kind < 7 ? this.#plainCommand() : this.#hostCommand(),
    );
  }

  #plainCommand(): ContentCommand {
    const [path, client] = [this.#path(), this.#oneOf(...this.#clients)];
    const value = () => this.#oneOf('', 'x', 'é\0z', 'instance-id: seeded', 'long'.repeat(300));
    const leaves = Array.from({ length: this.#oneOf(1, 2, 12) }, (_, i): Leaf => [`${path}/${i}`, value()]);
    const keys = this.#someOf(this.#clients).flatMap((one) =>
      this.#grant().mapping.map(([key, target]): Leaf => [`/${one}${key}`, target]),
    );
    return this.#oneOf<ContentCommand>(
      { type: 'merge', tree: 'data', leaves },
      { type: 'merge', tree: 'data', leaves: [[path, value()]] },
      { type: 'replace', tree: 'data', path, leaves },
      { type: 'delete', tree: 'data', paths: [this.#oneOf(path, path, '/')] },
      { type: 'deleteValue', tree: 'data', path },
      { type: 'merge', tree: 'mapping', leaves: keys },
      { type: 'replace', tree: 'mapping', path: '/', leaves: keys },
      { type: 'delete', tree: 'mapping', paths: [this.#oneOf(`/${client}`, '/')] },
      { type: 'setRules', rules: [[client, this.#grant().rules ?? []]] },
      { type: 'deleteRules', hosts: [client] },
      {
        type: 'setSettings',
        settings: [[this.#oneOf('credential/a', `session/client/${client}`), this.#oneOf('', 'required')]],
      },
    );
  }

  #hostCommand(): ContentCommand {
    const [name, address, takesOver] = [
      this.#oneOf('a', 'b', 'c'),
      this.#oneOf(...this.#clients),
      this.#flag(),
    ];
    const maybe = <T>(part: T) => (this.#below(3) === 0 ? part : undefined);
    const putHost: ContentCommand = {
      ...{ type: 'putHost', name, creates: true, takesOver },
      addresses: maybe(this.#someOf(CLIENTS)),
      macs: this.#hasMacs ? maybe(this.#someOf(MACS)) : undefined,
      networks: maybe(this.#someOf(['default', 'red'])),
      mapping: maybe(this.#grant().mapping),
      rules: maybe(this.#grant().rules),
      files: maybe(this.#someOf([['user-data', this.#oneOf('AA==', 'BBBB')] as const])),
      instanceId: maybe(this.#oneOf('i-1', 'i-2')),
      tenant: maybe('shop'),
      identity: maybe(this.#oneOf({ audiences: ['vault'], claims: [] }, null, null)),
      session: maybe(this.#oneOf('required', null)),
    };
    return this.#oneOf<ContentCommand>(
      ...[putHost, putHost, putHost],
      { type: 'deleteHost', name },
      { type: 'bindAddress', name, address, takesOver, addsNetwork: true },
      { type: 'releaseAddress', name, address },
      { type: 'setNextGrant', name, network: this.#oneOf('default', 'red'), grant: this.#grant() },
      {
        type: 'setRange',
        name: this.#oneOf('10.0.0.0/8', '10.0.0.0/24@red'),
        grant: this.#oneOf(this.#grant(), null),
      },
      { type: 'setNetwork', name: 'red', value: this.#oneOf('{}', '') },
      { type: 'initSettings', settings: [['session/key', name]] },
    );
  }

  #loneCommand(): ContentCommand {
    const [address, id] = [this.#oneOf(...this.#clients), `k${this.#below(4)}`];
    const registry = new RegistryView(this.#db);
    const { host = 'a', tenure = 'none' } = registry.binding(address) ?? {};
    const record = registry.host(host);
    const instanceId = record === undefined ? 'none' : registry.instanceIdOf(record);
    const issuer = {
      url: 'https://a',
      algorithms: ['ES256'],
      lifetimeSeconds: 60,
      rotationSeconds: 3600,
    } as const;
    const report = { type: 'addReport', address, tenure, instanceId, part: 'boot', value: id } as const;
    return this.#oneOf<ContentCommand>(
      ...[report, report],
      { type: 'deleteReport', name: host },
      { type: 'erase', path: this.#path() },
      { type: 'setIssuer', issuer: this.#oneOf(issuer, issuer, null) },
      {
        type: 'addKey',
        id,
        node: 1 + this.#below(3),
        algorithm: 'ES256',
        publicKey: 'p',
        follows: this.#oneOf('', 'k0'),
      },
      this.#oneOf<ContentCommand>(
        { type: 'retireKeys', afterSeconds: 9 },
        { type: 'withdrawKey', id },
        { type: 'redateKeys' },
      ),
      { type: 'recordBackup', value: id },
      { type: 'recordBackupPlace', place: id, value: address, isScheduled: this.#flag() },
    );
  }

  #grant(): Grant {
    const target = () => `/nodes/${this.#oneOf('a', 'b', 'c')}`;
    const mapping = this.#someOf<Leaf>([
      ['/cloud-init', `${target()}/cloud-init`],
      ['/node', target()],
      ['/y', '/a'],
    ]);
    return { mapping, rules: this.#oneOf(null, [{ path: this.#path(), mode: this.#oneOf(0, 1) }] as const) };
  }

  #recent() {
    return version(Math.max(1, this.#state.version - this.#oneOf(0, 0, this.#below(20))));
  }

  #path(): string {
    return this.#oneOf(...PATHS);
  }

  #flag(): boolean {
    return this.#below(3) > 0;
  }

  #oneOf<const T>(...choices: readonly T[]): T {
    return choices[this.#below(choices.length)] as T;
  }

  #someOf<T>(choices: readonly T[]): T[] {
    return choices.filter(() => this.#below(2) === 0);
  }
}

import { type ContentCommand, writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { mergePatch } from '../../../../../test/harness/merge-patch.ts';
import { isLong } from '../../../../../test/runner/effort.ts';
import { REASSIGNED } from '../../../src/core/http/problem.ts';
import { SharedReads } from '../../../src/core/patch/shared-reads.ts';
import { DEFAULT_METAD_SETTINGS } from '../../../src/core/settings.ts';
import { createMetadApps, type MetadApps } from '../../../src/metad-apps.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { withNetworks } from '../../support/network-clients.ts';
import { MULTI_BYTE, useSmallBuffers } from '../../support/small-buffers.ts';
import { askMetadata, ManualClock, settle, stopSchedulerClock } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';
import { PATCH_WORLDS, WORLDS, type World } from '../../support/wait-worlds.ts';

type Step =
  | { readonly type: 'write'; readonly commands: readonly ContentCommand[] }
  /** The followers that are not connected send a request to a node. `which` selects them by its bits. */
  | { readonly type: 'connect'; readonly node: number; readonly which: number }
  | { readonly type: 'disconnect'; readonly which: number }
  | { readonly type: 'holdBack' | 'publish' | 'timeout' | 'snapshot' | 'restart' | 'restore' };

function stepsIn({ command }: World): fc.Arbitrary<Step[]> {
  const which = fc.oneof(fc.constant(-1), fc.integer());
  const often = (weight: number, arbitrary: fc.Arbitrary<Step>) => ({ weight, arbitrary });
  const only = (...types: Exclude<Step['type'], 'write' | 'connect' | 'disconnect'>[]) =>
    fc.record({ type: fc.constantFrom(...types) });
  const commands = fc.array(command, { minLength: 1, maxLength: 3 });
  const step = fc.oneof(
    often(14, fc.record({ type: fc.constant('write'), commands })),
    often(12, fc.record({ type: fc.constant('connect'), node: fc.nat({ max: 2 }), which })),
    often(2, fc.record({ type: fc.constant('disconnect'), which })),
    often(4, only('holdBack', 'publish', 'publish', 'timeout')),
    often(1, only('snapshot', 'restart', 'restore')),
  );
  return fc.array(step, { minLength: 10, maxLength: 50, size: 'max' });
}

test.for([...PATCH_WORLDS, ...WORLDS])(
  '$name: a patched copy equals a plain read at its version, and a patch has no other names',
  async (world) => {
    const totals = { patches: 0, nulls: 0 };
    const buffers = useSmallBuffers();
    stopSchedulerClock();
    // A node declines to cache only with more clients than these worlds have.
    let decisions = 0;
    const caching = vi.spyOn(SharedReads.prototype, 'isWorthCaching');
    caching.mockImplementation(() => ++decisions % 3 !== 0);
    onTestFinished(() => caching.mockRestore());
    await fc.assert(
      fc.property(world.start, stepsIn(world), async (start, steps) => {
        buffers.next();
        caching.mockClear();
        decisions = 0;
        const run = new Run(world, totals);
        try {
          await run.begin(start);
          for (const step of steps) await run.take(step);
          await run.checkEnd();
        } finally {
          await run.stop();
        }
      }),
      { numRuns: isLong ? 300 : 12 },
    );
    // A node that always sent the whole document would pass the other checks.
    expect(totals.patches).toBeGreaterThan(0);
    if (PATCH_WORLDS.includes(world)) expect(totals.nulls).toBeGreaterThan(20);
  },
);

/** Three nodes on one state. The last node remembers only a few changes. */
class Cluster {
  readonly replica: InProcessReplica;
  readonly clock = new ManualClock();
  readonly nodes: MetadApps[];
  /** The plain reads, by version, client and path. */
  readonly reads = new Map<string, unknown>();

  constructor(id: string, stored?: Uint8Array) {
    this.replica = new InProcessReplica(stored);
    this.replica.cluster = id;
    this.nodes = [this.start(), this.start(), this.start(3)];
  }

  start(maxWindowChanges = DEFAULT_METAD_SETTINGS.maxWindowChanges): MetadApps {
    const settings = { ...DEFAULT_METAD_SETTINGS, maxWindowChanges, catchUpTimeoutMs: 0 };
    const { replica, clock } = this;
    return withNetworks(createMetadApps({ barrierSpacingMs: 0, replica, settings, clock }));
  }

  async stop(): Promise<void> {
    for (const node of this.nodes) node.stop();
    await settle();
    this.replica.close();
  }
}

interface Follower {
  readonly kind: 'read' | 'poll' | 'stream';
  readonly client: string;
  readonly path: string;
  cursor: string;
  copy: unknown;
  /** Set while a request is open. `receive` processes what has arrived. */
  open: { receive(): Promise<void>; close(): void } | null;
}

interface Message {
  readonly version: number;
  readonly cursor: string;
  readonly access?: string;
  readonly base?: string;
  readonly patch?: unknown;
  readonly value?: unknown;
}

class Run {
  readonly #world: World;
  readonly #totals: { patches: number; nulls: number };
  readonly #followers: Follower[];
  #cluster = new Cluster('first');
  #backup: Uint8Array | undefined;
  #restores = 0;

  constructor(world: World, totals: { patches: number; nulls: number }) {
    this.#world = world;
    this.#totals = totals;
    this.#followers = world.clients.flatMap((client) =>
      world.queries.flatMap((path) =>
        (['read', 'poll', 'stream'] as const).map((kind) => ({
          kind,
          client,
          path,
          cursor: '',
          copy: null,
          open: null,
        })),
      ),
    );
  }

  async begin(start: readonly ContentCommand[]): Promise<void> {
    this.#cluster.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
    this.#cluster.replica.applyAll(start.map((command) => writeOf([withLongValues(command)])));
    await this.#write([{ type: 'merge', tree: 'data', leaves: [['/first', '1']] }]);
    this.#backup = this.#cluster.replica.stored();
    await this.take({ type: 'connect', node: 0, which: -1 });
  }

  async take(step: Step): Promise<void> {
    const { replica, clock, nodes } = this.#cluster;
    const chosen = this.#followers.filter((_, i) => 'which' in step && (step.which >> (i % 31)) & 1);
    if (step.type === 'write') await this.#write(step.commands);
    else if (step.type === 'connect')
      for (const one of chosen) this.#connect(one, nodes[step.node] as MetadApps);
    else if (step.type === 'disconnect') for (const one of chosen) one.open?.close();
    else if (step.type === 'holdBack') replica.holdBack();
    else if (step.type === 'publish') replica.publishHeldBack();
    else if (step.type === 'snapshot') replica.installSnapshot();
    else if (step.type === 'timeout') clock.advance(30_000);
    else if (step.type === 'restart') nodes.splice(0, 1, this.#cluster.start())[0]?.stop();
    else await this.#restore();
    await this.#receive();
  }

  /** Every follower must reach the newest state, without a timeout. */
  async checkEnd(): Promise<void> {
    await this.take({ type: 'publish' });
    // The first response may be one that began before the last write, and the second the 404 of a handover.
    for (let i = 0; i < 3; i += 1) await this.take({ type: 'connect', node: 1, which: -1 });
    for (const follower of this.#followers)
      expect(text(follower.copy), describe(follower)).toBe(
        this.#readAt(this.#cluster.replica.version(), follower),
      );
  }

  async stop(): Promise<void> {
    for (const { open } of this.#followers) open?.close();
    await this.#cluster.stop();
  }

  /** The new cluster reuses the versions of the old one, as an unrelated cluster would. */
  async #restore(): Promise<void> {
    const { version } = this.#cluster.replica.state.read((view) => ({ version: view.version() }));
    await this.stop();
    this.#restores += 1;
    this.#cluster = new Cluster(`restored-${this.#restores}`, this.#backup);
    do
      await this.#write([
        { type: 'merge', tree: 'data', leaves: [['/a/d', `${this.#cluster.replica.version()}`]] },
      ]);
    while (this.#cluster.replica.version() < version);
  }

  async #write(commands: readonly ContentCommand[]): Promise<void> {
    const { replica, nodes, reads } = this.#cluster;
    const { version } = replica.applyAll([writeOf(commands.map(withLongValues))]);
    for (const client of this.#world.clients) {
      for (const path of this.#world.queries) {
        const response = await askMetadata(nodes[1] as MetadApps, `${path}?envelope=true`, { client });
        reads.set(`${version} ${client} ${path}`, ((await response.json()) as Message).value);
      }
    }
  }

  #readAt(version: number, { client, path }: Follower): string {
    return text(this.#cluster.reads.get(`${version} ${client} ${path}`));
  }

  async #receive(): Promise<void> {
    await settle();
    for (const { open } of this.#followers) await open?.receive();
  }

  #connect(follower: Follower, apps: MetadApps): void {
    if (follower.open !== null) return;
    const { kind, client, path, cursor } = follower;
    const gone = new AbortController();
    let stream: TestStream | undefined;
    let response: Response | undefined;
    let taken = 0;
    const close = (): void => {
      follower.open = null;
      stream?.leave();
      gone.abort();
    };
    if (kind === 'stream') {
      const headers = cursor === '' ? {} : { 'last-event-id': cursor };
      stream = TestStream.begin({ apps }, `${path}?patch=true`, { client, headers });
    } else {
      const url = `${path}?patch=true&base=${cursor}&wait=${kind === 'poll'}`;
      void askMetadata(apps, url, { client, signal: gone.signal }).then((one) => (response = one));
    }
    const receive = async (): Promise<void> => {
      if (response !== undefined) {
        close();
        // A read that waits for the feed is refused if its address gets another owner in the meantime.
        if (response.status === 503) expect(await response.text()).toContain(REASSIGNED.message);
        else this.#accept(follower, (await response.json()) as Message);
      }
      const events = stream?.eventsSoFar() ?? [];
      for (const { event, id = '', data } of events.slice(taken)) {
        const head = { version: Number.parseInt(id, 10), cursor: id };
        // Only the event of a handover has a plain version as its id.
        if (event === 'patch') this.#accept(follower, { ...head, ...Object(data) });
        else if (event !== 'stopping')
          this.#accept(follower, { ...head, value: data, ...(/^\d+$/.test(id) && { access: 'changed' }) });
      }
      taken = events.length;
      if (stream?.isEnded || stream?.isCut) close();
    };
    follower.open = { receive, close };
  }

  #accept(follower: Follower, { version, cursor, access, base, patch, value }: Message): void {
    const before = follower.copy;
    if (patch !== undefined) expect(base).toBe(follower.cursor);
    follower.copy = patch === undefined ? value : mergePatch(before, patch);
    follower.cursor = cursor;
    if (access === 'changed') return;
    const about = `${describe(follower)}: ${text(before)} + ${text(patch)}`;
    expect(text(follower.copy), about).toBe(this.#readAt(version, follower));
    if (patch === undefined) return;
    expect([isBranch(before), isBranch(patch)], about).toEqual([true, true]);
    const [old, present] = [pathsOf(before), pathsOf(follower.copy)];
    for (const [path, edit] of pathsOf(patch))
      expect((edit === null ? old : present).has(path), about).toBe(true);
    if (text(patch) !== '{}') this.#totals.patches += 1;
    if (text(patch).includes(':null')) this.#totals.nulls += 1;
  }
}

/** With values of one character, few patches would be smaller than their documents. */
function withLongValues(command: ContentCommand): ContentCommand {
  if (command.type !== 'merge' || command.tree !== 'data') return command;
  return {
    ...command,
    leaves: command.leaves.map(([path, value]) => [path, (value + MULTI_BYTE).repeat(20)]),
  };
}

function describe({ kind, client, path }: Follower): string {
  return `${kind} of ${client} at ${path}`;
}

function isBranch(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function pathsOf(value: unknown, path = ''): Map<string, unknown> {
  const below = isBranch(value)
    ? Object.entries(value).flatMap(([name, one]) => [...pathsOf(one, `${path}/${name}`)])
    : [];
  return new Map([[path, value], ...below]);
}

/** JSON with sorted names. Unlike `toEqual`, it treats `__proto__` as an ordinary name. */
function text(value: unknown): string {
  if (!isBranch(value)) return String(JSON.stringify(value));
  const fields = Object.entries(value).map(([name, one]) => `${JSON.stringify(name)}:${text(one)}`);
  return `{${fields.sort().join()}}`;
}

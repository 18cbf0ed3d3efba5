import { type ContentCommand, writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { DEFAULT_METAD_SETTINGS } from '../../../src/core/settings.ts';
import { createMetadApps } from '../../../src/metad-apps.ts';
import { envelopeOf, Followers, KINDS } from '../../support/followers.ts';
import { InProcessReplica } from '../../support/in-process-replica.ts';
import { naiveView } from '../../support/naive-view.ts';
import { withNetworks } from '../../support/network-clients.ts';
import {
  askMetadata,
  JSON_TYPE,
  ManualClock,
  NOT_FOUND,
  settle,
  stopSchedulerClock,
  versionOf,
} from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';
import { WORLDS, type World } from '../../support/wait-worlds.ts';

beforeEach(stopSchedulerClock);

interface Asking {
  readonly type: 'wait' | 'follow' | 'revalidate';
  readonly client: string;
  readonly query: string;
  readonly back: number;
  /** Whether the client of the stream reads nothing until the end. */
  readonly isSlow: boolean;
  /** For a long poll or a revalidation. The access is then part of what the client sees. */
  readonly hasEnvelope: boolean;
}

type Step =
  /** `asOne`: all commands are one write, which creates one version. */
  | { readonly type: 'apply'; readonly batch: readonly ContentCommand[]; readonly asOne: boolean }
  | Asking
  | { readonly type: 'beat' | 'holdBack' | 'publish' };

function stepsIn({ command, clients, queries }: World): fc.Arbitrary<Step[]> {
  const apply = fc.record({
    type: fc.constant('apply'),
    batch: fc.array(command, { minLength: 1, maxLength: 3 }),
    asOne: fc.constantFrom(true, true, false),
  });
  const ask = fc.record({
    type: fc.constantFrom('wait', 'wait', 'follow', 'revalidate'),
    client: fc.constantFrom(...clients),
    query: fc.constantFrom(...queries),
    back: fc.nat({ max: 4 }),
    isSlow: fc.boolean(),
    hasEnvelope: fc.boolean(),
  });
  const other = fc.record({ type: fc.constantFrom('beat', 'holdBack', 'publish', 'publish') });
  return fc.array(fc.oneof(apply, ask, ask, other), { minLength: 1, maxLength: 30, size: 'max' });
}

/** What the naive model says about one client at one version. */
interface Moment {
  readonly version: number;
  at(query: string): unknown;
  traced(query: string): unknown;
  accessAt(query: string): string;
  readonly hasFiles: boolean;
  readonly leaseId: string | undefined;
}

interface Asked extends Asking {
  /** At the version that the client names. */
  readonly seen: Moment;
  readonly opened: Moment;
}

/** Random commands in random batches, changes that are published late, and clients with old versions. */
test.for(WORLDS)(
  '$name: a wait ends if, and only if, the view of its client differs from what it has seen',
  async (world) => {
    await fc.assert(
      fc.property(
        world.start,
        stepsIn(world),
        fc.constantFrom(...world.queries),
        async (start, steps, followed) => {
          const run = new Run(world);
          try {
            await run.take({ type: 'apply', batch: start, asOne: false });
            await run.follow(followed);
            for (const step of steps) await run.take(step);
            await run.checkEnd();
          } finally {
            await run.stop();
          }
        },
      ),
      { numRuns: isLong ? 600 : 25 },
    );
  },
);

class Run {
  readonly #world: World;
  readonly #replica = new InProcessReplica();
  readonly #clock = new ManualClock();
  readonly #apps = withNetworks(
    createMetadApps({
      barrierSpacingMs: 0,
      replica: this.#replica,
      settings: DEFAULT_METAD_SETTINGS,
      clock: this.#clock,
    }),
  );
  /** The followers use another node, whose time stands still. */
  readonly #otherApps = withNetworks(
    createMetadApps({
      barrierSpacingMs: 0,
      replica: this.#replica,
      settings: DEFAULT_METAD_SETTINGS,
      clock: new ManualClock(),
    }),
  );
  readonly #followers = new Followers({ apps: this.#otherApps });
  /** By client, oldest first. */
  readonly #history = new Map<string, Moment[]>();
  readonly #waits = new Map<Asked, Response | null>();
  readonly #streams = new Map<Asked, TestStream>();
  /** Waits from before this version may end although no read shows a difference. */
  #excusedBefore = 0;
  /** The last version that changed the entitlement of a client, or the ranges of a network. */
  readonly #ownChanges = new Map<string, number>();
  #isHeldBack = false;
  #wasHeldBack = false;

  constructor(world: World) {
    this.#world = world;
    this.#replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  }

  /** Adds a follower of each kind for each client. */
  async follow(query: string): Promise<void> {
    // Nobody can wait for changes after version 0.
    await this.#apply([{ type: 'merge', tree: 'data', leaves: [['/first', '1']] }], true);
    for (const client of this.#world.clients)
      for (const kind of KINDS) this.#followers.add(kind, query, { client });
    await this.#followers.check();
  }

  async take(step: Step): Promise<void> {
    if (step.type === 'apply') await this.#apply(step.batch, step.asOne);
    else if ('client' in step) await this.#ask(step);
    else if (step.type === 'beat') {
      // Undecided waits end if publishing takes this long.
      if (this.#isHeldBack) this.#excusedBefore = this.#replica.version();
      this.#clock.advance(15_000);
    } else {
      this.#isHeldBack = step.type === 'holdBack';
      this.#wasHeldBack ||= this.#isHeldBack;
      if (this.#isHeldBack) this.#replica.holdBack();
      else this.#replica.publishHeldBack();
    }
    if (!this.#isHeldBack && (step.type === 'apply' || step.type === 'publish'))
      await this.#followers.check();
    // At the last id of a stream, its client saw what it was sent last. So it can reconnect with that id.
    for (const [{ client, query, seen }, { lastId, lastShown, isEnded }] of this.#streams) {
      const shown = lastShown === undefined ? seen.at(query) : JSON.parse(lastShown);
      if (!isEnded)
        expect(shown, client + query).toEqual(this.#at(client, Number(lastId ?? seen.version)).at(query));
    }
  }

  async checkEnd(): Promise<void> {
    this.#replica.publishHeldBack();
    for (let i = 0; i < 3; i += 1) await settle();
    await this.#followers.check();
    for (const [asked, stream] of this.#streams) await this.#checkStream(asked, stream);
    for (const [asked, response] of this.#waits) await this.#checkWait(asked, response);
  }

  async stop(): Promise<void> {
    for (const stream of this.#streams.values()) stream.leave();
    await this.#followers.stop();
    this.#apps.stop();
    this.#otherApps.stop();
    await settle();
    this.#replica.close();
  }

  async #apply(batch: readonly ContentCommand[], asOne: boolean): Promise<void> {
    const { version, changes } = this.#replica.applyAll(
      asOne ? [writeOf(batch)] : batch.map((one) => writeOf([one])),
    );
    // Within several versions a value may change and change back.
    if (batch.length > 1 && !asOne) this.#excusedBefore = version;
    for (const name of changes.flatMap((change) => ('hosts' in change ? change.hosts : [])))
      this.#ownChanges.set(name, version);
    for (const client of this.#world.clients) {
      const moment = this.#replica.state.read((view) => ({
        ...naiveView(view, client),
        version,
        traced: naiveView(view, client, true).at,
        leaseId: view.registry().binding(client)?.tenure,
      }));
      this.#history.set(client, [...(this.#history.get(client) ?? []), moment]);
      for (const query of this.#world.queries) await checkBody(await this.#get(client, query), moment, query);
    }
  }

  async #ask(step: Asking): Promise<void> {
    const { type, client, query, back, hasEnvelope } = step;
    const [seen] = (this.#history.get(client) ?? []).filter(({ version }) => version > 0).slice(-1 - back);
    if (seen === undefined) return;
    const asked = { ...step, seen, opened: this.#at(client) };
    if (type === 'follow') {
      const headers = { 'last-event-id': String(seen.version) };
      const stream = await TestStream.open({ apps: this.#apps }, query, { client, headers });
      if (step.isSlow) stream.pauseReading();
      this.#streams.set(asked, stream);
    } else if (type === 'wait') {
      this.#waits.set(asked, null);
      const url = `${query}?envelope=${hasEnvelope}&wait=true&timeout=600&prev_version=${seen.version}`;
      void this.#get(client, url).then((response) => this.#waits.set(asked, response));
    } else if (!this.#isHeldBack) {
      const url = hasEnvelope ? `${query}?envelope=true` : query;
      const response = await this.#get(client, url, { 'if-none-match': `"${seen.version}"` });
      if (response.status !== 404) await this.#checkWait(asked, response.status === 304 ? null : response);
    }
  }

  async #checkWait(asked: Asked, response: Response | null): Promise<void> {
    const { client, query, seen, opened, hasEnvelope } = asked;
    const accessAt = (moment: Moment) => (hasEnvelope ? moment.accessAt(query) : null);
    if (response === null) {
      expect(accessAt(this.#at(client)), client + query).toBe(accessAt(seen));
      expect(this.#at(client).at(query), client + query).toEqual(seen.at(query));
      expectSameOwner(opened, this.#at(client));
      expect(this.#followsHandover(asked)).toBe(false);
      return;
    }
    const envelope = hasEnvelope ? await envelopeOf(response) : null;
    if (envelope?.access === 'changed') return expect(this.#mayHaveNewOwner(asked)).toBe(true);
    if (envelope === null && response.status === 404 && this.#mayHaveNewOwner(asked)) return;
    const moment = this.#at(client, versionOf(response));
    expectSameOwner(opened, moment);
    if (envelope === null) await checkBody(response, moment, query);
    else expect([envelope.access, envelope.value ?? NOT_FOUND]).toEqual([accessAt(moment), moment.at(query)]);
    // A handover is a change, whatever the views are: the client may have got the 404 that ends a request.
    if (this.#followsHandover(asked)) return;
    if (this.#isExcused(asked)) return;
    const traced = (one: Moment) => [one.traced(query), accessAt(one)];
    const later = this.#after(client, seen)
      .filter(({ version }) => version <= moment.version)
      .map(traced);
    expect(later, client + query).not.toEqual(later.map(() => traced(seen)));
  }

  #isExcused({ client, query, seen }: Asked): boolean {
    // A change of any document for cloud-init ends the waits for all of them.
    if (query.startsWith('/latest') || seen.version < this.#excusedBefore) return true;
    const names = [client, client.split('@')[1] ?? 'default'];
    const hasOwnChange = names.some((name) => (this.#ownChanges.get(name) ?? 0) > seen.version);
    // The old rules may be unknown if the state was ahead of the feed. A wait on /self ends with any change of its mapping.
    return hasOwnChange && (this.#wasHeldBack || query.startsWith('/self'));
  }

  /** Checks that each event is the state at its version, that none repeats the last one, and that the final state was sent. */
  async #checkStream(asked: Asked, stream: TestStream): Promise<void> {
    const { client, query, seen, opened } = asked;
    await stream.resumeReading();
    const events = await stream.events();
    if (stream.isEnded) expect(events.pop()?.data).toBeNull();
    let last: { id: number; shown?: unknown } = { id: seen.version };
    for (const event of events.map(({ id, data }) => ({ id: Number(id), shown: data ?? NOT_FOUND }))) {
      expect(event.id).toBeGreaterThan(last.id);
      expect(event.shown).not.toEqual(last.shown);
      expect(event.shown, client + query).toEqual(this.#at(client, event.id).at(query));
      expectSameOwner(opened, this.#at(client, event.id));
      last = event;
    }
    if (stream.isCut) return expect(asked.isSlow).toBe(true);
    if (stream.isEnded) return expect(this.#mayHaveNewOwner(asked)).toBe(true);
    expectSameOwner(opened, this.#at(client));
    expect(last.shown ?? seen.at(query), client + query).toEqual(this.#at(client).at(query));
  }

  /** Whether the address changed hands between the version that the client names and its request. */
  #followsHandover({ client, seen, opened }: Asked): boolean {
    return this.#after(client, seen).some(
      ({ version, leaseId }) => version <= opened.version && leaseId !== seen.leaseId,
    );
  }

  #mayHaveNewOwner({ client, seen }: Asked): boolean {
    return this.#after(client, seen).some(({ leaseId }) => leaseId !== seen.leaseId);
  }

  #after(client: string, moment: Moment): Moment[] {
    return (this.#history.get(client) ?? []).filter(({ version }) => version > moment.version);
  }

  #at(client: string, version: number = this.#replica.version()): Moment {
    const moment = this.#history.get(client)?.find((one) => one.version === version);
    if (moment === undefined) throw new Error(`version ${version} was never readable`);
    return moment;
  }

  #get(client: string, url: string, headers: Record<string, string> = {}): Promise<Response> {
    return askMetadata(this.#apps, url, { client, headers: { ...JSON_TYPE, ...headers } });
  }
}

async function checkBody(response: Response, { at, hasFiles }: Moment, query: string): Promise<void> {
  const isFile = hasFiles && query.startsWith('/latest');
  expect(await (isFile ? response.text() : response.json()), query).toEqual(at(query));
}

/** A request that began under a host never outlives its address lease. */
function expectSameOwner(opened: Moment, now: Moment): void {
  if (opened.leaseId !== undefined) expect(now.leaseId).toBe(opened.leaseId);
}

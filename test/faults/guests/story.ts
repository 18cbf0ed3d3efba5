import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { MIN_SKIP } from '@metad/kv-store/internal';
import { Random } from '@metad/raft-core/simulation';
import { EXAMPLES, type ExampleProxy, startProxy } from '../../harness/example-proxy.ts';
import { type GuestFleet, macOf } from '../../harness/guest-fleet.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { SLOW_CAUSES, type Slowness } from '../causes/slow-nodes.ts';
import { type Address, type History, type Route, showsState } from './checker.ts';
import { Guest, META_DATA_KEYS } from './guest.ts';
import { type FaultySite, LEARNER, TENANTS, VOTERS } from './site.ts';

const ROUTES: readonly Route[] = ['direct', 'nginx', 'haproxy', 'gateway'];
/** The gateway prefers this voter and the learner. So the voter's crash sends its guests to the learner. */
const PREFERRED = 3;
const FURTHER_NICS = 7;
const WRITE_PAUSE_MS = 250;
/** Long enough for the leadership and the gateway's guests to move. */
const SLOW_MS = 12_000;

export const FAULTS = [
  'crash beside a lag',
  'lost quorum',
  'lag',
  'restore',
  'slow leader',
  'slow node',
] as const;
export type Fault = (typeof FAULTS)[number];

/** Lets guests live through the faults while their addresses change owners, and returns what they got. */
export async function play(site: FaultySite, faults: readonly Fault[], seed: number): Promise<History> {
  const { cluster } = site;
  await using cleanUp = new AsyncDisposableStack();
  const behindProxies = [1, PREFERRED, LEARNER].map((id) => cluster.node(id).ports.metadata);
  const start = async (example: (typeof EXAMPLES)[number]) =>
    cleanUp.adopt(await startProxy(example, cluster, behindProxies), ({ stop }) => stop());
  const proxies = { nginx: await start(EXAMPLES[0]), haproxy: await start(EXAMPLES[1]) };
  const relay = await site.startRelay(cluster.ids, [PREFERRED, LEARNER]);
  const story = new Story({ site, relay, proxies }, seed);
  cleanUp.defer(() => story.end());
  await story.begin();
  for (const fault of faults) await story.suffer(fault);
  return story.history;
}

interface Stage {
  readonly site: FaultySite;
  readonly relay: GuestFleet;
  readonly proxies: Readonly<Record<'nginx' | 'haproxy', ExampleProxy>>;
}

class Story {
  readonly history: History = { addresses: [], outages: [], losses: [] };
  readonly #stage: Stage;
  readonly #random: Random;
  readonly #ending = new AbortController();
  /** The guests that ask all the time. */
  readonly #residents: Guest[] = [];
  readonly #running: Promise<unknown>[] = [];
  readonly #owners = new Map<Address, number>();
  readonly #slownesses: Slowness[] = [];
  #writes = 0;

  constructor(stage: Stage, seed: number) {
    this.#stage = stage;
    this.#random = new Random(seed);
    setMaxListeners(0, this.#ending.signal);
  }

  async begin(): Promise<void> {
    for (const route of [...ROUTES, 'direct', ...Array(FURTHER_NICS).fill('gateway')])
      this.#residents.push(await this.#addGuest(route));
    const crawlers = this.#residents.filter(({ address }) => address.route === 'gateway');
    const idlers = [await this.#addGuest('gateway'), await this.#addGuest('gateway')];
    this.#residents.push(...idlers);
    await this.#write(this.#residents);
    this.#running.push(
      ...this.#residents.map((guest) => (idlers.includes(guest) ? guest.idle() : guest.live())),
      ...crawlers.map((guest) => guest.crawl()),
    );
  }

  async end(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#running);
  }

  async suffer(fault: Fault): Promise<void> {
    const { site, relay } = this.#stage;
    if (fault === 'lost quorum') await this.#loseQuorum();
    else if (fault === 'restore') await this.#restore();
    else if (fault === 'slow leader') await this.#slowDown(await site.cluster.leader());
    else if (fault === 'slow node') await this.#slowDown(this.#random.pick([PREFERRED, LEARNER]) ?? LEARNER);
    else if (fault === 'lag') {
      site.slowNode = this.#random.pick([PREFERRED, LEARNER]) ?? LEARNER;
      const lagMs = this.#random.below(10_001);
      site.network.lag(site.slowNode, lagMs);
      await this.#keepWriting(lagMs + 2000);
    } else {
      site.network.lag(LEARNER, 1500 + this.#random.below(1500));
      await this.#keepWriting(3000);
      await this.#mayLose(async () => {
        await site.cluster.kill9(PREFERRED);
        await this.#keepWriting(3000);
      });
    }
    await site.heal();
    await waitUntil(async () => (await relay.report()).states.current === 4, 'the gateway to recover');
    // No fault may lock a guest out.
    const version = await this.#write(this.#residents);
    for (const { address } of this.#residents) {
      const hasIt = () => address.sightings.some((one) => showsState(one) && (one.version ?? 0) >= version);
      await waitUntil(hasIt, `${address.name} to get version ${version}`);
    }
  }

  /** All kinds of slowness come once before any is repeated. */
  async #slowDown(id: number): Promise<void> {
    const { site } = this.#stage;
    if (this.#slownesses.length === 0)
      this.#slownesses.push(...this.#random.shuffled<Slowness>([...SLOW_CAUSES, 'bandwidth']));
    site.slowNode = id;
    site.slow.slowDown(id, this.#slownesses.pop() ?? 'disk');
    for (const endAt = performance.now() + SLOW_MS; performance.now() < endAt;)
      await this.#keepWriting(ROUTES.length * WRITE_PAUSE_MS);
  }

  /**
   * The learner is cut off, and misses new owners. Then one voter is left beside it, and at last none. The nodes
   * have serve-stale, so that the gateway and the proxies must choose among stale responses.
   */
  async #loseQuorum(): Promise<void> {
    const { site, relay, proxies } = this.#stage;
    const { cluster } = site;
    const switchOff = cluster.serveStale(...cluster.ids);
    const sleepers = [];
    for (let n = 0; n < FURTHER_NICS; n += 1) sleepers.push(await this.#addGuest('gateway'));
    await this.#write(sleepers);
    await cluster.converged();
    site.network.part([LEARNER], VOTERS);
    const handedOver = [...sleepers, ...this.#residents.filter((_, n) => n % 2 === 0)];
    await this.#write(handedOver, 1);
    const newest = await this.#write(this.#residents);
    await cluster.converged(VOTERS);
    await cluster.kill9(1, 2);
    await waitUntil(async () => (await relay.report()).states.stale === 2, 'two stale nodes');
    // HAProxy closes open requests when it notices.
    const currentNodes = () =>
      [...proxies.haproxy.log().matchAll(/Server current\/.* (\d) active/g)].at(-1)?.[1];
    await waitUntil(() => currentNodes() === '0', 'HAProxy to notice the outage');
    const from = performance.now();
    await this.#askAll([...sleepers, ...this.#residents]);
    this.history.outages.push({ from, until: performance.now(), newest });
    await this.#mayLose(async () => {
      await cluster.kill9(PREFERRED);
      await Promise.all(this.#residents.map((guest) => guest.ask('read')));
      await site.heal();
      await waitUntil(async () => (await relay.report()).states.current === 4, 'the gateway to recover');
    });
    switchOff();
  }

  async #restore(): Promise<void> {
    const { site } = this.#stage;
    const backup = await site.backUp();
    const saved = this.history.addresses.map(({ writes }) => ({ writes, text: writes.at(-1)?.text ?? '' }));
    // The restored cluster starts above this number, which the old cluster never reaches.
    const version = (await this.#write(this.#residents, 0.5)) + MIN_SKIP;
    await this.#mayLose(() => site.restore(backup));
    for (const { writes, text } of saved) writes.push({ text, version, ackedAt: performance.now() });
    // The new cluster has higher versions, so its owners must count as later ones.
    await this.#write(this.#residents, 1);
  }

  async #mayLose(fault: () => Promise<void>): Promise<void> {
    const from = performance.now();
    await fault();
    this.history.losses.push({ from, until: performance.now() });
  }

  /**
   * Each write also registers a newcomer, who asks at once. Only the last write has new owners, because it waits for the
   * node that lags.
   */
  async #keepWriting(ms: number): Promise<void> {
    for (let turn = 0; turn < ms / WRITE_PAUSE_MS; turn += 1) {
      const newcomer = await this.#addGuest(ROUTES[turn % ROUTES.length] ?? 'direct');
      await this.#write([newcomer, ...this.#residents], turn + 1 < ms / WRITE_PAUSE_MS ? 0 : 0.5);
      // Several reads, so that one of them meets the node that lags.
      this.#running.push(newcomer.ask('boot'), ...Array.from({ length: 6 }, () => newcomer.ask('read')));
      await sleep(WRITE_PAUSE_MS);
    }
  }

  async #askAll(guests: readonly Guest[]): Promise<void> {
    await Promise.all(guests.flatMap((guest) => [guest.ask('boot'), guest.ask('read')]));
  }

  /** Gives each guest new data. `handovers` is the chance that they belong to a new host. */
  async #write(guests: readonly Guest[], handovers = 0): Promise<number> {
    this.#writes += 1;
    const changes = guests.map(({ address }) => {
      if (!this.#owners.has(address) || this.#random.chance(handovers))
        this.#owners.set(address, this.#writes);
      const owner = this.#owners.get(address);
      const text = `owner ${owner}, write ${this.#writes}`;
      const metaData = META_DATA_KEYS.map((key) => `${key}: ${text}\n`).join('');
      const value = {
        [address.route === 'gateway' ? 'macs' : 'addresses']: [address.name],
        ...{ takeOver: true, data: { value: text }, cloudInit: { 'user-data': text, 'meta-data': metaData } },
      };
      return {
        address,
        text,
        value,
        put: `/v1/hosts/vm-${this.history.addresses.indexOf(address)}-${owner}`,
      };
    });
    const version = await this.#stage.site.write(...changes.map(({ put, value }) => ({ put, value })));
    for (const { address, text } of changes)
      address.writes.push({ text, version, ackedAt: performance.now() });
    return version;
  }

  /** Two NICs in a row have the same MAC address, in the networks of two tenants. */
  async #addGuest(route: Route): Promise<Guest> {
    const {
      site: { cluster },
      relay,
      proxies,
    } = this.#stage;
    const n = this.history.addresses.length;
    const [mac, tenant] = [macOf(n >> 1), TENANTS[n % 2]];
    const name = route === 'gateway' ? `${mac}@${tenant}` : `127.9.${n >> 7}.${1 + (n % 128)}`;
    const address = { name, route, writes: [], sightings: [] };
    this.history.addresses.push(address);
    const port =
      route === 'gateway' ? await relay.listen(mac, tenant) : route === 'direct' ? null : proxies[route].port;
    const nodes = () => (cluster.runningIds.length > 0 ? cluster.runningIds : cluster.ids);
    const ports = () => (port === null ? nodes().map((id) => cluster.node(id).ports.metadata) : [port]);
    return new Guest(address, {
      ports,
      random: new Random(this.#random.below(2 ** 30)),
      signal: this.#ending.signal,
    });
  }
}

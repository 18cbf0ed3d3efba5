import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@metad/raft-core/simulation';
import { type Address, type Sighting, showsState } from './checker.ts';

const VALUE = '/self/node/value';
const BOOT_FILES = ['/openstack/latest/user_data', '/latest/user-data', '/nocloud/user-data'];
/** Each of these keys of `meta-data` has the same text as the user-data. */
export const META_DATA_KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const PAUSE_MS = 300;
/** A stream is opened anew after this time, so that it visits other nodes. */
const STREAM_MS = 1500;
/** Twice the longest wait of a node that gives way. */
const PATIENCE_MS = 10_000;

type Request = Pick<http.RequestOptions, 'path' | 'headers'>;

/** The ways in which a long poll and a stream can name a version. */
const NAMING: Record<'poll' | 'stream', readonly ((version: number) => Request)[]> = {
  poll: [
    (version) => ({ path: `${VALUE}?wait=true&prev_version=${version}` }),
    (version) => ({ path: `${VALUE}?wait=true&timeout=1&pre_version=${version}` }),
    (version) => ({ path: `${VALUE}?wait=true&timeout=1&prev_version=${version}&min_version=${version}` }),
    (version) => ({
      path: `${VALUE}?wait=true&timeout=1`,
      headers: { 'If-None-Match': `"${version}.text"` },
    }),
  ],
  stream: [
    (version) => ({ path: VALUE, headers: { 'Last-Event-ID': version } }),
    (version) => ({ path: `${VALUE}?last_event_id=${version}` }),
    (version) => ({ path: `${VALUE}?prev_version=${version}` }),
  ],
};

const RENEWING: typeof NAMING = {
  poll: [
    (version) => ({
      path: `${VALUE}?wait=true&timeout=1&prev_version=${version}`,
      headers: { 'X-Metad-Renew': 'true' },
    }),
  ],
  stream: [],
};

interface Surroundings {
  readonly random: Random;
  readonly signal: AbortSignal;
  /** The ports at which it can ask now. */
  ports(): readonly number[];
}

/** The machine at an address. It takes each response as it comes, and records it. */
export class Guest {
  readonly address: Address;
  readonly #around: Surroundings;

  constructor(address: Address, around: Surroundings) {
    this.address = address;
    this.#around = around;
  }

  /** Asks in all ways at once, until the signal is aborted. */
  async live(): Promise<void> {
    const { random, signal } = this.#around;
    const loop = async (kind: Sighting['kind']): Promise<void> => {
      for (let version = 0; !signal.aborted; await sleep(random.below(2 * PAUSE_MS)))
        version = (await this.ask(kind, version)).findLast(showsState)?.version ?? version;
    };
    await Promise.all([loop('poll'), loop('read'), loop('stream'), loop('boot')]);
  }

  /**
   * Boots again and again, and reads files that may share a barrier. Some boots skip the listing, so that they meet the
   * barrier of an earlier boot, like a boot that changes nodes.
   */
  async crawl(): Promise<void> {
    const { random, signal } = this.#around;
    for (; !signal.aborted; await sleep(random.below(2 * PAUSE_MS))) {
      const [first] = await this.ask('boot');
      if (first?.status !== 200 || first.isStale) continue;
      if (random.chance(0.5)) await this.#send({ path: '/latest/meta-data/' }, false, () => undefined);
      for (const key of random.shuffled(META_DATA_KEYS).slice(0, 2)) {
        await sleep(random.below(PAUSE_MS));
        const path = `/latest/meta-data/${key}`;
        await this.#record({ path }, { kind: 'boot', named: 0, bootBeganAt: first.sentAt });
      }
    }
  }

  /** Only waits, like an idle agent. Its gateway keeps its long polls open at a node. */
  async idle(): Promise<void> {
    for (let version = 0; !this.#around.signal.aborted;) {
      const [seen] = await this.ask(version === 0 ? 'read' : 'poll', version, RENEWING);
      if (seen !== undefined && showsState(seen)) version = seen.version ?? version;
      else if (seen?.status !== 204) await sleep(PAUSE_MS);
    }
  }

  async ask(kind: Sighting['kind'], version = 0, ways = NAMING): Promise<Sighting[]> {
    const { random } = this.#around;
    const naming =
      version > 0 && (kind === 'poll' || kind === 'stream') ? random.pick(ways[kind]) : undefined;
    const request = naming?.(version) ?? { path: kind === 'boot' ? random.pick(BOOT_FILES) : VALUE };
    return await this.#record(request, { kind, named: naming ? version : 0 });
  }

  async #record(
    request: Request,
    facts: Pick<Sighting, 'kind' | 'named' | 'bootBeganAt'>,
  ): Promise<Sighting[]> {
    const sightings: Sighting[] = [];
    const asked = { ...facts, sentAt: performance.now() };
    await this.#send(request, facts.kind === 'stream', (seen) => {
      sightings.push({ ...asked, ...seen, endedAt: performance.now() });
    });
    this.address.sightings.push(...sightings);
    return sightings;
  }

  async #send(
    { path, headers }: Request,
    isStream: boolean,
    note: (seen: Pick<Sighting, 'status' | 'version' | 'text' | 'isStale'>) => void,
  ): Promise<void> {
    const { random, ports, signal } = this.#around;
    const { name, route } = this.address;
    const options = {
      ...{ host: '127.0.0.1', port: random.pick(ports()), agent: false, path, signal },
      localAddress: route === 'gateway' ? undefined : name,
      headers: { ...headers, ...(isStream && { Accept: 'text/event-stream' }) },
    };
    const request = http.request(options);
    const timers = [setTimeout(() => request.destroy(), PATIENCE_MS)];
    try {
      const response = await new Promise<http.IncomingMessage>((resolve, reject) =>
        request.on('response', resolve).on('error', reject).end(),
      );
      const {
        statusCode: status = 0,
        headers: { 'x-metad-version': version, 'x-metad-stale': stale },
      } = response;
      const [isStale, hasEvents] = [stale !== undefined, isStream && status === 200];
      if (hasEvents) timers.push(setTimeout(() => request.destroy(), STREAM_MS));
      let text = '';
      for await (const chunk of response) {
        text += chunk;
        if (!hasEvents) continue;
        const events = text.split('\n\n');
        text = events.pop() ?? '';
        for (const [, data = '', id] of events.join('\n').matchAll(/^data: (.*)\nid: (\d+)$/gm))
          note({
            status: data === 'null' ? 404 : 200,
            version: Number(id),
            text: JSON.parse(data) ?? '',
            isStale,
          });
      }
      if (!hasEvents)
        note({ status, version: version === undefined ? null : Number(version), text, isStale });
    } catch (error) {
      note({ status: 0, version: null, text: String(error), isStale: false });
    } finally {
      for (const timer of timers) clearTimeout(timer);
    }
  }
}

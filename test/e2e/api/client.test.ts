import { setTimeout as sleep } from 'node:timers/promises';
import { type MetadataState, MetadClient, type MetadManageClient } from '@metad/metad-api/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';
import { ConfdClient } from './confd-client.ts';

// Clients against nodes that are killed, stopped and paused. Each test leaves all nodes running.

const cluster = useCluster();
/** The address of the requests, because the tests run on this machine. */
const here = '127.0.0.1';

beforeAll(() => cluster.form(3, '--wait_timeout', '2s'));

// The clients for which the original metad was made. They send no version to a new node, so they may miss a
// change while they switch nodes. They then see it when the next wait ends, at its timeout at the latest.
describe('confd', () => {
  const abort = new AbortController();
  const keys = ['/self/host/counter', '/self/host/name'];
  let confd: ConfdClient;
  let counter = 0;

  beforeAll(async () => {
    await cluster.client().batch({
      do: [
        { put: '/v1/data', value: { hosts: { here: { name: 'first', counter: 0 } }, other: 'x' } },
        { put: `/v1/mapping/${here}`, value: { host: '/hosts/here' } },
      ],
    });
    await cluster.converged();
    const ports = cluster.ids.map((id) => cluster.node(id).ports.metadata);
    confd = new ConfdClient({ ports, prefix: '/self', keys, signal: abort.signal });
  });

  afterAll(async () => {
    abort.abort();
    await confd?.ended;
    await cluster.client().data.delete('/hosts');
    await cluster.converged();
  });

  async function count(id: number): Promise<void> {
    counter += 1;
    await cluster.client([id]).data.merge('/hosts/here/counter', counter);
  }

  async function rendersCounter(): Promise<void> {
    const expected = { '/self/host/counter': String(counter), '/self/host/name': 'first' };
    await waitUntil(
      () => JSON.stringify(confd.rendered.at(-1)) === JSON.stringify(expected),
      `confd to render ${counter}; it has ${JSON.stringify(confd.rendered.at(-1))}`,
    );
  }

  /** The node that confd waits on. */
  async function waitingNode(): Promise<number> {
    const port = await waitUntil(() => confd.waitingOn, 'confd to wait');
    return cluster.ids.find((id) => cluster.node(id).ports.metadata === port) ?? 0;
  }

  test('renders at the start and after each change', async () => {
    await rendersCounter();
    for (const id of cluster.ids) {
      await waitingNode();
      await count(id);
      await rendersCounter();
    }
  });

  test.each(['SIGKILL', 'SIGTERM'] as const)(
    'continues with another node after %s, and misses no change',
    async (signal) => {
      const victim = await waitingNode();
      await cluster.process(victim).end(signal);
      const witness = cluster.runningIds[0] ?? 0;
      // Written while confd looks for another node, to which it sends no version.
      await count(witness);
      await rendersCounter();
      expect(await waitingNode()).not.toBe(victim);
      await count(witness);
      await rendersCounter();
      await cluster.start(victim);
    },
  );

  test('renders changes during a fail-over', async () => {
    const leader = await cluster.leader();
    await cluster.kill9(leader);
    for (let step = 0; step < 3; step += 1) {
      await count(cluster.runningIds[0] ?? 0);
      await rendersCounter();
    }
    await cluster.start(leader);
  });

  test('has rendered only written values', () => {
    for (const values of confd.rendered) {
      expect(values['/self/host/name']).toBe('first');
      expect(values['/self/host/counter']).toMatch(/^\d+$/);
      expect(Number(values['/self/host/counter'])).toBeLessThanOrEqual(counter);
    }
  });
});

describe('the client library', () => {
  /** The client leaves a hanging node after this time plus the attempt's timeout. */
  const WAIT_SECONDS = 3;
  const attemptTimeoutMs = 3000;
  const abort = new AbortController();
  const readers: MetadClient[] = [];

  function reader(): MetadClient {
    const endpoints = cluster.ids.map((id) => `http://127.0.0.1:${cluster.node(id).ports.metadata}`);
    const client = new MetadClient({ endpoints, attemptTimeoutMs });
    readers.push(client);
    return client;
  }

  function writer(author: string): MetadManageClient {
    return cluster.client(cluster.ids, { startAt: 'random', attemptTimeoutMs, author });
  }

  afterAll(() => {
    abort.abort();
    for (const client of readers) client.close();
  });

  /** Records all states of a watch, and expects them in order. */
  class Watching {
    readonly states: MetadataState[] = [];
    readonly failures: string[] = [];
    readonly ended: Promise<void>;

    constructor(client: MetadClient, path: string) {
      this.ended = this.#run(client, path);
    }

    get value(): unknown {
      const state = this.states.at(-1);
      return state?.found ? state.value : null;
    }

    async until(value: unknown): Promise<void> {
      const wanted = JSON.stringify(value);
      await waitUntil(
        () => JSON.stringify(this.value) === wanted,
        `${wanted}; it has ${JSON.stringify(this.states.at(-1))}, after ${this.failures.join('; ')}`,
      );
    }

    async #run(client: MetadClient, path: string): Promise<void> {
      const onFailure = ({ endpoint, reason }: { endpoint: string; reason: string }) =>
        this.failures.push(`${endpoint} ${reason}`);
      const options = { signal: abort.signal, waitSeconds: WAIT_SECONDS, onFailure };
      for await (const state of client.watch(path, options)) {
        const last = this.states.at(-1);
        if (last !== undefined) expect(state.version).toBeGreaterThan(last.version);
        if (last !== undefined) expect({ ...state, version: 0 }).not.toEqual({ ...last, version: 0 });
        this.states.push(state);
      }
    }
  }

  describe('a watch', () => {
    test('follows /self while nodes are killed, stopped and paused', async () => {
      const manage = writer('operator');
      await manage.mapping.replace(`/${here}`, { host: '/hosts/here' });
      const watchers = [1, 2, 3, 4].map(() => new Watching(reader(), '/self/host/counter'));
      let counter = 0;
      const count = async () => {
        counter += 1;
        await manage.data.merge('/hosts/here/counter', counter);
        await Promise.all(watchers.map((watching) => watching.until(String(counter))));
      };
      await count();
      for (const victim of isLong ? cluster.ids : [1]) {
        await cluster.kill9(victim);
        await count();
        await cluster.start(victim);
      }
      const stopped = await cluster.leader();
      await cluster.stop(stopped);
      await count();
      await cluster.start(stopped);
      const hung = await cluster.leader();
      cluster.pause(hung);
      try {
        await count();
      } finally {
        cluster.resume(hung);
      }
      await count();
      for (const watching of watchers) {
        const values = watching.states.flatMap((state) => (state.found ? [Number(state.value)] : []));
        expect(values).toEqual(values.toSorted((a, b) => a - b));
      }
    });

    test('on a leader that hangs has the next change while the leader still hangs', async () => {
      const manage = writer('operator');
      await manage.mapping.replace(`/${here}`, { host: '/hosts/here' });
      const { version: since } = await manage.data.merge('/hosts/here/state', 'before');
      await cluster.converged();
      const hung = await cluster.leader();
      const others = cluster.ids.filter((id) => id !== hung);
      const ids = [hung, ...others];
      const endpoints = ids.map((id) => `http://127.0.0.1:${cluster.node(id).ports.metadata}`);
      const client = new MetadClient({ endpoints, startAt: 'first' });
      readers.push(client);
      const left: string[] = [];
      const options = { since, onFailure: ({ reason }: { reason: string }) => left.push(reason) };
      const changes = [
        client.watch('/self/host/state', { ...options, waitSeconds: 600 }).next(),
        cluster.client(ids).data.watch('/hosts/here/state', options).next(),
      ];
      cluster.pause(hung);
      try {
        await cluster.leader(others);
        const { version } = await cluster.client(others).data.merge('/hosts/here/state', 'after');
        for (const change of changes)
          expect((await change).value).toEqual({ found: true, value: 'after', version });
        expect(left).toEqual(changes.map(() => expect.stringContaining('unresponsive')));
      } finally {
        cluster.resume(hung);
      }
    });
  });

  describe('writes', () => {
    test('are applied exactly once, even if nodes are killed', async () => {
      const rounds = isLong ? 40 : 12;
      await writer('operator').data.replace('/race/counter', 0);
      const swaps = await raceWhileNodesDie(async (manage, name) => {
        let done = 0;
        while (done < rounds) {
          const state = await manage.data.get('/race/counter');
          if (!state.found) throw new Error('the counter is gone');
          const value = Number(state.value) + 1;
          const swap = await manage.data.compareAndSet('/race/counter', { expected: state.version, value });
          if (swap.swapped) done += 1;
        }
        return { name, done };
      });
      const counted = swaps.reduce((sum, { done }) => sum + done, 0);
      expect(counted).toBe(3 * rounds);
      expect(await writer('reader').data.get('/race/counter')).toMatchObject({ value: String(counted) });
      const page = await writer('reader').history('/race/counter', { limit: 1000 });
      expect(page.changes).toHaveLength(counted + 1);
    });

    test('are visible at once to requests with their version', async () => {
      const manage = writer('operator');
      await manage.rules.set({ [here]: [{ path: '/', mode: 1 }] });
      for (let number = 0; number < 20; number += 1) {
        const { version } = await manage.data.merge('/seen', String(number));
        const state = await reader().get('/seen', { minVersion: version });
        expect(state).toMatchObject({ found: true, value: String(number) });
      }
    });
  });

  /** Runs three writers while nodes are killed and restarted one after another. */
  async function raceWhileNodesDie<T>(
    run: (manage: MetadManageClient, name: string) => Promise<T>,
  ): Promise<T[]> {
    let running = 3;
    const results = ['a', 'b', 'c'].map((name) =>
      run(writer(name), name).finally(() => {
        running -= 1;
      }),
    );
    const settled = Promise.all(results);
    // The caller handles a rejection. Without this line, it would end the process before that.
    settled.catch(() => undefined);
    for (let turn = 0; running > 0; turn += 1) {
      const victim = turn % 2 === 0 ? await cluster.leader() : (cluster.ids[turn % 3] ?? 1);
      await cluster.kill9(victim);
      await cluster.start(victim);
    }
    return settled;
  }
});

describe('a client with idempotency keys', () => {
  const REPLY_TIMEOUT_MS = 5_000;
  const CLIENTS = 12;
  const PAUSE_MS = 500;
  const ROUNDS = isLong ? 3 : 1;
  /** The clients pause only between kills: each kill must meet writes in flight. */
  let isPaced = false;
  /** The leader that is killed next. It gets each first try, because a write through another node needs no retry. */
  let victim: number | null = null;

  /** Puts a value with an idempotency key. Retries on all nodes until the write is acknowledged. */
  async function putOnce(path: string, value: string, key: string): Promise<{ reply: Reply; tries: number }> {
    let tries = 0;
    const reply = await waitUntil(async () => {
      const ids = cluster.runningIds;
      const id = (tries === 0 ? victim : null) ?? ids[tries % ids.length] ?? 1;
      tries += 1;
      const answer = await send({
        port: cluster.node(id).ports.manage,
        method: 'PUT',
        path: `/v1/data${path}`,
        headers: { 'Idempotency-Key': key, 'X-Metad-Author': key },
        body: JSON.stringify(value),
        timeoutMs: REPLY_TIMEOUT_MS,
      });
      return answer.status === 200 ? answer : null;
    }, `an answer to the write of ${path}`);
    return { reply, tries };
  }

  interface Entry {
    readonly version: number;
    readonly author: string;
    readonly changed: readonly { readonly before: string | null; readonly after: string | null }[];
  }

  /** Writes one value after another to one path, each with its own key. */
  async function alternate(
    client: number,
    isRunning: () => boolean,
  ): Promise<{ writes: Write[]; tries: number }> {
    const writes: Write[] = [];
    let tries = 0;
    for (let number = 1; isRunning(); number += 1) {
      const value = `value-${number}`;
      const key = `client-${client}-${number}`;
      const put = await putOnce(`/retried/${client}`, value, key);
      tries += put.tries;
      writes.push({ key, value, version: versionOf(put.reply) });
      if (isPaced) await sleep(PAUSE_MS);
    }
    return { writes, tries };
  }

  interface Write {
    readonly key: string;
    readonly value: string;
    readonly version: number;
  }

  test('a write that is retried while leaders are killed is applied once', async () => {
    let isRunning = true;
    const clients = Array.from({ length: CLIENTS }, (_, client) => alternate(client, () => isRunning));
    for (let round = 1; round <= ROUNDS; round += 1) {
      isPaced = false;
      const killed = await cluster.leader();
      victim = killed;
      const before = await cluster.version(cluster.runningIds[0] ?? 1);
      await waitUntil(
        async () => (await cluster.version(cluster.runningIds[0] ?? 1)) > before + CLIENTS * 5,
        'writes in flight',
      );
      await cluster.kill9(killed);
      victim = null;
      isPaced = true;
      const next = await cluster.leader(cluster.runningIds);
      expect(next).not.toBe(killed);
      await cluster.start(killed);
    }
    isRunning = false;
    const done = await Promise.all(clients);
    const writes = done.flatMap((client) => client.writes);
    const tries = done.reduce((sum, client) => sum + client.tries, 0);
    expect(tries, 'some writes were retried').toBeGreaterThan(writes.length);

    for (const [client, { writes }] of done.entries()) {
      const told = [...(await wholeHistory(client))].reverse();
      expect(
        told.map((entry) => ({
          author: entry.author,
          version: entry.version,
          after: entry.changed[0]?.after,
        })),
      ).toEqual(
        writes.map(({ key, value, version }) => ({ author: `${key} (127.0.0.1)`, version, after: value })),
      );
    }

    // Much later, every node still knows each key, and a retry changes nothing.
    const version = await cluster.version(1);
    for (const id of cluster.ids) {
      const [first] = done[id]?.writes ?? [];
      if (first === undefined) throw new Error('every client wrote');
      const { reply } = await putOnce(`/retried/${id}`, first.value, first.key);
      expect([versionOf(reply), reply.headers['idempotency-replayed']]).toEqual([first.version, 'true']);
    }
    expect(versionOf(await cluster.manage(1, 'GET', '/v1/data'))).toBe(version);
    console.info(
      `${writes.length} writes, each applied once, in ${tries} requests over ${ROUNDS} killed leaders`,
    );
  });

  async function wholeHistory(client: number): Promise<Entry[]> {
    const entries: Entry[] = [];
    let before = '';
    for (;;) {
      const reply = await cluster.manage(2, 'GET', `/v1/history/retried/${client}?limit=1000${before}`);
      const page = json(reply) as { changes: readonly Entry[]; next: number | null };
      entries.push(...page.changes);
      if (page.next === null) return entries;
      before = `&before=${page.next}`;
    }
  }
});

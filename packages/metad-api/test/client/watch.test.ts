import { getEventListeners } from 'node:events';
import type http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { isLong } from '../../../../test/runner/effort.ts';
import type {
  Claim,
  ClaimOptions,
  MetadataState,
  MetadClient,
  WatchFailure,
  WatchOptions,
} from '../../src/client/index.ts';
import { clientOf, deadUrl, type Received, refuse, StubNode, show } from '../support/client-stub.ts';

/** Collects the states that a watch yields. */
class Watching {
  readonly states: MetadataState[] = [];
  readonly ended: Promise<void>;
  readonly #abort = new AbortController();

  constructor(client: MetadClient, path: string, options: WatchOptions & ClaimOptions = {}) {
    this.ended = this.#run(client, path, options);
    onTestFinished(() => this.end());
  }

  get values(): unknown[] {
    return this.states.map((state) => (state.found ? state.value : null));
  }

  end(): Promise<void> {
    this.#abort.abort();
    return this.ended;
  }

  async until(value: unknown): Promise<void> {
    await vi.waitFor(() => expect(this.values.at(-1)).toEqual(value), { timeout: 30_000, interval: 2 });
  }

  async #run(client: MetadClient, path: string, options: WatchOptions): Promise<void> {
    for await (const state of client.watch(path, { ...options, signal: this.#abort.signal })) {
      this.states.push(state);
    }
  }
}

function queryOf({ target }: Received): URLSearchParams {
  return new URL(target, 'http://node').searchParams;
}

/** A node with one value, which holds requests until the value changes. */
class HoldingNode {
  version = 1;
  value: string | undefined = 'first';
  readonly #held: http.ServerResponse[] = [];

  get held(): number {
    return this.#held.length;
  }

  readonly handle = (received: Received, response: http.ServerResponse): void => {
    const query = queryOf(received);
    const isCurrent = Number(query.get('prev_version')) >= this.version;
    if (query.get('wait') === 'true' && isCurrent) {
      this.#held.push(response);
      response.on('close', () =>
        this.#held.splice(this.#held.indexOf(response), this.#held.includes(response) ? 1 : 0),
      );
    } else show(response, this.version, this.value);
  };

  /** Answers the held requests with the current state, as on a time-out. */
  release(): void {
    for (const response of this.#held.splice(0)) show(response, this.version, this.value);
  }

  /** The same with 304, for clients that have sent an ETag. */
  releaseUnchanged(version: number): void {
    this.version = version;
    for (const response of this.#held.splice(0)) {
      response.writeHead(304, { 'x-metad-version': String(version) }).end();
    }
  }

  set(version: number, value: string | undefined): void {
    this.version = version;
    this.value = value;
    this.release();
  }
}

async function holding(): Promise<{ state: HoldingNode; node: StubNode }> {
  const state = new HoldingNode();
  return { state, node: await StubNode.start(state.handle) };
}

const NO_SPARE = { spareAfterMs: Number.POSITIVE_INFINITY };

describe('watch', () => {
  test('yields the current state, then each new one, including a missing path', async () => {
    const { state, node } = await holding();
    const watching = new Watching(clientOf([node.url]), '/a', { waitSeconds: 7 });
    for (const [version, value] of [
      [2, 'second'],
      [5, undefined],
      [6, 'back'],
    ] as const) {
      await waitFor(() => expect(state.held).toBe(1));
      state.set(version, value);
    }
    await watching.until('back');
    expect(watching.states).toEqual([
      { found: true, value: 'first', version: 1 },
      { found: true, value: 'second', version: 2 },
      { found: false, version: 5 },
      { found: true, value: 'back', version: 6 },
    ]);
    expect(node.received[0]?.target).toBe('/a?patch=true');
    expect(node.received[1]?.target).toBe('/a?wait=true&prev_version=1&timeout=7&patch=true');
    expect(node.received[1]?.headers['x-metad-version']).toBe('1');
  });

  test('yields nothing after a time-out, or after a change that is not visible', async () => {
    const { state, node } = await holding();
    const watching = new Watching(clientOf([node.url]), '/a');
    await waitFor(() => expect(state.held).toBe(1));
    state.release();
    await waitFor(() => expect(state.held).toBe(1));
    state.set(4, 'first');
    await waitFor(() => expect(state.held).toBe(1));
    expect(queryOf(node.received.at(-1) ?? never()).get('prev_version')).toBe('4');
    state.set(5, 'second');
    await watching.until('second');
    expect(watching.values).toEqual(['first', 'second']);
  });

  test('sends only the claim for its last state, and moves it up while the content stays', async () => {
    const { state, node } = await holding();
    let claim: Claim = { applied: 1 };
    const client = clientOf([node.url]);
    new Watching(client, '/a', { waitSeconds: 7, claim: () => claim });
    const sends = (query: string) =>
      waitFor(() =>
        expect([state.held, node.received.at(-1)?.target]).toEqual([1, `/a?wait=true&${query}&patch=true`]),
      );
    await sends('prev_version=1&timeout=7&applied=1');
    state.set(3, 'first');
    await sends('prev_version=3&timeout=7&applied=3');
    state.set(4, 'second');
    await sends('prev_version=4&timeout=7');
    claim = { failed: 4, step: 'reload' };
    state.release();
    await sends('prev_version=4&timeout=7&failed=4&step=reload');
    await client.get('/a', { claim });
    expect(node.received.at(-1)?.target).toBe('/a?failed=4&step=reload');
  });

  test('continues after a version that was seen before', async () => {
    const { state, node } = await holding();
    const watching = new Watching(clientOf([node.url]), '/a', { since: 1 });
    await waitFor(() => expect(state.held).toBe(1));
    state.release();
    await waitFor(() => expect(state.held).toBe(1));
    state.set(2, 'first');
    await waitFor(() => expect(state.held).toBe(1));
    expect(watching.states).toEqual([]);
    state.set(3, 'second');
    await watching.until('second');
    expect(watching.states).toEqual([{ found: true, value: 'second', version: 3 }]);
  });

  test('sends the ETag of the state that it knows, and treats 304 as a time-out', async () => {
    for (const since of [undefined, 1]) {
      // A node of its own, because the last request of the other watch may still be on its way.
      const { state, node } = await holding();
      const watching = new Watching(clientOf([node.url]), '/a', { since });
      await waitFor(() => expect(state.held).toBe(1));
      expect(node.received.at(-1)?.headers['if-none-match']).toBe('"1.json"');
      state.releaseUnchanged(8);
      await waitFor(() => expect(state.held).toBe(1));
      expect(node.received.at(-1)?.headers['if-none-match']).toBe('"8.json"');
      expect(queryOf(node.received.at(-1) ?? never()).get('prev_version')).toBe('8');
      state.set(9, 'second');
      await watching.until('second');
      expect(watching.values).toEqual(since === undefined ? ['first', 'second'] : ['second']);
      await watching.end();
    }
  });

  test('pauses between requests if a node does not hold them', async () => {
    const node = await StubNode.start((_, response) => show(response, 1, 'same'));
    const watching = new Watching(
      clientOf([node.url], { firstBackoffMs: 60_000, maxBackoffMs: 60_000 }),
      '/a',
    );
    await waitFor(() => expect(node.received).toHaveLength(2));
    await new Promise((resolve) => setImmediate(resolve));
    expect(node.received).toHaveLength(2);
    await watching.end();
  });

  test('continues at the next node, and returns when that one fails', async () => {
    const [first, second] = [await holding(), await holding()];
    const failures: string[] = [];
    const watching = new Watching(clientOf([await deadUrl(), first.node.url, second.node.url]), '/a', {
      onFailure: ({ endpoint, reason }) => failures.push(`${endpoint.slice(0, 16)} ${reason.slice(0, 15)}`),
    });
    await waitFor(() => expect(first.state.held).toBe(1));
    await first.node.stop();
    await waitFor(() => expect(second.state.held).toBe(1));
    second.state.set(3, 'third');
    await watching.until('third');
    expect(watching.values).toEqual(['first', 'third']);
    expect(failures).toHaveLength(2);
    expect(failures[0]).toBe('http://127.0.0.1 connect ECONNRE');
  });

  test('leaves a node that holds a request too long, and one that is behind', async () => {
    const [hanging, behind, good] = [await holding(), await holding(), await holding()];
    const client = clientOf([hanging.node.url, behind.node.url, good.node.url], { attemptTimeoutMs: 100 });
    behind.state.version = 0;
    const watching = new Watching(client, '/a', { waitSeconds: 0.1 });
    await waitFor(() => expect(good.state.held).toBe(1));
    good.state.set(2, 'second');
    await watching.until('second');
    expect(watching.values).toEqual(['first', 'second']);
  });

  test('does not pause between the read after a fail-over and its next wait', async () => {
    const [first, second] = [await holding(), await holding()];
    const watching = new Watching(clientOf([first.node.url, second.node.url]), '/a', NO_SPARE);
    await waitFor(() => expect(first.state.held).toBe(1));
    // Each pause draws a random number.
    const random = vi.spyOn(Math, 'random');
    onTestFinished(() => random.mockRestore());
    await first.node.stop();
    await waitFor(() => expect(second.state.held).toBe(1));
    expect(random).toHaveBeenCalledTimes(1);
    expect(watching.values).toEqual(['first']);
  });

  test('ends at once when its signal is aborted, and closes the connection', async () => {
    const { state, node } = await holding();
    const watching = new Watching(clientOf([node.url]), '/a');
    await waitFor(() => expect(state.held).toBe(1));
    await watching.end();
    await waitFor(async () => expect(await node.connections()).toBe(0));
  });

  test('ends during a pause', async () => {
    const client = clientOf([await deadUrl()], { firstBackoffMs: 100_000, maxBackoffMs: 100_000 });
    let failures = 0;
    const onFailure = () => {
      failures += 1;
    };
    const watching = new Watching(client, '/a', { onFailure });
    await waitFor(() => expect(failures).toBe(1));
    await watching.end();
  });

  test('tries each overloaded node once, and then waits for the shortest Retry-After', async () => {
    const overloaded = (seconds: string) =>
      StubNode.start((_, response) =>
        refuse(response, 503, {
          'x-metad-error': 'overloaded',
          'x-metad-version': '1',
          'retry-after': seconds,
        }),
      );
    const nodes = await Promise.all([overloaded('30'), overloaded('20')]);
    const pausesMs: number[] = [];
    const onFailure = ({ retryMs }: WatchFailure) => pausesMs.push(retryMs);
    new Watching(clientOf(nodes.map(({ url }) => url)), '/a', { onFailure, ...NO_SPARE });
    await waitFor(() => expect(pausesMs).toHaveLength(2));
    expect(pausesMs[1]).toBeCloseTo(20_000, -4);
    expect(nodes.map(({ received }) => received.length)).toEqual([1, 1]);
  });

  test('ends when the client is closed', async () => {
    const { state, node } = await holding();
    const client = clientOf([node.url]);
    const watching = new Watching(client, '/a');
    await waitFor(() => expect(state.held).toBe(1));
    client.close();
    await watching.ended;
  });

  test('throws when the request is invalid', async () => {
    const node = await StubNode.start((_, response) => refuse(response, 400, { 'x-metad-version': '1' }));
    const watch = clientOf([node.url]).watch('/a');
    await expect(watch.next()).rejects.toMatchObject({ kind: 'invalid', status: 400 });
  });
});

describe('the spare of a watch', () => {
  type Holding = Awaited<ReturnType<typeof holding>>;
  const three = () => Promise.all([holding(), holding(), holding()]);
  const untilHeld = (...nodes: Holding[]) =>
    waitFor(() => expect(nodes.map(({ state }) => state.held)).not.toContain(0), { interval: 2 });
  const silence = ({ node }: Holding) => [
    { endpoint: `${node.url}/`, reason: expect.stringContaining('unresponsive'), retryMs: 0 },
  ];

  /** Only a spare can leave a silent node within the limit of a test. */
  function watchAt(nodes: readonly Holding[], options: WatchOptions = {}) {
    const failures: WatchFailure[] = [];
    const client = clientOf(
      nodes.map(({ node }) => node.url),
      { attemptTimeoutMs: 600_000 },
    );
    const onFailure = (failure: WatchFailure) => failures.push(failure);
    const watching = new Watching(client, '/a', { since: 1, spareAfterMs: 0, onFailure, ...options });
    return { client, watching, failures };
  }

  test('brings the change that a silent node misses, and the client stays with its node', async () => {
    const [first, second, third] = await three();
    const { client, watching, failures } = watchAt([first, second, third], { spareAfterMs: undefined });
    await untilHeld(first, second);
    expect(third.node.received).toEqual([]);
    second.state.set(2, 'second');
    await watching.until('second');
    expect(failures).toEqual(silence(first));
    await waitFor(async () => expect(await first.node.connections()).toBe(0));
    expect(await client.get('/a')).toMatchObject({ value: 'second' });
  });

  test('loses to a node that answers a moment later', async () => {
    const [first, second] = await three();
    const { watching, failures } = watchAt([first, second]);
    await untilHeld(first, second);
    // The grace must not end while a busy machine delays the second answer.
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    second.state.set(2, 'from the spare');
    while (vi.getTimerCount() === 0 && watching.states.length === 0) await sleep(1);
    vi.useRealTimers();
    first.state.set(2, 'second');
    await watching.until('second');
    expect([watching.values, failures]).toEqual([['second'], []]);
  });

  test('answers the first read', async () => {
    const [first, second] = await three();
    first.node.handle(() => undefined);
    const { watching, failures } = watchAt([first, second], { since: undefined });
    await watching.until('first');
    expect(failures).toEqual(silence(first));
  });

  test('is not sent for a read that a responsive node has queued', async () => {
    const [first, second] = await three();
    const queued: http.ServerResponse[] = [];
    first.node.handle((_, response) => queued.push(response));
    const { watching, failures } = watchAt([first, second], { since: undefined });
    await waitFor(() => expect(first.node.probes).toBeGreaterThan(1));
    expect(second.node.received).toEqual([]);
    for (const response of queued) show(response, 1, 'queued');
    await watching.until('queued');
    expect(failures).toEqual([]);
  });

  test('answers the read after a lost connection, even without a change', async () => {
    const [first, second, third] = await three();
    second.node.handle(() => undefined);
    second.node.health = 'hung';
    const { watching, failures } = watchAt([first, second, third], { since: undefined });
    await untilHeld(first);
    await first.node.stop();
    await waitFor(() => expect(failures.slice(1)).toEqual(silence(second)));
    await untilHeld(third);
    expect(watching.values).toEqual(['first']);
  });

  const stale = { 'x-metad-version': '9', 'x-metad-stale': '6' };
  test.each<[string, (response: http.ServerResponse) => void]>([
    ['breaks the connection', (response) => response.destroy()],
    ['answers 403', (response) => refuse(response, 403, { 'x-metad-version': '1' })],
    ['answers 429', (response) => refuse(response, 429, { 'retry-after': '30' })],
    ['is behind', (response) => show(response, 0, 'old')],
    ['is stale', (response) => response.writeHead(200, stale).end('"stale"')],
    ['holds no wait', (response) => response.writeHead(304, { 'x-metad-version': '1' }).end()],
  ])('passes a node that %s', async (_, answer) => {
    const [first, second, third] = await three();
    second.node.handle((_received, response) => answer(response));
    const { watching, failures } = watchAt([first, second, third]);
    await untilHeld(first, third);
    third.state.set(2, 'second');
    await watching.until('second');
    expect([watching.values, failures]).toEqual([['second'], silence(first)]);
  });

  test('passes a hung node at the next time-out of the watch', async () => {
    const [first, second, third] = await three();
    second.node.handle(() => undefined);
    watchAt([first, second, third]);
    await untilHeld(first);
    await waitFor(() => expect(second.node.received).toHaveLength(1));
    first.state.releaseUnchanged(1);
    await untilHeld(first, third);
    expect(second.node.received).toHaveLength(1);
  });

  test('waits again after its own time-out', async () => {
    const [first, second] = await three();
    const { watching, failures } = watchAt([first, second]);
    await untilHeld(first, second);
    second.state.releaseUnchanged(4);
    second.state.version = 1;
    await untilHeld(second);
    expect([first.node.received.length, failures]).toEqual([1, []]);
    second.state.set(5, 'second');
    await watching.until('second');
  });

  test('lets a refusing node rest', async () => {
    const [first, second, third] = await three();
    second.node.handle((_, response) => refuse(response, 503, { 'retry-after': '30' }));
    third.node.handle((_, response) => refuse(response, 503));
    const { failures } = watchAt([first, second, third]);
    await waitFor(() => expect(third.node.received.length).toBeGreaterThan(1));
    expect([first.node.received.length, second.node.received.length, failures]).toEqual([1, 1, []]);
  });

  test.each([{ jitterSeconds: 1 }, NO_SPARE])('is not sent with %o', async (options) => {
    const [first, second] = await three();
    watchAt([first, second], options);
    // A watch with a spare, which starts later, shows that there was enough time.
    const control = await three();
    watchAt(control, { spareAfterMs: 20 });
    await untilHeld(first, control[1]);
    expect(second.node.received).toEqual([]);
  });

  test.each(['abort', 'close'])('leaves no connection or listener after %s', async (how) => {
    const [first, second] = await three();
    const client = clientOf([first.node.url, second.node.url]);
    const abort = new AbortController();
    const next = client.watch('/a', { since: 1, spareAfterMs: 0, signal: abort.signal }).next();
    await untilHeld(first, second);
    if (how === 'abort') abort.abort();
    else client.close();
    expect((await next).done).toBe(true);
    for (const { node } of [first, second])
      await waitFor(async () => expect(await node.connections()).toBe(0));
    expect(getEventListeners(abort.signal, 'abort')).toEqual([]);
  });
});

/** The reactions of a node to a request. */
const MISBEHAVIOURS = [
  'none',
  'cut',
  'cutBody',
  'late',
  '503',
  '504',
  '502',
  'older',
  'timeOut',
  'junk',
  '304',
  'hang',
] as const;
type Misbehaviour = (typeof MISBEHAVIOURS)[number];

/** A cluster whose nodes answer with any mistake or delay. The test knows its history. */
class UnreliableCluster {
  readonly #history: { version: number; value: string | undefined }[] = [{ version: 1, value: 'v0' }];
  readonly #held = new Set<() => void>();
  #script: Misbehaviour[] = [];

  get now(): { version: number; value: string | undefined } {
    return this.#history.at(-1) ?? never();
  }

  plan(script: readonly Misbehaviour[]): void {
    this.#script = [...script];
  }

  change(step: number, value: string | undefined): void {
    this.#history.push({ version: this.now.version + step, value });
    this.wake();
  }

  wake(): void {
    for (const answer of [...this.#held]) answer();
  }

  readonly handle = (received: Received, response: http.ServerResponse): void => {
    const query = queryOf(received);
    const seen = Number(query.get('prev_version') ?? -1);
    const how = this.#script.shift() ?? 'none';
    if (how === 'hang') return;
    if (how === 'cut') response.destroy();
    else if (how === '503' || how === '504' || how === '502') {
      refuse(response, Number(how), { 'x-metad-version': String(this.now.version) });
    } else if (how === 'older' && query.get('consistency') !== 'linearizable') {
      const old = this.#history[0] ?? never();
      show(response, old.version, old.value);
    } else if (how === 'junk') {
      response.writeHead(200, { 'x-metad-version': String(this.now.version + 100) }).end('<html>');
    } else if (how === '304' && received.headers['if-none-match'] === `"${this.now.version}.json"`) {
      response.writeHead(304, { 'x-metad-version': String(this.now.version) }).end();
    } else if (how === 'timeOut' || seen < this.now.version) this.#answer(response, how);
    else {
      const answer = (): void => {
        this.#held.delete(answer);
        this.#answer(response, how);
      };
      this.#held.add(answer);
      response.on('close', () => this.#held.delete(answer));
    }
  };

  #answer(response: http.ServerResponse, how: Misbehaviour): void {
    const { version, value } = this.now;
    if (how === 'cutBody') {
      response.writeHead(200, { 'x-metad-version': String(version), 'content-length': '50' });
      response.write('"half', () => response.destroy());
    } else if (how === 'late') setTimeout(() => show(response, version, value), 3);
    else show(response, version, value);
  }
}

test('whatever the nodes do, a watch yields only real states, in order, each once, and always the last one', async () => {
  const step = fc.record({
    script: fc.array(fc.constantFrom(...MISBEHAVIOURS), { maxLength: 6 }),
    versions: fc.integer({ min: 1, max: 5 }),
    value: fc.option(fc.constantFrom('a', 'b', 'c'), { nil: undefined }),
    isAwaited: fc.boolean(),
  });
  const spares = fc.constantFrom(0, 3, Number.POSITIVE_INFINITY);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 8 }), spares, async (steps, spareAfterMs) => {
      const cluster = new UnreliableCluster();
      const nodes = await Promise.all([1, 2, 3].map(() => StubNode.start(cluster.handle)));
      const client = clientOf(
        nodes.map(({ url }) => url),
        { attemptTimeoutMs: 250 },
      );
      const watching = new Watching(client, '/a', { waitSeconds: 0.05, spareAfterMs });
      const real = new Set([keyOf(1, 'v0')]);
      for (const { script, versions, value, isAwaited } of steps) {
        cluster.plan(script);
        cluster.change(versions, value);
        const state = cluster.now;
        real.add(keyOf(state.version, value));
        if (isAwaited) await watching.until(value ?? null);
      }
      cluster.plan([]);
      cluster.change(1, 'the end');
      real.add(keyOf(cluster.now.version, 'the end'));
      await watching.until('the end');
      await watching.end();
      for (const [i, state] of watching.states.entries()) {
        const before = watching.states[i - 1];
        expect(real).toContain(keyOf(state.version, state.found ? state.value : undefined));
        if (before === undefined) continue;
        expect(state.version).toBeGreaterThan(before.version);
        expect(watching.values[i]).not.toEqual(watching.values[i - 1]);
      }
      await Promise.all(nodes.map((node) => node.stop()));
    }),
    { numRuns: isLong ? 200 : 12 },
  );
});

const keyOf = (version: number, value: unknown): string => `${version} ${value}`;

function never(): never {
  throw new Error('there is one');
}

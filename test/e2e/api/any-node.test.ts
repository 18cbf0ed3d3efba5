import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(3, '--catch_up_wait', '2s'));

describe('the manage API', () => {
  const client = '192.0.2.9';

  beforeAll(async () => {
    await cluster.manage(1, 'PUT', '/v1/data', {
      nodes: { 1: { ip: client, key: 'secret' }, 2: {} },
      zone: 'a',
    });
    await cluster.manage(2, 'PUT', '/v1/mapping', { [client]: { node: '/nodes/1' } });
    await cluster.manage(3, 'PUT', '/v1/rule', {
      [client]: [
        { path: '/nodes', mode: 1 },
        { path: '/nodes/*/key', mode: 0 },
      ],
    });
    await cluster.manage(1, 'PUT', '/v1/data/zone', 'b');
  });

  interface Asked {
    readonly method?: string;
    readonly headers?: Record<string, string>;
    readonly body?: unknown;
  }

  function ask(id: number, path: string, { method = 'GET', headers = {}, body }: Asked = {}): Promise<Reply> {
    return send({
      port: cluster.node(id).ports.manage,
      path,
      method,
      headers: { Accept: 'application/json', ...headers },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
  }

  test.each([
    '/v1/data?limit=2',
    '/v1/data?version=1',
    '/v1/mapping?version=1&pretty=1',
    '/v1/history',
    '/v1/history/zone?limit=1',
    '/v1/history?tree=rule',
    '/v1/changes?from=1',
    '/v1/diff?from=1',
    '/v1/diff?from=0&to=1&path=/nodes',
    `/v1/explain?ip=${client}&path=/self`,
    `/v1/preview/self?ip=${client}`,
    '/v1/data?version=999999&consistency=x',
  ])('%s is the same on every node', async (path) => {
    const replies = await Promise.all(cluster.ids.map((id) => ask(id, path)));
    const [first] = replies;
    for (const reply of replies) {
      expect([reply.status, reply.text, reply.headers.etag, versionOf(reply)]).toEqual([
        first?.status,
        first?.text,
        first?.headers.etag,
        first === undefined ? null : versionOf(first),
      ]);
    }
  });

  test("the history names the author's address, and /v1/explain names the rule behind each leaf", async () => {
    const history = json(await ask(2, '/v1/history/zone')) as { changes: { author: string; time: string }[] };
    expect(history.changes).toMatchObject([
      { author: '127.0.0.1', changed: [{ kind: 'data', path: '/zone', before: 'a', after: 'b' }] },
      { author: '127.0.0.1', changed: [{ before: null, after: 'a' }] },
    ]);
    const explained = json(await ask(3, `/v1/explain?ip=${client}&path=/self/node`));
    expect(explained).toMatchObject({
      branches: [
        {
          leaves: [
            { path: '/self/node/ip', visible: true, rule: { path: '/nodes', index: 0 } },
            { path: '/self/node/key', visible: false, rule: { path: '/nodes/*/key', index: 1 } },
          ],
        },
      ],
    });
    const shown = await cluster.metadata(1, '/self/node', client);
    const preview = await ask(2, `/v1/preview/self/node?ip=${client}`);
    expect([preview.status, preview.text]).toEqual([shown.status, shown.text]);
  });

  describe('an ETag', () => {
    test('of one node is valid on the others, for reads and conditional writes', async () => {
      const read = await ask(1, '/v1/data/nodes');
      const tag = String(read.headers.etag);
      expect(tag).toBe(`"${versionOf(read)}.json"`);
      for (const id of cluster.ids) {
        const again = await ask(id, '/v1/data/nodes', { headers: { 'If-None-Match': tag } });
        expect([again.status, again.text]).toEqual([304, '']);
      }
      const written = await ask(2, '/v1/data/nodes/2', {
        method: 'PUT',
        body: 'up',
        headers: { 'If-Match': tag },
      });
      // The leaf did not exist, so the ETag of its parent does not match.
      expect(written.status).toBe(412);
      const guarded = await ask(2, '/v1/data/nodes', {
        method: 'PUT',
        body: { 2: 'up' },
        headers: { 'If-Match': tag },
      });
      expect(guarded.status).toBe(200);
      const late = await ask(3, '/v1/data/nodes', { method: 'DELETE', headers: { 'If-Match': tag } });
      expect([late.status, versionOf(late)]).toEqual([412, versionOf(guarded)]);
      expect((await ask(1, '/v1/data/nodes', { headers: { 'If-None-Match': tag } })).status).toBe(200);
    });

    test('lets only one of several concurrent writers succeed, through any nodes', async () => {
      await ask(1, '/v1/data/counter', { method: 'PUT', body: 0 });
      const increment = async (id: number): Promise<number> => {
        for (let tries = 1; ; tries += 1) {
          const read = await ask(id, '/v1/data/counter');
          const headers = { 'If-Match': String(read.headers.etag) };
          const body = Number(json(read)) + 1;
          const { status } = await ask(id, '/v1/data/counter', { method: 'PUT', body, headers });
          if (status === 200) return tries;
          expect(status).toBe(412);
        }
      };
      const count = 30;
      await Promise.all(Array.from({ length: count }, (_, i) => increment((i % 3) + 1)));
      expect(json(await ask(2, '/v1/data/counter'))).toBe(String(count));
    });
  });

  test('a batch on any node is one version on all of them', async () => {
    const before = versionOf(await ask(1, '/v1/data'));
    for (const id of cluster.ids) {
      const body = {
        if: [{ path: `/batch/${id}`, absent: true }],
        do: [
          { put: `/v1/data/batch/${id}`, value: { x: 1, y: 2 } },
          { put: `/v1/mapping/198.51.100.${id}`, value: { me: `/batch/${id}` } },
        ],
      };
      const done = await ask(id, '/v1/batch', { method: 'POST', body });
      expect([done.status, versionOf(done)]).toEqual([200, before + id]);
      const again = await ask(id, '/v1/batch', { method: 'POST', body });
      expect([again.status, versionOf(again)]).toEqual([412, before + id]);
    }
    for (const id of cluster.ids) {
      const minVersion = { 'X-Metad-Version': String(before + 3) };
      const shown = await cluster.metadata(id, '/self/me', '198.51.100.2', minVersion);
      expect(json(shown)).toEqual({ x: '1', y: '2' });
    }
  });
});

test('every node previews beside writes, and adds nothing to its log or its state', async () => {
  const { version } = await cluster.client().data.merge('/gone', 'old');
  const logged = await cluster.converged();
  const rounds = Array.from({ length: 5 }, (_, i) => i);
  await Promise.all(
    cluster.ids.flatMap((id) => {
      const client = cluster.client([id]);
      const previewing = async () => {
        for (const _ of rounds) {
          const previews = [
            client.dryRun.undo(version),
            client.dryRun.batch({ do: [{ delete: '/v1/data/gone' }] }),
          ];
          for (const preview of await Promise.all(previews))
            expect(preview?.changes).toEqual([{ kind: 'data', path: '/gone', before: 'old', after: null }]);
        }
      };
      const writing = async () => {
        for (const round of rounds) await client.data.merge(`/written/${id}/${round}`, 'x');
      };
      return [previewing(), writing()];
    }),
  );
  expect(await cluster.converged()).toBeGreaterThanOrEqual(logged + 15);
  for (const id of cluster.ids) {
    const { changes, to } = await cluster.client([id]).diff({ from: version });
    expect([to, changes.length]).toEqual([version + 15, 15]);
  }
});

test('of two operators who give one name to two tenants at once, one is refused', async () => {
  const writes = ['red', 'blue'].map((network, i) =>
    cluster.client([i + 1]).hosts.put('web', { addresses: [`10.0.0.5@${network}`], tenant: network }),
  );
  const refused = (await Promise.allSettled(writes)).filter(({ status }) => status === 'rejected');
  expect(refused).toMatchObject([{ reason: { status: 409, details: { remedy: 'takeData' } } }]);
});

describe('reads and waits', () => {
  const client = '192.0.2.7';

  beforeAll(async () => {
    await cluster.manage(1, 'PUT', '/v1/data', { hosts: { a: { name: 'host-a' } }, other: 'untouched' });
    await cluster.manage(2, 'PUT', '/v1/mapping', { [client]: { host: '/hosts/a' } });
    await cluster.manage(3, 'PUT', '/v1/rule', { [client]: [{ path: '/', mode: 1 }] });
    await cluster.converged();
  });

  /** Each node once in each part. */
  const turns = [
    { writer: 1, reader: 2, waiter: 3 },
    { writer: 2, reader: 3, waiter: 1 },
    { writer: 3, reader: 1, waiter: 2 },
  ];

  async function putName(id: number, name: string): Promise<number> {
    const reply = await cluster.manage(id, 'PUT', '/v1/data/hosts/a/name', name);
    expect(reply.status, reply.text).toBe(200);
    return versionOf(reply);
  }

  /** Whether a request is still unanswered after the node has answered several later ones. */
  async function isHeld(id: number, waiting: Promise<Reply>): Promise<boolean> {
    let held = true;
    waiting.then(
      () => {
        held = false;
      },
      () => {
        held = false;
      },
    );
    for (let probe = 0; probe < 5; probe += 1) await cluster.metadata(id, '/other', client);
    return held;
  }

  describe.each(turns)('a write to node $writer', ({ writer, reader, waiter }) => {
    test(`answers a client that waits on node ${waiter}`, async () => {
      await cluster.converged();
      const seen = await cluster.version(waiter);
      const waiting = cluster.metadata(waiter, `/self/host?wait=true&prev_version=${seen}`, client);
      expect(await isHeld(waiter, waiting)).toBe(true);
      const version = await putName(writer, `waited for on ${waiter}`);
      const answer = await waiting;
      expect(json(answer)).toEqual({ name: `waited for on ${waiter}` });
      expect(versionOf(answer)).toBe(version);
    });

    test(`returns a version that works as prev_version on node ${reader}`, async () => {
      const version = await putName(writer, `version for ${reader}`);
      const waiting = cluster.metadata(reader, `/hosts?wait=true&prev_version=${version}`, client);
      expect(await isHeld(reader, waiting)).toBe(true);
      await cluster.manage(waiter, 'PUT', '/v1/data/other', `elsewhere for ${reader}`);
      expect(await isHeld(reader, waiting), 'a change elsewhere does not end the wait').toBe(true);
      const changed = await putName(waiter, `changed for ${reader}`);
      const answer = await waiting;
      expect([json(answer), versionOf(answer)]).toEqual([{ a: { name: `changed for ${reader}` } }, changed]);
    });

    test('is visible at once on the same node, and on others to requests with its version', async () => {
      for (let number = 0; number < 8; number += 1) {
        const name = `name-${writer}-${number}`;
        const version = await putName(writer, name);
        const own = await cluster.metadata(writer, '/self/host/name', client);
        expect(json(own)).toBe(name);
        expect(versionOf(own)).toBe(version);
        for (const id of [reader, waiter]) {
          const passedOn = await cluster.metadata(id, '/self/host/name', client, {
            'X-Metad-Version': `${version}`,
          });
          expect([json(passedOn), versionOf(passedOn)]).toEqual([name, version]);
        }
      }
    });

    test('is visible at once on other nodes to linearizable reads', async () => {
      for (let number = 0; number < 5; number += 1) {
        const name = `linearizable-${writer}-${number}`;
        await putName(writer, name);
        expect(json(await cluster.metadata(reader, '/hosts/a/name?consistency=linearizable', client))).toBe(
          name,
        );
        expect(json(await cluster.manage(waiter, 'GET', '/v1/data/hosts/a/name'))).toBe(name);
        expect(await cluster.read(reader, 'hosts/a/name')).toBe(name);
      }
    });

    test('through the KV API is visible in the manage API', async () => {
      await cluster.write(writer, 'hosts/a/name', `kv-${writer}`);
      expect(json(await cluster.manage(reader, 'GET', '/v1/data/hosts/a/name'))).toBe(`kv-${writer}`);
      expect(await cluster.read(waiter, '/hosts/a/name')).toBe(`kv-${writer}`);
    });
  });

  test('a node that hung answers linearizable reads with current data, even those sent before it resumed', async () => {
    const leader = await cluster.leader();
    const writer = cluster.ids.find((id) => id !== leader) ?? 0;
    for (const hung of cluster.ids.filter((id) => id !== writer)) {
      const name = `written while ${hung} hung`;
      cluster.pause(hung);
      await waitUntil(() => putName(writer, name), 'a write without the hanging node').catch(
        (error: unknown) => {
          cluster.resume(hung);
          throw error;
        },
      );
      // The reads are already waiting when the node resumes. It does not know yet that there was a write.
      const reads = [
        cluster.read(hung, 'hosts/a/name'),
        cluster.metadata(hung, '/self/host/name?consistency=linearizable', client).then(json),
        cluster.manage(hung, 'GET', '/v1/data/hosts/a/name').then(json),
      ];
      cluster.resume(hung);
      expect(await Promise.all(reads)).toEqual([name, name, name]);
    }
  });

  test('a wait for a version that does not exist ends', async () => {
    const future = String((await cluster.version(1)) + 1_000_000);
    const answer = await cluster.metadata(1, '/other', client, { 'X-Metad-Version': future });
    expect(answer.status).toBe(503);
    expect(versionOf(answer)).toBeLessThan(Number(future));
  });
});

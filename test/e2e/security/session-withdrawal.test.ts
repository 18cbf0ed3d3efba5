import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { type Reply, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const CLIENT = '192.0.2.7';
const EVENTS = { Accept: 'text/event-stream' };
const WAIT = '/secret?wait=true&timeout=600';
type Headers = Record<string, string>;

beforeAll(async () => {
  await cluster.form(1, '--catch_up_wait', '60s');
  await cluster.manage(1, 'PUT', '/v1/data', { secret: 'old' });
  await cluster.manage(1, 'PUT', '/v1/rule', { [CLIENT]: [{ path: '/', mode: 1 }] });
});

const read = (path: string, headers: Headers) => cluster.metadata(1, path, CLIENT, headers);
const setSessions = (change: object) => cluster.manage(1, 'PUT', '/v1/sessions', change);

async function session(seconds: number): Promise<Headers> {
  const headers = { 'X-Forwarded-For': CLIENT, 'X-Metad-Token-TTL-Seconds': seconds };
  const port = cluster.node(1).ports.metadata;
  return { 'X-Metad-Token': (await send({ port, method: 'PUT', path: '/latest/api/token', headers })).text };
}

function untilHeld(count: number): Promise<boolean> {
  return waitUntil(
    async () => (await cluster.manage(1, 'GET', '/metrics')).text.includes(`\nmetad_waiters ${count}\n`),
    `${count} held requests`,
  );
}

/** Opens a stream, a wait, and a read and a stream that wait for a version. */
function openRequests(headers: Headers): Promise<Reply[]> {
  return Promise.all([
    read('/secret', { ...headers, ...EVENTS }),
    read(WAIT, headers),
    read('/secret?min_version=999999', headers),
    read('/secret', { ...headers, ...EVENTS, 'Last-Event-ID': '999999' }),
  ]);
}

async function expectWithdrawn([stream, ...others]: readonly Reply[]): Promise<void> {
  expect(stream?.text.match(/^event: .*/gm)).toEqual(['event: state', 'event: stopping']);
  for (const { status, headers } of others)
    expect([status, headers['www-authenticate']]).toEqual([401, 'Metad-Token realm="metadata", stale=true']);
  await untilHeld(0);
}

test('a refusal names its authentication scheme', async () => {
  await setSessions({ default: 'required' });
  const { status, headers } = await read('/secret', {});
  expect([status, headers['www-authenticate']]).toEqual([401, 'Metad-Token realm="metadata"']);
});

test('open requests end when their token expires', async () => {
  await setSessions({ default: 'required' });
  const replies = await waitUntil(async () => {
    const ended = await openRequests(await session(1));
    // On a busy machine, the token can expire before a request arrives.
    return ended.every(({ text }) => /event: state|needs a new/.test(text)) && ended;
  }, 'admitted requests to end');
  await expectWithdrawn(replies);
});

test('open requests end when the key changes', async () => {
  await setSessions({ default: 'required' });
  const open = openRequests(await session(600));
  await untilHeld(4);
  await setSessions({ newKey: true });
  await expectWithdrawn(await open);
});

test('only requests without a token end when tokens become required', async () => {
  await setSessions({ default: 'off' });
  const withToken = read(WAIT, await session(600));
  const open = openRequests({});
  await untilHeld(5);
  await setSessions({ clients: { [CLIENT]: 'required' } });
  const replies = await open;
  await cluster.manage(1, 'PUT', '/v1/data', { secret: 'new' });
  expect((await withToken).text).toBe('"new"');
  await expectWithdrawn(replies);
});

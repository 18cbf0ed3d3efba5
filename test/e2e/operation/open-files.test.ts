import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const client = '192.0.2.7';
const OPEN_FILES = 1024;
/** A client meets the limit of its waits or that of all connections, whichever is full when it arrives. */
const REFUSAL =
  /^(?=.*Retry-After: 1)HTTP\/1\.1 (?:429 .*too many waiting requests|503 .*too many connections)/s;
const sockets: Socket[] = [];

beforeAll(async () => {
  const script = join(cluster.scratch('few-files'), 'metad.sh');
  writeFileSync(script, `ulimit -n ${OPEN_FILES}\nexec '${process.execPath}' '${METAD}' "$@"\n`);
  await cluster.add(1);
  cluster.install(1, script);
  await cluster.form(1);
  const leaves = Array.from({ length: 20_000 }, (_, i) => [`leaf-${i}`, 'x']);
  expect(await cluster.manage(1, 'PUT', '/v1/data/many', Object.fromEntries(leaves))).toMatchObject({
    status: 200,
  });
  await cluster.manage(1, 'POST', '/v1/rule', { [client]: [{ path: '/', mode: 1 }] });
});

afterAll(() => {
  for (const socket of sockets) socket.destroy();
});

/** The values of the gauge `name`, one for each label. */
async function gauges(name: string): Promise<number[]> {
  const { text } = await cluster.manage(1, 'GET', '/metrics');
  return [...text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\d+)$`, 'gm'))].map(([, value]) =>
    Number(value),
  );
}

test('a low limit of open files causes a warning at the start', async () => {
  await expect
    .poll(() => cluster.process(1).log)
    .toMatch(/max_waiters.*can open only 1024 files; raise the limit/);
});

test('clients cannot use up the files that a node needs for its disk, operators and writes', async () => {
  const told = { held: 0, refused: 0, cut: 0 };
  for (let i = 0; i < OPEN_FILES; i += 1) {
    const socket = connect({ port: cluster.node(1).ports.metadata, host: '127.0.0.1' });
    sockets.push(socket);
    let answer = '';
    socket
      .on('data', (text) => {
        answer += String(text);
      })
      .on('error', () => undefined)
      .on('close', () => {
        told[answer === '' ? 'cut' : 'refused'] += 1;
        if (answer !== '') expect(answer).toMatch(REFUSAL);
      });
    socket.write(
      `GET /a?wait=true&timeout=600 HTTP/1.1\r\nHost: x\r\nConnection: close\r\nX-Forwarded-For: ${client}\r\n\r\n`,
    );
  }
  await waitUntil(async () => {
    told.held = (await gauges('metad_waiters'))[0] ?? 0;
    return told.held + told.refused + told.cut === OPEN_FILES;
  }, 'every client to be held, refused or disconnected');
  expect(told.held).toBeGreaterThan(100);
  expect(told.refused).toBeGreaterThan(100);

  expect((await cluster.manage(1, 'GET', '/ready')).status).toBe(200);
  expect((await cluster.manage(1, 'GET', '/v1/data/many')).status).toBe(200);
  const value = 'x'.repeat(900_000);
  const writes = Array.from({ length: 76 }, (_, i) => cluster.manage(1, 'PUT', `/v1/data/large/${i}`, value));
  const statuses = new Set((await Promise.all(writes)).map(({ status }) => status));
  expect(statuses).toContain(200);
  expect([200, 429, 503]).toEqual(expect.arrayContaining([...statuses]));
  expect(cluster.process(1).exit).toBeNull();
});

test('metrics show each limit, and follow the naming rules of Prometheus', async () => {
  for (const name of ['metad_waiters', 'metad_large_answers_queued', 'metad_http_connections']) {
    const [used = Number.NaN] = await gauges(name);
    const [limit = Number.NaN] = await gauges(`${name}_limit`);
    expect(used, name).toBeLessThanOrEqual(limit);
  }
  expect(await gauges('metad_cluster_http_request_body_limit_bytes')).toEqual([64 * 1024 * 1024]);
  const { text } = await cluster.manage(1, 'GET', '/metrics');
  const types = [...text.matchAll(/^# TYPE (\w+) (\w+)$/gm)];
  expect(types.length).toBeGreaterThan(50);
  for (const [, name, type] of types) expect(name?.endsWith('_total'), name).toBe(type === 'counter');
  expect(new Set(types.map(([, name]) => name)).size, 'each has one type').toBe(types.length);
});

import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { createLogger, Daemon, loadConfig, settingsMarkdown } from '@metad/cluster-api';
import * as store from '@metad/kv-store';
import * as api from '@metad/metad-api';
import { bootstrapLog, nodeId } from '@metad/raft-core';
import { assert, expect, onTestFinished, test } from 'vitest';
import { InProcessReplica } from '../../packages/metad-api/test/support/in-process-replica.ts';
import { useCluster } from '../harness/cluster.ts';
import { send } from '../harness/http.ts';

// Calls as a program for 0.1.0 makes them. The compiler checks the signatures.

const cluster = useCluster();
const WITH_TOKEN = { authorization: 'Bearer secret' };

async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  api.inviteOnRead(server);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

async function postOnContinue(port: number, body: string | Buffer): Promise<string> {
  const headers = { expect: '100-continue', 'content-length': Buffer.byteLength(body) };
  const sent = request({ host: '127.0.0.1', port, method: 'POST', headers, agent: false });
  const [answer] = await once(
    sent.on('continue', () => sent.end(body)),
    'response',
  );
  return text(answer);
}

function headersOf(headers: Record<string, string>) {
  return { header: (name: string) => headers[name] };
}

test('bodies', async () => {
  const port = await serve((incoming, outgoing) => {
    void api.readBody(api.nodeBody(incoming), 200_000).then((body) => {
      api.endWith(outgoing, body.type === 'ok' ? body.value : String(body.problem.status));
    });
  });
  expect(await postOnContinue(port, 'ü'.repeat(100_000))).toBe('ü'.repeat(100_000));
  expect(await postOnContinue(port, 'x'.repeat(200_001))).toBe('413');
  expect(await postOnContinue(port, Buffer.of(0xff))).toBe('400');
  const echo = await serve((incoming, outgoing) => {
    api.inviteBody(incoming);
    incoming.pipe(outgoing);
  });
  expect(await postOnContinue(echo, 'hello')).toBe('hello');
  const pieces = new api.BodyText();
  for (const byte of Buffer.from('世界')) pieces.add(Uint8Array.of(byte));
  expect(pieces.end()).toEqual({ type: 'ok', value: '世界' });
  expect(api.parseJsonBody('{')).toMatchObject({ problem: { status: 400 } });
});

test('guards', () => {
  expect(['bearer secret', 'Bearer other', undefined].map(api.createTokenCheck('secret'))).toEqual([
    true,
    false,
    false,
  ]);
  expect(api.createPortGuard('secret', 'cluster')(headersOf({ host: 'a.example' }))?.status).toBe(401);
  const open = api.createPortGuard(null, 'manage');
  expect(open(headersOf({ host: 'a.example' }))).toBeNull();
  expect(open(headersOf({ host: 'a.example', 'sec-fetch-site': 'same-origin' }))?.status).toBe(403);
});

test('createMetadApps protects the manage API with manageToken, and takes the old requests', async () => {
  const replica = new InProcessReplica();
  const apps = api.createMetadApps({
    replica,
    settings: { ...api.DEFAULT_METAD_SETTINGS, manageToken: 'secret' },
  });
  onTestFinished(() => {
    apps.stop();
    replica.close();
  });
  const port = await serve(apps.manageListener);
  expect((await send({ port, path: '/v1/data' })).status).toBe(401);
  const requestOf = (method: string, target: string, body = '') => ({
    ...headersOf(WITH_TOKEN),
    method,
    target,
    peerAddress: '10.0.0.1',
    body: api.webBody(new Request('http://localhost', { method: 'PUT', body })),
    onGone: () => () => undefined,
  });
  const write = requestOf('PUT', '/v1/mapping', '{"10.0.0.1": {"all": "/"}}');
  expect(await new Promise((answer) => apps.manage(write, { answer }))).toMatchObject({ status: 200 });
  const read = new Promise((answer) =>
    apps.metadata(requestOf('GET', '/'), { answer, open: () => assert.fail() }),
  );
  expect(await read).toMatchObject({ status: 200 });
});

test('Daemon starts with the old options, and asks for the tokens in them', async () => {
  const { ports } = await cluster.add(
    1,
    '--manage_token',
    'replaced',
    '--drain_time',
    '0',
    '--log_level',
    'fatal',
  );
  const outcome = loadConfig(cluster.args(1), {});
  assert(outcome.type === 'config');
  expect([outcome.config.manageToken, outcome.config.clusterToken]).toEqual(['replaced', null]);
  const config = { ...outcome.config, manageToken: 'secret', clusterToken: 'secret' };
  const lines: string[] = [];
  const logger = createLogger(config, { pretty: true, stream: { write: (line) => lines.push(line) } });
  logger.fatal('hello');
  expect(lines).toEqual([expect.stringMatching(/FATAL.+hello/)]);
  const daemon = await Daemon.start({ config, logger, onFault: (error) => assert.fail(String(error)) });
  onTestFinished(() => daemon.stop());
  expect(daemon instanceof Daemon).toBe(true);
  for (const port of [ports.manage, ports.cluster]) {
    expect((await send({ port, path: '/metrics' })).status).toBe(401);
    expect((await send({ port, path: '/metrics', headers: WITH_TOKEN })).status).toBe(200);
  }
});

test('settingsMarkdown has a table for each section, and nothing else', () => {
  expect(settingsMarkdown()).toMatch(/^(\*\*.+\*\*\n\n(\|.+\n)+\n?)+$/);
  expect(settingsMarkdown()).toContain('`--data_dir');
});

test('commands, versions and the first log', async () => {
  const { undoBytes: _, ...write } = store.writeOf([]);
  const bytes = store.encodeCommand(write, store.FIRST_FEATURE_LEVEL);
  store.stampTime(bytes, 5);
  store.stampTime(bytes, 6);
  expect(store.decodeCommand(bytes)).toMatchObject({ ...write, time: 5 });
  expect(store.versionAfterRestore(store.version(7))).toBe(store.VERSION_STEP);
  expect(await store.awaitedLater(Promise.resolve(1))).toBe(1);
  const membership = { configs: [[nodeId(1)]], nodes: new Map() } as const;
  expect(bootstrapLog(membership).entry).toMatchObject({ index: 1, payload: { membership } });
});

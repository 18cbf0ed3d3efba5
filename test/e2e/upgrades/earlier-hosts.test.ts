import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store';
import { expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../effort.ts';
import { agreedState, useCluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { buildMetadctl, buildRelease, whyNoReleases } from '../../harness/earlier-releases.ts';
import { EventStreamClient } from '../../harness/event-stream.ts';
import { json, send } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { METAD, METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { LONG_RUN, skipFor } from '../../skips.ts';

// Release 0.2.0 had hosts only as a convention of metadctl. Their machines must not notice the upgrade.

const cluster = useCluster();

const HOSTS = {
  db: ['10.0.0.2', 'fd00::2'],
  plain: ['10.0.0.3'],
  split: ['10.0.0.4', '10.0.0.5'],
  web: ['10.0.0.1'],
};
const [NAMELESS, UNKNOWN] = ['10.0.0.8', '10.0.0.9'];
const PATHS = [
  ...['/', '/self', '/self/node/key', '/nodes/split', '/roles'],
  ...[
    '/latest/user-data',
    '/latest/meta-data/',
    '/latest/meta-data/instance-id',
    '/latest/meta-data/public-keys/',
  ],
  ...['/nocloud/meta-data', '/nocloud/vendor-data', '/nocloud/network-config'],
  ...['/openstack/latest/meta_data.json', '/openstack/latest/network_data.json'],
];

interface Question {
  readonly client: string;
  readonly path: string;
  readonly headers: Record<string, string>;
}

async function run(program: string, node: number, line: string): Promise<string> {
  const process = new ScriptProcess(program, [...line.split(' '), ...cluster.endpoints(node)]);
  expect((await process.exited).code, `${program} ${line}, at node ${node}: ${process.log}`).toBe(0);
  return process.log;
}

function seed(files: Record<string, string>): string {
  const folder = cluster.scratch('seed');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return `--cloud-init ${folder}`;
}

async function makeHosts(oldCtl: string): Promise<void> {
  const nodes = Object.fromEntries(Object.keys(HOSTS).map((name) => [name, { name, key: `key of ${name}` }]));
  await cluster.client().data.merge('/', { nodes, roles: { web: { port: '80', secret: 's' } } });
  await cluster.client().mapping.merge(`/${NAMELESS}`, { role: '/roles/web' });
  const small = seed({ 'user-data': '#cloud-config\n' });
  const full = seed({
    'user-data': '#!/bin/sh\necho é\n',
    'vendor-data': '#cloud-config\n',
    'meta-data': 'instance-id: i-0123\npublic-keys:\n- ssh-ed25519 AAAA ann\n',
    'network-config':
      'version: 2\nethernets:\n  eth0:\n    match: {macaddress: "52:54:00:12:34:56"}\n    dhcp4: true\n',
  });
  for (const line of [
    `add web 10.0.0.1 ${small}`,
    'edit web --path role=/roles/web --forbid /roles/web/secret',
    ...HOSTS.db.map((address) => `add db ${address} ${full}`),
    'add plain 10.0.0.3',
    `add split 10.0.0.4 ${small}`,
    'edit split --forbid /nodes/split/key',
    'add split 10.0.0.5',
  ])
    await run(oldCtl, 1, `host ${line} --yes`);
  const clients = { '10.0.0.1': 'required', 'fd00::2': 'required' };
  expect((await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'reported', clients })).status).toBe(200);
  await cluster.converged();
}

async function tokenOf(client: string, node: number): Promise<Question['headers']> {
  const headers = { 'X-Forwarded-For': client, 'X-Metad-Token-TTL-Seconds': 3600 };
  const reply = await send({
    port: cluster.node(node).ports.metadata,
    method: 'PUT',
    path: '/latest/api/token',
    headers,
  });
  expect(reply.status).toBe(200);
  return { 'X-Metad-Token': reply.text };
}

async function ask(node: number, { client, path, headers }: Question): Promise<string> {
  const reply = await cluster.metadata(node, path, client, headers);
  return `${client} ${path}: ${reply.status} ${reply.headers['content-type']} ${reply.text}`;
}

/** Each client asks for each path: without a token, and with one in two formats. */
async function recordResponses(): Promise<Map<Question, string>> {
  const responses = new Map<Question, string>();
  for (const client of [...Object.values(HOSTS).flat(), NAMELESS, UNKNOWN]) {
    const token = await tokenOf(client, 1);
    for (const headers of [{}, token, { ...token, Accept: '*/*' }])
      for (const question of PATHS.map((path) => ({ client, path, headers })))
        responses.set(question, await ask(1, question));
  }
  return responses;
}

/** Asks all questions at all nodes, again and again. Only a node that restarts may fail to respond. */
function keepAsking(responses: Map<Question, string>) {
  const reader = { restarting: 0, isStopped: false, rounds: 0, same: 0, different: new Set<string>() };
  const compare = async (node: number, question: Question): Promise<void> => {
    const wasRestarting = reader.restarting === node;
    const response = await ask(node, question).catch((error) =>
      wasRestarting || reader.restarting === node ? null : String(error),
    );
    if (response === responses.get(question)) reader.same += 1;
    else if (response !== null)
      reader.different.add(`node ${node}: ${response}, not ${responses.get(question)}`);
  };
  const loop = async (): Promise<void> => {
    for (; !reader.isStopped; reader.rounds += 1)
      for (const question of responses.keys())
        await Promise.all([sleep(5), ...cluster.ids.map((node) => compare(node, question))]);
  };
  const ended = loop();
  onTestFinished(() => {
    reader.isStopped = true;
    return ended;
  });
  return reader;
}

/** One program adds and removes a host, which the other one edits and shows. */
async function manageHost([one, other]: readonly [string, string], node: number): Promise<void> {
  const read = (path: string) => cluster.metadata(node, path, '10.0.1.1', { Accept: '*/*' });
  await run(one, node, `host add guest 10.0.1.1 --yes ${seed({ 'user-data': 'guest' })}`);
  await run(other, node, 'host edit guest --path role=/roles/web --yes');
  expect([(await read('/latest/user-data')).text, (await read('/self/role/port')).text]).toEqual([
    'guest',
    '80',
  ]);
  expect(await run(other, node, 'host show guest')).toContain('10.0.1.1');
  expect(await run(one, node, 'host list')).toContain('10.0.0.5');
  await run(one, node, 'host remove guest --data --yes');
  expect((await read('/latest/user-data')).status).toBe(404);
}

async function expectNewFeaturesRefused(node: number): Promise<void> {
  for (const [method, path, body] of [
    ['GET', '/v1/hosts'],
    ['PUT', '/v1/hosts/early', { addresses: ['10.0.2.1'] }],
    ['PUT', '/v1/hosts/web/addresses/10.0.2.1'],
    ['DELETE', '/v1/hosts/web'],
    ['POST', '/v1/batch', { do: [{ put: '/v1/hosts/early', value: { addresses: ['10.0.2.1'] } }] }],
    ['PUT', '/v1/networks/red', { maxLag: 1 }],
    ['PUT', '/v1/ranges/10.0.0.0/24', { mapping: { role: '/roles/web' } }],
    ['PUT', '/v1/mapping', { '10.0.0.1@red': { role: '/roles/web' } }],
    ['PUT', '/v1/mapping', { '10.0.0.1': { layers: ['/roles/web', '/nodes/web'] } }],
    ['PUT', '/v1/rule', { '10.0.0.1@red': [] }],
    ['PUT', '/v1/identity', { issuer: 'https://id.example.com' }],
    ['PATCH', '/v1/hosts/web', { identity: { audiences: ['vault'] } }],
  ] as const) {
    const { status, text } = await cluster.manage(node, method, path, body);
    expect.soft([status, text], `${method} ${path}`).toEqual([409, expect.stringMatching(/upgrade/i)]);
  }
  const { code, output } = await metadctl('host', 'add', 'early', '10.0.2.1@red', ...cluster.endpoints(node));
  expect.soft([code === 0, output]).toEqual([false, expect.stringMatching(/upgrade/i)]);
}

test('the hosts of release 0.2.0 get the same responses before, during and after a rolling upgrade', {
  ...skipFor(isLong ? whyNoReleases() : LONG_RUN),
  timeout: 20 * 60_000,
}, async () => {
  const oldCtl = buildMetadctl('0.2.0');
  for (const id of [1, 2, 3]) cluster.install(id, buildRelease('0.2.0'));
  await cluster.form(3);
  await makeHosts(oldCtl);
  const responses = await recordResponses();
  const grants = () =>
    Promise.all(['/v1/mapping', '/v1/rule'].map(async (path) => (await cluster.manage(1, 'GET', path)).text));
  const grantsBefore = await grants();
  const reader = keepAsking(responses);
  const writes = new WriteStream(cluster, 'upgrade');
  onTestFinished(async () => void (await writes.stop()));

  const upgrade = async (id: number): Promise<void> => {
    reader.restarting = id;
    await cluster.stop(id);
    cluster.install(id, METAD);
    await cluster.start(id);
    await waitUntil(() => cluster.version(id), 'the metadata port');
    reader.restarting = 0;
  };
  const expectAllWorks = async (node: number): Promise<void> => {
    for (const issuer of cluster.ids) {
      const question = { client: '10.0.0.1', path: '/self', headers: await tokenOf('10.0.0.1', issuer) };
      responses.set(question, await ask(issuer, question));
      expect(responses.get(question)).toContain('key of web');
    }
    const rounds = reader.rounds + 2;
    await manageHost([oldCtl, METADCTL], node);
    await manageHost([METADCTL, oldCtl], node);
    await waitUntil(() => reader.rounds >= rounds, 'all questions at all nodes');
    expect([...reader.different].slice(0, 5)).toEqual([]);
  };

  // An old node leads a new one, and then a new node leads an old one.
  for (const [id, leader] of [
    [1, 3],
    [2, 1],
  ] as const) {
    await upgrade(id);
    await waitUntil(async () => {
      await cluster.post(leader, '/transfer-leader', leader);
      return (await cluster.leader()) === leader;
    }, `node ${leader} to lead`);
    await expectNewFeaturesRefused(id);
    await expectAllWorks(leader);
    await waitUntil(
      async () => (await cluster.manage(id, 'GET', '/current')).status === 200,
      'a current node',
    );
  }
  const stream = await EventStreamClient.open(cluster, {
    node: 1,
    path: '/self/node/key',
    client: '10.0.0.3',
  });
  await upgrade(3);
  for (const id of cluster.ids)
    await waitUntil(
      async () => (await cluster.metrics(id)).Ok.feature_level === MAX_FEATURE_LEVEL,
      'the level',
    );
  await expectAllWorks(3);
  expect([stream.ended, stream.events.map(({ data }) => data)]).toEqual([null, ['key of plain']]);

  await writes.stop();
  expect(findLoss(writes.writes, (await agreedState(cluster)).content)).toEqual([]);
  expect(await grants()).toEqual(grantsBefore);
  const [list, ...others] = await Promise.all(
    cluster.ids.map(async (id) => json(await cluster.manage(id, 'GET', '/v1/hosts'))),
  );
  expect(others).toEqual([list, list]);
  await expectNoFalseAlarm(cluster);
  const { hosts } = list as { hosts: { differs: object }[] };
  expect(hosts.map((host) => ({ ...host, differs: Object.keys(host.differs) }))).toMatchObject([
    { name: 'db', addresses: HOSTS.db, instanceId: 'i-0123', differs: [] },
    { name: 'plain', addresses: HOSTS.plain, differs: [] },
    { name: 'split', addresses: HOSTS.split, instanceId: 'split', differs: ['10.0.0.5'] },
    { name: 'web', addresses: HOSTS.web, instanceId: 'web', differs: [] },
  ]);
  console.info(
    `${reader.same} equal responses to ${responses.size} requests, ${writes.acknowledged.length} writes`,
  );
});

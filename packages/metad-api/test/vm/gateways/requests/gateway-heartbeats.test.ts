import { expect, onTestFinished, test, vi } from 'vitest';
import { Freshness } from '../../../../src/core/read/freshness.ts';
import { QUERY_HEADER } from '../../../../src/vm/records/gateway-protocol.ts';
import { GatewayCluster } from '../../../support/gateway-cluster.ts';
import { settle } from '../../../support/test-node.ts';

const HEARTBEATS = { ':method': 'POST', [QUERY_HEADER]: 'heartbeats' };

async function listen() {
  const about = { version: 7, reloads: 0 };
  const cluster = new GatewayCluster({ describeNode: () => ({ ...about }) });
  const hypervisor = cluster.start(await cluster.addKey('hv'), { nodes: [] });
  const stream = cluster.send(hypervisor, 1, HEARTBEATS, null);
  const newLines = async (seconds = 0) => {
    for (let i = 0; i < seconds; i += 1) await cluster.pass(1000);
    await settle();
    const lines = stream.answer.text.split('\n').slice(0, -1);
    stream.answer.text = '';
    return lines.map((line) => JSON.parse(line));
  };
  expect(await newLines()).toEqual([
    { name: 'hv', networks: ['red'], current: true, heartbeats: true, ...about },
  ]);
  return { about, cluster, hypervisor, stream, newLines };
}

test('a heartbeat is the version, and any other change goes out at once', async () => {
  const { about, cluster, newLines } = await listen();
  about.version = 8;
  cluster.apps(1).observations.followStatus();
  expect(await newLines(2)).toEqual([8, 8]);
  cluster.cutOff.add(1);
  cluster.apps(1).observations.followStatus();
  expect(await newLines()).toMatchObject([{ current: false, version: 8 }]);
  about.reloads = 1;
  expect(await newLines(2)).toMatchObject([{ reloads: 1 }, 8]);
});

test('only its acknowledgements keep a gateway up, and an unknown digest gets the question for the report', async () => {
  const { cluster, stream, newLines } = await listen();
  for (const piece of ['ab', 'c\n']) stream.push(piece);
  expect(await newLines()).toMatchObject([{ wantsVms: true }]);
  for (let i = 0; i < 6; i += 1) {
    stream.push('\n');
    expect(await newLines(5)).toEqual([7, 7, 7, 7, 7]);
    expect(await cluster.verdicts(2)).toEqual({ hv: 'up' });
  }
  await newLines(15);
  expect(await cluster.verdicts(2)).toEqual({ hv: 'silent silent' });
});

test.each(['not a digest\n', 'a'.repeat(65), null])('the stream ends at %j', async (text) => {
  const { stream, newLines } = await listen();
  stream.push(text);
  await stream.ended;
  expect(await newLines(1)).toEqual([]);
});

test('a revoked key gets no further line, and no new stream', async () => {
  const { cluster, hypervisor, stream, newLines } = await listen();
  await cluster.manage('DELETE', '/v1/gateways/hv');
  expect(await newLines(1)).toEqual([]);
  await stream.ended;
  expect(await cluster.send(hypervisor, 1, HEARTBEATS, null).ended).toMatchObject({ status: 401 });
});

test('a node that stops ends the stream, and offers none', async () => {
  const { cluster, hypervisor, stream } = await listen();
  cluster.apps(1).stop();
  await stream.ended;
  const { text } = await cluster.send(hypervisor, 1, { [QUERY_HEADER]: 'status' }).ended;
  expect(JSON.parse(text)).not.toHaveProperty('heartbeats');
});

test('only a substantial change of the barrier time costs a full status', async () => {
  const { newLines } = await listen();
  const barrierMs = vi.spyOn(Freshness.prototype, 'barrierMs', 'get');
  onTestFinished(() => barrierMs.mockRestore());
  const lines = [];
  for (const ms of [9, 200, 230, 260, 2, 8]) {
    barrierMs.mockReturnValue(ms);
    lines.push(...(await newLines(1)));
  }
  expect(lines).toMatchObject([7, { barrierMs: 200 }, 7, { barrierMs: 260 }, { barrierMs: 2 }, 7]);
});

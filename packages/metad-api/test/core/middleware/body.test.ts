import { expect, onTestFinished, test, vi } from 'vitest';
import type { AuditEntry, RequestReport } from '../../../src/core/http/observer.ts';
import { JSON_TYPE, settle, TestNode } from '../../support/test-node.ts';

const KIB = 1024;
const ones = (count: number) => Array(count).fill(1);

/** A node with 1 MiB for parsed writes. Its writes stay in progress until `finish` is called. */
function slowNode() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const [reports, audits]: [RequestReport[], AuditEntry[]] = [[], []];
  const node = new TestNode(
    { maxParsedBytes: 1024 * KIB },
    { onRequest: (report) => reports.push(report), onAudit: (entry) => audits.push(entry) },
  );
  const { promise, resolve: finish } = Promise.withResolvers<void>();
  const propose = node.replica.propose.bind(node.replica);
  const proposals = vi
    .spyOn(node.replica, 'propose')
    .mockImplementation((write) => promise.then(() => propose(write)));
  const put = async (path: string, body: unknown) => {
    const response = node.manage('PUT', `/v1/data${path}`, body, { headers: JSON_TYPE });
    for (let i = 0; i < 5; i += 1) await settle();
    return { response };
  };
  return { node, put, finish, proposals: () => proposals.mock.calls.length, reports, audits };
}

test.each([
  ['many values', '/a', ones(3000)],
  ['a long value', '/a', 'x'.repeat(150 * KIB)],
  ['values below a long key', '/a', { ['k'.repeat(1000)]: ones(150) }],
  ['values below a long path', `/${'k'.repeat(1000)}`, ones(150)],
])(
  'a write with %s waits until there is memory to parse it, and a small write does not',
  async (_, path, body) => {
    const { put, finish, proposals } = slowNode();
    const writes = [await put(path, body), await put(path, body)];
    expect(proposals()).toBe(1);
    writes.push(await put('/small', ones(100)));
    expect(proposals()).toBe(2);
    finish();
    for (const { response } of writes) expect((await response).status).toBe(200);
  },
);

test('a write that finds no memory in time is refused, and the operator can see who sent it', async () => {
  const { node, put, finish, reports, audits } = slowNode();
  const [first, second] = [await put('/first', ones(3000)), await put('/second', ones(3000))];
  vi.advanceTimersByTime(5000);
  const refusal = await second.response;
  expect([refusal.status, refusal.headers.get('retry-after')]).toEqual([503, '1']);
  expect(await refusal.json()).toMatchObject({
    message: 'this node has too many large writes in progress, so nothing was written; try again later',
    details: { remedy: 'retryLater' },
  });
  finish();
  await first.response;
  expect(reports.map(({ status, isShed }) => [status, isShed])).toEqual([
    [503, true],
    [200, undefined],
  ]);
  expect(audits).toMatchObject([{ address: '127.0.0.1', path: '/v1/data/second', isShed: true }]);
  expect((await node.manage('GET', '/v1/data/second')).status).toBe(404);
});

test('a write that is invalid gives its memory back', async () => {
  const { put, proposals } = slowNode();
  const invalid = await put('/a', { '../b': ones(3000) });
  expect((await invalid.response).status).toBe(400);
  await put('/a', ones(3000));
  expect(proposals()).toBe(1);
});

test.for([
  ['PUT', '/v1/rule', '{"::1":[{"path":"/a","mode":0,"m\\u006fde":1}]}', 'occurs twice'],
  ['PUT', '/v1/rule', '{"::1":[{"path":"/a:{"}],"::1" :[]}', 'occurs twice'],
  [
    'POST',
    '/v1/batch',
    '{"if":[{"path":"/a","present":true}],"if":[],"do":[{"delete":"/v1/data"}]}',
    'occurs twice',
  ],
  ['PUT', '/v1/hosts/a', '{"addresses":[],"rules":[],"rules":null}', 'occurs twice'],
  ['PUT', '/v1/rule', '{"::1":[{"path":"/a","mode":1,"except":"b"}]}', 'a rule has only'],
  ['PUT', '/v1/hosts/a', '{"addresses":[],"rules":[{"path":"/a","except":"b"}]}', 'a rule has only'],
] as const)('%s %s refuses %s, which would drop a restriction', async ([method, path, body, cause]) => {
  const response = await new TestNode().manage(method, path, undefined, { rawBody: body });
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(cause)]);
});

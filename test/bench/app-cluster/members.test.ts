import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Members } from './members.ts';
import { MarkFinder, ResponseReader } from './responses.ts';

// The benchmark's figures are valid only if its load generator notices wrong responses.

/** Without a status, the server holds the request. */
type Response = [status?: number, body?: string];

/** Starts member 7 with a server that sends these responses in turn, and holds all further requests. */
async function memberWith(responses: Response[]): Promise<Members> {
  const server = createServer((_, response) => {
    const [status, body] = responses.shift() ?? [];
    if (status !== undefined) response.writeHead(status, { 'X-Metad-Version': 2 }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const following = { port, path: '/self', accept: 'text/plain', sendsVersion: true };
  const members = new Members({ ...following, hasPrivateTokens: true, minBytes: 15 });
  onTestFinished(() => {
    members.close();
    server.close();
  });
  await members.add(7, '1');
  return members;
}

test('a member repeats its request until it has the change, and counts the failures', async () => {
  const members = await memberWith([
    [200, 'Q000001 Z000007'],
    [503, 'busy'],
    [200, 'Q000002 Z000007'],
  ]);
  await members.untilAllHave(2);
  expect(members).toMatchObject({ failed: 1, firstFailure: 'member 7 got status 503' });
});

test('a member that has missed a change reads again, but only once', async () => {
  const responses: Response[] = [[], [200, 'Q000002 Z000007']];
  const members = await memberWith(responses);
  await expect.poll(() => responses.length).toBe(1);
  members.reread(2);
  await members.untilAllHave(2);
  expect(members).toMatchObject({ failed: 1, firstFailure: 'member 7 missed change 2' });
  members.reread(3);
  members.reread(3);
  await expect(members.untilAllHave(3)).rejects.toThrow('member 7 cannot read change 3');
});

test.each([
  ['Q000002 Z000007 Z000008', 'received the token of member 8'],
  ['Q000002 and no token', 'did not receive its own token'],
  ['Q000002 Q000001 Z000007', 'received a mix of the changes 2,1'],
  ['Q000002Z000007', 'received 14 bytes instead of at least 15'],
])('the response "%s" ends the run', async (body, message) => {
  const members = await memberWith([[200, body]]);
  await expect(members.untilAllHave(2)).rejects.toThrow(message);
});

test('responses and events give the same marks, however their bytes are split', () => {
  const chunked = (...chunks: string[]): string =>
    `\r\n${chunks.map((chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`).join('')}0\r\n\r\n`;
  const bytes = Buffer.from(
    [
      'HTTP/1.1 200 OK\r\nContent-Length: 16\r\n\r\nQ000001\n\nQ000020',
      'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n',
      `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n${chunked('a long chunk, Q000', '300')}`,
      `HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n${chunked('id: 4\ndata: Q004000\n', '\ndata: Q050000\n\n')}`,
    ].join(''),
  );
  for (let size = 1; size <= bytes.length; size += 1) {
    const finder = new MarkFinder('Q');
    const found: number[][] = [];
    const reader = new ResponseReader({
      head: (status) => expect(status).toBe(200),
      body: (piece) => finder.feed(piece),
      end: () => found.push(finder.take()),
    });
    for (let at = 0; at < bytes.length; at += size) reader.feed(bytes.subarray(at, at + size));
    expect(found, `in pieces of ${size} bytes`).toEqual([[1, 20], [], [300], [4000], [50_000]]);
  }
});

import { expect, test } from 'vitest';
import { createTransport } from '../../src/client/browser-platform.ts';
import { StubNode } from '../support/client-stub.ts';

test.for([
  [100, { type: 'answer', status: 200 }],
  [101, { type: 'failed', isTooLarge: true }],
] as const)('a response of %i bytes is checked against a limit of 100', async ([bytes, result]) => {
  const node = await StubNode.start((_, response) => response.end('x'.repeat(bytes)));
  const request = { method: 'GET', target: '/', headers: {}, timeLimitMs: 60_000 };
  const options = { limits: { connectTimeoutMs: 60_000, maxResponseBytes: 100 }, signals: [] };
  expect(await createTransport().exchange(new URL(node.url), request, options)).toMatchObject(result);
});

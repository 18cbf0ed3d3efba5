import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { send, versionOf } from '../../harness/http.ts';

const VALUES = 16;
const RETRY_PAUSE_MS = 500;
const LIMIT_MS = 5 * 60_000;

/** A JSON body of just under `bytes`. Create it before the nodes, because it blocks the proxies in this process. */
export function largeBody(bytes: number): Buffer {
  const chars = Math.floor(bytes / VALUES) - 16;
  const values = Array.from({ length: VALUES }, (_, n) => [
    `v${n}`,
    randomBytes(chars).toString('base64').slice(0, chars),
  ]);
  return Buffer.from(JSON.stringify(Object.fromEntries(values)));
}

/** Sends a write to a manage port. After 503 or 504, retries with the same idempotency key. */
export async function writeLarge(
  port: number,
  body: Buffer,
): Promise<{ version: number; statuses: number[] }> {
  const request = {
    port,
    method: 'PUT',
    path: '/v1/data/large',
    headers: { 'Idempotency-Key': randomUUID() },
    body,
  };
  const statuses: number[] = [];
  for (const endAt = performance.now() + LIMIT_MS; performance.now() < endAt; await sleep(RETRY_PAUSE_MS)) {
    const reply = await send({ ...request, timeoutMs: LIMIT_MS });
    statuses.push(reply.status);
    if (reply.status === 200) return { version: versionOf(reply), statuses };
    if (reply.status !== 503 && reply.status !== 504) break;
  }
  throw new Error(`a write of ${body.length} bytes was not acknowledged: ${statuses.join(', ')}`);
}

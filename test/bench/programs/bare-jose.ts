// Signs JWTs with jose and nothing else, on all threads of libuv's pool. Its argument is a job as JSON. Prints its result as JSON.

import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';

// The copy that the nodes use.
const { generateKeyPair, SignJWT } = createRequire(
  new URL('../../../packages/cluster-api/', import.meta.url),
)('jose');

const job: { algorithm: string; claims: object; connections: number; seconds: number } = JSON.parse(
  process.argv[2] ?? '',
);
const { privateKey } = await generateKeyPair(job.algorithm);
const header = { alg: job.algorithm, kid: '0'.repeat(32), typ: 'JWT' };

async function signFor(seconds: number): Promise<{ perSecond: number; perCpuSecond: number }> {
  const [start, cpuBefore] = [performance.now(), process.cpuUsage()];
  let done = 0;
  const loop = async (): Promise<void> => {
    for (; performance.now() - start < seconds * 1000; done += 1)
      await new SignJWT({ ...job.claims, jti: randomUUID() }).setProtectedHeader(header).sign(privateKey);
  };
  await Promise.all(Array.from({ length: job.connections }, loop));
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    perSecond: (1000 * done) / (performance.now() - start),
    perCpuSecond: (1e6 * done) / (user + system),
  };
}

await signFor(job.seconds / 2);
console.log(JSON.stringify({ ...(await signFor(job.seconds)), failed: 0, firstFailure: null }));

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** Runs in a separate process. The path of a request selects where its handler throws. Prints how each request ended. */
const script = `
  import { get } from 'node:http';
  import { assert } from '@metad/raft-core';
  import { Connections } from '${new URL('../../../src/api/ports/connections.ts', import.meta.url).href}';
  import { listen } from '${new URL('../../../src/api/ports/listener.ts', import.meta.url).href}';
  import { failRequest } from '${new URL('../../../src/api/ports/request-scope.ts', import.meta.url).href}';

  const handleException = (error) => {
    if (!failRequest(error)) process.exit(error.message === 'an invariant' ? 7 : 1);
  };
  process.on('uncaughtException', handleException);
  process.on('unhandledRejection', handleException);
  const fail = () => { throw new Error('a bug'); };
  const kinds = {
    '/sync': fail,
    '/timer': () => setTimeout(fail, 1),
    '/promise': () => Promise.resolve().then(fail),
    '/answered': (_, response) => response.end('x', () => setImmediate(fail)),
    '/': (_, response) => response.end(),
  };
  const invariant = () => setImmediate(() => assert(false, 'an invariant'));
  const { number: port } = await listen({
    setting: 'listen',
    address: { host: '127.0.0.1', port: 0 },
    handler: (request, response) => (kinds[request.url] ?? invariant)(request, response),
    connections: new Connections(10),
    limits: { headerTimeoutMs: 10_000, requestTimeoutMs: 60_000 },
  });
  for (const path of Object.keys(kinds)) {
    const outcome = await new Promise((resolve) => {
      get({ host: '127.0.0.1', port, path, agent: false }, (answer) => {
        answer.resume().on('close', () => resolve(answer.statusCode));
      }).on('error', (error) => resolve(error.code));
    });
    console.log(path, outcome);
  }
  get({ host: '127.0.0.1', port, path: '/invariant', agent: false });
`;

test('an exception in a request ends only this request, but a broken invariant ends the process', async () => {
  const run = promisify(execFile)(process.execPath, ['--input-type=module', '-e', script]);
  const { code, stdout } = await run.then(
    () => expect.fail('expected an exit code other than 0'),
    (error: { readonly code: number; readonly stdout: string }) => error,
  );
  expect(stdout.trim().split('\n')).toEqual([
    '/sync ECONNRESET',
    '/timer ECONNRESET',
    '/promise ECONNRESET',
    '/answered 200',
    '/ 200',
  ]);
  expect(code).toBe(7);
});

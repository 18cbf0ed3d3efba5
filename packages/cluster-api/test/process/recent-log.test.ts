import { expect, test } from 'vitest';
import { createLogger } from '../../src/process/logger.ts';
import { recentLog } from '../../src/process/recent-log.ts';

const output = { format: () => 'text for a terminal', stream: { write: () => undefined } };
const logger = createLogger({ id: 1, logLevel: 'trace' }, output);

test.for([
  ['node 2 leads', 'node 2 leads'],
  ['cannot reload the settings: swordfish', 'cannot reload the settings [omitted]'],
  ['ignored wait=swordfish from 10.0.0.1', 'ignored wait [omitted]'],
  ['cannot parse "a swordfish"', 'cannot parse [omitted]'],
  ["cannot parse 'a swordfish'", 'cannot parse [omitted]'],
  ['restored https://ann:swordfish@example.com', 'restored [omitted]'],
  ['/srv/swordfish is damaged', '[omitted]'],
] as const)('keeps only the opening words of: %s', ([message, kept]) => {
  logger.warn(message);
  expect(recentLog().at(-1)).toMatchObject({ level: 'warn', msg: kept });
});

test('omits unknown text fields, binary data, error messages and standard error', () => {
  const cause = new Error('swordfish\n    at swordfish (file:///a.js:1:1)');
  const err = Object.assign(new TypeError('swordfish', { cause }), { input: { swordfish: 1 } });
  err.stack += '\n    at Store.read (file:///home/swordfish/metad.js:10:2)';
  logger.fatal('swordfish');
  logger.warn({ stream: 'stderr' }, 'swordfish');
  logger.error({ err, added: ['swordfish'], bytes: Buffer.from('a'), peer: 2 }, 'a request failed');
  expect(JSON.stringify(recentLog())).not.toContain('swordfish');
  expect(recentLog().at(-1)).toMatchObject({
    peer: 2,
    bytes: '[omitted]',
    err: { type: 'TypeError', frames: expect.arrayContaining(['Store.read metad.js:10:2']) },
  });
});

test('keeps the cause of a quarantine', () => {
  const cause = "this node is quarantined, because the leader's log contradicts committed entry 12";
  logger.fatal(`${cause}: swordfish`);
  expect(recentLog().at(-1)).toMatchObject({ msg: `${cause} [omitted]` });
});

test('keeps causes and routes, but not the names in them', () => {
  logger.info(
    'the feature level stays at 8, although this node allows 9: node 3 runs a release that supports only levels up to 8',
  );
  logger.info({ reason: 'getaddrinfo ENOTFOUND swordfish' }, 'preCandidate in term 1');
  logger.info({ audit: { status: 200, path: '/v1/credentials/swordfish' } }, 'audit');
  logger.info({ audit: { status: 401, path: '/v1/swordfish' } }, 'audit');
  expect(recentLog().slice(-4)).toMatchObject([
    { msg: expect.stringContaining('node 3') },
    { reason: 'ENOTFOUND', msg: 'preCandidate in term 1' },
    { audit: { path: '/v1/credentials' } },
    { audit: { path: '[omitted]' } },
  ]);
});

test('limits the number and the length of lines, and skips per-request lines', () => {
  for (let index = 0; index < 600; index += 1) logger.info({ index }, 'a line');
  logger.info('long '.repeat(1000));
  logger.info('access');
  logger.debug('request');
  expect(recentLog()).toHaveLength(500);
  expect(recentLog().slice(-2)).toMatchObject([{ index: 599 }, { msg: 'a long log line was omitted' }]);
});

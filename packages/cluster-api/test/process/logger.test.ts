import { type SpawnSyncOptionsWithStringEncoding, spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { LINUX_ONLY } from '../../../../test/runner/skips.ts';
import type { LogLevel } from '../../src/config/node-config.ts';
import { coloured, createLogger } from '../../src/process/logger.ts';

async function captureLines(options: { readonly pretty: boolean; readonly logLevel?: LogLevel }) {
  const lines: string[] = [];
  const stream = { write: (line: string) => void lines.push(line) };
  const logger = createLogger(
    { id: nodeId(7), logLevel: options.logLevel ?? 'info' },
    { format: options.pretty ? await coloured() : null, stream },
  );
  return { logger, lines };
}

test('a line is one JSON object with level, time and node', async () => {
  const { logger, lines } = await captureLines({ pretty: false });
  logger.info({ term: 3 }, 'elected');
  expect(lines).toHaveLength(1);
  expect(JSON.parse(lines[0] ?? '')).toEqual({
    level: 'info',
    time: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
    node: 7,
    term: 3,
    msg: 'elected',
  });
});

test('a terminal gets text, written before the call returns', async () => {
  const { logger, lines } = await captureLines({ pretty: true });
  logger.warn('behind');
  expect(lines.join('')).toMatch(/WARN.*behind/);
  expect(() => JSON.parse(lines.join(''))).toThrow(SyntaxError);
});

test('messages below the configured level are dropped', async () => {
  const { logger, lines } = await captureLines({ pretty: false, logLevel: 'warn' });
  logger.info('quiet');
  logger.error('loud');
  expect(lines).toHaveLength(1);
});

test.each([true, false])('tokens in known fields are redacted (pretty: %s)', async (pretty) => {
  const { logger, lines } = await captureLines({ pretty });
  logger.info({ clusterTokens: ['SECRET'], config: { manageTokens: ['SECRET'] } }, 'starting');
  logger.info({ req: { headers: { authorization: 'Bearer SECRET' } } }, 'request');
  logger.info({ authorization: 'Bearer SECRET', token: 'SECRET' }, 'peer');
  expect(lines.join('')).not.toContain('SECRET');
  expect(lines.join('')).toContain('[redacted]');
});

test('an error is logged with its stack', async () => {
  const { logger, lines } = await captureLines({ pretty: false });
  logger.error({ err: new RangeError('odd') }, 'failed');
  expect(JSON.parse(lines[0] ?? '')).toMatchObject({
    err: { type: 'RangeError', message: 'odd', stack: expect.any(String) },
  });
});

const FULL = '/dev/full';

test('a process continues when the disk of its log is full, and can exit', LINUX_ONLY, () => {
  const script = `
    import { createLogger } from ${JSON.stringify(new URL('../../src/process/logger.ts', import.meta.url).href)};
    const logger = createLogger({ id: 7, logLevel: 'info' });
    let lines = 0;
    const timer = setInterval(() => {
      logger.info('a line');
      if (++lines < 5) return;
      clearInterval(timer);
      process.stderr.write('went on');
    }, 5);`;
  const full = openSync(FULL, 'w');
  const options: SpawnSyncOptionsWithStringEncoding = {
    stdio: ['ignore', full, 'pipe'],
    timeout: 20_000,
    encoding: 'utf8',
  };
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], options);
  closeSync(full);
  expect([status, stderr]).toEqual([0, 'went on']);
});

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { Terminals } from './terminals.ts';

// Runs the examples for other programs as their READMEs say.

const CLUSTER_IS_UP = 'Ctrl-C stops';
/** The default timeout of nginx is 60 seconds. */
const LONG_WAIT_S = 65;

describe('the example', () => {
  let terminals: Terminals;

  beforeEach(async () => {
    terminals = await Terminals.open();
  });
  afterEach(() => terminals.close());

  /** Starts the commands in the first block of a README, except the last one, which changes the data. */
  async function start(example: string, ...signs: readonly string[]): Promise<string> {
    const [block = ''] = commandsIn(`examples/${example}/README.md`);
    const commands = block.trim().split('\n');
    for (const [index, sign] of signs.entries()) await terminals.start(commands[index] ?? '', sign);
    return commands.at(-1) ?? '';
  }

  test('proxies passes on client addresses, long waits and streams', async () => {
    await install('nginx', 'haproxy');
    await start('proxies', CLUSTER_IS_UP, '', '');
    await terminals.untilSuccess('curl http://127.0.0.1:8090 && curl http://127.0.0.1:8091');
    const [, read = ''] = commandsIn('examples/proxies/README.md');
    expect(await terminals.run(read)).toBe('web-2.shop.internal'.repeat(2));

    await terminals.run('ip address add 10.0.0.12/32 dev lo');
    const urls = [8090, 8091].map((port) => `http://10.0.0.12:${port}/self`);
    const streams = urls.map((url) => `curl -sN -H 'Accept: text/event-stream' ${url}/cluster/release`);
    for (const [index, url] of urls.entries()) {
      const forged = `curl -s -H 'X-Forwarded-For: 10.0.0.21' ${url}/node/hostname`;
      expect(await terminals.run(forged)).toBe('web-2.shop.internal');
      await terminals.start(streams[index] ?? '', 'data: "2.4.1"');
    }
    await terminals.run('metadctl put /clusters/shop/release 3.0.0');
    for (const stream of streams)
      await waitUntil(() => terminals.logOf(stream).includes('data: "3.0.0"'), `a change in ${stream}`);
    const waits = urls.map((url) =>
      terminals.run(`curl -s -w ' %{time_total}' '${url}/cluster/release?wait=true&timeout=${LONG_WAIT_S}'`),
    );
    for (const answer of await Promise.all(waits)) {
      const [release, seconds] = answer.split(' ');
      expect(release).toBe('3.0.0');
      expect(Number(seconds)).toBeGreaterThan(LONG_WAIT_S - 1);
    }
  });

  test('browser-page shows each change', async () => {
    await install('chromium', 'python3');
    const change = await start('browser-page', CLUSTER_IS_UP, '');
    const flags = '--headless --no-sandbox --disable-gpu --no-first-run --disable-background-networking';
    const browser = `chromium ${flags} --remote-debugging-port=9222 http://localhost:8000 2>&1`;
    await terminals.untilSuccess('curl http://localhost:8000');
    await terminals.start(browser, 'DevTools listening');
    const text = 'node test/system/page-text.mjs';
    await terminals.start(text, '2.4.1 connected');
    await terminals.run(change);
    await waitUntil(() => terminals.logOf(text).includes('3.0.0 connected'), 'the page to show the change');
  });
});

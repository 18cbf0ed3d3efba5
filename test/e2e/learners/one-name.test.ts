import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import dns from 'node:dns';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../../packages/metad-api/src/client/connection.ts';
import { watch } from '../../../packages/metad-api/src/client/watch.ts';
import { BUILD_FLAGS } from '../../../release/go.ts';
import { startLearner } from '../../faults/learner.ts';
import { useCluster } from '../../harness/cluster.ts';
import { runGo } from '../../harness/go.ts';
import { isLong } from '../../runner/effort.ts';
import { ROOT } from '../../runner/parts.ts';
import { LONG_RUN, skipFor } from '../../runner/skips.ts';

// Watchers of both clients use one DNS name. All nodes listen on the same port, each at its own loopback address.

const WATCHERS = 300;
const FIVE_MINUTES_MS = 300_000;
const GO_WATCHERS = join(ROOT, 'node_modules/.cache/go-watchers');
const PATIENT = ['--election_timeout', '10s'];

const cluster = useCluster();
const addressOf = (id: number) => `127.0.0.${id}`;

interface Seen {
  address: string | undefined;
  version: number;
}

/** Responds to each query for IPv4 addresses with the listed nodes. Returns its address. */
async function startNameServer(listed: readonly number[]): Promise<string> {
  const server = createSocket('udp4').on('message', (query, { port, address }) => {
    const end = query.indexOf(0, 12) + 5;
    const ids = query.readUInt16BE(end - 4) === 1 ? listed : [];
    const header = [...query.subarray(0, 2), 0x85, 0x80, 0, 1, 0, ids.length, 0, 0, 0, 0];
    const records = ids.flatMap((id) => [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, id]);
    server.send(Buffer.from([...header, ...query.subarray(12, end), ...records]), port, address);
  });
  await once(server.bind(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${server.address().port}`;
}

async function startGoWatchers(url: string, listed: readonly number[], faults: unknown[]): Promise<Seen[]> {
  await runGo('go', 'build', ...BUILD_FLAGS, '-o', GO_WATCHERS, './client/testdata/watchers');
  const child = spawn(GO_WATCHERS, [url, await startNameServer(listed), String(WATCHERS)]);
  onTestFinished(() => void child.kill());
  child.stderr.on('data', (text) => faults.push(String(text)));
  const all: Seen[] = [];
  createInterface(child.stdout).on('line', (line) => Object.assign(all, JSON.parse(line)));
  return all;
}

function startNodeWatchers(url: string, listed: readonly number[], faults: unknown[]): Seen[] {
  const lookup = (host: string, _options: object, done: (error: null, all: unknown) => void) => {
    // A server looks up its own address too.
    const addresses = isIP(host) ? [host] : listed.map(addressOf);
    done(
      null,
      addresses.map((address) => ({ address, family: 4 })),
    );
  };
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  return Array.from({ length: WATCHERS }, () => {
    const connection = new Connection({ endpoints: [url] });
    onTestFinished(() => connection.close());
    const seen: Seen = { address: undefined, version: 0 };
    const follow = async () => {
      for await (const { version } of watch(connection, '/self', {}, { attemptTimeoutMs: 8000 })) {
        if (version <= seen.version) faults.push(`version ${version} after version ${seen.version}`);
        Object.assign(seen, { address: connection.current.address, version });
      }
    };
    follow().catch((error) => faults.push(error));
    return seen;
  });
}

test('three new learners serve a third of the watchers within five minutes', {
  ...skipFor(isLong ? null : LONG_RUN),
  timeout: 3 * FIVE_MINUTES_MS,
}, async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const [port] = await cluster.ports(1);
  const args = cluster.args.bind(cluster);
  vi.spyOn(cluster, 'args').mockImplementation((id) =>
    args(id).with(args(id).indexOf('--listen') + 1, `${addressOf(id)}:${port}`),
  );
  await cluster.form(3, ...PATIENT);
  const manage = cluster.client([1, 2, 3]);
  await manage.mapping.merge('/127.0.0.1', { app: '/app' });
  const [url, listed, faults] = [`http://nodes.test:${port}`, [1, 2, 3], []];
  const fleets = [await startGoWatchers(url, listed, faults), startNodeWatchers(url, listed, faults)];
  /** Writes a change, and returns how many watchers of each client got it from these nodes. */
  const servedBy = async (...ids: number[]) => {
    const { version } = await manage.data.merge('/app/change', manage.version);
    const haveIt = () => fleets.map((all) => all.filter((one) => one.version >= version).length);
    await vi.waitFor(() => expect(haveIt()).toEqual([WATCHERS, WATCHERS]), 60_000);
    expect(faults).toEqual([]);
    return fleets.map(
      (all) => all.filter(({ address }) => ids.some((id) => addressOf(id) === address)).length,
    );
  };
  await servedBy();
  for (const id of listed) expect(Math.min(...(await servedBy(id)))).toBeGreaterThan(WATCHERS / 10);

  for (const id of [4, 5, 6]) await startLearner(cluster, id, { flags: PATIENT });
  listed.push(4, 5, 6);
  await vi.waitFor(
    async () => expect(Math.min(...(await servedBy(4, 5, 6)))).toBeGreaterThanOrEqual(WATCHERS / 3),
    { timeout: FIVE_MINUTES_MS, interval: 10_000 },
  );
  expect(faults).toEqual([]);
});

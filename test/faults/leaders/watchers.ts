import { expect } from 'vitest';
import type { Cluster } from '../../harness/cluster.ts';
import { EventStreamClient } from '../../harness/event-stream.ts';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { READER_IP } from '../load/requests.ts';

const POLL_SECONDS = 600;

/**
 * Runs `story` while each of these nodes holds a long poll and an event stream on `key`. They must stay open
 * and silent, and then deliver the next change.
 */
export async function whileWatched(
  { cluster, through, key }: { cluster: Cluster; through: readonly number[]; key: string },
  story: () => Promise<void>,
): Promise<void> {
  const [writer = 0] = through;
  await cluster.write(writer, key, 'before');
  for (const id of through) await cluster.metadata(id, `/${key}?consistency=linearizable`, READER_IP);
  const streams = await Promise.all(
    through.map((node) => EventStreamClient.open(cluster, { node, path: `/${key}`, client: READER_IP })),
  );
  const ended = new AbortController();
  const polls = through.map((id) => poll(cluster, id, key, ended.signal));
  try {
    for (const id of through) await holdsBoth(cluster, id);
    await story();
    await cluster.write(writer, key, 'after');
    expect(await Promise.all(polls), 'the long polls').toEqual(through.map(() => '200 "after"'));
    for (const stream of streams) {
      await waitUntil(() => stream.ended ?? stream.events.length > 1, 'the next event');
      expect(stream).toMatchObject({ ended: null, events: [{ data: 'before' }, { data: 'after' }] });
    }
  } finally {
    ended.abort();
    for (const stream of streams) stream.close();
  }
}

/** Resolves to the status and the body, or to the error. */
function poll(cluster: Cluster, id: number, key: string, signal: AbortSignal): Promise<string> {
  return send({
    port: cluster.node(id).ports.metadata,
    path: `/${key}?wait=true&timeout=${POLL_SECONDS}`,
    headers: { Accept: 'application/json', 'X-Forwarded-For': READER_IP },
    timeoutMs: POLL_SECONDS * 1000,
    signal,
  }).then(({ status, text }) => `${status} ${text}`, String);
}

async function holdsBoth(cluster: Cluster, id: number): Promise<void> {
  await waitUntil(
    async () => /^metad_waiters 2$/m.test((await cluster.manage(id, 'GET', '/metrics')).text),
    `node ${id} to hold a long poll and a stream`,
  );
}

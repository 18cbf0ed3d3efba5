import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { dialAsStranger } from '../../harness/dial.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { Wiretap } from '../../harness/wiretap.ts';

const TOKEN = randomBytes(32).toString('hex');

/**
 * Declares the tests of an attacker on the network between three nodes that share a token. It can read nothing and change
 * nothing: all that it achieves is a closed connection. `flagsOf` gives the other settings of a node.
 */
export function testAttacks(flagsOf: (id: number) => readonly string[]): void {
  const cluster = useCluster();
  const wiretap = new Wiretap();
  beforeAll(() => wiretap.form(cluster, (id) => ['--cluster_token', TOKEN, ...flagsOf(id)]));
  afterAll(() => wiretap.close());

  /** Writes through each node, and waits until all nodes have the data. */
  async function worksEverywhere(value: string): Promise<void> {
    for (const id of cluster.ids) {
      const path = `/v1/data/secrets/${id}`;
      await waitUntil(
        async () => (await cluster.manage(id, 'PUT', path, value)).status === 200,
        `a write through node ${id}`,
      );
      for (const other of cluster.ids)
        await waitUntil(
          async () => (await cluster.manage(other, 'GET', path)).text.includes(value),
          `node ${other} to have what node ${id} wrote`,
        );
    }
  }

  test('reading: neither data nor the token', async () => {
    await worksEverywhere('nobody-may-read-this');
    expect(wiretap.heard.length).toBeGreaterThan(10_000);
    for (const secret of ['nobody-may-read-this', TOKEN, 'x-metad-node', 'x-metad-proof'])
      expect(wiretap.heard.includes(secret), secret).toBe(false);
  });

  test.for([
    ['random bytes', randomBytes(500)],
    ['a plain request', Buffer.from('POST /write HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n')],
    ['a TLS alert', Buffer.from([21, 3, 3, 0, 2, 2, 40])],
  ] as const)('injecting %s', async ([, data]) => {
    wiretap.inject(data);
    await worksEverywhere(`after ${randomBytes(4).toString('hex')}`);
    expect(cluster.runningIds).toEqual([1, 2, 3]);
  });

  test('cutting all connections', async () => {
    wiretap.cut();
    await worksEverywhere('after the cut');
  });

  test('replaying what a node has sent', async () => {
    const before = await cluster.version(1);
    const { sent } = wiretap.connections.toSorted((a, b) => bytesOf(b.sent) - bytesOf(a.sent))[0] ?? {
      sent: [],
    };
    for (const id of cluster.ids) {
      const socket = net.connect(cluster.node(id).ports.cluster, '127.0.0.1');
      socket.on('error', () => undefined);
      socket.resume();
      for (const chunk of sent) socket.write(chunk);
      await once(socket, 'close');
    }
    expect(await cluster.version(1)).toBe(before);
    await worksEverywhere('after the replay');
  });

  test('removing the encryption: no node accepts a plain link, even from a member with the token', async () => {
    const outcome = await dialAsStranger({ addr: cluster.node(1).addr, token: TOKEN, ways: [null] });
    expect(outcome).toMatchObject({ type: 'refused', reason: expect.stringMatching(/only over TLS/) });
  });
}

function bytesOf(chunks: readonly Buffer[]): number {
  return chunks.reduce((bytes, chunk) => bytes + chunk.length, 0);
}

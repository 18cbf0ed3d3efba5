import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Hypervisor, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { METAD, METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY, skipFor } from '../../runner/skips.ts';

// Three nodes with DNS names, and the system's real resolver, on a machine with its own network and /etc.

const IDS = [1, 2, 3];
const RECONNECT_MS = 10_000;

describe('nodes with DNS names', skipFor(whyNoHypervisor()), () => {
  let machine: Hypervisor;
  const lab = (...commands: string[]) =>
    machine.run(commands.map((command) => `curl -sf http://127.0.0.1:8053/${command}`).join('\n'));
  const metadctl = (args: string) =>
    machine.run(`${process.execPath} ${METADCTL} ${args} --endpoints 127.0.0.1:9611`);
  /** Fails unless each node has both links, and commits a write. */
  const expectQuorum = () =>
    machine.run(`for id in ${IDS.join(' ')}; do
      test $(curl -sf http://127.0.0.$id:9611/metrics | grep -c '^metad_peer_link.* 1$') = 2
      curl -sf --max-time 2 -X PUT -d '"written"' http://127.0.0.$id:9611/v1/data/node$id
    done; echo ok`);

  beforeAll(async () => {
    machine = await Hypervisor.startEmpty();
    const members = IDS.map((id) => `${id}=n${id}.metad.test:21001`).join();
    await machine.run(`
      mkdir /run/etc
      printf 'nameserver 127.0.53.%s\\n' 1 2 > /run/etc/resolv.conf
      touch /run/etc/hosts
      echo 'hosts: dns files' > /run/etc/nsswitch.conf
      cp -a /etc/{passwd,alternatives} /run/etc; mount --bind /run/etc /etc
      ${process.execPath} ${join(import.meta.dirname, 'dns-lab.ts')} &> /run/lab.log &`);
    await waitUntil(async () => (await lab('dead/0')) === '', 'the name servers');
    await machine.run(`for id in ${IDS.join(' ')}; do
      ${process.execPath} ${METAD} --id $id --data_dir /run/data$id --initial_cluster ${members} --found \\
        --listen 127.0.0.$id:8080 --listen_manage 127.0.0.$id:9611 --listen_cluster 127.0.0.$id:21000 &> /run/node$id.log &
    done`);
    await waitUntil(expectQuorum, 'the cluster');
  });

  afterAll(() => machine?.stop());

  test('count as working while their names are unknown and their links are open', async () => {
    await lab('rename/2', 'rename/3');
    const health = await waitUntil(async () => {
      const output = await metadctl('check health').catch(String);
      return output.includes("node 1 can't open a connection to node 2, node 3, although") && output;
    }, 'failed status queries');
    expect(health).toMatch(/^ok +writes$/m);
    expect(health).not.toMatch(/restore|no quorum/);
    await lab('move/2', 'move/3');
    await waitUntil(() => metadctl('check health'), 'a healthy cluster');
  });

  // `files` comes after `dns`, so the system's resolver reports a name as unknown while no name server responds.
  test.for([
    ['the first name server is', 1],
    ['all name servers are', 2],
  ] as const)('reconnect when %s dead', async ([, dead]) => {
    await lab(`dead/${dead}`, 'reset');
    await waitUntil(expectQuorum, 'a quorum', RECONNECT_MS);
    await waitUntil(async () => (await metadctl('status')).includes('can lose 1 more voter'), 'the status');
  });

  test('find a node whose address changes while the first name server is dead', LONG_ONLY, async () => {
    await lab('dead/1', 'move/1', 'reset');
    await waitUntil(expectQuorum, 'a quorum', 90_000);
  });
});

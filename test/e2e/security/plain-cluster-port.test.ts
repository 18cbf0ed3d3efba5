import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Hypervisor, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// Two nodes with a token and no certificate, in a network namespace. The address 10.0.0.9 stands for another machine.

const TOKEN = 'ab'.repeat(32);

describe('a cluster port without a certificate', { ...skipFor(whyNoHypervisor()), timeout: 180_000 }, () => {
  let machine: Hypervisor;
  const request = (from: string, url: string, flags = '') =>
    machine.run(
      `curl -s -w ' %{http_code}' --interface ${from} -H 'Authorization: Bearer ${TOKEN}' ${flags} ${url}`,
    );
  const PUT = `-d '{"Put":{"key":"a","value":"b"}}'`;

  beforeAll(async () => {
    machine = await Hypervisor.startEmpty();
    await machine.run(`for last in 1 2 9; do ip address add 10.0.0.$last/32 dev lo; done
      ip route replace table local local 10.0.0.1 dev lo src 10.0.0.9
      start() {
        ${process.execPath} ${METAD} --id $1 --data_dir /run/data$1 --found --cluster_token ${TOKEN} $2 \\
          --initial_cluster 1=10.0.0.1:21001,2=10.0.0.2:21001 --listen_cluster 10.0.0.$1:21001 \\
          --listen 127.0.0.$1:8080 --listen_manage 127.0.0.$1:9611 &> /run/node$1.log &
        echo $! > /run/pid$1
      }
      start 1; start 2 --insecure`);
    for (const id of [1, 2])
      await waitUntil(() => machine.run(`curl -sf 127.0.0.${id}:9611/ready`), 'the cluster');
  }, 180_000);

  afterAll(() => machine?.stop());

  test('refuses clients on other machines, and changes nothing', async () => {
    expect(await request('10.0.0.9', '10.0.0.1:21001/write', PUT)).toBe('"Err" 403');
    for (const path of ['/backup', '/read-all', '/metrics'])
      expect(await request('10.0.0.9', `10.0.0.1:21001${path}`)).toMatch(/no certificate.* 403$/s);
    expect(await request('10.0.0.1', '10.0.0.1:21001/read', `-d '"a"'`)).toBe('{"OK":""} 200');
  });

  test('serves health checks, other members, and with --insecure every client', async () => {
    expect(await request('10.0.0.9', '10.0.0.1:21001/health')).toMatch(/ 200$/);
    // Node 2 connects from 10.0.0.9.
    await expect
      .poll(async () => JSON.parse(await machine.run('curl -s 127.0.0.2:9611/v1/cluster/members')).Ok)
      .toHaveLength(2);
    expect(await request('10.0.0.9', '10.0.0.2:21001/write', PUT)).toBe('"OK" 200');
  });

  test('does not leave its token in the list of processes', async () => {
    expect(await machine.run('tr -d "\\0" < /proc/$(cat /run/pid1)/cmdline')).toBe('metad');
  });
});

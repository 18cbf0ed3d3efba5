import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { issueNode } from '../../integrations/metadctl/src/certificates/issue.ts';
import type { Credentials } from '../../integrations/metadctl/src/certificates/sign.ts';
import { FULL_RESERVE, SmallDisk } from '../faults/causes/small-disk.ts';
import { useCluster } from '../harness/cluster.ts';
import { json, send } from '../harness/http.ts';
import { metadctlOk } from '../harness/metadctl.ts';
import { sendRaw } from '../harness/raw-socket.ts';
import { Program } from '../harness/script-process.ts';
import { authority, TestGateway } from '../harness/test-gateway.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { ROOT, sh } from './shell.ts';

// A real Prometheus reads three voters and a learner with the files of examples/monitoring. Only the times are shorter.

const MONITORING = join(ROOT, 'examples/monitoring');
const TOKEN = '0f8fad5bd9cb469fa16570867728950e';
const IDS = [1, 2, 3, 4];
const LEARNER = 4;
const VALUE = 'x'.repeat(128 * 1024);
const GUESTS = [1, 2, 3].map((host) => [`web-${host}`, `10.0.0.${host}`] as const);

const cluster = useCluster();
let folder = '';
let disk: SmallDisk | null = null;
let prometheus: Program | null = null;
let port = 0;

// Runs before the hook of `useCluster`, which removes the directories.
afterAll(async () => {
  await prometheus?.end('SIGKILL');
  await cluster.kill9(...cluster.runningIds);
  disk?.unmount();
});

function promtool(...args: readonly string[]): string {
  return execFileSync('promtool', args, { cwd: MONITORING, encoding: 'utf8' });
}

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 });
  return join(folder, name);
}

/** The flags of a node with a certificate that expires soon. */
async function secured(authority: Credentials, id: number): Promise<string[]> {
  const { certificate, key } = await issueNode(authority, { id: nodeId(id), addresses: [], days: 10 });
  return [
    ...['--tls_cert', write(`${id}.crt`, certificate.toString())],
    ...['--tls_key', write(`${id}.key`, key.export({ type: 'pkcs8', format: 'pem' }).toString())],
    // The harness asks there whether the node is ready.
    ...['--tls_ca', join(folder, 'ca.crt'), '--tls_manage', 'both'],
    ...['--manage_token', TOKEN, '--cluster_token', TOKEN],
  ];
}

/** Runs `metadctl` as an operator. */
function operate(...args: readonly string[]): Promise<string> {
  const endpoint = `https://127.0.0.1:${cluster.node(1).ports.manage}`;
  const access = [
    '--endpoints',
    endpoint,
    '--ca',
    join(folder, 'ca.crt'),
    '--token_file',
    write('own', TOKEN),
  ];
  return metadctlOk(...args, ...access);
}

/** Copies a file of the example, with other values. */
function adapt(name: string, changes: readonly (readonly [RegExp, string])[]): string {
  let text = readFileSync(join(MONITORING, name), 'utf8');
  for (const [before, after] of changes) {
    expect(text).toMatch(before);
    text = text.replace(before, after);
  }
  return write(name, text);
}

async function startPrometheus(): Promise<void> {
  write('metad-token', await operate('token', 'create', 'prometheus', '--scope', 'metrics', '-o', 'value'));
  const targets = IDS.map((id) => `"127.0.0.1:${cluster.node(id).ports.manage}"`).join();
  adapt('metad-alerts.yml', [
    [/for: \d+\w/g, 'for: 4s'],
    [/\[5m\]/g, '[10s]'],
  ]);
  const config = adapt('prometheus.yml', [
    [/_interval: 15s/g, '_interval: 2s'],
    [/\/etc\/prometheus\/metad-ca\.crt/, join(folder, 'ca.crt')],
    [/\/etc\/prometheus\/metad-token/, join(folder, 'metad-token')],
    [/targets: \[.*\]/, `targets: [${targets}]`],
  ]);
  [port = 0] = await cluster.ports(1);
  const address = `--web.listen-address=127.0.0.1:${port}`;
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${join(folder, 'series')}`, address];
  prometheus = new Program('prometheus', flags);
}

type Series = { readonly metric: Readonly<Record<string, string>> };

async function query(expression: string): Promise<readonly Series[]> {
  const path = `/api/v1/query?query=${encodeURIComponent(expression)}`;
  const answer = json(await send({ port, path })) as { data?: { result: readonly Series[] } };
  if (answer.data === undefined) throw new Error(`${expression}: ${JSON.stringify(answer)}`);
  return answer.data.result;
}

async function readAsGuests(): Promise<void> {
  for (const [, address] of GUESTS) await cluster.metadata(1, '/self', address);
}

/** Waits for an alert about a node. Its labels name the node's address or its id. */
function raised(alert: string, id: number): Promise<unknown> {
  const instance = `127.0.0.1:${cluster.node(id).ports.manage}`;
  const isAbout = ({ metric }: Series) => metric.instance === instance || metric.peer === String(id);
  return waitUntil(async () => {
    const firing = await query(`ALERTS{alertname="${alert}", alertstate="firing"}`);
    return firing.some(isAbout);
  }, `${alert} of node ${id}`);
}

describe('Prometheus', () => {
  beforeAll(async () => {
    folder = cluster.scratch('prometheus');
    await install('prometheus', 'curl');
    write('ca.crt', authority.certificate.toString());
    for (const id of IDS) await cluster.add(id, ...FULL_RESERVE, ...(await secured(authority, id)));
    disk = new SmallDisk(cluster.node(LEARNER).dataDir, '64m');
    await cluster.form(3);
    cluster.launch(LEARNER, '--standby');
    await operate('member', 'add', String(LEARNER), cluster.node(LEARNER).addr, '--learner');
    await startPrometheus();
  });

  test('finds no fault in the metrics, the rules and their tests', async () => {
    for (const id of IDS) {
      const { manage } = cluster.node(id).ports;
      const ask = `curl -sSf -H 'Authorization: Bearer ${TOKEN}' http://127.0.0.1:${manage}/metrics`;
      expect(await sh(`${ask} | promtool check metrics 2>&1`)).toBe('');
    }
    expect(promtool('test', 'rules', 'metad-alerts.test.yml')).toContain('SUCCESS');
  });

  test('reads all nodes, and warns of certificates that expire', async () => {
    await waitUntil(async () => (await query('up{job="metad"} == 1')).length === IDS.length, 'all nodes');
    for (const id of IDS) await raised('MetadCertificateExpires', id);
    const others = 'ALERTS{alertname!~"MetadCertificateExpires|MetadDiskNearlyFull", alertstate="firing"}';
    expect(await query(others)).toEqual([]);
  });

  test('has data for each panel of the dashboard', async () => {
    const manage = cluster.client([1], { token: TOKEN });
    const { data, hosts } = manage;
    // The nodes of tests compare their data only on request.
    await manage.cluster.compare();
    // Some panels need guests that were served and are now refused.
    for (const [name, address] of GUESTS) await hosts.put(name, { addresses: [address], data: { name } });
    await readAsGuests();
    for (const [name] of GUESTS) await hosts.patch(name, { session: 'required' });
    const text = readFileSync(join(MONITORING, 'grafana-dashboard.json'), 'utf8');
    const { panels } = JSON.parse(text) as { panels: { targets?: { expr: string }[] }[] };
    for (const { expr } of panels.flatMap(({ targets }) => targets ?? [])) {
      const expression = expr.replaceAll('$job', 'metad').replaceAll('$__rate_interval', '10s');
      await waitUntil(async () => {
        await data.merge('/some', 'data');
        await readAsGuests();
        await sendRaw(cluster.node(1).ports.metadata, 'GET / HTTP/1.1\r\n\r\n');
        return (await query(expression)).length > 0;
      }, expression);
    }
  });

  test('reports the guests that are locked out', async () => {
    const firing = 'ALERTS{alertname="MetadGuestsLockedOut", alertstate="firing", network="default"}';
    await waitUntil(async () => (await query(firing)).length === 1, 'the alert');
  });

  test('reports the problems of a gateway that uses one node, until they end', async () => {
    const { gateways } = cluster.client([1], { token: TOKEN });
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    await gateways.add('hv', {
      networks: ['red'],
      publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    });
    const gateway = await TestGateway.withKey(privateKey);
    onTestFinished(() => gateway.hangUp());
    const untilFiring = (expected: string, report?: object) =>
      waitUntil(async () => {
        if (report) await gateway.report(cluster.node(LEARNER).ports.manage, report);
        const firing = await query('ALERTS{alertname=~"MetadGateway.*", alertstate="firing"}');
        return (
          firing
            .map(({ metric }) => metric.problem ?? metric.alertname)
            .sort()
            .join() === expected
        );
      }, `the alerts "${expected}"`);
    const unreachable = [{ url: 'https://node-1', reason: 'unknown CA' }];
    await untilFiring('clusters,connection,unguarded', {
      guard: false,
      unreachable,
      otherClusters: ['https://old'],
    });
    await untilFiring('MetadGatewaySilent');
    await untilFiring('', {});
    await gateways.remove('hv');
    await untilFiring('key', {});
    await untilFiring('');
  });

  test('reports a full disk, and the learner that falls behind for it', async () => {
    const { data } = cluster.client([1], { token: TOKEN });
    disk?.fill();
    await raised('MetadDiskFull', LEARNER);
    // The learner has kept room for some more writes.
    let count = 0;
    await waitUntil(async () => {
      count += 1;
      await data.merge(`/bulk/${count % 100}`, VALUE);
      return (await query('metad_peer_lag_entries > 5')).length > 0;
    }, 'a learner that can write no more');
    await raised('MetadNodeBehind', LEARNER);
  });

  test('reports a stopped node, and that no other may fail', async () => {
    const intolerant = 'ALERTS{alertname="MetadNoFaultTolerance", alertstate="firing"}';
    await cluster.stop(3);
    await raised('MetadNodeDown', 3);
    await waitUntil(async () => (await query(intolerant)).length === 1, 'the other alert');
  });
});

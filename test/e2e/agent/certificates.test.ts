import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import tls from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { issueAuthority, issueClient } from '../../../integrations/metadctl/src/certificates/issue.ts';
import { missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle } from '../../harness/example-proxy.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

const ROTATIONS = isLong ? 20 : 3;
const FILES = ['certificate', 'key'];

const cluster = useCluster();
const rollout = (version: number) =>
  metadctl(...`rollout ${version} --wait --applied --min-applied 1`.split(' '), ...cluster.endpoints(1));

/** Writes a new certificate and its key as one version. */
async function rotate(name: string): Promise<number> {
  const authority = await issueAuthority({ name: 'sites', days: 1 });
  const { certificate, key } = await issueClient(authority, { name, days: 1 });
  const pair = { certificate: `${certificate}`, key: `${key.export({ type: 'pkcs8', format: 'pem' })}` };
  return (await cluster.client().data.merge('/tls', pair)).version;
}

async function servedName(port: number): Promise<unknown> {
  const socket = tls.connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return subject.CN;
}

test(`${ROTATIONS} rotations of nginx's certificate and key pass the gate, each with one reload`, {
  ...skipFor(missingGo ?? findObstacle(EXAMPLES[0])),
  timeout: 300_000,
}, async () => {
  await cluster.form(1);
  const guest = new Guest(cluster.scratch('guest'), '127.0.1.1');
  onTestFinished(() => guest.close());
  await rotate('first');
  await cluster.client().hosts.put('web', { addresses: [guest.address], mapping: { tls: '/tls' } });
  await guest.connect([cluster.node(1).ports.metadata]);
  const [port = 0] = await cluster.ports(1);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (use) => `${use}_temp_path ${guest.path(use)};`,
  );
  const config = guest.path('nginx.conf');
  writeFileSync(
    config,
    `pid ${guest.path('pid')}; error_log stderr; events {}
http { ${paths.join(' ')} access_log off;
  server { listen 127.0.0.1:${port} ssl; ssl_certificate certificate; ssl_certificate_key key; }
}`,
  );
  const reload_cmd = `echo >> ${guest.path('reloads')}; nginx -e stderr -c ${config} -s reload`;
  for (const name of FILES) guest.keep(name, { keys: [`/self/tls/${name}`], mode: '0600', reload_cmd });
  expect(await (await guest.start('--once', '--sync-only')).exited, guest.log).toMatchObject({ code: 0 });
  const nginx = spawn('nginx', ['-e', 'stderr', '-c', config, '-g', 'daemon off;'], { stdio: 'ignore' });
  onTestFinished(async () => {
    if (nginx.kill()) await once(nginx, 'close');
  });
  const serves = (name: string) =>
    waitUntil(async () => (await servedName(port)) === name, `nginx to serve ${name}`);
  await serves('first');
  await guest.start('--watch');

  for (let rotation = 1; rotation <= ROTATIONS; rotation += 1) {
    expect(await rollout(await rotate(`site-${rotation}`)), guest.log).toMatchObject({ code: 0 });
    expect(guest.read('reloads')).toHaveLength(rotation);
    await serves(`site-${rotation}`);
  }
  expect(guest.log).not.toContain('reload failed');
});

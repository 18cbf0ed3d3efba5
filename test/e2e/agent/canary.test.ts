import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, findObstacle } from '../../harness/example-proxy.ts';
import { send } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

const cluster = useCluster();

const words = (line: string) => [...line.split(' '), ...cluster.endpoints(2)];
const write = async (line: string) => Number(await metadctlOk(...words(`${line} -o value`)));
const rollout = (version: number, flags = ' --applied') =>
  metadctl(...words(`rollout ${version} --wait --timeout 50s${flags}`));

/** A guest whose nginx answers with its role's text. */
async function startWebServer(name: string, address: string) {
  const guest = new Guest(cluster.scratch(name), address);
  onTestFinished(() => guest.close());
  await cluster.client().hosts.put(name, { addresses: [address], mapping: { role: `/roles/${name}` } });
  const [port = 0] = await cluster.ports(1);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (use) => `${use}_temp_path ${guest.path(use)};`,
  );
  const template = `pid ${guest.path('pid')}; error_log stderr; events {}
http { ${paths.join(' ')} access_log off;
  server { listen 127.0.0.1:${port}; client_max_body_size {{getv "/limit"}}; return 200 "{{getv "/limit"}}"; }
}
`;
  const config = guest.path('nginx.conf');
  const resource = { prefix: '/self/role', keys: ['/limit'], check_cmd: 'nginx -e stderr -t -c {{.src}}' };
  guest.keep('nginx.conf', resource, template);
  await guest.connect(cluster.ids.map((id) => cluster.node(id).ports.metadata));
  expect(await (await guest.start('--once')).exited, guest.log).toMatchObject({ code: 0 });
  const nginx = spawn('nginx', ['-e', 'stderr', '-c', config, '-g', 'daemon off;'], { stdio: 'ignore' });
  onTestFinished(async () => {
    if (nginx.kill()) await once(nginx, 'close');
  });
  const serves = (text: string) =>
    waitUntil(async () => (await send({ port, path: '/' })).text === text, `${name} to serve ${text}`);
  await serves('1m');
  guest.keep('nginx.conf', { ...resource, reload_cmd: `nginx -e stderr -c ${config} -s reload` }, template);
  await guest.start('--watch');
  return { guest, serves };
}

test(
  'a value that nginx refuses stops the rollout at the canary, and the undo mends it',
  skipFor(missingGo ?? findObstacle(EXAMPLES[0])),
  async () => {
    await cluster.form(3);
    await cluster.client().data.merge('/roles', { canary: { limit: '1m' }, web: { limit: '1m' } });
    const canary = await startWebServer('canary', '127.0.1.1');
    const web = await startWebServer('web', '127.0.1.2');

    expect(await rollout(await write('put /roles/canary/limit 2m'))).toMatchObject({ code: 0 });
    const good = canary.guest.read('nginx.conf');
    expect(good).toContain('client_max_body_size 2m;');
    await canary.serves('2m');

    const bad = await write('put /roles/canary/limit huge');
    const failed = await rollout(bad);
    expect(failed).toMatchObject({ code: 1, output: expect.stringMatching(/^failed +canary .*check/m) });
    expect(failed.output).not.toContain('web');
    expect(canary.guest.read('nginx.conf')).toBe(good);
    await expect.poll(() => canary.guest.log).toContain('client_max_body_size');
    await canary.serves('2m');
    // It was sent the value.
    expect(await rollout(bad, '')).toMatchObject({ code: 0 });

    const { version: undone } = await cluster.client().undo(bad);
    expect(await rollout(undone)).toMatchObject({ code: 0 });
    expect(await rollout(bad)).toMatchObject({ code: 1, output: expect.stringContaining('canary') });
    expect(canary.guest.read('nginx.conf')).toBe(good);

    expect(await rollout(await write('put /roles/web/limit 2m'))).toMatchObject({ code: 0 });
    expect(web.guest.read('nginx.conf')).toContain('client_max_body_size 2m;');
    await web.serves('2m');
  },
);

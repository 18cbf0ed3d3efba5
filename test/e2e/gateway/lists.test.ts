import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { FILE, Hypervisor, MANAGE, whyNoHypervisor } from '../../harness/hypervisor.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { skipFor } from '../../runner/skips.ts';

// The hypervisor has its own /etc, and a systemctl that only notes its arguments. The tests build on each other.

const INSTALLED = '/etc/metad-gateway/gateway.yaml';
const MAC = '52:54:00:00:00:01';
const [NODE, ALIAS, DEAD] = ['https://127.0.0.1:9611', 'https://localhost:9611', 'https://127.0.0.1:1'];

let folder: string;
let hypervisor: Hypervisor;
const run = (script: string): Promise<string> => hypervisor.run(script);
const gateway = (args: string): Promise<string> =>
  run(`PATH=/run/bin:$PATH metad-gateway ${args} 2>&1 || echo "exit code $?"`);
const changes = (): Promise<string> => run(`diff ${FILE} ${INSTALLED} | grep '^[<>]' || true`);
const restarts = (): Promise<string> => run('cat /run/restarts; : > /run/restarts');

describe('use and prefer', skipFor(whyNoHypervisor()), () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'metad-gateway-'));
    hypervisor = await Hypervisor.start(folder, ['lan=br0']);
    const data = { name: 'web', secret: 'none' };
    await hypervisor.put('hosts/web', { addresses: [], macs: [`${MAC}@lan`], data });
    await run(`
      mount -t tmpfs none /etc; echo 127.0.0.1 localhost > /etc/hosts
      mkdir /run/bin; touch /run/restarts
      printf '#!/bin/sh\necho "$*" >> /run/restarts' > /run/bin/systemctl; chmod +x /run/bin/systemctl
      ip link add br0 up type bridge; boot web br0 vnet0 ${MAC} 10.0.0.5`);
    await hypervisor.startService('run');
  }, GO_LIMIT_MS);

  afterAll(async () => {
    await hypervisor?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test('change nothing without a named node that accepts the gateway', async () => {
    expect(await gateway(`use ${NODE}`)).toMatch(/setup FILE` installs it\nexit code 2/);
    await run(`install -D -m 600 ${FILE} ${INSTALLED}`);
    for (const command of ['use', 'prefer']) {
      expect(await gateway(`${command} ${DEAD}`)).toMatch(/is down.*nothing has changed\nexit code 1/s);
      expect(await gateway(`${command} ${NODE}, --force`)).toMatch(/"" is not the URL.*\nexit code 2/);
      expect(await gateway(`${command} ${ALIAS} --dry-run`)).toMatch(/is current.*dry run/s);
    }
    expect(await gateway('use none')).toContain('nodes: "none" is not the URL');
    expect(await changes()).toBe('');
  });

  test('prefer ends no long poll, and fails no request', async () => {
    await run('poll web');
    await waitUntil(() => run(`curl -sf ${MANAGE}/metrics | grep -x 'metad_waiters 1'`), 'the long poll');
    await run('(until [ -e /run/stop ]; do ask web || echo failed; echo; done) &> /run/asked &');
    expect(await gateway(`prefer ${DEAD},${NODE}`)).toContain('The gateway now has prefer');
    expect(await changes()).toBe(`> prefer:\n> - ${DEAD}\n> - ${NODE}\n`);
    await expect.poll(() => gateway('status')).toContain(`${DEAD} is down`);
    for (const _ of [1, 2]) expect(await gateway('prefer none')).not.toContain('exit code');
    expect(await gateway('status')).not.toContain(DEAD);
    await hypervisor.put('data/nodes/web/secret', 'new');
    expect(await waitUntil(() => run('cat /run/web.poll'), 'the change')).toBe('new');
    expect(await run('touch /run/stop; grep . /run/asked | sort -u')).toBe('web\n');
    expect([await changes(), await restarts()]).toEqual(['', '']);
  });

  test('use replaces the nodes, and simultaneous commands both count', async () => {
    await Promise.all([gateway(`use ${ALIAS}`), gateway(`prefer ${DEAD} --force`)]);
    expect(await changes()).toBe(`< nodes: ["${NODE}"]\n> nodes:\n> - ${ALIAS}\n> prefer:\n> - ${DEAD}\n`);
    await expect.poll(() => gateway('status')).toContain(`${ALIAS} is current`);
    expect(await run(`ask web; stat -c ' %a' ${INSTALLED}`)).toBe('web 600\n');
    expect(await restarts()).toBe('');
  });

  test('restart a gateway that has other settings than its file, or is stopped', async () => {
    await run(`echo 'fixed_nodes: true' >> ${INSTALLED}`);
    await gateway(`use ${NODE}`);
    expect(await restarts()).toBe('restart metad-gateway.service\n');
    await hypervisor.stopService('run');
    await gateway(`use ${NODE}`);
    expect(await restarts()).toBe('restart metad-gateway.service\n');
  });
});

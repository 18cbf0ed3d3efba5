import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { VERSION } from '../../release/workspace.mjs';
import { missingGo } from '../harness/agent.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { install } from './debian.ts';
import { commandsIn } from './document.ts';
import { Machines } from './machines.ts';
import { RELEASE, sh } from './shell.ts';

const PAGE = 'docs/operations/agent.md';

describe.each([
  ['amd64', 'x86-64', 'qemu-x86_64-static'],
  ['arm64', 'ARM aarch64', 'qemu-aarch64-static'],
])('the agent for %s', skipFor(missingGo), (arch, processor, emulator) => {
  const deb = `metad-agent_${VERSION}_${arch}.deb`;
  let folder: string;

  beforeAll(async () => {
    await install('file', 'qemu-user-static');
    folder = mkdtempSync('/var/tmp/metad-agent-packages-');
    await sh(`tar -C ${folder} --strip-components=1 -xf ${RELEASE}/metad-agent-*-${arch}.tar.gz`);
    return () => rmSync(folder, { recursive: true });
  });

  test('is static, and knows its version', async () => {
    expect(await sh(`file ${folder}/metad-agent`)).toMatch(new RegExp(`${processor}, .*statically linked`));
    expect(await sh(`unshare --net ${emulator} ${folder}/metad-agent --version`)).toContain(VERSION);
  });

  test('has the licence of Go and of each module in it', async () => {
    const read = (name: string): string => readFileSync(join(folder, name), 'latin1');
    const linked = [...read('metad-agent').matchAll(/^dep\t(\S+)\t(\S+)/gm)];
    const expected = new Set(linked.map(([, name, version]) => `pkg:golang/${name}@${version}`));
    const { components } = JSON.parse(read('sbom.cdx.json')) as { components: { purl: string }[] };
    expect(components.map(({ purl }) => purl)).toEqual([expect.stringContaining('/stdlib@'), ...expected]);
    expect(read('THIRD-PARTY-NOTICES.txt')).toMatch(/^go \S+ \(BSD-3-Clause\)\n\nCopyright .*The Go Authors/);
  });

  test('has a Debian package with the same files, whose checksum is in the cloud-config', async () => {
    await sh(`
      cd ${folder}; dpkg-deb --extract ${RELEASE}/${deb} deb
      cmp metad-agent deb/usr/bin/metad-agent
      cmp metad-agent.service deb/usr/lib/systemd/system/metad-agent.service
      cmp THIRD-PARTY-NOTICES.txt deb/usr/share/doc/metad-agent/THIRD-PARTY-NOTICES.txt
    `);
    expect(await sh(`dpkg-deb --field ${RELEASE}/${deb} Architecture`)).toBe(`${arch}\n`);
    const checksum = await sh(`cd ${RELEASE}; sha256sum ${deb}`);
    expect(await sh(`cat ${RELEASE}/metad-agent-*-cloud-config.yaml`)).toContain(checksum);
  });
});

// The guest is a container with systemd, in a network without a way out. The tests continue from each other.
describe("the agent's service", skipFor(missingGo), () => {
  const [GUEST, OPERATOR] = ['10.0.0.13', '10.0.0.9'];
  let machines: Machines;
  const inGuest = (script: string): Promise<string> =>
    machines.run(OPERATOR, `ssh root@${GUEST} 'bash -ec "$(cat)"' << 'SCRIPT'\n${script}\nSCRIPT`);
  const pid = async (): Promise<number> => Number(await inGuest('systemctl show -P MainPID metad-agent'));

  async function expectToFollow(role: string): Promise<void> {
    await inGuest(`metadctl put /nodes/web-3/role ${role}`);
    await waitUntil(async () => (await inGuest('cat /etc/role')) === role, `the role ${role}`);
  }

  beforeAll(async () => {
    machines = await Machines.connect();
    return () => machines.stop();
  });

  beforeAll(async () => {
    for (const address of [GUEST, OPERATOR]) await machines.add(address);
    await sh(`cp ${RELEASE}/*amd64* ${machines.rootOf(GUEST)}/root`);
    machines.start(GUEST);
    await waitUntil(() => inGuest('true'), 'the guest');
    await inGuest(`
      apt-get install -y ./metad_*.deb
      echo 'id: 1' >> /etc/metad/metad.yaml
      systemctl start metad
      metadctl status --wait
      metadctl host add web-3 127.0.0.1
      echo 'OPTIONS="--node http://127.0.0.1"' > /etc/default/metad-agent
    `);
  });

  test('is not started by the installation, which keeps existing options', async () => {
    await inGuest(commandsIn(PAGE, '### Debian and Ubuntu')[0] ?? '');
    expect(await pid()).toBe(0);
    expect(await inGuest('cat /etc/default/metad-agent')).toContain('127.0.0.1');
  });

  test('waits while there is no template', async () => {
    await inGuest(commandsIn(PAGE, '### Debian and Ubuntu')[1] ?? '');
    await waitUntil(() => inGuest('journalctl -u metad-agent | grep "no resource files"'), 'the warning');
    expect(await inGuest('systemctl is-active metad-agent; systemctl show -P NRestarts metad-agent')).toBe(
      'active\n0\n',
    );
  });

  test('follows a value, also after a crash', async () => {
    await inGuest(`
      printf '%s\\n' '[template]' 'keys = ["/self/node/role"]' 'dest = "/etc/role"' \\
        'reload_cmd = "test -e /run/daemon || { sleep infinity > /dev/null 2>&1 & echo $! > /run/daemon; }"' \\
        > /etc/confd/conf.d/role.toml
      systemctl restart metad-agent
    `);
    await expectToFollow('web');
    await waitUntil(() => inGuest('test -s /run/daemon'), 'the reload');
    await inGuest(`kill -9 ${await pid()}`);
    await expectToFollow('db');
  });

  test('reads a new resource at a reload, whose command restarts the service once', async () => {
    const before = await pid();
    await inGuest(`
      printf '%s\\n' '[template]' 'keys = ["/self/node/role"]' 'dest = "/run/role"' \\
        'reload_cmd = "systemctl restart metad-agent && echo restarted >> /run/restarts"' \\
        > /etc/confd/conf.d/restart.toml
      systemctl reload metad-agent
    `);
    await waitUntil(() => inGuest('test -s /run/restarts'), 'the restart');
    await inGuest('metad-agent --node http://127.0.0.1 --once');
    expect(await inGuest('cat /run/restarts')).toBe('restarted\n');
    expect([0, before]).not.toContain(await pid());
    await inGuest('rm /etc/confd/conf.d/restart.toml');
  });

  test('takes a new release at an upgrade, and the daemon of a reload survives that', async () => {
    const before = await pid();
    await inGuest(`
      dpkg-deb --raw-extract metad-agent_*.deb new
      sed -i 's/^Version: .*/Version: 99.0.0/' new/DEBIAN/control
      dpkg-deb -Znone --build new new.deb
      dpkg --install new.deb
      systemctl is-enabled metad-agent
      kill -0 $(cat /run/daemon)
    `);
    expect([0, before]).not.toContain(await pid());
    await expectToFollow('cache');
  });

  test('leaves only the templates and their files after a purge', async () => {
    await inGuest('dpkg --purge metad-agent');
    expect(await pid()).toBe(0);
    expect(await inGuest('find /etc /usr /var/lib -name "metad-agent*"')).toBe('');
    expect(await inGuest('ls /etc/confd/conf.d; cat /etc/role')).toBe('role.toml\ncache');
  });

  test('also runs from the archive', async () => {
    await inGuest(`
      echo 'OPTIONS="--node http://127.0.0.1"' > /etc/default/metad-agent
      ${commandsIn(PAGE, '### Other Linux systems')[0]}
    `);
    await expectToFollow('mail');
  });
});

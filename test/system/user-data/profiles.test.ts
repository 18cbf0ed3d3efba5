import { mkdtempSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CLOUD_IMAGE, debianRoot, install } from '../debian.ts';
import { commandsIn } from '../document.ts';
import { bootCommand, GUEST_TOOLS, loginCommand, MAC, SECOND, serveGuest } from '../guest.ts';
import { sh } from '../shell.ts';
import { Terminals } from '../terminals.ts';

// This network has no gateway, so the hosts have IP addresses in place of the guide's MAC addresses.

const MONITOR_PORT = 4444;
const MACHINES = [
  { name: 'web-4', mac: MAC, address: '10.0.0.13', source: 'OpenStack', workers: 4 },
  { name: 'web-5', ...SECOND, source: 'NoCloud', workers: 16 },
];

test('two virtual machines boot from the profiles of the guide, each with its own name and value', async () => {
  const folder = mkdtempSync('/var/tmp/metad-profiles-');
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await install(...GUEST_TOOLS);
  const root = await debianRoot('bookworm', CLOUD_IMAGE);
  await sh(`cd ${folder}; mkfs.ext4 -d ${root} disk 2G; ssh-keygen -t ed25519 -N '' -f key`);
  const terminals = await Terminals.open();
  onTestFinished(() => terminals.close());
  await serveGuest(terminals);
  const commands = commandsIn('docs/guide/register-a-host.md', '## Boot many similar VMs')
    .join('')
    .replace('52:54:00:00:00:14@lan', '10.0.0.13')
    .replace('52:54:00:00:00:15@lan', SECOND.address);
  await terminals.run(`cd; mkdir .ssh; cp ${folder}/key.pub .ssh/id_ed25519.pub; metadctl status --wait`);
  expect(await terminals.run(`cd; exec 2>&1\n${commands}`)).not.toContain('warning');

  for (const { name, mac, address, source, workers } of MACHINES) {
    const boot = bootCommand({ root, disk: `${folder}/disk`, source, mac });
    await terminals.start(`${boot} -monitor tcp:127.0.0.1:${MONITOR_PORT},server,nowait`, ' finished at ');
    // Only the profile base has the key.
    const login = loginCommand(`${folder}/key`, address);
    await terminals.untilSuccess(`${login} test -e /run/cloud-init/result.json`);
    expect(await terminals.run(`${login} 'hostname; cat /etc/shop.env'`)).toBe(`${name}\nWORKERS=${workers}`);
    await terminals.killListener(MONITOR_PORT);
    await terminals.untilSuccess('ip link show tap0 | grep NO-CARRIER');
  }
});

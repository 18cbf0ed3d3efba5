import { mkdtempSync, rmSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { CLOUD_IMAGE, debianRoot, install } from './debian.ts';
import { commandsIn } from './document.ts';
import { bootCommand, GUEST_TOOLS, loginCommand, serveGuest } from './guest.ts';
import { RELEASE, ROOT, sh } from './shell.ts';
import { Terminals } from './terminals.ts';

// A virtual machine with Debian 13 boots once, and installs the agent as the page says. The tests continue from each other.

const PAGE = 'docs/operations/agent.md';
const KEY_FILE = '/etc/ssh/metad_keys.debian';
const [ADD_FILES = '', GRANT = '', REVOKE = ''] = commandsIn(PAGE, '## Keep SSH keys current');

describe('a guest with the cloud-config of the release', skipFor(missingGo), () => {
  let terminals: Terminals;
  const operate = (commands: string): Promise<string> => terminals.run(`cd; ${commands}`);
  /** With the key from `meta-data`, which cloud-init has installed. */
  const inGuest = (commands: string): Promise<string> => operate(`${loginCommand('admin')} '${commands}'`);

  /** Rejects if the login fails for another reason than its key. */
  async function canLogIn(key: string): Promise<boolean> {
    const output = await operate(`${loginCommand(key)} echo welcome 2>&1 || true`);
    if (!/^welcome$|Permission denied \(publickey/m.test(output)) throw new Error(output);
    return output.includes('welcome');
  }

  beforeAll(async () => {
    await install(...GUEST_TOOLS, 'python3');
    terminals = await Terminals.open();
    return () => terminals.close();
  });

  beforeAll(async () => {
    const folder = mkdtempSync('/var/tmp/metad-agent-boot-');
    const root = await debianRoot('trixie', CLOUD_IMAGE);
    await sh(`mkfs.ext4 -d ${root} ${folder}/disk 2G`);
    await serveGuest(terminals);
    await operate(`
      mkdir packages web-3
      cp ${RELEASE}/metad-agent_*.deb packages
      ln -s ${RELEASE}/metad-agent-*-cloud-config.yaml ${ROOT}/examples .
      for name in admin ann bob; do ssh-keygen -q -t ed25519 -N '' -C $name -f $name; done
      echo "public-keys: $(cat admin.pub)" > web-3/meta-data
      metadctl status --wait
      ${commandsIn(PAGE, '### With cloud-init').join('')}
      ${ADD_FILES}
    `);
    await terminals.start('cd; python3 -u -m http.server -b 10.0.0.1 -d packages 8000', 'Serving');
    await terminals.start(bootCommand({ root, disk: `${folder}/disk`, source: 'NoCloud' }), ' finished at ');
    return () => rmSync(folder, { recursive: true });
  });

  test('installs and starts the agent', async () => {
    await waitUntil(() => inGuest('test -e /run/cloud-init/result.json'), 'the end of cloud-init');
    const log = await inGuest('sudo tail -n 30 /var/log/cloud-init-output.log');
    expect(JSON.parse(await inGuest('cat /run/cloud-init/result.json')).v1.errors, log).toEqual([]);
    expect(await inGuest('systemctl is-enabled metad-agent; systemctl is-active metad-agent')).toBe(
      'enabled\nactive\n',
    );
    expect(await canLogIn('ann')).toBe(false);
  });

  test('accepts new SSH keys without a reboot', async () => {
    await operate(GRANT + GRANT.replaceAll('ann', 'bob'));
    await waitUntil(() => canLogIn('bob'), "bob's login");
    expect(await canLogIn('ann')).toBe(true);
  });

  test('refuses a revoked key, also the last one', async () => {
    await operate(REVOKE);
    await waitUntil(async () => !(await canLogIn('ann')), "the end of ann's access");
    expect(await canLogIn('bob')).toBe(true);

    await operate(REVOKE.replaceAll('ann', 'bob'));
    await waitUntil(async () => !(await canLogIn('bob')), "the end of bob's access");
    expect(await inGuest(`stat -c "%U %a %s" ${KEY_FILE}`)).toBe('root 644 0\n');
  });

  test('installs no package that has another checksum', async () => {
    await operate('for file in packages/*; do echo >> $file; done');
    const output = await inGuest('sudo sh /var/lib/cloud/instance/scripts/runcmd 2>&1 || echo exit $?');
    expect(output).toMatch(/_amd64\.deb: FAILED\n(sha256sum: .*\n)+exit 1\n$/);
  });
});

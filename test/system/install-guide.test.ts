import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { APT_INSTALL } from './debian.ts';
import { commandsIn } from './document.ts';
import {
  BOOT_LIMIT_MS,
  emulated,
  HYPERVISOR,
  HYPERVISOR_PACKAGES,
  Lan,
  NODES,
  OPERATOR,
} from './hypervisor.ts';
import { Machines } from './machines.ts';
import { RELEASE, ROOT, sh } from './shell.ts';

// Each command of the guide's page on installing runs as it is written, on new Debian servers.

const PAGE = 'docs/guide/install.md';
const BOOT = 'docs/guide/boot-a-vm.md';
const SPARE = ['10.0.0.4', '10.0.0.5'];

const script = (page: string, ...headings: string[]): string =>
  headings.flatMap((heading) => commandsIn(page, heading)).join('');
const VM = script(BOOT, '## Turn on enrollment', '## Start a VM');

/** Also counts each command behind `;` or `&&`, and each that `ssh … bash` reads. A file's content is no command. */
function countOf(commands: string): number {
  return commands
    .replaceAll('\\\n', '')
    .replace(/^(.*)<< '?END'?\n((?:.*\n)*?)END$/gm, (_, head, body) => (/\bbash\b/.test(head) ? body : head))
    .split(/\n|; |&&/)
    .filter((command) => command.trim() !== '').length;
}

/** Expects the lines that a section shows as output. */
function expectShown(output: string, heading: string, page = PAGE): void {
  const section = readFileSync(join(ROOT, page), 'utf8').split(`\n${heading}\n`)[1] ?? '';
  const linesOf = (text: string): string[] => text.replace(/[\da-f-]{36}/g, 'ID').match(/.+/g) ?? [];
  const shown = linesOf(/^```text\n(.*?)^```/ms.exec(section)?.[1] ?? '').filter((line) => line !== '…');
  expect(shown).not.toEqual([]);
  expect(linesOf(output)).toEqual(expect.arrayContaining(shown));
}

async function connect(setup?: string): Promise<Machines> {
  const machines = await Machines.connect(setup);
  onTestFinished(() => machines.stop());
  return machines;
}

function untilUp(machines: Machines, addresses: readonly string[]): Promise<string> {
  const loop = 'until ssh -o ConnectTimeout=1 root@$address true; do sleep 0.2; done';
  return machines.run(OPERATOR, `for address in ${addresses.join(' ')}; do ${loop}; done`);
}

async function startServers(addresses: readonly string[]): Promise<Machines> {
  const machines = await connect(`${APT_INSTALL} sudo bash-completion zsh fish man-db`);
  for (const address of [...addresses, OPERATOR]) await machines.add(address);
  for (const address of addresses) machines.start(address);
  await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(OPERATOR)}/root`);
  await untilUp(machines, addresses);
  return machines;
}

test('a booted VM takes at most nine commands with three voters, and five on one machine', () => {
  const counts = {
    three: countOf(script(PAGE, '## Three voters') + script(BOOT, '## Install the gateway') + VM),
    one: countOf(script(BOOT, '## One machine') + VM),
  };
  console.log(counts);
  expect(counts.three).toBeLessThanOrEqual(9);
  expect(counts.one).toBeLessThanOrEqual(5);
  expect(countOf("a; b << END\ntext\nEND\nssh c 'd && e' \\\n  f\nssh g bash << 'END'\nh\ni\nEND\n")).toBe(6);
});

describe('on servers', () => {
  test('three voters, after an interruption; the console; two more voters', async () => {
    const machines = await startServers([...NODES, ...SPARE]);
    const operate = (commands: string): Promise<string> => machines.run(OPERATOR, commands);
    const [installPackage, init] = script(PAGE, '## Three voters').trim().split('\n');
    await operate(`${installPackage}`);
    // The first run is killed while apt works on the second machine, and the next when only one node runs.
    const killed = (condition: string): Promise<string> =>
      operate(`${init} > log 2>&1 & until ${condition}; do kill -0 $!; sleep 0.1; done; kill -9 $!; cat log`);
    const first = await killed('ssh root@10.0.0.2 ls -d /usr/lib/metad > /dev/null 2>&1');
    const second = await killed("grep -q 'node 1 runs' log");
    expect(first + second).not.toContain('is ready');
    const output = first + second + (await operate(`${init}`));
    // apt has finished on that machine by itself.
    expectShown(`10.0.0.2: installed the package\n${output}`, '## Three voters');
    const status = await operate(`${script(PAGE, '## Check the cluster')} metadctl check health`);
    expect(status.match(/ (leader|follower) /g)).toHaveLength(3);

    const tunnel = script(PAGE, '## Open the console').trim();
    for (const origin of ['https://10.0.0.1:9611', 'https://localhost:9611']) {
      const get = `curl -sSf --cacert pki/ca.crt ${origin}`;
      const signIn = `${get}/v1/data -H "Authorization: Bearer $(cat pki/manage-token)" -H "Origin: ${origin}" -X PUT -d '{"a":"b"}'`;
      expect(await operate(`${tunnel} > /dev/null 2>&1; ${signIn}; ${get}/console/`)).toContain('<title>');
    }

    expectShown(await operate(script(PAGE, '## Add voters')), '## Add voters');
    expect(await operate(`${init} && metadctl check health`)).toContain('with 5 voters');
  });

  test('without SSH; a user with sudo; completions and man pages', async () => {
    const machines = await startServers([...NODES, '10.0.0.4']);
    const operate = (commands: string): Promise<string> => machines.run(OPERATOR, commands);
    await operate('apt install -y ./metad_*_amd64.deb');
    const output = await operate(script(PAGE, '## Without SSH, or with Ansible'));
    expectShown(output, '## Without SSH, or with Ansible');
    expect(output).toContain('with 3 voters');

    await operate(`ssh root@10.0.0.4 'useradd -m -s /usr/bin/fish ann && install -D -o ann .ssh/authorized_keys ~ann/.ssh/authorized_keys
      echo "ann ALL=NOPASSWD: ALL" > /etc/sudoers.d/ann'`);
    expect(await operate('metadctl init --add 10.0.0.4 --ssh ann --package metad_*_amd64.deb')).toContain(
      'node 4 votes',
    );

    expect(await operate('man metadctl-init metad | cat')).toMatch(/--ssh <user>.*--data_dir <path>/s);
    const inBash = `. /usr/share/bash-completion/bash_completion; __load_completion metadctl
      COMP_LINE='metadctl ini' COMP_POINT=12 _metadctl; echo $COMPREPLY`;
    const inZsh = `autoload -Uz compinit; compinit; compadd() { [[ $1 != -- ]] || print $2 }
      words=(metadctl ini) CURRENT=2; $_comps[metadctl]`;
    expect(
      await operate(
        `bash << 'END'\n${inBash}\nEND\nzsh << 'END'\n${inZsh}\nEND\nfish -c 'complete -C "metadctl ini"'`,
      ),
    ).toBe('init\n'.repeat(3));
  });
});

describe('with a hypervisor', { timeout: 3 * BOOT_LIMIT_MS }, () => {
  async function startLan(): Promise<{ lan: Lan; machines: Machines }> {
    const machines = await connect(HYPERVISOR_PACKAGES);
    const lan = new Lan(machines);
    await lan.build('br0');
    await lan.addCloudImage();
    await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(HYPERVISOR)}/root`);
    machines.start(HYPERVISOR);
    await lan.untilHypervisorIsUp();
    await lan.serveDhcp();
    await untilUp(machines, NODES);
    return { lan, machines };
  }

  async function expectBootedVm(lan: Lan): Promise<void> {
    const login = await lan.untilBooted(await lan.macOf('app-1'));
    expect(await lan.remotely(login, 'bash', 'hostname; cat /etc/shop.env')).toBe('app-1\nWORKERS=4');
  }

  test('one machine boots a VM, and grows into three voters', async () => {
    const { lan } = await startLan();
    expectShown(await lan.onMachine(HYPERVISOR, script(BOOT, '## One machine')), '## One machine', BOOT);
    await lan.onMachine(HYPERVISOR, emulated(VM));
    await expectBootedVm(lan);
    await lan.onMachine(HYPERVISOR, 'metadctl setup --bridge br0');
    const grow = script(PAGE, '## Add voters').replace(SPARE.join(' '), '10.0.0.1 10.0.0.2');
    expect(await lan.onMachine(HYPERVISOR, `${grow} metadctl check health`)).toContain('node 3 votes');
  });

  test('three voters and a gateway boot a VM', async () => {
    const { lan } = await startLan();
    await lan.operate(
      script(PAGE, '## Three voters') + script(BOOT, '## Install the gateway') + emulated(VM),
    );
    await expectBootedVm(lan);
  });
});

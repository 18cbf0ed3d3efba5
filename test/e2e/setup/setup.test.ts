import { expect, test } from 'vitest';
import { LONG_ONLY } from '../../runner/skips.ts';
import { Lab, NEEDS_ROOT, OPERATOR } from './lab.ts';

const ONE = '10.0.0.1';
const LONG = { ...NEEDS_ROOT, ...LONG_ONLY, timeout: 1_200_000 };
const ALL_FILES = 'find /etc/metad /var/lib -type f | sort | xargs sha256sum';

test(
  'setup makes one node with a gateway, which can grow, and never begins again with no data',
  NEEDS_ROOT,
  async () => {
    const lab = await Lab.open(ONE, '10.0.0.2');
    expect(await lab.ok(ONE, 'metadctl setup --bridge br0')).toMatch(
      /with 1 voter\nthe gateway runs\n+Console: https:\/\/10\.0\.0\.1:9611\/console\/.*network set lan --enroll base/s,
    );
    expect(lab.read(ONE, 'etc/metad-gateway/gateway.yaml')).toMatch(
      /nodes: \["https:\/\/10\.0\.0\.1:9611"\].*"lan" , bridge: br0/s,
    );
    expect(await lab.ok(ONE, 'metadctl init --add 10.0.0.2 --ssh root')).toContain('node 2 votes');
    expect(lab.read(ONE, 'home/.config/metadctl.yaml')).toContain(
      'https://10.0.0.1:9611,https://10.0.0.2:9611',
    );

    await lab.ok('10.0.0.2', 'systemctl kill');
    await lab.ok(
      ONE,
      'systemctl kill; rm -r /var/lib/metad; echo "log_level: debug" >> /etc/metad/metad.yaml',
    );
    expect(await lab.run(ONE, 'metadctl setup')).toEqual({
      code: 4,
      output: expect.stringMatching(
        /kept \/etc\/metad\/metad\.yaml.*was already bootstrapped with these keys/s,
      ),
    });
    expect(lab.read(ONE, 'etc/metad/metad.yaml')).toContain('log_level: debug');
  },
);

test(
  'setup changes nothing on a machine with the settings, keys or data of another node',
  NEEDS_ROOT,
  async () => {
    const lab = await Lab.open(ONE, '10.0.0.2', '10.0.0.3');
    await lab.ok(OPERATOR, `metadctl init ${ONE}`);
    const setup = `metadctl setup ${lab.path(OPERATOR, 'home/pki/setup-1.yaml')}`;
    const cases = [
      [ONE, 'echo id: 1 >> /etc/metad/metad.yaml', 'metadctl setup', '/etc/metad/metad.yaml'],
      ['10.0.0.2', 'echo old > /etc/metad/node-1.key', setup, '/etc/metad/node-1.key'],
      ['10.0.0.3', 'mkdir /var/lib/metad; touch /var/lib/metad/state.db', setup, '/var/lib/metad'],
    ] as const;
    for (const [machine, use, command, path] of cases) {
      const before = await lab.ok(machine, `${use}; ${ALL_FILES}`);
      expect(await lab.run(machine, command)).toEqual({
        code: 4,
        output: expect.stringContaining(`another node: ${path}.`),
      });
      expect(await lab.ok(machine, ALL_FILES)).toBe(before);
    }
  },
);

test('setup completes after a crash at each of its steps, with one key for the gateway', LONG, async () => {
  const lab = await Lab.open(ONE);
  expect((await lab.despiteCrashes(ONE, 'metadctl setup --bridge br0', /./)).length).toBeGreaterThan(40);
  expect(JSON.parse(await lab.ok(ONE, 'metadctl gateway list -o json'))).toHaveLength(1);
  expect((await lab.run(ONE, 'metadctl setup --bridge other')).output).toContain(
    'is configured for another bridge or network',
  );
  const installed = '/etc/metad-gateway/gateway.yaml';
  await lab.ok(ONE, `echo '# mine' >> ${installed}; metadctl setup --bridge br0; grep mine ${installed}`);
  expect(
    (await lab.run(ONE, 'rm /etc/metad/pki/*.gateway.yaml; metadctl setup --bridge br0')).output,
  ).toContain('has a gateway already');
});

test('setup explains a mistake, and succeeds once it is corrected', LONG, async () => {
  const lab = await Lab.open(ONE);
  const fails = async (command: string): Promise<string> => (await lab.run(ONE, command)).output;
  expect((await lab.run('10.0.0.2', 'metadctl setup')).output).toContain(
    'needs systemd and the Debian package',
  );
  expect(await fails('metadctl setup --bridge br7')).toMatch(/has no network interface br7, only lo, /);
  expect(await fails('metadctl setup --address 10.0.0.77')).toContain('does not have the address 10.0.0.77');
  await lab.ok(ONE, 'ip address add 10.0.7.1/24 dev other');
  expect(await fails('metadctl setup')).toMatch(/has 10\.0\.\d\.1, 10\.0\.\d\.1; choose .* --address/);
  expect(await lab.ok(ONE, 'ls /etc/metad')).toBe('metad.yaml\n');

  await lab.ok(ONE, 'ip route add default dev other');
  await lab.ok(
    ONE,
    `$NODE -e 'net.createServer().listen(80, () => fs.writeFileSync("up", ""))' > /dev/null 2>&1 & until [ -e up ]; do sleep 0.1; done`,
  );
  expect(await fails('metadctl setup')).toMatch(/listen on :80: another program .* --listen :8080/);
  expect(await lab.ok(ONE, 'ls /etc/metad')).toBe('metad.yaml\n');
  expect(await lab.ok(ONE, 'metadctl setup --listen :8080')).toContain(
    'Console: https://10.0.7.1:9611/console/',
  );
  expect(lab.read(ONE, 'etc/metad/metad.yaml')).toContain('listen: ":8080"');
  await lab.ok(ONE, 'echo "log_level: loud" >> /etc/metad/metad.yaml');
  expect(await fails('metadctl setup')).toMatch(/the node would not start with these settings: .*log_level/s);
});

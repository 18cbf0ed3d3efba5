import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';

// During a rolling upgrade from release 0.2.0, the cluster stays at feature level 2.

const cluster = useCluster();

beforeAll(() => cluster.form(1, '--max_feature_level', '2'));

function run(line: string): Promise<Ran> {
  return metadctl(...line.split(' '), ...cluster.endpoints(1));
}

test('hosts are mappings, rules and a branch for cloud-init, as in release 0.2.0', async () => {
  const folder = cluster.scratch('seed');
  writeFileSync(join(folder, 'user-data'), 'boot');
  writeFileSync(join(folder, 'network-config'), 'version: 2\nethernets: {eth0: {dhcp4: true}}\n');
  for (const line of [
    `add web 10.0.0.1 --cloud-init ${folder}`,
    'edit web --forbid /nodes/web/key --address 10.0.0.2',
    'add web 10.0.0.3',
  ])
    expect(await run(`host ${line}`)).toMatchObject({ code: 0 });
  const host = {
    name: 'web',
    mapping: { '/cloud-init': '/nodes/web/cloud-init', '/node': '/nodes/web' },
    rules: [
      { path: '/nodes/web', mode: 1 },
      { path: '/nodes/web/key', mode: 0 },
    ],
  };
  expect(JSON.parse((await run('host list -o json')).output)).toEqual([
    { ...host, address: '10.0.0.2' },
    { ...host, address: '10.0.0.3' },
  ]);
  expect((await run('get /latest/meta-data/instance-id --as web')).output).toBe('web\n');
  expect((await cluster.metadata(1, '/openstack/latest/network_data.json', '10.0.0.2')).text).toContain(
    'ipv4_dhcp',
  );
  expect(await run('host remove 10.0.0.3 --data')).toMatchObject({ code: 4 });
  expect(await run('host remove web --data')).toMatchObject({ code: 0 });
  const { mapping, rules } = cluster.client();
  expect([await mapping.get(), (await rules.get()).rules]).toEqual([
    expect.objectContaining({ value: {} }),
    {},
  ]);
});

test.each([
  'host add db 10.0.0.5@red',
  'host add db 10.0.0.5 --tenant shop',
  'host add db 10.0.0.5 --path config=/a,/b',
  'host bind db 10.0.0.5',
  'range set 10.0.8.0/24 --path site=/a',
])('%s asks for an upgrade', async (line) => {
  expect(await run(line)).toEqual({
    code: 1,
    output: expect.stringMatching(/^metadctl: .+ needs feature level 3; upgrade all nodes.*\n$/),
  });
});

test('check data is refused, and the cluster is healthy without comparisons', async () => {
  expect(await run('check data')).toEqual({
    code: 1,
    output: expect.stringMatching(
      /^metadctl: a consistency check needs feature level 6, but the cluster has level 2; /,
    ),
  });
  expect((await run('check health')).output).toMatch(/^ok +data$/m);
  expect((await run('status')).output).not.toContain('comparison');
});

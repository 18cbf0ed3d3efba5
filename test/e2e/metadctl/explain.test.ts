import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlWith, type Ran } from '../../harness/metadctl.ts';

// An operator asks what a host sees, and why.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  const client = cluster.client();
  const others = Array.from({ length: 2000 }, (_, at) => [`db-${at}`, { zone: 'b' }]);
  await client.data.merge('/', {
    nodes: { ...Object.fromEntries(others), 'web-1': { ip: '10.0.0.11', zone: 'a' } },
    roles: { db: { port: '5432', secret: 'y' }, web: { port: '80', secret: 'x' } },
  });
  await client.mapping.merge('/', {
    '10.0.0.11': { node: '/nodes/web-1', role: '/roles/web', spare: '/spare' },
    '10.0.0.12': { node: '/nodes/web-1' },
  });
  await client.rules.set({
    '10.0.0.11': [
      { path: '/nodes/web-1', mode: 1 },
      { path: '/roles', mode: 1 },
      { path: '/roles/*/secret', mode: 0 },
    ],
    '10.0.0.13': [{ path: '/', mode: 1 }],
  });
});

function run(...args: readonly string[]): Promise<Ran> {
  return metadctlWith({ METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}` }, ...args);
}

test('explain shows which rule decided for each branch, in a large tree too', async () => {
  expect((await run('explain', '10.0.0.11')).output).toBe(`web-1 (10.0.0.11)
        PATH                                   VALUES  DECIDED BY
sees    /self/node → /nodes/web-1              2       rule 1: allow /nodes/web-1
sees    /self/role → /roles/web                1       rule 2: allow /roles
hidden  /self/role/secret → /roles/web/secret  1       rule 3: forbid /roles/*/secret
empty   /self/spare → /spare                   0       there is no value
sees    /roles                                 2       rule 2: allow /roles
hidden  /roles/*/secret                        2       rule 3: forbid /roles/*/secret
hidden  all other paths                                nothing allows them
`);
  expect((await run('explain', '10.0.0.13')).output).toContain(
    'This explanation covers only the first 1000 values at /. For the other values, run metadctl explain 10.0.0.13 PATH.',
  );
});

test('without rules, the mapping decides', async () => {
  const { output } = await run('explain', '10.0.0.12', '/self/node/zone');
  expect(output).toContain('mapping: /self/node → /nodes/web-1');
  expect(output).toContain('The value is a\n');
  expect((await run('explain', '10.0.0.12', '-o', 'value')).output).toBe('/self/node/ip\n/self/node/zone\n');
});

test('explain names the range and the layer of each value, in a network too', async () => {
  await cluster.client().data.merge('/sites/a', { ntp: 'n', port: '1', secret: 'z' });
  const flags = ['--path', 'config=/sites/a,/roles/web', '--forbid', '/roles/web/secret'];
  expect(await run('range', 'replace', '10.0.8.0/24@red', ...flags)).toMatchObject({ code: 0 });
  expect((await run('range', 'list', '--network', 'blue')).output).toContain(
    'There are no ranges in the network blue.',
  );
  expect((await run('explain', '10.0.8.5@red')).output).toMatch(
    /^10.0.8.5@red: The client gets none of its metadata: the network red has no proxy/,
  );
  expect(await run('network', 'set', 'red', '--proxies', '10.0.9.1')).toMatchObject({ code: 0 });
  expect((await run('explain', '10.0.8.5@red')).output).toBe(`10.0.8.5@red (in the range 10.0.8.0/24@red)
          PATH                                     VALUES  DECIDED BY
sees      /self/config/ntp → /sites/a/ntp          1       layer 1
shadowed  /self/config/port → /sites/a/port        1       layer 1, shadowed by /roles/web
sees      /self/config/port → /roles/web/port      1       layer 2
sees      /self/config/secret → /sites/a/secret    1       layer 1
hidden    /self/config/secret → /roles/web/secret  1       layer 2, rule 3: forbid /roles/web/secret
hidden    all other paths                                  nothing allows them
`);
  expect(await run('get', '/self/config/port', '--as', '10.0.8.5@red')).toEqual({ code: 0, output: '80\n' });
  expect(await run('get', '/self/config/port', '--as', '10.0.8.5')).toMatchObject({ code: 3 });
});

test('explain and get --as say that a host needs a session token', async () => {
  expect(await run('network', 'set', 'red', '--session', 'required')).toMatchObject({ code: 0 });
  const refusal =
    /10.0.8.5@red: The client gets 401 without a session token .*, because the network red has the session mode/;
  expect((await run('explain', '10.0.8.5@red')).output).toMatch(refusal);
  expect((await run('get', '/self/config/port', '--as', '10.0.8.5@red')).output).toMatch(refusal);
});

test('explain says why a host sees nothing', async () => {
  expect(await run('explain', '10.0.0.99')).toEqual({
    code: 0,
    output:
      '10.0.0.99 sees nothing: it has neither a /self mapping nor access rules.\n' +
      'To register this address as a host, run metadctl host add NAME 10.0.0.99.\n',
  });
  expect((await run('explain', '10.0.0.11', '/self/typo')).output).toContain(
    'no key of its /self mapping leads to',
  );
  expect(await run('explain', 'typo')).toMatchObject({ code: 3 });
});

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { skipFor } from '../../runner/skips.ts';
import { host, installProvider, missingTofu, resource, Workspace } from './workspace.ts';

// The provider prints no sensitive or write-only value. Each test reads all that `tofu` prints, and the provider's most detailed log.

const cluster = useCluster();
vi.setConfig({ testTimeout: 600_000, hookTimeout: 720_000 });

const SECRET = 'hunter2';
const VARIABLES = `variable "secret" {
  type = string
  sensitive = true
}
variable "once" {
  type = string
  ephemeral = true
}\n`;

let env: NodeJS.ProcessEnv;

/** `<var.NAME>` stands for HCL's interpolation, which the linter takes for a mistake. */
const withVariables = (configuration: string): string =>
  VARIABLES + configuration.replaceAll(/<(var\.\w+)>/g, (_, name) => `\${${name}}`);

function open(configuration: string): Promise<Workspace> {
  const folder = cluster.scratch('state');
  const own = {
    METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}`,
    TF_VAR_secret: SECRET,
    TF_VAR_once: SECRET,
    // Not TF_LOG: OpenTofu's own log has whole states.
    TF_LOG_PROVIDER: 'trace',
    TF_LOG_PATH: join(folder, 'log'),
  };
  return Workspace.open(folder, { ...env, ...own }, withVariables(configuration));
}

/** Fails with the text around each secret. */
function expectNoSecret(tofu: Workspace, ...outputs: readonly string[]): void {
  const log = readFileSync(join(tofu.folder, 'log'), 'utf8');
  expect(log).toContain('provider.terraform-provider-metad');
  const around = new RegExp(`.{0,200}${SECRET}`, 'g');
  const texts = [...outputs, ...log.split('\n')].filter((text) => text.includes(SECRET));
  expect(texts.flatMap((text) => text.match(around))).toEqual([]);
}

async function write(method: string, path: string, body?: unknown): Promise<void> {
  expect((await cluster.manage(1, method, `/v1/data${path}`, body)).status).toBe(200);
}

const read = async (path: string) => json(await cluster.manage(1, 'GET', `/v1/data${path}`));

const MAP = 'tomap({ password = var.secret, user = "ann" })';
const LIST = 'tolist(["ann", var.secret])';
const USERS = 'tomap({ ann = { password = var.secret, uid = 1 }, bob = { password = var.secret, uid = 2 } })';
const GROUPS = 'tomap({ a = tolist(["ann", var.secret]), b = tolist([var.secret]) })';

/** A value, and a write of somebody else below its path. Without a body, that is a deletion. */
const DRIFTS: readonly (readonly [value: string, below: string, body?: unknown])[] = [
  [MAP, 'user', 'bob'],
  [MAP, 'user'],
  [MAP, 'port', 80],
  [MAP, 'tls', { on: true }],
  [MAP, 'password', `${SECRET}-new`],
  [MAP, 'password', { old: SECRET }],
  ['tomap({ pin = sensitive(1234), port = 80 })', 'pin', SECRET],
  ['tolist([sensitive(1234), 80])', '0', SECRET],
  [`{ db = ${MAP}, port = 80 }`, 'port', 81],
  [`[${MAP}, 80]`, '1', 81],
  [`sensitive(${MAP})`, 'tls', { on: true }],
  ['{ password = var.secret, user = "ann" }', 'user', 'bob'],
  ['{ keys = toset([var.secret, "ann"]), user = "ann" }', 'keys/0'],
  [LIST, '0'],
  [LIST, 'name', 'x'],
  [LIST, '20240131', 'x'],
  ['["ann", var.secret]', '0'],
  [USERS, 'bob/uid', 'none'],
  [USERS, 'bob/uid'],
  [USERS, 'bob/shell', 'zsh'],
  [USERS, 'bob', 'gone'],
  [USERS, 'eve', ['x']],
  [GROUPS, 'a/0'],
  [GROUPS, 'c', 'x'],
  ['tomap({ a = toset([var.secret, "ann"]) })', 'a/0'],
  ['tomap({ a = toset([{ password = var.secret }]) })', 'a/1/password', 'x'],
  ['tomap({ a = { password = var.secret, tags = tomap({}), note = null } })', 'a/tags/b', 'x'],
];

describe('the provider', skipFor(missingTofu), () => {
  beforeAll(async () => {
    env = await installProvider(cluster.scratch('home'));
    await cluster.form(1);
  });

  test('hides a sensitive member, whatever happens to the members beside it', async () => {
    const owners = DRIFTS.flatMap(([value], i) => [
      resource('metad_data', `path = "/drift/${i}"\nvalue = ${value}`, `d${i}`),
      host(`h${i}`, `addresses = []\ndata = ${value}`),
    ]);
    const tofu = await open(owners.join(''));
    const created = await tofu.apply();
    const configured = [await read('/drift'), await read('/nodes')];
    const drift = async () => {
      for (const [i, [, below, body]] of DRIFTS.entries())
        for (const path of [`/drift/${i}`, `/nodes/h${i}`])
          await write(body === undefined ? 'DELETE' : 'POST', `${path}/${below}`, body);
    };

    await drift();
    const plan = await tofu.plan();
    expect(plan).toContain(`0 to add, ${owners.length} to change`);
    expect(plan).toContain('user = "bob" -> "ann"');
    expectNoSecret(tofu, created, plan, await tofu.ok('show', 'saved'), await tofu.apply('saved'));
    expect([await read('/drift'), await read('/nodes')]).toEqual(configured);
    await tofu.expectEmptyPlan();

    await drift();
    expectNoSecret(tofu, await tofu.apply('-refresh-only'), await tofu.ok('show'), await tofu.plan());
    expectNoSecret(tofu, await tofu.apply('-replace=metad_data.d0', '-replace=metad_host.h17'));
    await drift();
    expectNoSecret(tofu, await tofu.ok('destroy', '-auto-approve'));
  });

  test('writes no placeholder for drift that is ignored', async () => {
    const ignoring = (tenant: string) =>
      host(
        'ignoring',
        `addresses = []\ntenant = "${tenant}"\ndata = ${USERS}\nlifecycle { ignore_changes = [data] }`,
      );
    const tofu = await open(ignoring('a'));
    await tofu.apply();
    await write('POST', '/nodes/ignoring/bob', 'gone');
    const drifted = await read('/nodes/ignoring');
    await tofu.expectEmptyPlan();

    tofu.write(withVariables(ignoring('b')));
    expectNoSecret(tofu, await tofu.apply(), await tofu.ok('show'));
    expect(tofu.state).toContain('(metad: patch)');
    expect(await read('/nodes/ignoring')).toEqual(drifted);
  });

  test('keeps ignoring one member of a map if another changes its shape', async () => {
    const ignored = 'lifecycle { ignore_changes = [value["ann"]] }';
    const tofu = await open(resource('metad_data', `path = "/partly"\nvalue = ${USERS}\n${ignored}`));
    await tofu.apply();
    await write('POST', '/partly/ann/uid', 3);
    await write('POST', '/partly/bob/shell', 'zsh');
    expectNoSecret(tofu, await tofu.apply());
    expect(await read('/partly')).toEqual({
      ann: { password: SECRET, uid: '3' },
      bob: { password: SECRET, uid: '2' },
    });

    await write('POST', '/partly/ann/uid', 'none');
    expect(await tofu.fails('apply', '-auto-approve')).toContain("ignore_changes can't keep value/ann/uid");
    expect(await read('/partly/ann/uid')).toBe('none');
  });

  test('keeps ignoring one member of a map or a list whose members are collections', async () => {
    const values = [
      'tomap({ 0 = toset([var.secret]), 1 = toset(["b"]) })',
      'tolist([toset([var.secret]), toset(["b"])])',
      'tolist([tolist([var.secret]), tolist(["b"])])',
    ];
    const ignoring = (value: string, i: number) => {
      const ignored = `lifecycle { ignore_changes = [value[${value.startsWith('tomap') ? '"0"' : 0}]] }`;
      return resource('metad_data', `path = "/nested/${i}"\nvalue = ${value}\n${ignored}`, `d${i}`);
    };
    const tofu = await open(values.map(ignoring).join(''));
    await tofu.apply();
    for (const i of values.keys())
      await write('POST', `/nested/${i}`, [
        [SECRET, 'a', 'a'],
        ['z', 'y'],
      ]);
    expectNoSecret(tofu, await tofu.apply(), await tofu.ok('show'));
    const expected = { 0: { 0: SECRET, 1: 'a', 2: 'a' }, 1: { 0: 'b' } };
    expect(await read('/nested')).toEqual({ ...values.map(() => expected) });
    await tofu.expectEmptyPlan();
  });

  test('keeps an ignored member, and shows no checksum of a value that it hides', async () => {
    const ignoring = (user: string) =>
      resource(
        'metad_data',
        `path = "/moved"\nvalue = { db = ${MAP}, user = "${user}" }\nlifecycle { ignore_changes = [value.db] }`,
      );
    const tofu = await open(ignoring('a'));
    await tofu.apply();
    await write('POST', '/moved/db', { old: 'x' });
    await cluster.write(1, '/moved/db', SECRET);
    await tofu.expectEmptyPlan();
    tofu.write(withVariables(ignoring('b')));
    const applied = await tofu.apply();
    expect(applied).toMatch(/- "\/moved\/db" = "\(withheld \w+\)"/);
    expect(await read('/moved')).toEqual({ db: { old: 'x' }, user: 'b' });
    await tofu.ok('taint', 'metad_data.it');
    expectNoSecret(tofu, applied, await tofu.ok('show'), await tofu.apply());
  });

  test('does not crash OpenTofu if an ignored item of a list changes its type', async () => {
    const ignored = 'lifecycle { ignore_changes = [value[0]] }';
    const tofu = await open(resource('metad_data', `path = "/items"\nvalue = tolist([1, 2])\n${ignored}`));
    await tofu.apply();
    await write('POST', '/items/0', 'none');
    expect(await tofu.fails('apply', '-auto-approve')).toContain("ignore_changes can't keep value/0");
    expect(await read('/items')).toEqual({ 0: 'none', 1: '2' });
    await write('POST', '/items', [5, 'none']);
    await tofu.apply();
    expect(await read('/items')).toEqual({ 0: '5', 1: '2' });
    await tofu.expectEmptyPlan();
  });

  test('hides a sensitive member that an import block brings into the state', async () => {
    const values = [
      MAP,
      `sensitive(${LIST})`,
      LIST,
      USERS,
      GROUPS,
      '{ password = var.secret }',
      'var.secret',
    ];
    const data = values.map((value, i) =>
      resource('metad_data', `path = "/import/${i}"\nvalue = ${value}`, `d${i}`),
    );
    const files = 'addresses = []\nboot_files_wo = { user-data = "#!/bin/echo <var.once>" }';
    const configuration = data.join('') + host('imported', `${files}\ndata = ${MAP}`);
    await (await open(configuration)).apply();
    await write('POST', '/import/0/user', 'bob');
    await write('DELETE', '/import/1/0');

    const imports = [
      ...values.map((_, i) => `import {\nto = metad_data.d${i}\nid = "/import/${i}"\n}\n`),
      'import {\nto = metad_host.imported\nid = "imported"\n}\n',
    ];
    const tofu = await open(configuration + imports.join(''));
    expectNoSecret(tofu, await tofu.plan(), await tofu.ok('show', 'saved'));
    expectNoSecret(tofu, await tofu.apply('saved'), await tofu.ok('show'));
    await tofu.expectEmptyPlan();
  });

  test('quotes no write-only file in a warning', async () => {
    const starts = ['!', '>', '|', '*', '@', '"\\', '{', '!!', '%'];
    const hosts = starts.map((start, i) => {
      const file = `${JSON.stringify(`#cloud-config\npassword: ${start}`).replace('%', '%%')}, var.once`;
      return host(`warned${i}`, `addresses = []\nboot_files_wo = { user-data = join("", [${file}]) }`);
    });
    const network = 'network-config = "version: 2\\nethernets: {lan: {mtu: <var.once>}}"';
    const tofu = await open(
      hosts.join('') + host('network', `addresses = []\nboot_files_wo = { ${network} }`),
    );
    const applied = await tofu.apply('-consolidate-warnings=false');
    expect(applied.match(/Warning: user-data: /g)).toHaveLength(starts.length);
    expect(applied).toContain('network-config: line 2: ');
    expectNoSecret(tofu, applied, await tofu.ok('show'), tofu.state);
  });

  test('quotes no secret in an error', async () => {
    const refused = [
      'boot_files_wo = { meta-data = "a: ><var.once>" }',
      'boot_files_wo = { meta-data = "instance-id: <var.once>" }\ninstance_id = "i-1"',
      'boot_files_base64_wo = { user-data = "<var.once>!" }',
      'boot_files_wo = { user-data = format("%s%1048576s", var.once, "") }',
      'data = { password = format("%s%1048576s", var.secret, "") }',
      'data = { "a/b" = var.secret }',
      'identity = { audiences = ["a"], claims = { key = format("%s%100000s", var.secret, "") } }',
      'instance_id = "<var.secret>\\n"',
      'tenant = "<var.secret>\\n"',
    ];
    const tofu = await open('');
    for (const attributes of refused) {
      tofu.write(withVariables(host('refused', `addresses = []\n${attributes}`)));
      const output = await tofu.fails('apply', '-auto-approve');
      expect(output).toMatch(/Error: (?:Cannot|Invalid)/);
      expectNoSecret(tofu, output);
    }
  });

  test('takes numbers that OpenTofu rounds on their way', async () => {
    const numbers = new Map([
      ['pow(2, 62)', '4611686018427387904'],
      ['pow(2, 64)', '18446744073709550000'],
      ['-pow(2, 63) * 3', '-27670116110564327424'],
      ['pow(2, 0.5)', '1.4142135623730951'],
      ['1 / 1099511627776', '0.0000000000009094947017729282'],
      ['18446744073709551616', '18446744073709551616'],
      ['6.02e23', '602000000000000000000000'],
      ['0.1 + 0.2', '0.3'],
    ]);
    const configuration = (list: string) =>
      resource('metad_data', `path = "/numbers"\nvalue = [${list}]`) +
      host('numbers', `addresses = []\ndata = { all = [${list}] }`);
    const tofu = await open(configuration([...numbers.keys()].join()));
    expect(await tofu.plan()).toContain('may have rounded a large number');
    await tofu.apply('saved');
    expect(await read('/numbers')).toEqual({ ...[...numbers.values()] });
    expect(await tofu.ok('plan', '-detailed-exitcode')).not.toContain('Warning');

    tofu.write(withVariables(configuration('pow(2, 65)')));
    await tofu.apply();
    expect(await read('/nodes/numbers/all')).toEqual({ 0: '36893488147419100000' });
    await tofu.expectEmptyPlan();

    tofu.write(withVariables(resource('metad_data', 'path = "/numbers"\nvalue = 1 / 0')));
    expect(await tofu.fails('plan')).toContain('a number is infinite');
  });
});

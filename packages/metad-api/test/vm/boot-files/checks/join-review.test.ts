import { gzipSync } from 'node:zlib';
import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import { MAX_JOINED_BYTES } from '../../../../src/vm/boot-files/user-data/join.ts';
import { hostNode } from '../../../support/host-calls.ts';

const [BASE, WEB, HOST] = ['/v1/profiles/base', '/v1/profiles/web', '/v1/hosts/web-1'];
const IGNITION = '{"ignition": {"version": "3.4.0"}}';
const [FIRST, SECOND] = ['#cloud-config\npackages: [first]\n', '#cloud-config\nruncmd: [second]\n'];
const having = (file: unknown) => ({ cloudInit: { 'user-data': file } });

async function stacked() {
  const calls = hostNode();
  await calls.must(`PUT ${BASE}`, having(FIRST));
  await calls.must(`PUT ${WEB}`, { ...having(SECOND), merge: true });
  await calls.must(`PUT ${HOST}`, { addresses: ['10.0.0.1'], profiles: ['base', 'web'] });
  const served = async () => (await calls.node.metadata('/nocloud/user-data', { client: '10.0.0.1' })).text();
  return { ...calls, served };
}

test.for<[reason: RegExp, file: unknown]>([
  [/can be joined, not Ignition/, IGNITION],
  [/can be joined, not Ignition/, '#include\nfile:///etc/more'],
  [/can be joined, not Ignition/, '#ps1\necho 1'],
  [/byte order mark/, `\ufeff${FIRST}`],
  [/no first line/, 'packages: [first]'],
  [/is base64/, btoa(FIRST)],
  [/merge_how/, `${FIRST}merge_how: list(append)`],
  [/merge_how/, '#cloud-config\n{"packages": ["a"], "merge_how": "list(append)"}'],
  [/merge_how/, '#cloud-config\r\n---\r\n  packages: [a]\r\n  merge_type: list(append)'],
  [/merge_how/, '## template: jinja\n#cloud-config\n{% if a %}\n{merge_how: list(append)}\n{% endif %}'],
  [/merge_how/, '#cloud-config\n--- # site\n  merge_how: list(append)'],
  [/damaged gzip/, { base64: gzipSync(FIRST).subarray(0, 15).toString('base64') }],
  [/when unpacked/, { base64: gzipSync(FIRST.padEnd(MAX_JOINED_BYTES + 1)).toString('base64') }],
])('each write that would join an unfit file is refused with %s', async ([reason, file]) => {
  const { must, refused } = await stacked();
  await refused(400, reason, 'PUT /v1/profiles/new', { ...having(file), merge: true });
  await refused(400, reason, `PUT ${BASE}`, having(file));
  await refused(400, reason, `PATCH ${HOST}`, { ...having(file), merge: true });
  await must('PUT /v1/profiles/other', having(file));
  await refused(400, reason, `PATCH ${HOST}`, { profiles: ['other', 'web'] });
  await must(`PUT ${WEB}`, { merge: false });
  await must(`PUT ${BASE}`, having(file));
  await refused(400, reason, `PUT ${WEB}`, { merge: true });
});

test.for([
  'write_files:\n- content: |\n    merge_how: list(append)',
  '{"other": {"merge_how": "list(append)"}}',
  '# merge_how: list(append)\npackages: [a]',
])('merge_how is accepted unless it is a top-level key: %j', async (text) => {
  const { must, served } = await stacked();
  await must(`PUT ${BASE}`, having(`#cloud-config\n${text}`));
  expect(await served()).toContain(text);
});

test.for([
  [SECOND, ['10 b', '10a', 'setup.sh'], ['10a', '10 b', 'runcmd', 'setup.sh', 'later']],
  [SECOND, ['install.sh'], ['install.sh', 'later', 'runcmd']],
  [FIRST, ['setup.sh'], ['setup.sh', 'later', 'runcmd']],
] as const)('with %j, the scripts %j sort as in their own file', async ([config, names, order]) => {
  const { must, served } = await stacked();
  const scripts = names.map(
    (name) => `--b\nContent-Disposition: attachment; filename="${name}"\n\n#!/bin/sh\n${name}\n`,
  );
  const head = 'Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n';
  await must(`PUT ${BASE}`, having(`${head}${scripts.join('')}--b\n\n${config}--b--`));
  await must(`PATCH ${HOST}`, { ...having('#!/bin/sh\nlater'), merge: true });
  const parts = [...(await served()).matchAll(/filename="(.*)"\n.*\n\n#!.*\n(.*)/g)];
  const folder = [['runcmd', 'runcmd'], ...parts.map((match) => match.slice(1))];
  expect(folder.sort().map(([, line]) => line)).toEqual(order);
});

test('a script whose name is not ASCII sorts by the rest of its name, as in cloud-init', async () => {
  const { must, served } = await stacked();
  const scripts = ['filename="Z.sh"', "filename*=utf-8''%C3%BC.sh"].map(
    (name, i) => `--b\nContent-Disposition: attachment; ${name}\n\n#!/bin/sh\nscript ${i}\n`,
  );
  const head = 'Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n';
  await must(`PUT ${BASE}`, having(`${head}${scripts.join('')}--b--`));
  await must(`PATCH ${HOST}`, { ...having('#!/bin/sh\nlater'), merge: true });
  const parts = [...(await served()).matchAll(/filename="(.*)"\n.*\n\n#!.*\n(.*)/g)].map((one) =>
    one.slice(1),
  );
  expect(parts.sort().map(([, line]) => line)).toEqual(['script 1', 'script 0', 'later']);
});

test("each of two files keeps its scripts on their side of the file's own runcmd", async () => {
  const { must, served } = await stacked();
  const head = 'Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n';
  for (const [path, profile] of [
    [BASE, 'base'],
    [WEB, 'web'],
  ]) {
    const scripts = ['install', 'setup'].map(
      (name) => `--b\nContent-Disposition: attachment; filename="${name}"\n\n#!/bin/sh\n${profile} ${name}\n`,
    );
    await must(`PUT ${path}`, having(`${head}${scripts.join('')}--b\n\n${SECOND}--b--`));
  }
  const parts = [...(await served()).matchAll(/filename="(.*)"\n.*\n\n#!.*\n(.*)/g)];
  const folder = [['runcmd', 'runcmd'], ...parts.map((match) => match.slice(1))];
  expect(folder.sort().map(([, line]) => line)).toEqual([
    'base install',
    'web install',
    'runcmd',
    'base setup',
    'web setup',
  ]);
});

test('the check reaches the last of many hosts', async () => {
  const { must, refused } = await stacked();
  const value = { addresses: [], profiles: ['base'] };
  await must('POST /v1/batch', {
    do: Array.from({ length: 70 }, (_, i) => ({ put: `/v1/hosts/a-${i}`, value })),
  });
  await refused(
    400,
    /"base" can't be joined with that of the profile "web"/,
    `PUT ${BASE}`,
    having(IGNITION),
  );
});

test('after an undo has brought in an unfit file, the later one wins, and the host warns', async () => {
  const { must, get, served } = await stacked();
  const { version } = await must(`PUT ${WEB}`, { merge: false });
  await must(`PUT ${BASE}`, having(IGNITION));
  await must('POST /v1/undo', { version });
  expect(await served()).toBe(SECOND);
  expect(String((await get(HOST)).warnings)).toMatch(/can't be joined.*"base"/);
});

test.for([
  '{"runcmd": ["second"], "merge_how": "list(append)"}',
  '  runcmd: [second]\n  merge_type: list(append)',
])('a file that 0.8.0 has accepted is still joined, and only a change is refused: %j', async (text) => {
  const { node, must, get, refused, served } = await stacked();
  const file = `#cloud-config\n${text}\n`;
  node.replica.applyAll([writeOf([{ type: 'putProfile', name: 'web', files: [['user-data', btoa(file)]] }])]);
  expect(await served()).toMatch(/second.*first/s);
  expect(String((await get(HOST)).warnings)).toMatch(/reverse order; remove that key.*"web"/);
  await must(`PUT ${WEB}`, { ...having(file), merge: true });
  await must(`PUT ${HOST}`, { addresses: ['10.0.0.2'], profiles: ['base', 'web'] });
  await refused(400, /merge_how/, `PUT ${WEB}`, having(`${file}# changed`));
  await refused(400, /merge_how/, 'PUT /v1/hosts/new', { addresses: [], profiles: ['base', 'web'] });
  await must(`PUT ${WEB}`, having(SECOND));
  expect((await get(HOST)).warnings).toBeUndefined();
});

test('the option and its undo need the scope of the boot files', async () => {
  const { must, get, as, served } = await stacked();
  const operator = await as({ read: true, rules: true });
  expect((await operator(`PUT ${WEB}`, await get(WEB))).status).toBe(200);
  for (const [line, merge] of [
    [`PATCH ${HOST}`, true],
    [`PUT ${WEB}`, false],
  ] as const) {
    expect((await operator(line, { merge })).status).toBe(403);
    const { version } = await must(line, { merge });
    expect((await served()) === SECOND).toBe(!merge);
    expect((await operator('POST /v1/undo', { version })).status).toBe(403);
    await must('POST /v1/undo', { version });
    expect(await served()).toMatch(/second.*first/s);
  }
});

test('warnings cover each part, and name its profile', async () => {
  const { must, get } = await stacked();
  expect((await get(HOST)).warnings).toBeUndefined();
  await must(`PUT ${BASE}`, having(`${FIRST}broken: [`));
  await must(`PATCH ${HOST}`, { cloudInit: { 'vendor-data': FIRST } });
  expect((await get(HOST)).warnings).toEqual([
    expect.stringMatching(/^user-data: .*from the profile "base"/),
    expect.stringContaining("ignores this file's packages"),
  ]);
});

test('an empty key warns if it drops the list of an earlier file', async () => {
  const { must, get } = await stacked();
  for (const harmless of ['packages: null', 'packages:\n# - a\n- b', 'runcmd:']) {
    await must(`PUT ${WEB}`, having(`#cloud-config\n${harmless}\n`));
    expect((await get(HOST)).warnings).toBeUndefined();
  }
  await must(`PUT ${WEB}`, having('#cloud-config\npackages:\n# - a\nlocale: C\n'));
  expect(String((await get(HOST)).warnings)).toMatch(/empty key packages drops.*"web"/);
  await must(`PATCH ${HOST}`, { ...having(FIRST), merge: true });
  expect((await get(HOST)).warnings).toBeUndefined();
});

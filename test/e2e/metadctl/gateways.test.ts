import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type GatewayDetails, MetadError } from '@metad/metad-api/client';
import { expect, onTestFinished, test } from 'vitest';
import { issueAuthority } from '../../../integrations/metadctl/src/certificates/issue.ts';
import { readGatewayFindings } from '../../../integrations/operator-shared/src/gateway-checks.ts';
import { listening } from '../../../packages/metad-api/test/support/listening.ts';
import { ObservedNode } from '../../../packages/metad-api/test/support/observed-nodes.ts';
import { metadctl } from '../../harness/metadctl.ts';

// The tools' words for each condition. Here the test dictates the conditions, and test/console/gateways.test.ts causes them.

const HOSTILE = 'x\u001b[2J\n\u202ey';
const CA = (await issueAuthority({ name: 'new', days: 1 })).certificate.toString();
const TRUSTED = new X509Certificate(CA).fingerprint256.replaceAll(':', '').toLowerCase();

function gateway(name: string, more: Partial<GatewayDetails> = {}): GatewayDetails {
  return {
    ...{ name, state: 'up', problems: [], removed: false, markedOff: null, lastContactMs: 500 },
    ...{ addresses: ['10.0.0.21'], key: null, release: '0.11.0', guard: true, authorities: [TRUSTED] },
    counts: { served: 1, unserved: 0, ignored: 0 },
    ...{ nics: [], warnings: [], ...more },
  };
}

const WITHOUT_REPORT = { release: null, guard: null, authorities: null, counts: null };

/** A node whose answers about conditions come from `told.gateways`. */
async function open() {
  const node = new ObservedNode();
  const folder = mkdtempSync(join(tmpdir(), 'metad-gateways-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const told: { gateways: GatewayDetails[] } = { gateways: [] };
  const { port } = await listening((request, response) => {
    const [found, name] = /^\/v1\/gateway-status(?:\/(\w+))?/.exec(request.url ?? '') ?? [];
    if (found === undefined) return node.apps.manage.listener(request, response);
    const { gateways } = told;
    const body = name ? gateways.find((one) => one.name === name) : { gateways, unresponsive: [] };
    response.writeHead(body ? 200 : 404, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body ?? { code: 404, type: 'ERROR', message: 'Not found' }));
  });
  const run = (line: string) => metadctl(...line.split(' '), '--endpoints', `127.0.0.1:${port}`);
  let files = 0;
  /** Returns the file and the fingerprint of the new key. */
  const add = async (flags = '') => {
    const file = join(folder, `${++files}.yaml`);
    const { output } = await run(
      `gateway add hv1 --network lan --nodes https://a:9611 --out ${file} -o json${flags}`,
    );
    return { text: readFileSync(file, 'utf8'), key: String(JSON.parse(output).fingerprint) };
  };
  writeFileSync(join(folder, 'ca.crt'), CA);
  return { told, run, add, ca: join(folder, 'ca.crt') };
}

test('gateway add writes prefer and fixed_nodes only if it is told to', async () => {
  const { add, run } = await open();
  expect((await add()).text).not.toMatch(/^(prefer|fixed_nodes)/m);
  expect((await add(' --prefer https://b:9611/,https://c:1 --fixed-nodes')).text).toContain(
    'nodes: ["https://a:9611"]\nprefer: ["https://b:9611", "https://c:1"]\nfixed_nodes: true\n',
  );
  expect(await run('gateway add hv1 --network lan --nodes https://a --prefer http://b')).toMatchObject({
    code: 2,
  });
});

test('gateway list adds the condition beside the key in use, and --keep_newest warns if that is revoked', async () => {
  const { add, run, told } = await open();
  const [old, newest] = [await add(), await add()];
  told.gateways = [gateway('hv1', { key: old.key })];
  const { output } = await run('gateway list');
  expect(output).toMatch(
    RegExp(`${old.key.slice(0, 12)} .* lan +up +0s ago +0.11.0 +\\w{12} +in place +1 served`),
  );
  expect(output).toMatch(RegExp(`${newest.key.slice(0, 12)} .* lan +unused`));
  expect((await run('gateway list -o value')).output.trim()).toBe('hv1');
  expect(await run('gateway show hv2')).toMatchObject({ code: 3 });

  const keys: { fingerprint: string }[] = JSON.parse((await run('gateway list -o json')).output);
  told.gateways = [gateway('hv1', { key: keys[0]?.fingerprint ?? '' })];
  const warned = { code: 0, output: expect.stringContaining('which is now revoked') };
  expect(await run('gateway remove hv1 --keep_newest')).toMatchObject(warned);
  told.gateways = [gateway('hv1', { key: keys[1]?.fingerprint ?? '' })];
  expect((await run('gateway remove hv1 --keep_newest')).output).not.toContain('warning');
});

test('no text of a gateway reaches the terminal as a control character', async () => {
  const { add, run, told } = await open();
  await add();
  const nic = {
    mac: HOSTILE,
    network: HOSTILE,
    vm: HOSTILE,
    uuid: '',
    tap: HOSTILE,
    reason: HOSTILE,
    host: null,
  };
  told.gateways = [
    gateway('hv1', {
      ...{ release: HOSTILE, authorities: [HOSTILE, TRUSTED], addresses: [HOSTILE, HOSTILE] },
      problems: [{ kind: 'connection', message: HOSTILE }],
      nics: [{ ...nic, state: 'unserved' }],
      warnings: [HOSTILE],
    }),
  ];
  for (const line of ['gateway list', 'gateway show hv1']) {
    const { output } = await run(line);
    expect(output).toContain('x\\u{1b}[2J\\n\\u{202e}y');
    expect(output).not.toMatch(/(?!\n)\p{C}/u);
  }
});

test('check ca passes only if each gateway that should run trusts the CA', async () => {
  const { run, told, ca } = await open();
  const check = async (...gateways: GatewayDetails[]) => {
    told.gateways = [gateway('good', { authorities: ['0'.repeat(64), TRUSTED] }), ...gateways];
    const { code, output } = await run(`check ca ${ca}`);
    return `${code} ${output}`;
  };
  expect(await check()).toMatch(/^0 ok +the CA is trusted by 1 of 1 gateway/);
  expect(await check(gateway('a', { state: 'off' }), gateway('b', { state: 'new' }))).toMatch(
    /^0 WARNING +a: it is off.*\nWARNING +b: it was never installed/,
  );
  const unsafe: Partial<GatewayDetails>[] = [
    { state: 'silent' },
    { state: 'unknown' },
    { state: 'refused' },
    { problems: [{ kind: 'shared', message: '' }] },
    WITHOUT_REPORT,
    { authorities: [] },
    { authorities: ['0'.repeat(64)] },
  ];
  for (const one of unsafe) expect(await check(gateway('hv2', one))).toMatch(/^1 FAILED +hv2: /);
});

const findingsOf = (gateways: GatewayDetails[]) =>
  readGatewayFindings({ status: async () => ({ gateways, unresponsive: [] }) }, {});

test('health has a few lines for 1,000 silent gateways, which hide no other problem', async () => {
  const problems = [{ kind: 'silent', message: `is silent: ${HOSTILE}` }] as const;
  const silent = Array.from({ length: 1000 }, (_, i) => gateway(`hv${i}`, { state: 'silent', problems }));
  const unguarded = gateway('last', { problems: [{ kind: 'unguarded', message: 'has no guard' }] });
  const findings = await findingsOf([...silent, unguarded]);
  expect(findings.map(({ fault }) => fault)).toEqual([
    ...[0, 1, 2].map((i) => `the gateway hv${i} is silent: x\\u{1b}[2J\\n\\u{202e}y`),
    expect.stringMatching(/^997 more gateways with the problem "silent": hv3, .*, hv12 and 987 more$/),
    'the gateway last has no guard',
  ]);
  expect(findings.every(({ passed, warning, remedy }) => passed && warning && remedy)).toBe(true);
});

test('health names gateways that are off or were never installed, without a warning', async () => {
  expect(await findingsOf([])).toEqual([]);
  expect(
    await findingsOf([
      gateway('a', WITHOUT_REPORT),
      gateway('b', { state: 'new' }),
      gateway('c', { state: 'off' }),
    ]),
  ).toEqual([{ test: 'gateways', passed: true, note: '1 up; 1 off: c; 1 never installed: b' }]);
});

test.each([
  ['notFound', 1],
  ['forbidden', 0],
  ['unavailable', 1],
] as const)('after the error %s, health has %i warnings about gateways', async (kind, count) => {
  const status = () => Promise.reject(new MetadError(kind, 'no'));
  expect(await readGatewayFindings({ status }, {})).toHaveLength(count);
});

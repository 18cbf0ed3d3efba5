import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { listening } from '../../packages/metad-api/test/support/listening.ts';
import { metadctl, type Ran } from '../harness/metadctl.ts';
import { InProcessSite, warningsIn } from './site.ts';

// metadctl acts on the details of errors and warnings, so a release may change their words.

const REWORDED = 'other words';

/** Runs a command through a proxy that replaces the text of each error and warning that has details. */
async function runReworded(site: InProcessSite, line: string): Promise<Ran> {
  const node = await listening(site.node.apps.manage.listener);
  const reword = (warnings: string[], details: unknown[]) =>
    warnings.map((warning, i) => (details[i] ? REWORDED : warning));
  const { port } = await listening(async (request, response) => {
    const answer = await fetch(`http://127.0.0.1:${node.port}${request.url}`, {
      method: request.method ?? 'GET',
      headers: { accept: 'application/json', 'content-type': 'application/json' },
      body: (await text(request)) || null,
    });
    const headers = Object.fromEntries([...answer.headers].filter(([name]) => name.startsWith('x-metad-')));
    const { 'x-metad-warning': warnings = '[]', 'x-metad-warning-details': details } = headers;
    if (details)
      headers['x-metad-warning'] = JSON.stringify(reword(JSON.parse(warnings), JSON.parse(details)));
    const body = JSON.parse(await answer.text());
    if (body.details) body.message = REWORDED;
    if (body.warningDetails) body.warnings = reword(body.warnings, body.warningDetails);
    response.writeHead(answer.status, headers).end(JSON.stringify(body));
  });
  return await metadctl(...line.split(' '), '--endpoints', `127.0.0.1:${port}`);
}

test('host bind and undo name their own flags', async () => {
  const site = await InProcessSite.open();
  await site.must('host add db 10.0.0.1', 'host add web 10.0.0.2', 'put /a 1', 'delete /a');
  const deleted = site.version;
  await site.must('put /a 2', 'host edit web --allow /a');
  for (const flags of ['', ' --dry-run'])
    expect((await runReworded(site, `host bind web 10.0.0.1${flags}`)).output).toBe(
      'metadctl: 10.0.0.1 belongs to the host "db"; release the address first, or reassign it with --take-over\n',
    );
  expect((await runReworded(site, `undo ${deleted} --yes`)).output).toContain(
    '/a has changed after this version; add --overwrite to undo it anyway',
  );
  expect((await runReworded(site, `undo ${deleted} --yes --overwrite`)).output).toContain(
    '; review them, then add --expose to undo it anyway',
  );
});

test('apply finds the file and the line of each refusal', async () => {
  const site = await InProcessSite.open();
  const large = 'x'.repeat(1024 * 1024 + 1);
  // The refused value is not the largest, which apply would blame without a path.
  const folder = site.folderWith('data.yaml', `a:\n  first: ${large}\n  second: ${large}x\nb: fine\n`);
  writeFileSync(join(folder, 'hosts.yaml'), 'web:\n  addresses: [10.0.0.2]\n');
  mkdirSync(join(folder, 'cloud-init/web'), { recursive: true });
  writeFileSync(join(folder, 'cloud-init/web/user-data'), `#!/bin/sh\n${large}`);
  const { code, output } = await runReworded(site, `apply ${folder} --yes`);
  expect(code).toBe(1);
  expect(output).toContain(`${folder}/data.yaml:2: the value of /a/first is larger than`);
  expect(output).toContain(`${folder}/cloud-init/web/user-data is larger than`);
  expect(output).toBe((await site.run(`apply ${folder} --yes`)).output);
});

test('apply warns of an empty target only if no part of the plan fills it', async () => {
  const site = await InProcessSite.open();
  const many = Object.fromEntries(Array.from({ length: 1200 }, (_, i) => [`branch-${i}`, { key: '1' }]));
  const file = site.fileWith({
    data: { ...many, filled: { key: '1' } },
    ranges: { '10.0.8.0/24': { mapping: { filled: '/filled', empty: '/empty' } } },
  });
  const { output } = await runReworded(site, `apply ${file} --dry-run`);
  expect(output).toMatch(/This takes \d+ writes/);
  expect(warningsIn(output)).toEqual([REWORDED]);
  expect(warningsIn(await site.must(`apply ${file} --dry-run`))).toEqual([
    'the mapping target "/empty" has no data',
  ]);
});

test('a write does not say that there are more warnings after its preview has listed them', async () => {
  const site = await InProcessSite.open();
  const hosts = Array.from({ length: 30 }, (_, i) => [
    `web-${i}`,
    { addresses: [`10.0.1.${i + 1}`], cloudInit: { 'user-data': 'no header' } },
  ]);
  const { code, output } = await runReworded(
    site,
    `apply ${site.fileWith({ hosts: Object.fromEntries(hosts) })} --yes`,
  );
  expect(code, output).toBe(0);
  expect(output).not.toContain(REWORDED);
});

test('JSON output has only the place and the contents of a change', async () => {
  const site = await InProcessSite.open();
  await site.must('host add web 10.0.0.2', 'put /a 1');
  const file = site.fileWith({ data: { b: '1' } });
  for (const line of [
    'host edit web --tenant red',
    'host bind web 10.0.0.3',
    `undo ${site.version}`,
    `apply ${file}`,
  ]) {
    const { changes } = JSON.parse(await site.must(`${line} --dry-run -o json`));
    expect(Object.keys(changes[0]), line).toEqual(['place', 'from', 'to']);
  }
});

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// The metrics of a real node, and what examples/monitoring and the documents make of them.

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const ALERTS = 'examples/monitoring/metad-alerts.yml';
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

interface Alert {
  readonly alert: string;
}

interface Metric {
  readonly name: string;
  readonly type: string;
  readonly help: string;
}

const cluster = useCluster();
beforeAll(() => cluster.form(1));

async function metricsText(): Promise<string> {
  return (await cluster.manage(1, 'GET', '/metrics')).text;
}

async function metrics(): Promise<Metric[]> {
  const heads = (await metricsText()).matchAll(/^# HELP (\w+) (.+)\n# TYPE \w+ (\w+)$/gm);
  return [...heads].map(([, name = '', help = '', type = '']) => ({ name, help, type }));
}

test.each([ALERTS, 'examples/monitoring/grafana-dashboard.json', 'docs/operations/monitoring.md'])(
  '%s uses only metrics that a node has',
  async (path) => {
    const known = new Set((await metrics()).map(({ name }) => name));
    const used = new Set(read(path).match(/\bmetad_\w+/g));
    expect(used.size).toBeGreaterThan(10);
    expect([...used].filter((name) => !known.has(name.replace(/_(?:bucket|sum|count)$/, '')))).toEqual([]);
  },
);

// `vitest -u` updates the file.
test('docs/metrics.md lists the metrics of a node', async () => {
  // A cluster without groups has no metric for them.
  await cluster.client().data.merge('/_metad/groups/shop', { slots: 1 });
  const own = (await metrics()).filter(({ name }) => name.startsWith('metad_'));
  own.sort((a, b) => (a.name < b.name ? -1 : 1));
  const rows = own.map(({ name, type, help }) => `| \`${name}\` | ${type} | ${help} |`);
  const [introduction = ''] = read('docs/metrics.md').split('| name');
  const page = `${introduction}| name | type | meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`;
  await expect(page).toMatchFileSnapshot(join(ROOT, 'docs/metrics.md'));
});

describe('each alert', () => {
  const { groups } = parse(read(ALERTS)) as { groups: readonly { rules: readonly Alert[] }[] };
  const alerts = groups.flatMap(({ rules }) => rules);

  test('has a test', () => {
    const tests = read('examples/monitoring/metad-alerts.test.yml');
    expect(alerts.filter(({ alert }) => !tests.includes(`alertname="${alert}"`))).toEqual([]);
  });
});

test('a wait is not a slow read, whichever port it uses', async () => {
  const { etag = '' } = (await cluster.manage(1, 'GET', '/v1/data')).headers;
  const { metadata, manage } = cluster.node(1).ports;
  const leaving = new AbortController();
  const left = send({ port: metadata, path: '/?wait=true', signal: leaving.signal });
  const held = send({ port: manage, path: '/v1/data?wait=true', headers: { 'If-None-Match': etag } });
  await waitUntil(async () => /^metad_waiters 1$/m.test(await metricsText()), 'a wait');
  leaving.abort();
  await expect(left).rejects.toThrow('aborted');
  await cluster.manage(1, 'PUT', '/v1/data/changed', '"yes"');
  expect((await held).status).toBe(200);
  const text = await waitUntil(async () => {
    const now = await metricsText();
    return ['/*', '/v1/data'].every((route) => now.includes(`route="${route}?wait=true"`)) && now;
  }, 'both waits to be counted');
  expect(text).not.toMatch(/^metad_http_request_seconds.*wait=true/m);
});

import type { RequestReport } from '@metad/metad-api';
import { expect, test } from 'vitest';
import { HttpMetrics, RequestMetrics } from '../../../src/api/ports/metrics.ts';
import { readsWithoutTokenText } from '../../../src/vm/guest-metrics.ts';

function report(more: Partial<RequestReport> = {}): RequestReport {
  const own = { app: 'manage', method: 'PUT', route: '/v1/data', status: 200, seconds: 0.002 } as const;
  return { ...own, requestId: 'x', ...more };
}

test('requests are counted by app, route, method and status, and timed by app and route', async () => {
  const tally = new RequestMetrics('metad_http');
  tally.observe(report());
  tally.observe(report({ seconds: 0.25 }));
  tally.observe(report({ status: 412 }));
  tally.observe(report({ method: 'GET' }));
  tally.observe(report({ app: 'metadata', route: 'self', method: 'GET', seconds: 100 }));
  const lines = (await tally.metrics()).split('\n');
  const data = 'app="manage",route="/v1/data"';
  expect(lines.filter((line) => line.startsWith('metad_http_requests_total'))).toEqual([
    `metad_http_requests_total{${data},method="PUT",status="200"} 2`,
    `metad_http_requests_total{${data},method="PUT",status="412"} 1`,
    `metad_http_requests_total{${data},method="GET",status="200"} 1`,
    'metad_http_requests_total{app="metadata",route="self",method="GET",status="200"} 1',
  ]);
  for (const line of [
    '# TYPE metad_http_requests_total counter',
    '# TYPE metad_http_request_seconds histogram',
    `metad_http_request_seconds_bucket{le="0.001",${data}} 0`,
    `metad_http_request_seconds_bucket{le="0.0025",${data}} 3`,
    `metad_http_request_seconds_bucket{le="0.25",${data}} 4`,
    `metad_http_request_seconds_bucket{le="+Inf",${data}} 4`,
    `metad_http_request_seconds_count{${data}} 4`,
    'metad_http_request_seconds_bucket{le="60",app="metadata",route="self"} 0',
    'metad_http_request_seconds_count{app="metadata",route="self"} 1',
  ])
    expect(lines).toContain(line);
});

test('a scrape counts each earlier request once', async () => {
  const tally = new RequestMetrics('metad_http');
  for (const total of [1000, 2000]) {
    for (let i = 0; i < 1000; i += 1) tally.observe(report());
    const counts = (await tally.metrics()).match(/(?<=_(?:total|count)\{.*\} )\d+/g);
    expect(counts?.map(Number)).toEqual([total, total]);
  }
});

test('Prometheus can read each line of the metrics of the HTTP thread', async () => {
  const metrics = new HttpMetrics();
  metrics.observe(report());
  metrics.observe(report({ app: 'metadata', route: '/*?wait=true', method: 'GET', seconds: 20 }));
  const few = { used: 3, limit: 9 };
  const port = { budget: few, pipelined: { size: 1 } };
  const budgets = { waits: few, queue: few, transfers: { received: few, sent: few } };
  const text =
    (await metrics.text(budgets, { metadata: port, manage: port })) +
    (await readsWithoutTokenText({ reported: 7, required: 0 }));
  expect(text).toMatch(/^metad_waiters 3$/m);
  expect(text).toMatch(/^metad_waiters_limit 9$/m);
  expect(text).toMatch(/^metad_http_request_body_limit_bytes 9$/m);
  expect(text).toMatch(/^metad_http_connections\{port="manage"\} 3$/m);
  expect(text).toMatch(/^metad_http_requests_total\{.*wait=true.* 1$/m);
  expect(text).toMatch(/^metad_reads_without_token_total\{mode="reported"\} 7$/m);
  expect(text, 'waits are not timed').not.toMatch(/^metad_http_request_seconds.*wait=true/m);
  expect(text.endsWith('\n')).toBe(true);
  const line = /^(?:# (?:HELP|TYPE) \w+ .+|\w+(?:\{\w+="[^"]*"(?:,\w+="[^"]*")*\})? [\d.e+-]+)$/;
  for (const one of text.split('\n').filter((each) => each !== '')) expect(one).toMatch(line);
});

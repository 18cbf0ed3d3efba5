import { z } from 'zod';
import { answerOf } from '../http/answer.ts';
import type { Form } from '../http/negotiate.ts';
import { record } from '../render/document.ts';
import { renderDocument } from '../render/render.ts';
import type { Replica } from '../replica.ts';
import { type Route, route } from '../routes/route.ts';

/** Renders the metrics of the node. */
export type MetricsPage = () => Promise<{ readonly contentType: string; readonly body: string }>;

const JSON_FORM: Form = { format: 'json', pretty: false };
const REASONS = z.object({ status: z.literal('notReady'), reasons: z.array(z.string()) });

/** Routes about the node itself. */
export function nodeRoutes(replica: Replica, metrics: MetricsPage | undefined): Route[] {
  return [
    healthRoute(),
    route({
      method: 'GET',
      path: '/ready',
      tag: 'node',
      summary: 'Whether the node can serve requests',
      scope: 'open',
      answers: {
        200: {
          description: 'The node is ready',
          content: { 'application/json': z.object({ status: z.literal('ready') }) },
        },
        503: {
          description: 'The node is not ready, with the reasons',
          content: { 'application/json': REASONS },
        },
      },
      handle() {
        const reasons = reasonsAgainst(replica);
        const isReady = reasons.length === 0;
        const document = isReady ? record({ status: 'ready' }) : record({ status: 'notReady', reasons });
        const body = renderDocument(document, JSON_FORM);
        return answerOf({ status: isReady ? 200 : 503, form: JSON_FORM, body, version: null });
      },
    }),
    ...(metrics === undefined ? [] : [metricsRoute(metrics)]),
  ];
}

/** `GET /health`, on both ports. */
export function healthRoute(): Route {
  const body = renderDocument(record({ status: 'up' }), JSON_FORM);
  const answer = answerOf({ form: JSON_FORM, body, version: null });
  return route({
    method: 'GET',
    path: '/health',
    tag: 'node',
    summary: 'Whether the process is running',
    scope: 'open',
    answers: {
      200: {
        description: 'The process is running',
        content: { 'application/json': z.object({ status: z.literal('up') }) },
      },
    },
    handle: () => answer,
  });
}

function reasonsAgainst(replica: Replica): string[] {
  const { hasLeader, caughtUp, isStopping, isStuck, quarantine, removal, waitsFor, lackOfRoom } =
    replica.status();
  return [
    ...(isStopping ? ['this node is stopping'] : []),
    ...(isStuck ? ['the consensus thread is stuck'] : []),
    ...(quarantine ? [`this node is ${quarantine}`] : []),
    ...(removal ? [removal] : []),
    ...(waitsFor ? [waitsFor] : []),
    ...(lackOfRoom ? [`this node falls behind: ${lackOfRoom}`] : []),
    ...(hasLeader ? [] : ['no leader is known']),
    ...(caughtUp ? [] : ['this node has not caught up']),
  ];
}

function metricsRoute(metrics: MetricsPage): Route {
  return route({
    method: 'GET',
    path: '/metrics',
    tag: 'node',
    summary: 'Metrics in the text format of Prometheus',
    scope: 'metrics',
    answers: { 200: { description: 'Metrics', content: { 'text/plain': z.string() } } },
    async handle() {
      const { contentType, body } = await metrics();
      return { status: 200, contentType, body, length: Buffer.byteLength(body), version: null, headers: {} };
    },
  });
}

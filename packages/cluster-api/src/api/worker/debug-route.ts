import { availableParallelism, loadavg } from 'node:os';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createRoute } from '@hono/zod-openapi';
import type { NodeDiagnostics, ThreadDiagnostics } from '@metad/metad-api/client';
import {
  addRoute,
  FEW_VALUES,
  jsonBody,
  needs,
  type PortApp,
  type Result,
  respond,
  response,
  type ShapeOf,
  unavailable,
} from '@metad/metad-api/internal';
import { z } from 'zod';
import { cpuLimit, memoryLimit } from '../../process/cgroups.ts';
import { PACKAGE_VERSION } from '../../process/program.ts';
import { diagnoseThread } from '../../process/thread-diagnostics.ts';
import { PROFILE_MS } from '../../user-input/values.ts';
import { jsonAnswer } from '../routes/openraft-json.ts';
import type { ChannelReplica } from './channel-replica.ts';

/** How long to wait for the consensus thread after the end of the profile. */
const CONSENSUS_GRACE_MS = 10_000;

const DURATION_RULE = `expected a whole number of milliseconds from ${PROFILE_MS.min} to ${PROFILE_MS.max}`;
const DURATION = z.int(DURATION_RULE).min(PROFILE_MS.min, DURATION_RULE).max(PROFILE_MS.max, DURATION_RULE);
const DOCUMENT = z.record(z.string(), z.unknown());
const THREAD = z.object({
  heap: DOCUMENT.describe("V8's heap statistics"),
  profile: DOCUMENT.describe('A CPU profile in the format of Chrome DevTools'),
  log: z.array(z.looseObject({ time: z.string() })).describe('Recent log lines, redacted'),
} satisfies ShapeOf<ThreadDiagnostics>);
const DIAGNOSTICS = z.object({
  id: z.int(),
  process: DOCUMENT.describe('Versions, uptime, and the use of memory and CPU'),
  settings: DOCUMENT.nullable().describe(
    'The redacted settings of the node. Null if the consensus thread did not respond',
  ),
  consensus: THREAD.nullable().describe(
    'Diagnostics of the consensus thread. Null if the consensus thread did not respond',
  ),
  http: THREAD,
} satisfies ShapeOf<NodeDiagnostics>);

/** The node's part of `metadctl debug`. It reads no replicated state, so it needs neither a leader nor a quorum. */
export function debugRoute(app: PortApp, replica: ChannelReplica): void {
  const route = createRoute({
    method: 'post',
    path: '/v1/cluster/debug',
    operationId: 'collectDiagnostics',
    tags: ['node'],
    summary: 'Profile this node, and return its diagnostics for a support bundle. It needs no quorum',
    ...needs(['admin']),
    request: { body: jsonBody(z.strictObject({ duration_ms: DURATION })) },
    'x-max-body-values': FEW_VALUES,
    responses: { 200: response('The diagnostics', { 'application/json': z.object({ Ok: DIAGNOSTICS }) }) },
  });
  let isProfiling = false;
  addRoute(app, route, async (c) => {
    if (isProfiling) {
      const message = 'this node is already recording a CPU profile; try again in a minute';
      return respond(c, { reason: 'conflict', message });
    }
    isProfiling = true;
    const request = new AbortController();
    const unsubscribe = c.get('http').onGone(() => request.abort());
    try {
      return respond(c, await diagnose(replica, c.req.valid('json').duration_ms, request.signal));
    } catch (error) {
      if (!request.signal.aborted) throw error;
      return respond(c, unavailable('the profile was canceled because the client disconnected'));
    } finally {
      unsubscribe();
      request.abort();
      isProfiling = false;
    }
  });
}

async function diagnose(replica: ChannelReplica, durationMs: number, signal: AbortSignal): Promise<Result> {
  signal.throwIfAborted();
  const facts = describeProcess();
  const [http, result] = await Promise.all([
    diagnoseThread(durationMs, signal),
    Promise.race([
      replica.runTask({ type: 'debug', durationMs }, signal),
      sleep(durationMs + CONSENSUS_GRACE_MS, null, { signal, ref: false }),
    ]),
  ]);
  const fromConsensus =
    result !== null && 'body' in result
      ? JSON.parse(await text(Readable.from(result.body)))
      : { settings: null, consensus: null };
  return jsonAnswer({ Ok: { id: replica.status().id, process: facts, http, ...fromConsensus } });
}

function describeProcess(): object {
  return {
    release: PACKAGE_VERSION,
    nodejs: process.version,
    platform: `${process.platform}-${process.arch}`,
    uptime_seconds: process.uptime(),
    cpus: Math.min(availableParallelism(), cpuLimit()),
    load_average: loadavg(),
    rss_bytes: process.memoryUsage.rss(),
    memory_limit_bytes: memoryLimit(),
    resource_usage: process.resourceUsage(),
  };
}

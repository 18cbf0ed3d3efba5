import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { reservePorts } from '../harness/ports.ts';
import { end, start, startServer } from './processes.mjs';

export const METAD = fileURLToPath(new URL('../../packages/cluster-api/bin/metad.js', import.meta.url));
const READY_LIMIT_MS = 120_000;

/**
 * Starts three durable nodes with default settings, and waits until all are ready. `options` are those of
 * startServer, `logLevel`, the `script` of the previous release, further `flags` of the first start, and `advertise`,
 * which maps a cluster port to the port that peers connect to. `wrapper` maps a cluster port to the node's `prefix`.
 */
export async function startCluster(dir, options) {
  const nodes = [];
  for (let id = 1; id <= 3; id += 1) nodes.push({ ...(await makeNode(id, dir)), options });
  for (const node of nodes) node.advertised = (await options?.advertise?.(node.cluster)) ?? node.cluster;
  const initial = nodes.map(({ id, advertised }) => `${id}=127.0.0.1:${advertised}`).join(',');
  for (const node of nodes) startNode(node, ['--initial_cluster', initial, ...(options?.flags ?? [])]);
  // All at once: a node that has ended keeps the others from becoming ready, and only its log says why.
  await Promise.all(nodes.map(untilReady));
  return {
    nodes,
    leader: () => findLeader(nodes),
    addLearner: async (flags = []) => {
      const learner = { ...(await makeNode(nodes.length + 1, dir)), options };
      startNode(learner, ['--standby', ...flags]);
      nodes.push(learner);
      await untilAnswered(learner, '/health');
      const added = await post(nodes[0].cluster, '/add-learner', [
        learner.id,
        `127.0.0.1:${learner.cluster}`,
      ]);
      if (added.Ok === undefined) throw new Error(`the learner was not added: ${JSON.stringify(added)}`);
      return learner;
    },
    stop: () => Promise.all(nodes.map(({ child }) => end(child, 'SIGTERM'))),
  };
}

async function makeNode(id, dir) {
  const [metadata, manage, cluster] = await reservePorts(3);
  return { id, metadata, manage, cluster, dir: join(dir, `node-${id}`), child: null };
}

/** Starts a node's process. Without flags in `begin`, it continues with its data. */
export function startNode(node, begin = []) {
  const ports = { listen: node.metadata, listen_manage: node.manage, listen_cluster: node.cluster };
  const listen = Object.entries(ports).flatMap(([flag, port]) => [`--${flag}`, `127.0.0.1:${port}`]);
  const { logLevel = 'warn', script, collects, wrapper } = node.options ?? {};
  const own = ['--id', String(node.id), '--data_dir', node.dir, '--xff', '--log_level', logLevel];
  const flags = [...own, ...listen, ...begin];
  node.child = script
    ? start('sh', [script, ...flags])
    : startServer([METAD, ...flags], { collects, prefix: wrapper?.(node.cluster) });
}

export function untilReady(node) {
  return untilAnswered(node, '/ready');
}

async function untilAnswered(node, path) {
  for (const deadline = Date.now() + READY_LIMIT_MS; Date.now() < deadline; await sleep(10)) {
    if (node.child.exitCode !== null) throw new Error(`node ${node.id} ended:\n${node.child.log}`);
    if ((await statusOf(`http://127.0.0.1:${node.manage}${path}`)) === 200) return;
  }
  throw new Error(`${path} of node ${node.id} never answered 200:\n${node.child.log}`);
}

/** The status of a GET, or 0 if there is no answer. */
export async function statusOf(url, headers = {}) {
  try {
    const answer = await fetch(url, { headers });
    await answer.arrayBuffer();
    return answer.status;
  } catch (error) {
    if (error instanceof TypeError) return 0;
    throw error;
  }
}

/** Returns an answer without the headers that Node.js adds itself, so that a bare server can repeat it. */
export async function recordAnswer(url, requestHeaders) {
  const answer = await fetch(url, { headers: requestHeaders });
  const { date, connection, 'keep-alive': keepAlive, ...headers } = Object.fromEntries(answer.headers);
  return { status: answer.status, headers, body: await answer.text() };
}

/** Writes through the manage port. */
export async function put(node, path, document) {
  const answer = await fetch(`http://127.0.0.1:${node.manage}/v1/${path}`, {
    method: 'PUT',
    body: JSON.stringify(document),
  });
  const text = await answer.text();
  if (answer.status !== 200) throw new Error(`PUT ${path}: ${answer.status} ${text.slice(0, 300)}`);
}

/** The metrics of a node in the format of Prometheus. */
export async function metricsOf(node) {
  const answer = await fetch(`http://127.0.0.1:${node.manage}/metrics`);
  return answer.text();
}

async function post(port, path, document) {
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, {
    method: 'POST',
    body: JSON.stringify(document),
  });
  return answer.json();
}

async function findLeader(nodes) {
  const answer = await fetch(`http://127.0.0.1:${nodes[0].cluster}/metrics`);
  const { Ok } = await answer.json();
  return nodes.find(({ id }) => id === Ok.current_leader);
}

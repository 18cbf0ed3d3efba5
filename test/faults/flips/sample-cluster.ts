import { hash } from 'node:crypto';
import { expect } from 'vitest';
import {
  AS_ADMIN,
  QUESTIONS,
  readAnswer,
  TOKEN,
  TOKEN_FLAGS,
  writeSample,
} from '../../compatibility/sample-state.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { stateFileOf } from '../../harness/disks.ts';
import { send, versionOf } from '../../harness/http.ts';
import { Database } from '../../harness/sqlite.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { startLearner } from '../learner.ts';
import { READER_IP } from '../load/requests.ts';
import { PATIENT } from '../load/strict-load.ts';

export const VOTERS = [1, 2, 3];
export const [LEARNER, INVITED] = [4, 5];
export const FLAGS = [...TOKEN_FLAGS, ...PATIENT];

/** Enough for a deletion to get a table of its own. */
const MANY = Object.fromEntries(Array.from({ length: 10_001 }, (_, i) => [i, '']));

/** Starts three voters, a learner and an invited one, with rows in every table. Returns the token of a credential. */
export async function formWithSample(cluster: Cluster): Promise<string> {
  cluster.useToken(TOKEN);
  await cluster.add(1, ...FLAGS);
  await cluster.start(1);
  const write = async (method: string, path: string, body?: unknown) => {
    const headers = { ...AS_ADMIN, 'Idempotency-Key': hash('sha1', method + path) };
    const { ports } = cluster.node(1);
    const reply = await send({ port: ports.manage, method, path, headers, body: JSON.stringify(body) });
    expect(reply.status, reply.text).toBe(200);
    return reply;
  };
  await waitUntil(async () => {
    const { feature_level, max_feature_level } = (await cluster.metrics(1)).Ok;
    return feature_level === max_feature_level;
  }, 'the highest feature level');
  const token = await writeSample(cluster.node(1));
  const readsAll = { put: '/v1/rule', value: { [READER_IP]: [{ path: '/', mode: 1 }] } };
  await write('POST', '/v1/batch', { do: [readsAll], expose: true });
  await write('PUT', '/v1/data/many', MANY);
  await write('DELETE', '/v1/data/many');
  await write('POST', '/v1/undo', { version: versionOf(await write('PUT', '/v1/data/mistake', 'x')) });
  for (const id of [2, 3, LEARNER]) await startLearner(cluster, id, { flags: FLAGS });
  expect(await cluster.changeMembership(1, VOTERS)).toHaveProperty('Ok');
  const admin = cluster.client([1], { token: TOKEN });
  await cluster.addInvited(INVITED, (await admin.cluster.invite()).invitation, ...PATIENT);
  await cluster.start(INVITED);
  return token ?? '';
}

/** What guests and operators get from a node. An invited learner has only guests. */
export async function answersOf(
  cluster: Cluster,
  id: number,
  token: string,
): Promise<Record<string, unknown>> {
  const node = cluster.node(id);
  const answers: Record<string, unknown> = {};
  for (const question of [...QUESTIONS, `${READER_IP} /`, 'manage /v1/credentials', 'manage /v1/identity'])
    if (!node.isInvited || !question.startsWith('manage'))
      answers[question] = await readAnswer(node, question);
  if (node.isInvited) return answers;
  const headers = { Authorization: `Bearer ${token}` };
  return {
    ...answers,
    credential: (await send({ port: node.ports.manage, path: '/v1/data', headers })).status,
  };
}

/** SQLite's verdict on the state of a node, and a hash of each table. It shares no code with the nodes' own hash. */
export function rowsOf(cluster: Cluster, id: number): string[] {
  const db = new Database(stateFileOf(cluster, id), { readonly: true });
  try {
    const tables = db
      .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY lower(name)")
      .all();
    const hashes = (tables as { name: string }[]).map(({ name }) => {
      const rows = db
        .prepare(`SELECT * FROM ${name} ORDER BY 1, 2${/^kept$/i.test(name) ? ', 3' : ''}`)
        .all();
      // SQLite ignores the case of names, so a flip there is no damage.
      return `${name.toLowerCase()} ${hash('sha1', JSON.stringify((rows as object[]).map(Object.values)))}`;
    });
    return [String(db.prepare('PRAGMA integrity_check').pluck().get()), ...hashes];
  } finally {
    db.close();
  }
}

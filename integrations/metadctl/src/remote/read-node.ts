import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { json } from 'node:stream/consumers';

// Prints as JSON what a node says about itself, or else what its files say. survey.sh runs this as the user metad, with
// the Node.js of the machine's package. So it imports nothing of ours, and reads only columns that all releases have.

const [dataDir = '', tokenFile = '', host = '', port = ''] = process.argv.slice(2);

/** The certificate may have expired, so it is not checked. `localAddress` keeps the token from leaving this machine. */
async function askNode(): Promise<unknown> {
  const [token] = readFileSync(tokenFile, 'utf8').trim().split(/\s/);
  const request = get({
    ...{ host, port, localAddress: host, path: '/v1/cluster/status', rejectUnauthorized: false },
    headers: { authorization: `Bearer ${token}`, accept: 'application/json' },
    signal: AbortSignal.timeout(5_000),
  });
  return Object(await json((await once(request, 'response'))[0])).Ok;
}

function query(file: string, sql: string) {
  const db = new DatabaseSync(file, { readOnly: true });
  try {
    return db.prepare(sql).get();
  } finally {
    db.close();
  }
}

/** Reads a copy of the log, because a node locks it. */
async function readData(): Promise<unknown> {
  if (!names.some((name) => /^(log|state(-\d+)?)\.db$/.test(name))) return null;
  const folder = mkdtempSync('/var/tmp/metad-survey-');
  try {
    for (const name of ['log.db', 'log.db-wal'])
      if (names.includes(name)) copyFileSync(join(dataDir, name), join(folder, name));
    const log = join(folder, 'log.db');
    const { cluster, generation } =
      query(log, 'SELECT * FROM state_file LEFT JOIN identity USING (id)') ?? {};
    const file = join(dataDir, generation === 1 ? 'state.db' : `state-${generation}.db`);
    const state = query(file, 'SELECT * FROM state') ?? {};
    if (cluster === null && state.version === 0) return null;
    const later = `FROM entry WHERE idx > ${Number(state.applied_index)} AND type`;
    const { membership } =
      query(log, `SELECT CAST(payload AS TEXT) AS membership ${later} = 2 ORDER BY idx DESC`) ?? state;
    const pending = query(log, `SELECT count(*) AS unapplied ${later} = 1`);
    const last = query(log, 'SELECT term FROM entry ORDER BY idx DESC LIMIT 1');
    const lastTerm = Math.max(Number(last?.term ?? 0), Number(state.applied_term));
    return {
      cluster,
      version: state.version,
      lastTerm,
      membership: JSON.parse(String(membership)),
      ...pending,
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function readSuccessor(): Promise<unknown> {
  return JSON.parse(readFileSync(join(dataDir, 'retired.json'), 'utf8'));
}

const names = statSync(dataDir, { throwIfNoEntry: false }) ? readdirSync(dataDir) : [];
// A text in place of a part says why that part is missing.
const status = await askNode().catch(String);
const data = status instanceof Object ? null : await readData().catch(String);
const successor = await readSuccessor().catch(String);
process.stdout.write(JSON.stringify({ status, data, successor, names: names.slice(-1000) }));

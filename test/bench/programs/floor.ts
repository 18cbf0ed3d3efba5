// The least that a first read of /self needs: one look-up and one range scan in SQLite, joined with a prepared shared part.
// Its argument is a `FloorJob` as JSON. Prints its port.

import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { addressOf, hostOf, nameOf, SHARED_VALUES } from '../../../examples/learner-capacity/fleet.ts';

export interface FloorJob {
  /** A new database. */
  readonly file: string;
  readonly hosts: number;
}

const { file, hosts }: FloorJob = JSON.parse(process.argv[2] ?? '');
const require = createRequire(new URL('../../../packages/kv-store/package.json', import.meta.url));
const db = new (require('better-sqlite3'))(file);
db.pragma('journal_mode = WAL');
db.exec(`
  CREATE TABLE mapping (address TEXT PRIMARY KEY, target TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE data (path TEXT PRIMARY KEY, value TEXT NOT NULL);
`);
const addMapping = db.prepare('INSERT INTO mapping VALUES (?, ?)');
const addValue = db.prepare('INSERT INTO data VALUES (?, ?)');
db.transaction(() => {
  for (let n = 0; n < hosts; n += 1) {
    const own = `/nodes/${nameOf(n)}`;
    addMapping.run(addressOf(n), own);
    for (const [name, value] of Object.entries(hostOf(n).data)) addValue.run(`${own}/${name}`, value);
  }
})();
db.pragma('wal_checkpoint(TRUNCATE)');

const targetOf = db.prepare('SELECT target FROM mapping WHERE address = ?').pluck();
const leavesIn = db.prepare('SELECT path, value FROM data WHERE path > ? AND path < ?').raw();
const shared = JSON.stringify(SHARED_VALUES);

const server = createServer((request, response) => {
  const target: string = targetOf.get(request.headers['x-forwarded-for']);
  const leaves: [string, string][] = leavesIn.all(`${target}/`, `${target}0`);
  const own = leaves.map(([path, value]) => `"${path.slice(target.length + 1)}":${JSON.stringify(value)}`);
  const body = `{"cluster":${shared},"node":{${own.join(',')}}}`;
  response.writeHead(200, { 'Content-Type': 'application/json', 'Content-Length': body.length });
  response.end(body);
});
server.listen(0, '127.0.0.1', () => console.log((server.address() as AddressInfo).port));

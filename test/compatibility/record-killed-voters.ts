import { execFileSync } from 'node:child_process';
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { NodeSet } from '../harness/node-set.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { WriteStream } from '../harness/write-stream.ts';
import { isBehind, type KilledVoters, readBacklog, VOTERS } from './killed-voters.ts';
import { RELEASES_FOLDER, ROOT } from './release.ts';

const USAGE = `Kills three voters of a release during writes, and saves their data directories in
test/compatibility/releases/VERSION/killed-voters.tar.gz.

  --checkout PATH   A built checkout of the release (default: this one)
  --node PATH       The Node.js that runs it (default: this one)`;

const BASE_PORT = 22_900;
const CLIENTS = 60;
const ACKNOWLEDGED_WRITES = 200;
const ATTEMPTS = 200;

const { values } = parseArgs({
  options: {
    checkout: { type: 'string', default: ROOT },
    node: { type: 'string', default: process.execPath },
    help: { type: 'boolean' },
  },
});
const metad = resolve(values.checkout, 'packages/cluster-api/bin/metad.js');

/** Returns false if the voters were killed at a moment when they had applied too much. */
async function tryRecording(nodes: NodeSet, archive: string): Promise<boolean> {
  const script = join(nodes.scratch('release'), 'metad.sh');
  // 0.1.0 refuses to start with a variable that it does not know.
  writeFileSync(
    script,
    'unset METAD_DRAIN_TIME METAD_DISK_RESERVE; exec "$RELEASE_NODE" "$RELEASE_METAD" "$@"\n',
  );
  for (const id of VOTERS) {
    await nodes.addRecorded(id, BASE_PORT + id);
    nodes.install(id, script);
    nodes.setEnvironment(id, { RELEASE_NODE: values.node, RELEASE_METAD: metad });
  }
  await nodes.form(VOTERS.length);
  const stream = new WriteStream(nodes, 'killed', CLIENTS);
  await waitUntil(() => stream.acknowledged.length >= ACKNOWLEDGED_WRITES, 'enough writes');
  await nodes.kill9(...VOTERS);
  await stream.stop();

  const files = nodes.scratch('files');
  const backlogs = VOTERS.map((id) => {
    const dataDir = join(files, `${id}`);
    renameSync(nodes.node(id).dataDir, dataDir);
    // This file only occupies space, with random bytes that don't compress.
    rmSync(join(dataDir, 'disk-reserve'), { force: true });
    return readBacklog(dataDir, stream.writes);
  });
  const counts = backlogs.map(
    ({ entries, keys }) => `${entries} entries (${keys.length} acknowledged writes)`,
  );
  console.log(`not applied: ${counts.join(', ')}`);
  if (!isBehind(backlogs)) return false;
  const recorded: KilledVoters = { basePort: BASE_PORT, writes: stream.writes };
  writeFileSync(join(files, 'cluster.json'), JSON.stringify(recorded));
  execFileSync('tar', ['-czf', archive, '-C', files, 'cluster.json', ...VOTERS.map(String)]);
  return true;
}

async function record(): Promise<void> {
  const version = execFileSync(values.node, [metad, '--version'], { encoding: 'utf8' }).replace('metad ', '');
  const archive = join(RELEASES_FOLDER, version.trim(), 'killed-voters.tar.gz');
  if (existsSync(archive)) throw new Error(`${archive} exists`);
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const nodes = new NodeSet();
    if (await tryRecording(nodes, archive).finally(() => nodes.close()))
      return console.log(`recorded ${archive}`);
  }
  throw new Error(`in ${ATTEMPTS} attempts, the voters never had enough unapplied entries`);
}

if (values.help) console.log(USAGE);
else await record();

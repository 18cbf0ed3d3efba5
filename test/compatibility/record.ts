import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { versionOf } from '../harness/http.ts';
import { NodeSet } from '../harness/node-set.ts';
import { readExports } from './exports.ts';
import { type DocumentedNames, keepDocumented, NAMES_FILE, readDocumentedNames } from './names.ts';
import { RELEASES_FOLDER, ROOT, type StoredState } from './release.ts';
import {
  AS_ADMIN,
  HISTORY,
  manage,
  QUESTIONS,
  readAnswer,
  TOKEN_FLAGS,
  writeLease,
  writeOnce,
  writeSample,
} from './sample-state.ts';
import { findServed, readMetrics, readParameters, UNDESCRIBED_ROUTES } from './served.ts';

const USAGE = `Runs a release, saves its stored data in test/compatibility/releases/VERSION, and replaces the list of documented
names in test/compatibility/releases/documented-names.json.

  --checkout PATH   A built checkout of the release (default: this one)
  --node PATH       The Node.js that runs it (default: this one)`;

const { values } = parseArgs({
  options: {
    checkout: { type: 'string', default: ROOT },
    node: { type: 'string', default: process.execPath },
    help: { type: 'boolean' },
  },
});
const checkout = resolve(values.checkout);

function scriptOf(program: string): string {
  return join(checkout, 'packages/cluster-api/bin', `${program}.js`);
}

function run(program: string, ...args: string[]): string {
  return execFileSync(values.node, [scriptOf(program), ...args], { encoding: 'utf8' });
}

function flagsIn(help: string): string[] {
  return (help.match(/(?<=^ {2})-[\w-]+(, -[\w-]+)?/gm) ?? []).flatMap((names) => names.split(', '));
}

function readCommands(words: readonly string[] = []): DocumentedNames['commands'] {
  const help = run('metadctl', ...words, '--help');
  const variables = help.match(/(?<=env:\s+)METADCTL_\w+/g) ?? [];
  const own = { [['metadctl', ...words].join(' ')]: [...flagsIn(help), ...variables].join(' ') };
  if (!/^Usage: .*\[command\]/.test(help)) return own;
  const names = (help.match(/(?<=^ {2})(?!metadctl)[a-z][a-z|-]*/gm) ?? []).flatMap((name) =>
    name.split('|'),
  );
  return Object.assign(own, ...names.map((name) => readCommands([...words, name])));
}

async function startRelease(nodes: NodeSet): Promise<void> {
  const script = join(nodes.scratch('release'), 'metad.sh');
  writeFileSync(script, 'exec "$RELEASE_NODE" "$RELEASE_METAD" "$@"\n');
  nodes.install(1, script);
  nodes.setEnvironment(1, { RELEASE_NODE: values.node, RELEASE_METAD: scriptOf('metad') });
  await nodes.form(1, ...TOKEN_FLAGS);
}

/** Leaves a backup and the data directory of a killed node in `folder`. */
async function recordState(nodes: NodeSet, folder: string): Promise<StoredState> {
  await startRelease(nodes);
  const node = nodes.node(1);
  const token = await writeSample(node);
  await writeOnce(node);
  const answers = await Promise.all(
    QUESTIONS.map(async (question) => [question, await readAnswer(node, question)]),
  );
  const lease = await writeLease(node);
  answers.push([HISTORY, await readAnswer(node, HISTORY)]);
  const version = versionOf(await manage(node, 'GET', '/v1/data'));
  const backup = await fetch(`http://${node.addr}/backup`, { headers: AS_ADMIN });
  writeFileSync(join(folder, 'backup'), Buffer.from(await backup.arrayBuffer()));
  run('metadctl', 'verify', join(folder, 'backup'));
  await nodes.kill9(1);
  // This file only occupies space, with random bytes that don't compress.
  rmSync(join(node.dataDir, 'disk-reserve'), { force: true });
  renameSync(node.dataDir, join(folder, 'data'));
  return { version, token, lease, answers: Object.fromEntries(answers) };
}

async function recordNames(nodes: NodeSet, release: string): Promise<DocumentedNames> {
  await startRelease(nodes);
  const node = nodes.node(1);
  await writeSample(node);
  const flags = flagsIn(run('metad', '--help'));
  const settings = flags.filter((flag) => /^--(?!(help|version|check)$)/.test(flag));
  const parameters = await readParameters(node);
  const known = readDocumentedNames().routes;
  return {
    release,
    flags,
    variables: settings.map((flag) => `METAD_${flag.slice(2).toUpperCase()}`),
    commands: readCommands(),
    routes: await findServed(node, [
      ...new Set([...Object.keys(parameters), ...UNDESCRIBED_ROUTES, ...known]),
    ]),
    parameters,
    metrics: await readMetrics(node),
    exports: keepDocumented(readExports(checkout, values.node), checkout),
  };
}

async function record(): Promise<void> {
  const release = run('metad', '--version').replace('metad ', '').trim();
  const folder = join(RELEASES_FOLDER, release);
  if (existsSync(folder))
    throw new Error(`${folder} exists; delete it only if that version was never published`);
  const nodes = new NodeSet();
  try {
    const files = nodes.scratch('files');
    const state = await recordState(nodes, files);
    const names = await recordNames(nodes, release);
    mkdirSync(folder);
    execFileSync('tar', ['-czf', join(folder, 'data.tar.gz'), '-C', files, 'backup', 'data']);
    writeFileSync(join(folder, 'state.json'), `${JSON.stringify(state, null, 2)}\n`);
    writeFileSync(NAMES_FILE, `${JSON.stringify(names, null, 2)}\n`);
    console.log(`recorded ${folder}`);
  } finally {
    await nodes.close();
  }
}

if (values.help) console.log(USAGE);
else await record();

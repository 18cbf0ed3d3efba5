import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { tokenFrom } from '../../harness/identity-verifier.ts';
import { listedCommands } from '../../harness/metadctl-commands.ts';
import { serveOtherStores } from '../../harness/other-stores.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';
import { CHAPTERS, type Chapter } from './transcript.ts';

// Runs every command of the program on three nodes, and compares the output with transcript.txt.

const TRANSCRIPT = fileURLToPath(new URL('transcript.txt', import.meta.url));
const TOKEN = '0f8fad5bd9cb469fa16570867728950e';
const TOKENS = ['--manage_token', TOKEN, '--cluster_token', TOKEN];
/** Nodes that wait to be added. */
const SPARE = [4, 5];

const cluster = useCluster();
let home = '';
const stores = await serveOtherStores();
afterAll(() => stores.close());

async function formCluster(): Promise<void> {
  await cluster.form(3, ...TOKENS);
  for (const id of SPARE) {
    await cluster.add(id, ...TOKENS, '--standby');
    cluster.launch(id);
  }
  const { data, cluster: nodes } = cluster.client([1], { token: TOKEN, author: 'ann' });
  await nodes.transferLeader(1);
  await data.merge('/', {
    nodes: { 'web-1': { zone: 'a', ntp: '10.0.0.9' }, 'web-2': { zone: 'b', ntp: '10.0.0.9' } },
    roles: { web: { port: '80', password: 'secret' } },
  });
  await data.merge('/nodes/web-2', { zone: 'c' });
  home = cluster.scratch('home');
  writeFileSync(join(home, 'token'), TOKEN, { mode: 0o600 });
  writeFileSync(join(home, 'metadctl'), `#!/bin/sh\nexec '${process.execPath}' '${METADCTL}' "$@"\n`);
  writeFileSync(join(home, 'timeout'), TIMEOUT);
  for (const name of ['metadctl', 'timeout']) chmodSync(join(home, name), 0o755);
}

/** Stands in for `timeout SECONDS COMMAND`. It waits for the first output instead of the clock. */
const TIMEOUT = `#!/bin/bash
shift
exec 3< <(exec "$@")
IFS= read -r line <&3 && echo "$line" && kill $! && cat <&3 && exit 124
`;

/** Runs a line in a shell, as an operator would. Returns everything that it prints. */
function run(line: string): Promise<string> {
  const endpoints = [1, 2, 3].map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join();
  const env = {
    PATH: `${home}:${process.env.PATH}`,
    HOME: home,
    USER: 'ann',
    METADCTL_ENDPOINTS: endpoints,
    METADCTL_TOKEN_FILE: join(home, 'token'),
  };
  return new Promise((resolve) => {
    const shell = execFile('bash', ['-c', `exec 2>&1\n${line}`], { cwd: home, env }, (_, output) => {
      const { exitCode } = shell;
      resolve(exitCode === 0 ? output : `${output}(exit code ${exitCode})\n`);
    });
    shell.stdin?.end();
  });
}

/** Sends what the guest of web-1 would. */
async function reportBoot(): Promise<void> {
  const host = await cluster.client([1], { token: TOKEN }).hosts.get('web-1');
  const boot = new URLSearchParams({
    instance_id: host.found ? host.value.instanceId : '',
    hostname: 'web-1',
    pub_key_ed25519: `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'Example'.repeat(6)}0`,
  });
  const guest = {
    port: cluster.node(1).ports.metadata,
    method: 'POST',
    headers: { 'X-Forwarded-For': '10.0.0.11' },
  };
  await send({ ...guest, path: '/phone-home', body: String(boot) });
  await send({ ...guest, path: '/openstack/latest/password', body: btoa('an encrypted password') });
}

async function askAsGuests(): Promise<void> {
  for (const path of ['/self/node', '/self/rack']) await cluster.metadata(1, path, '10.0.0.12');
  await cluster.metadata(1, '/latest/meta-data', '10.0.0.77');
}

/** Waits for the keys of all voters, and saves the token of a host. */
async function saveToken(): Promise<void> {
  const { hosts, identity } = cluster.client([1, 2], { token: TOKEN });
  await waitUntil(async () => (await identity.get()).keys.length >= 3, 'the keys');
  await hosts.put('web-3', { addresses: ['10.0.0.13'], identity: { audiences: ['vault'] } });
  writeFileSync(join(home, 'web-3.jwt'), await tokenFrom(cluster, 1, '10.0.0.13'));
}

const SHOWN_VERSION = /(\bversion"?:?|\bundo|--before|--from|--to) (\d+)/gi;

/** The addresses of the nodes, and those that the transcript shows instead. */
function addresses(): [real: string, shown: string][] {
  return cluster.ids.flatMap((id): [string, string][] => {
    const { manage, cluster: peers } = cluster.node(id).ports;
    return [
      [`127.0.0.1:${manage}`, `10.0.0.${id}:9611`],
      [`127.0.0.1:${peers}`, `10.0.0.${id}:21001`],
    ];
  });
}

/** Runs all commands of a chapter, and returns them with their output. */
async function transcriptOf({ commands }: Chapter): Promise<string> {
  let text = '';
  for (const command of commands) {
    if (command.startsWith('metadctl host wait')) await reportBoot();
    if (command === 'metadctl requests web-2') await askAsGuests();
    if (command === 'metadctl identity keys') await saveToken();
    const newest = Math.max(0, ...[...text.matchAll(SHOWN_VERSION)].map(([, , version]) => Number(version)));
    let line = command.replaceAll('VERSION', String(newest));
    for (const [real, shown] of addresses()) line = line.replaceAll(shown, real);
    const output = await run(line.replace(/10\.0\.0\.99:\d+/, stores.address));
    text += `${text === '' ? '' : '\n'}$ ${line}\n${withShownTimes(output)}`;
  }
  return text;
}

/** The columns VERSION, APPLIED and LAG of `metadctl status`. */
const STATUS_NUMBERS = /(?<=(?:leader|follower|learner) +)(\d+ +)(\d+ +)\d+/g;

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The transcript pretends that all commands run at this time. */
const SHOWN_NOW = Date.parse('2027-01-31T09:30:00Z');

/** Moves dates and times to the transcript's calendar. Each keeps its form, and its distance from now in whole days or hours. */
function withShownTimes(output: string): string {
  return output.replace(
    /(\d{4}-\d\d-\d\d)(?:([ T])(\d\d:\d\d(?::\d\d)?))?/g,
    (real, date, separator, time) => {
      const unit = time === undefined ? DAY_MS : HOUR_MS;
      const now = time === undefined ? Math.floor(Date.now() / DAY_MS) * DAY_MS : Date.now();
      const distance = Math.round((Date.parse(`${date}T${time ?? '00:00'}Z`) - now) / unit) * unit;
      return new Date(SHOWN_NOW + distance).toISOString().slice(0, real.length).replace('T', separator);
    },
  );
}

/** Replaces everything that differs between two runs. Columns keep their width. */
function normalize(text: string): string {
  // A follower may lag for a moment, so all nodes show the leader's version.
  const newest = / leader +(\d+)/.exec(text)?.[1] ?? '';
  let normal = text;
  for (const [real, shown] of addresses())
    normal = normal.replaceAll(`${real}  `, `${shown.padEnd(real.length)}  `).replaceAll(real, shown);
  return normal
    .replaceAll(home || '~', '~')
    .replace(/\b\d+[sm] ago( +)?/g, (_, gap) => (gap ? '2s ago  ' : '2s ago'))
    .replace(/\b(WHEN|ASKED) +(?=NO[DT]E)/g, (_, heading) => heading.padEnd('2s ago  '.length))
    .replace(/(?<=^nbf: +)\S+/gm, '2027-01-31T09:29:05.000Z')
    .replace(/(?<=^exp: +)\S+/gm, '2027-01-31T09:35:00.000Z')
    .replace(/^[0-9a-f]{32}(?= +(\d))/gm, (_, node) => hash('md5', node))
    .replace(/(?<=signing +\S+ +)\S+ +\S+$/gm, '2027-03-02T09:30:00Z  2027-03-02T09:36:00Z')
    .replace(/[\d.]+ KiB in [\d.]+ s/g, '20 KiB in 0.2 s')
    .replace(/[\d.]+ (K|[MGT])iB/g, (_, unit) => (unit === 'K' ? '20 KiB' : '20 GiB'))
    .replace(/FREE +RTT +CPU +/g, 'FREE    RTT   CPU  ')
    .replace(/(?<=20 GiB) +(\d+ ms|-) +\d+% +\d+ +\d+$/gm, '  0 ms  3%   0        0')
    .replace(/-\d{8}T\d{6}Z(-v\d+)-[0-9a-f]{8}/g, '-20270131T093000Z$1-9f86d081')
    .replace(/(?<=agrees +)[0-9a-f]{12}\b/g, '9f86d081884c')
    .replace(/(?<=confirmed by nodes )[\d, ]+ and \d+/g, '1 and 2')
    .replace(/(?<=at version )\d{15}\b/g, '180138780000000')
    .replace(/(?<=at log index )\d+/g, '28')
    .replace(/index \d+ of term \d+, leader \d+/g, 'index 28 of term 2, leader 1')
    .replace(/\b[0-9a-f]{64}\b/g, '9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08')
    .replace(
      STATUS_NUMBERS,
      (_, version, applied) => `${newest.padEnd(version.length)}${'14'.padEnd(applied.length)}0`,
    )
    .replace(/\bh-[0-9a-f]{24}\b/g, 'h-5c1e0b7a93d24f68a0b1c2d3')
    .replace(/\bi-[0-9a-f]{17}\b/g, 'i-0a1b2c3d4e5f67890')
    .replace(/(?<=^|invitation )[0-9a-f]{12}\b/gm, '3f9a1c07be52')
    .replace(/^The voters have loopback addresses.*\n/m, '')
    .replace(/metad_[\w-]{20,}/g, 'metad_SECRET')
    .replace(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, '0f8fad5b-d9cb-469f-a165-70867728950e');
}

test('the commands print what transcript.txt shows', { ...LONG_ONLY, timeout: 1_200_000 }, async () => {
  await formCluster();
  const parts = [];
  for (const chapter of CHAPTERS) parts.push(`## ${chapter.group}`, (await transcriptOf(chapter)).trimEnd());
  await expect(`${normalize(parts.join('\n\n'))}\n`).toMatchFileSnapshot(TRANSCRIPT);
});

test('every command is in the transcript', () => {
  const lines = CHAPTERS.flatMap(({ commands }) => commands);
  const missing = listedCommands()
    .map(({ path }) => path)
    .filter((path) => !lines.some((line) => `${line} `.includes(`metadctl ${path} `)));
  expect(missing).toEqual([]);
});

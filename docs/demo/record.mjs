/**
 * Records docs/demo/demo.svg from a real cluster: `npm start -- --fresh` in one terminal, `node docs/demo/record.mjs` in
 * another. A wait on node 3 ends with a write through node 1; then the leader is killed, and the next write and read go on.
 */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);
const bash = async (command) => (await run('bash', ['-c', command])).stdout.trimEnd();
const TYPING_MS = 28;
const READING_MS = 900;
const END_MS = 4_000;

/** What is shown: each line with its time in the film. */
const lines = [];
let now = 300;

/** Runs the command and shows it with what it prints, and with the time that it takes. */
async function show(command) {
  type(command);
  const began = performance.now();
  const output = await bash(command);
  print(output, performance.now() - began);
}

function type(text) {
  now += TYPING_MS * text.length;
  lines.push({ at: now, prompt: true, text });
}

function print(output, tookMs) {
  now += Math.max(tookMs, 60);
  for (const text of output === '' ? [] : output.split('\n')) lines.push({ at: now, prompt: false, text });
  now += READING_MS;
}

const release = '127.0.0.1:9611/v1/data/clusters/shop/release';
await show('curl 127.0.0.1:8082/self/cluster/release');
const wait = "curl '127.0.0.1:8082/self/cluster/release?wait=true' &";
type(wait);
const waiting = bash(wait.replace(' &', ''));
await delay(500);
now += READING_MS;
await show(`curl -X PUT -d '"2.5.0"' ${release}`);
print(await waiting, 0);
const metrics = JSON.parse(await bash('curl -s 127.0.0.1:21001/metrics'));
const leader = metrics.Ok.current_leader;
const [writer, reader] = [1, 2, 3].filter((id) => id !== leader);
const pid = readFileSync(new URL('../../.metad/leader.pid', import.meta.url), 'utf8');
type(`kill -9 ${pid.trim()}    # node ${leader}, the leader`);
process.kill(Number(pid), 'SIGKILL');
print('', 0);
await show(`curl -X PUT -d '"2.6.0"' ${release.replace('9611', String(9610 + writer))}`);
await show(`curl 127.0.0.1:${8079 + reader}/self/cluster/release`);
writeFileSync(new URL('demo.svg', import.meta.url), film(lines, now + END_MS));

function film(shown, lengthMs) {
  const [width, lineHeight, top] = [820, 22, 50];
  const height = top + shown.length * lineHeight + 14;
  const percent = (at) => ((100 * at) / lengthMs).toFixed(2);
  const styles = shown.map(
    ({ at }, i) =>
      `@keyframes l${i}{0%,${percent(at)}%{opacity:0}${percent(at + 1)}%,100%{opacity:1}}.l${i}{animation:l${i} ${lengthMs}ms infinite}`,
  );
  const rows = shown.map(({ prompt, text }, i) => {
    const mark = prompt ? '<tspan class="p">$ </tspan>' : '';
    return `<text class="l${i}" x="20" y="${top + 14 + i * lineHeight}">${mark}${escaped(text)}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img" aria-label="A wait ends with a write through another node; the leader is killed, and the next read is answered">
<style>text{font:14px ui-monospace,Menlo,Consolas,monospace;fill:#d7dce2;white-space:pre}.p{fill:#6cc070}
${styles.join('\n')}</style>
<rect width="${width}" height="${height}" rx="8" fill="#1b1f24"/>
${['#ec6a5e', '#f4bf4f', '#61c554'].map((fill, i) => `<circle cx="${22 + i * 20}" cy="22" r="6" fill="${fill}"/>`).join('')}
${rows.join('\n')}
</svg>
`;
}

function escaped(text) {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

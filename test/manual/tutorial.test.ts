import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { releasePorts, reserveRow } from '../harness/ports.ts';
import { testEnvironment } from '../harness/script-process.ts';
import { ROOT } from '../runner/parts.ts';
import { skipFor } from '../runner/skips.ts';
import { patternOf, read, stepsIn } from './markdown.ts';

// Types the tutorial into one shell, with other ports, and compares the output.

const PAGE = 'docs/tutorial.md';
const SHOWN_PORTS = [8080, 9610, 21000].flatMap((base) => [0, 1, 2, 3, 4].map((id) => base + id));
/** These show the state of one node, which may be a moment behind. All other commands run once. */
const LOCAL_READ = /^(sleep \d; )?(cat \w+$|curl .*(:808\d\/|\/ready|\/metrics)[^>]*$)/;
const NEEDS_CURL = skipFor(spawnSync('curl', ['--version']).error ? 'curl is missing' : null);

/** Provides a temporary directory. The nodes belong to the shell. */
const cluster = useCluster();

/** Returns a function that runs a command. The shell and its jobs end with the test, or with this process. */
function openShell(folder: string) {
  const env = testEnvironment({ TMPDIR: folder });
  const shell = spawn('bash', { cwd: ROOT, env, detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
  shell.stdin.write("trap 'kill -9 -- -$$' EXIT\n");
  onTestFinished(() => void shell.kill());
  const exitCodes = createInterface(shell.stdout)[Symbol.asyncIterator]();
  const [out, errors] = [join(folder, 'out'), join(folder, 'errors')];
  return async (command: string): Promise<string> => {
    shell.stdin.write(`{ ${command}\n} < /dev/null > ${out} 2> ${errors}; echo $?\n`);
    const { value: code } = await exitCodes.next();
    if (code !== '0') throw new Error(`${command} ended with ${code}: ${readFileSync(errors, 'utf8')}`);
    return readFileSync(out, 'utf8').replaceAll('\r\n', '\n').trimEnd();
  };
}

test(`${PAGE} shows what its commands print`, NEEDS_CURL, async () => {
  const ports = await reserveRow(SHOWN_PORTS.length);
  onTestFinished(() => releasePorts(ports));
  const withPorts = (text: string) =>
    text.replace(/\b\d{4,5}\b/g, (shown) => `${ports[SHOWN_PORTS.indexOf(Number(shown))] ?? shown}`);
  const run = openShell(cluster.scratch('tutorial'));
  const steps = (read(PAGE).match(/^## .*/gm) ?? []).flatMap((heading) => stepsIn(PAGE, heading));
  expect(steps.map(({ command }) => command)).toContain('kill -9 $(cat node1.pid)');

  for (const { command, output } of steps) {
    const [typed, shown] = [withPorts(command), patternOf(withPorts(output ?? ''))];
    if (LOCAL_READ.test(command)) await expect.poll(() => run(typed), { message: command }).toMatch(shown);
    else expect(await run(typed), command).toMatch(shown);
  }
});

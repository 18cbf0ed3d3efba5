import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(3));

function watch(...args: readonly string[]): ScriptProcess {
  const endpoints = [1, 2, 3].map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join(',');
  return new ScriptProcess(METADCTL, ['watch', ...args], { METADCTL_ENDPOINTS: endpoints });
}

test('watch runs a command for each change, and for the last one in spite of a failed node', async () => {
  const { data } = cluster.client([2, 3]);
  await data.merge('/roles/web', { port: '80' });
  const script = 'echo "$1 $METAD_PATH $METAD_VERSION $(cat)"';
  const watching = watch('/roles/web/port', '--', 'sh', '-c', script, 'sh', '--some-flag');
  await waitUntil(() => watching.log.includes('80'), 'the first run');
  await data.merge('/roles/db', 'x');
  const { version } = await data.merge('/roles/web/port', '81');
  await waitUntil(() => watching.log.includes(`--some-flag /roles/web/port ${version} 81\n`), 'the change');

  await cluster.process(1).end('SIGKILL');
  for (const port of ['82', '83', '84']) await data.merge('/roles/web/port', port);
  await waitUntil(() => watching.log.endsWith(' 84\n'), 'the last change');
  expect(await watching.end('SIGTERM')).toMatchObject({ code: 0 });
});

test('watch shows what changed, and fails if it cannot run the command', async () => {
  const { data } = cluster.client([2, 3]);
  await data.replace('/roles', { web: { port: '80' } });
  const watching = watch('/roles');
  await waitUntil(() => watching.log.includes('+ /roles/web/port  80\n'), 'the content');
  await data.merge('/roles/web/port', '81');
  await waitUntil(() => watching.log.endsWith('~ /roles/web/port  80 → 81\n'), 'the change');
  await watching.end('SIGTERM');
  const failing = watch('/roles', '--', './missing');
  expect(await failing.exited).toMatchObject({ code: 1 });
  expect(failing.log).toContain('cannot run ./missing');
});

test('watch ends when nobody reads its output', async () => {
  const { data } = cluster.client([2, 3]);
  const endpoints = `127.0.0.1:${cluster.node(2).ports.manage}`;
  const watching = spawn(process.execPath, [METADCTL, 'watch', '/roles', '--endpoints', endpoints], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(watching, 'exit');
  await once(watching.stdout, 'data');
  watching.stdout.destroy();
  await data.merge('/roles/web/port', '90');
  expect(await ended).toEqual([0, null]);
});

/** A zombie has ended. */
function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

/** Watches with a shell script that prints `pids: PID…` and a full stop when it has started its processes. */
async function watchWith(script: string) {
  const watching = watch('/roles', '--', 'sh', '-c', script);
  const [, list = ''] = await waitUntil(() => /pids: ([\d ]+)\./.exec(watching.log), 'the program');
  const running = () => list.split(' ').map(Number).filter(isRunning);
  onTestFinished(() => {
    for (const pid of running()) process.kill(pid, 'SIGKILL');
  });
  const ended = () => waitUntil(() => watching.exit, 'the end of watch', 20_000);
  return { watching, running, ended };
}

test.for(['SIGTERM', 'SIGINT', 'SIGHUP'] as const)(
  'watch passes %s on to its program',
  LINUX_ONLY,
  async (signal) => {
    const { watching, running, ended } = await watchWith(
      `trap 'echo got ${signal}; exit' ${signal.slice(3)}; echo "pids: $$."; while :; do sleep 0.1; done`,
    );
    watching.signal(signal);
    expect(await ended()).toMatchObject({ code: 0 });
    expect(watching.log).toContain(`got ${signal}`);
    expect(running()).toEqual([]);
  },
);

test(
  "watch ends its program's children: with a new session, without an environment, or without a parent",
  LINUX_ONLY,
  async () => {
    const { watching, running, ended } = await watchWith(
      'setsid sleep 120 & a=$!; env -i sleep 120 & b=$!; c=$(sleep 120 >&2 & echo $!); echo "pids: $$ $a $b $c."; wait',
    );
    expect(running()).toHaveLength(4);
    watching.signal('SIGTERM');
    expect(await ended()).toMatchObject({ code: 0 });
    expect(running()).toEqual([]);
  },
);

test.for([
  ['after a while', false],
  ['at a second signal', true],
] as const)('watch kills a program that ignores the signal %s', LINUX_ONLY, async ([, isRepeated]) => {
  const { watching, running, ended } = await watchWith(
    `trap '' TERM; sleep 120 & trap 'echo got TERM' TERM; echo "pids: $$ $!."; wait; wait`,
  );
  watching.signal('SIGTERM');
  if (isRepeated) {
    await waitUntil(() => watching.log.includes('got TERM'), 'the first signal', 20_000);
    watching.signal('SIGTERM');
  }
  expect(await ended()).toMatchObject({ code: 0 });
  expect(running()).toEqual([]);
});

import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { stepsIn } from '../../manual/markdown.ts';
import { Operator } from './operator.ts';

// Follows two pages of the guide as one story, and compares the output. Steps that need apt are left to the system tests.
// For the tasks that `metadctl cluster` does, it follows the manual's procedures without that command.

const RUNNING = 'docs/guide/keep-it-running.md';
const RECOVER = 'docs/guide/recover.md';
/** These commands only look, and their output takes a moment to settle after a change. */
const LOOKS = /^metadctl (status|check health)$/;

const cluster = useCluster();
let operator: Operator;

beforeAll(async () => {
  operator = new Operator(cluster);
  await operator.formCluster();
  await run(`echo '{"port": 8080, "workers": 4}' | metadctl put /roles/web -f -`);
});

async function run(commands: string): Promise<string> {
  const { code, output } = await operator.run(commands);
  expect(code, `${commands}\n${output}`).toBe(0);
  return output;
}

/** Hides what differs between runs: numbers, the last comparison, the leader, the nodes that answer first, and the widths of columns. */
function shapeOf(output: string): string {
  return output
    .replace(/^last comparison: .*/m, 'last comparison')
    .replace(/\d[\d.]*( [KMGT]iB)?/g, 'N')
    .replace(/nodes (N, )?N and N/, 'nodes N')
    .replace(/\b(leader|follower)\b/g, 'ROLE')
    .replace(/ +/g, ' ')
    .trim();
}

/** `…` stands for any text. A slow command also prints its progress, so further lines may come between those of the page. */
function patternOf(output: string): RegExp {
  const parts = shapeOf(output).split('…');
  const lines = parts
    .map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'))
    .join('.*')
    .split('\n');
  return new RegExp(`^${lines.map((line) => `(.*\n)?${line}`).join('\n')}$`, 's');
}

async function follow(page: string, heading: string): Promise<void> {
  const steps = stepsIn(page, heading);
  expect(steps).not.toEqual([]);
  for (const { command, output } of steps) {
    const pattern = patternOf(output ?? '…');
    const look = async (): Promise<string> => shapeOf((await operator.run(command)).output);
    if (LOOKS.test(command)) await expect.poll(look, { timeout: 60_000, interval: 250 }).toMatch(pattern);
    else expect(shapeOf(await run(command)), command).toMatch(pattern);
  }
}

test('Check the health', () => follow(RUNNING, '## Check the health'));

test('Take a backup', () => follow(RUNNING, '## Take a backup'));

test('Renew the certificates', async () => {
  const [renewal] = stepsIn('docs/operations/certificates.md', '## Renew them');
  await run(renewal?.command ?? 'false');
  for (const id of cluster.ids)
    await waitUntil(() => cluster.process(id).log.includes('reloaded'), `a reload of node ${id}`);
});

test('Data was deleted', async () => {
  await follow(RECOVER, '## Data was deleted');
  expect(await run('metadctl get /roles/web/workers')).toBe('4\n');
});

test('A node is lost', async () => {
  await cluster.stop(3);
  await follow(RECOVER, '## A node is lost');
  await run(`ssh root@10.0.0.3 'rm -rf /var/lib/metad && systemctl start metad'`);
  expect(await run('metadctl member replace 3 3 10.0.0.3:21001')).toMatch(
    /node 3 votes\nthe cluster can lose 1 more voter\n$/,
  );
});

test('The quorum is lost', async () => {
  await run('metadctl status --wait');
  await cluster.kill9(2, 3);
  const backup = await run('metadctl backup metad.backup --force --local --endpoints https://10.0.0.1:9611');
  expect(backup).toContain('no quorum has confirmed this backup');
  await follow('docs/operations/backup-and-restore.md', '## Restore');
  expect(await run('metadctl confirm-restore --yes')).toContain('Confirmed.');
  expect(await run('metadctl status --wait')).toMatch(/ \d{15} .*the cluster can lose 1 more voter\n$/s);
  expect(await run('metadctl get /roles/web/workers --endpoints https://10.0.0.3:9611')).toBe('4\n');
});

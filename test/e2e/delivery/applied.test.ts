import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send, versionOf } from '../../harness/http.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// `rollout --applied` on two voters and an invited learner, with guests that ask like a curl loop. The tests build on each other.

const LEARNER = 11;
const cluster = useCluster();

/** One path of one guest, with the version of its last answer. */
class Guest {
  readonly #node: number;
  readonly #address: string;
  #version = 0;
  #answer: Promise<unknown> = Promise.resolve();

  constructor(node: number, address: string) {
    this.#node = node;
    this.#address = address;
  }

  async read(minVersion: number): Promise<void> {
    await this.#ask(`min_version=${minVersion}`);
  }

  /** Waits for the open long poll, if there is one. The next one says what became of its answer. */
  async poll(claim: (version: number) => string): Promise<void> {
    await this.#answer;
    this.#answer = this.#ask(`wait=true&timeout=600&prev_version=${this.#version}&${claim(this.#version)}`);
    // The last one ends with the cluster.
    void Promise.allSettled([this.#answer]);
  }

  async #ask(query: string): Promise<void> {
    const [port, headers] = [cluster.node(this.#node).ports.metadata, { 'X-Forwarded-For': this.#address }];
    // A long poll stays open through several tests.
    this.#version = versionOf(await send({ port, path: `/self/role?${query}`, headers, timeoutMs: 600_000 }));
  }
}

const applied = (version: number) => `applied=${version}`;
const [first, second] = [new Guest(LEARNER, '10.0.0.1'), new Guest(2, '10.0.0.2')];
let version = 0;

function run(line: string): Promise<Ran> {
  return metadctl(...line.split(' '), ...cluster.endpoints(1));
}

/** The exit code and the document of a rollout. Warnings come before and after it. */
async function gateResult(line: string): Promise<object> {
  const { code, output } = await run(`rollout ${line} -o json`);
  return { code, ...JSON.parse(output.replace(/^metadctl: .*$/gm, '')) };
}

async function write(line: string): Promise<number> {
  return Number((await run(`${line} -o value`)).output);
}

beforeAll(async () => {
  await cluster.form(2);
  const manage = cluster.client([1]);
  await cluster.addInvited(LEARNER, (await manage.cluster.invite()).invitation);
  await cluster.start(LEARNER);
  for (const n of [1, 2])
    await manage.hosts.put(`web-${n}`, { addresses: [`10.0.0.${n}`], mapping: { role: '/roles/web' } });
  ({ version } = await manage.data.merge('/roles/web', { port: '80' }));
  for (const guest of [first, second]) await guest.read(version);
});

test('a host that never says what it applies is named, and does not pass', async () => {
  await first.poll(applied);
  await waitUntil(async () => (await run('requests web-1')).output.includes(`applied ${version}`), 'a claim');
  const { code, output } = await run(`rollout ${version} --applied --timeout 1s`);
  expect(code).toBe(1);
  expect(output).toMatch(
    /^delivered +web-2 .* never reported .*\nA host in the state delivered .*applied=VERSION/m,
  );
  expect(output).toContain('is not applied after 1s: 1 only delivered, 0 behind and 0 unknown');
  expect((await run(`rollout ${version} --wait`)).code).toBe(0);
  expect((await run(`rollout ${version} --state failed`)).code).toBe(2);
  expect(await gateResult(`${version} --applied`)).toMatchObject({ code: 0, outcome: 'pending' });
  expect(await gateResult(`${version} --min-applied 1`)).toMatchObject({ code: 1, outcome: 'pending' });
});

test('the wait passes when the last host has said so', async () => {
  const waiting = run(`rollout ${version} --wait --applied`);
  await second.poll(applied);
  const output = `Version ${version}: 2 applied, 0 failed, 0 delivered, 0 behind, 0 idle, 0 unknown.\n`;
  expect(await waiting).toEqual({ code: 0, output });
});

test('a host whose agent never started passes, unless --min-applied demands it', async () => {
  const added = await write('host add spare 10.0.0.3 --path role=/roles/web');
  const { code, output } = await run(`rollout ${added} --wait --applied`);
  expect([code, output]).toEqual([0, expect.stringContaining('warning: no host has applied')]);
  for (const [minimum, minApplied, outcome] of [
    ['2', 2, 'passed'],
    ['66%', 2, 'passed'],
    ['67%', 3, 'pending'],
  ] as const)
    expect(await gateResult(`${version} --min-applied ${minimum}`)).toMatchObject({
      code: outcome === 'passed' ? 0 : 1,
      outcome,
      minApplied,
    });
  const nobody = await write('put /roles/wbe/port 81');
  expect(await gateResult(`${nobody} --min-applied 100% --timeout 1s`)).toMatchObject({
    code: 1,
    outcome: 'timed out',
  });
  expect((await run(`rollout ${nobody} --min-applied 1`)).output).toContain(
    'affects fewer hosts than --min-applied requires',
  );
  for (const minimum of ['0', '0%', '101%', '1.5', '1000001', '%'])
    expect((await run(`rollout ${version} --min-applied ${minimum}`)).code).toBe(2);
});

test('a failure ends the wait at once, and names the host and the step', async () => {
  version = await write('put /roles/web/port bad');
  const waiting = run(`rollout ${version} --applied --timeout 10m`);
  await first.poll((got) => `failed=${got}&step=check`);
  const { code, output } = await waiting;
  expect(code).toBe(1);
  expect(output).toContain(`run metadctl undo ${version}`);
  expect(output).toContain(`version ${version} has failed on web-1 at the step check`);
  expect((await run('requests web-1')).output).toContain(`wait is open; failed ${version} at check`);
});

test('after the undo all is well, but the version itself is not applied', async () => {
  await second.poll(applied);
  const undo = await write(`undo ${version} --yes`);
  for (const guest of [first, second]) await guest.poll(applied);
  expect(await run(`rollout ${undo} --wait --applied`)).toMatchObject({ code: 0 });
  const { code, output } = await run(`rollout ${version} --applied --timeout 10m`);
  expect([code, output]).toEqual([1, expect.stringContaining(`metadctl rollout ${undo} --applied`)]);
  expect(await gateResult(`${version} --wait --applied`)).toMatchObject({ code: 1, outcome: 'superseded' });
});

test('a host that was failing before a version gets no advice to undo it, and can be left out', async () => {
  const failed = (got: number) => `failed=${got}&step=reload`;
  const change = async (port: number) => {
    version = await write(`put /roles/web/port ${port}`);
    await Promise.all([first.poll(failed), second.poll(applied)]);
    return await gateResult(`${version} --wait --ignore-failing`);
  };
  expect(await change(81)).toMatchObject({ code: 1, outcome: 'failed', failingBefore: 0 });
  const since = version;
  await change(82);
  await waitUntil(async () => (await run('requests web-1')).output.includes(`failed ${version}`), 'a claim');
  const { code, output } = await run(`rollout ${version} --wait --applied`);
  expect([code, output]).toEqual([1, expect.not.stringContaining('undo')]);
  expect(output).toMatch(new RegExp(`^failed +web-1 .* already failing since version ${since};`, 'm'));
  // Of web-2 and the idle host.
  expect(await gateResult(`${version} --wait --ignore-failing --min-applied 50%`)).toMatchObject({
    code: 0,
    outcome: 'passed',
    minApplied: 1,
    failingBefore: 1,
  });
  expect(await run(`rollout ${version} --ignore-failing --min-applied 3`)).toMatchObject({
    code: 1,
    output: expect.stringContaining(
      'Too few hosts remain for --min-applied after ignoring those that were already failing.',
    ),
  });
});

test('a lock-out is named as the cause', async () => {
  version = await write('host edit web-2 --remove-rule /roles/web --allow /role/web');
  const { code, output } = await run(`rollout ${version} --wait --applied`);
  expect(code).toBe(1);
  expect(output).toContain(`run metadctl undo ${version}`);
  expect(output).toContain(
    'has failed on web-2 (it is locked out: its rules hide every target of its mapping)',
  );
});

import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { versionOf } from '../../harness/http.ts';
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
    this.#version = versionOf(await cluster.metadata(this.#node, `/self/role?${query}`, this.#address));
  }
}

const applied = (version: number) => `applied=${version}`;
const [first, second] = [new Guest(LEARNER, '10.0.0.1'), new Guest(2, '10.0.0.2')];
let version = 0;

function run(line: string): Promise<Ran> {
  return metadctl(...line.split(' '), ...cluster.endpoints(1));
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
  expect(output).toMatch(/^delivered +web-2 .* never said .*\nA delivered host .*applied=VERSION/m);
  expect(output).toContain('is not applied after 1s: 1 only delivered, 0 behind and 0 unknown');
  expect((await run(`rollout ${version} --wait`)).code).toBe(0);
  expect((await run(`rollout ${version} --state failed`)).code).toBe(2);
});

test('the wait passes when the last host has said so', async () => {
  const waiting = run(`rollout ${version} --wait --applied`);
  await second.poll(applied);
  const output = `Version ${version}: 2 applied, 0 failed, 0 delivered, 0 behind, 0 idle, 0 unknown.\n`;
  expect(await waiting).toEqual({ code: 0, output });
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
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, versionOf } from '../../harness/http.ts';
import { seeds } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import {
  addressOf,
  type Contents,
  collide,
  contentsOf,
  leavesOf,
  networkOf,
  numbersIn,
  type Resource,
  textOf,
} from './model.ts';
import { refactor, Step } from './refactorings.ts';
import { installProvider, missingTofu, Workspace } from './workspace.ts';

// Random refactorings of one configuration, with the real `tofu`, beside DHCP leases and the data of others.

const STORIES = Number(process.env.TOFU_STORIES ?? 4);
const STEPS = 20;

const cluster = useCluster();
vi.setConfig({ testTimeout: 1_200_000 });
let env: NodeJS.ProcessEnv;

interface Stored {
  readonly name: string;
  readonly range: string;
  readonly id: string;
  readonly maxLag: number;
  readonly mapping: { readonly role: string };
  readonly addresses: string[];
  readonly networks: string[];
}

async function ask(method: string, path: string, body?: unknown) {
  const reply = await cluster.manage(1, method, path, body);
  expect(reply, `${method} ${path}: ${reply.text}`).toMatchObject({ status: 200 });
  return reply;
}

const version = async (): Promise<number> => versionOf(await ask('GET', '/v1/fleet'));
const list = async (what: 'hosts' | 'ranges' | 'networks'): Promise<Stored[]> =>
  (json(await ask('GET', `/v1/${what}`)) as Record<string, Stored[]>)[what] ?? [];

async function readContents(): Promise<Contents> {
  const numberOf = ({ mapping }: Stored) => Number(mapping.role.split('/')[2]);
  return {
    data: leavesOf(json(await ask('GET', '/v1/data'))),
    host: Object.fromEntries((await list('hosts')).map((one) => [one.name, numberOf(one)])),
    range: Object.fromEntries((await list('ranges')).map((one) => [one.range, numberOf(one)])),
    network: Object.fromEntries((await list('networks')).map((one) => [one.name, one.maxLag])),
  };
}

class Story {
  readonly log: string[] = [];
  readonly #tofu: Workspace;
  readonly #random: Random;
  #present: Pick<Step, 'resources' | 'others'> = { resources: [], others: [] };
  #lastNumber = 0;

  constructor(tofu: Workspace, seed: number) {
    this.#tofu = tofu;
    this.#random = new Random(seed);
  }

  newStep(): Step {
    return new Step(this.#present, this.#random, () => ++this.#lastNumber);
  }

  async begin(): Promise<void> {
    const step = this.newStep();
    while (step.resources.length + step.others.length < 10) {
      const one = step.invent();
      if (![...step.resources, ...step.others].some((other) => collide(one, other))) step.add(one);
    }
    step.outcome = 'applied';
    await this.run(step);
    const next = this.newStep();
    for (const one of next.resources.splice(0, 3)) {
      next.forgotten.push(addressOf(one));
      next.others.push(one);
    }
    next.outcome = 'applied';
    await this.run(next);
  }

  async run(step: Step): Promise<void> {
    const tofu = this.#tofu;
    const state = this.#present.resources.length > 0 ? tofu.state : '';
    const configuration = step.resources.map(textOf).join('');
    tofu.write(configuration + step.blocks.join(''));
    if (step.forgotten.length > 0) await tofu.ok('state', 'rm', ...step.forgotten);
    for (const address of step.tainted) await tofu.ok('taint', address);
    await this.#serveDhcp(step);
    const planned = await version();
    const parallelism = `-parallelism=${this.#random.pick([1, 10])}`;
    const plan = await tofu.attempt('plan', '-out=saved', parallelism, ...step.options);
    expect(await version(), 'a plan writes nothing').toBe(planned);
    await this.#serveDhcp(step);
    const [hosts, before] = [await list('hosts'), await version()];
    const result = plan.hasSucceeded ? await this.#apply(step, parallelism) : plan;
    const outcome = plan.hasSucceeded ? (result.hasSucceeded ? 'applied' : 'failed') : 'refused';
    this.log.push(`${step.names.join(' and ') || 'the start'}: ${outcome}`);
    expect(outcome, result.output).toBe(step.outcome ?? outcome);
    expect(result.output).not.toMatch(/bug in the provider|Plugin did not respond/);
    if (result.hasSucceeded) {
      expect(await readContents()).toEqual(contentsOf([...step.resources, ...step.others]));
      await this.#expectAddresses(step, hosts);
      this.#present = step;
      tofu.write(configuration);
      await this.#serveDhcp(step);
      await tofu.expectEmptyPlan();
    } else {
      await this.#expectNoLoss(step, result.output);
      for (let undone = await version(); undone > before; undone--)
        await ask('POST', '/v1/undo', { version: undone });
      writeFileSync(join(tofu.folder, 'terraform.tfstate'), state);
    }
  }

  /** Sometimes one resource goes first, with -target. The saved plan is then out of date. */
  async #apply(step: Step, parallelism: string) {
    const tofu = this.#tofu;
    const target = this.#random.pick(step.resources.filter(({ isLate }) => !isLate));
    const isPlain = step.blocks.length + step.options.length === 0;
    if (target === undefined || !isPlain || this.#random.chance(0.8))
      return await tofu.attempt('apply', parallelism, 'saved');
    const first = await tofu.attempt('apply', '-auto-approve', `-target=${addressOf(target)}`);
    return first.hasSucceeded ? await tofu.attempt('apply', '-auto-approve', parallelism) : first;
  }

  /** Binds and releases leases in the networks that the hosts have for that. */
  async #serveDhcp(step: Step): Promise<void> {
    const stored = await list('hosts');
    for (const { key, networks = [], addresses = [] } of this.#present.resources.filter(isHost)) {
      const path = `/v1/hosts/${key}/addresses`;
      for (const address of stored.find(({ name }) => name === key)?.addresses ?? [])
        if (!addresses.includes(address) && this.#random.chance(0.1))
          await ask('DELETE', `${path}/${address}`);
      for (const network of this.#random.subset(networks, 0.15))
        await ask('PUT', `${path}/${step.newAddress(network)}`);
    }
  }

  async #expectAddresses(step: Step, before: readonly Stored[]): Promise<void> {
    const after = await list('hosts');
    for (const { key, addresses, networks = [] } of step.resources.filter(isHost)) {
      const [old, now] = [before, after].map((hosts) => hosts.find(({ name }) => name === key));
      if (old !== undefined && !step.replacedHosts.includes(key)) expect(now?.id).toBe(old.id);
      const listed = this.#present.resources.find((one) => isHost(one) && one.key === key)?.addresses;
      const leases = (old?.id === now?.id ? (old?.addresses ?? []) : []).filter(
        (address) => networks.includes(networkOf(address)) && !(addresses && listed?.includes(address)),
      );
      const named = [...networks, ...(addresses ?? []).map(networkOf)];
      expect(new Set(now?.addresses), key).toEqual(new Set([...(addresses ?? []), ...leases]));
      expect(new Set(now?.networks), key).toEqual(new Set(named));
    }
  }

  /** Content that was there before, and was to be there afterwards, is in its old or its new place. */
  async #expectNoLoss(step: Step, output: string): Promise<void> {
    const [had, wanted] = [this.#present, step].map(({ resources, others }) =>
      numbersIn(contentsOf([...resources, ...others])),
    );
    const contents = await readContents();
    const lost = [...(had ?? [])].filter((one) => wanted?.has(one) && !numbersIn(contents).has(one));
    expect(lost, output).toEqual([]);
    expect(contents).toMatchObject(contentsOf(this.#present.others.filter(({ key }) => isKept(step, key))));
  }
}

const isHost = ({ kind }: Resource): boolean => kind === 'host';
const isKept = ({ others }: Step, key: string): boolean => others.some((one) => one.key === key);

describe('random refactorings', skipFor(missingTofu), () => {
  beforeAll(async () => {
    await cluster.form(1);
    const endpoints = `127.0.0.1:${cluster.node(1).ports.manage}`;
    env = { ...(await installProvider(cluster.scratch('home'))), METADCTL_ENDPOINTS: endpoints };
    // Each command starts the provider several times, and would make new certificates for each start.
    env.TF_DISABLE_PLUGIN_TLS = '1';
  });

  test.for(seeds(STORIES))('lose nothing, and end at the configuration: seed %i', async (seed) => {
    for (const { name } of await list('hosts')) await ask('DELETE', `/v1/hosts/${name}`);
    for (const { range } of await list('ranges')) await ask('DELETE', `/v1/ranges/${range}`);
    for (const { name } of await list('networks')) await ask('DELETE', `/v1/networks/${name}`);
    await ask('POST', '/v1/data', {});
    const story = new Story(await Workspace.open(cluster.scratch('state'), env, ''), seed);
    try {
      await story.begin();
      for (let i = 0; i < STEPS; i++) {
        const step = story.newStep();
        refactor(step);
        await story.run(step);
      }
    } finally {
      console.info(story.log.join('\n'));
    }
  });
});

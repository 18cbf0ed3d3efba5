import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import { EXAMPLES, startProxy } from '../../harness/example-proxy.ts';
import { macOf } from '../../harness/guest-fleet.ts';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import type { DriftingClocks } from '../causes/drifting-clocks.ts';
import { type FaultySite, LEARNER, VOTERS } from '../guests/site.ts';
import { startInvited } from '../learner.ts';

// In each round, all nodes know the current owners. Then one node becomes unable to learn more, and each address gets a
// new owner. As soon as that is acknowledged, the new owner sends requests along its route to every node.

export const FAULTS = [
  'partition',
  'lost leader',
  'pause',
  'restart',
  'removal',
  'restore',
  'slow link',
  'large write',
  'suspend',
  'slew',
] as const;
/** A slew includes a partition, and a suspend includes a pause. */
export const SHORT_FAULTS = FAULTS.filter((fault) => !['partition', 'pause', 'large write'].includes(fault));
const ROUTES = ['direct', 'nginx', 'haproxy', 'gateway'] as const;
const METHODS = ['takeover', 'new host', 'new mapping'] as const;
/** Each of these must have delivered a new owner's data at least once. */
export const SERVED = ROUTES.flatMap((route) => METHODS.map((method) => `${route}, ${method}`));

const INVITED = 5;
export const ALL = [...VOTERS, LEARNER, INVITED];
/** A fault lasts this long after the last acknowledgment, so that the requests reach the node before it recovers. */
const LINGER_MS = 500;
/** The fastest rate at which chrony corrects a clock by default. */
const SLEW = 1 / 12;

interface Address {
  readonly route: (typeof ROUTES)[number];
  readonly method: (typeof METHODS)[number];
  readonly client: string;
  /** One request goes to each of these. */
  readonly ports: readonly number[];
}

export async function play(
  site: FaultySite,
  clocks: DriftingClocks,
  { kinds, rounds, seed }: { kinds: readonly (typeof FAULTS)[number][]; rounds: number; seed: number },
): Promise<Story> {
  const { cluster } = site;
  await using cleanUp = new AsyncDisposableStack();
  await startInvited(cluster, INVITED, { flags: ['--trusted_proxies', '127.0.0.1'], network: site.network });
  const direct = ALL.map((id) => cluster.node(id).ports.metadata);
  const behindProxies = [1, LEARNER, INVITED].map((id) => cluster.node(id).ports.metadata);
  const proxyOf = async (example: (typeof EXAMPLES)[number]) => {
    const { port } = cleanUp.adopt(await startProxy(example, cluster, behindProxies), ({ stop }) => stop());
    return behindProxies.map(() => port);
  };
  const ports = { direct, nginx: await proxyOf(EXAMPLES[0]), haproxy: await proxyOf(EXAMPLES[1]) };
  // A relay that has seen the new owner on one node would not accept the old one from another. So each has one node.
  const relays = await Promise.all([...VOTERS, LEARNER].map((id) => site.startRelay([id])));
  const addresses: Address[] = [];
  for (const route of ROUTES)
    for (const method of METHODS) {
      const n = addresses.length + 1;
      const listen = () => Promise.all(relays.map((relay) => relay.listen(macOf(n), 'red')));
      if (route === 'gateway')
        addresses.push({ route, method, client: `${macOf(n)}@red`, ports: await listen() });
      else addresses.push({ route, method, client: `127.9.0.${n}`, ports: ports[route] });
    }
  const random = new Random(seed);
  const story = new Story(site, clocks, addresses, random);
  await story.reassign('no fault', null);
  const faults = random.shuffled(kinds);
  for (let round = 0; round < rounds; round += 1)
    await story.suffer(faults[round % faults.length] ?? 'pause');
  return story;
}

class Story {
  readonly leaks: string[] = [];
  /** The refusals that no handover has made necessary. */
  readonly refusals: string[] = [];
  readonly served = new Set<string>();
  readonly #site: FaultySite;
  readonly #clocks: DriftingClocks;
  readonly #addresses: readonly Address[];
  readonly #random: Random;
  readonly #reads: Promise<void>[] = [];
  #owner = 0;

  constructor(site: FaultySite, clocks: DriftingClocks, addresses: readonly Address[], random: Random) {
    this.#site = site;
    this.#clocks = clocks;
    this.#addresses = addresses;
    this.#random = random;
  }

  async suffer(fault: (typeof FAULTS)[number]): Promise<void> {
    const site = this.#site;
    const { cluster, network } = site;
    await this.#untilAllKnowTheOwners();
    const leader = await cluster.leader(VOTERS);
    const learners = [LEARNER, INVITED];
    const candidates = {
      ...{ partition: learners, 'lost leader': [leader], pause: ALL },
      ...{ 'slow link': learners, suspend: ALL, slew: learners },
    }[fault as string];
    const victim = this.#random.pick(candidates ?? [LEARNER]) ?? LEARNER;
    const backup = fault === 'restore' ? await site.backUp() : null;

    if (fault === 'slew') for (const id of ALL) this.#clocks.slew(id, id === victim ? -SLEW : SLEW);
    const wake = fault === 'suspend' ? this.#clocks.suspend(victim) : null;
    if (fault === 'pause') cluster.pause(victim);
    else if (fault === 'slow link') await this.#fallBehind(victim, leader);
    else if (fault === 'large write') this.#reads.push(this.#writeData(leader, 15_000, 10));
    else
      network.part(
        [victim],
        ALL.filter((id) => id !== victim),
      );
    if (fault === 'restart') {
      await cluster.kill9(...VOTERS);
      for (const id of VOTERS) cluster.launch(id);
    }
    if (fault === 'removal')
      await waitUntil(
        async () => (await cluster.post(leader, '/remove-learner', LEARNER)).status === 200,
        'the removal',
      );
    if (backup !== null) await site.restoreVoters(backup);
    await this.reassign(`${fault} of node ${victim}`, victim);
    wake?.();

    await sleep(LINGER_MS);
    if (fault === 'pause') cluster.resume(victim);
    if (fault === 'slew') for (const id of ALL) this.#clocks.slew(id, 0);
    network.heal();
    if (fault === 'removal' || fault === 'restore') await site.replaceLearner();
    if (fault === 'restore') await this.#inviteAgain();
    await Promise.all(this.#reads.splice(0));
  }

  /** Gives the learner a backlog of about half a minute, and checks that it still serves its guests. */
  async #fallBehind(learner: number, leader: number): Promise<void> {
    const { cluster, network } = this.#site;
    network.narrow(learner, 2_000_000);
    await this.#writeData(leader, 70, 100_000);
    await this.#site.untilCurrent(learner, false);
    for (const { route, client } of this.#addresses) {
      if (route !== 'direct') continue;
      const { status } = await send({
        port: cluster.node(learner).ports.metadata,
        path: '/self',
        from: client,
      });
      if (status !== 200) this.refusals.push(`node ${learner} behind a slow link: ${status} for ${client}`);
    }
  }

  #writeData(through: number, count: number, bytes: number): Promise<void> {
    const value = Array.from({ length: count }, () => `${this.#owner}`.padEnd(bytes, 'x'));
    return this.#write([{ put: '/v1/data/unrelated', value }], [through], true);
  }

  /** Returns after the last acknowledgment. The new owners' requests may still be open. */
  async reassign(during: string, victim: number | null): Promise<void> {
    this.#owner += 1;
    const voters = VOTERS.filter((id) => id !== victim);
    await Promise.all(
      this.#addresses.map(async (address, n) => {
        const through = this.#random.shuffled(voters);
        const isRetried = this.#random.chance(0.5);
        const [release, assignment] = this.#writesFor(address, n);
        if (release !== null) await this.#write(release, through.slice(0, 1), true);
        // The first acknowledgment may be that of a retry or of a repeat at another node.
        await this.#write(assignment, through.slice(0, 2), isRetried);
        for (const port of address.ports)
          for (const path of ['/self', '/latest/user-data'])
            this.#reads.push(this.#read(address, port, path, during));
      }),
    );
  }

  #writesFor(
    { route, method, client }: Address,
    n: number,
  ): [release: object[] | null, assignment: object[]] {
    const owner = this.#owner;
    const value = `secret of owner ${owner}.`;
    if (method === 'new mapping') {
      const path = `/tenants/${n}/${owner}`;
      const assignment = [
        { put: `/v1/data${path}`, value: { value } },
        { put: `/v1/mapping/${client}`, value: { app: path } },
      ];
      return [[{ delete: `/v1/mapping/${client}` }], assignment];
    }
    const host = {
      [route === 'gateway' ? 'macs' : 'addresses']: [client],
      ...{ takeOver: method === 'takeover', data: { value }, cloudInit: { 'user-data': value } },
    };
    const release = method === 'new host' ? [{ delete: `/v1/hosts/vm-${n}-${owner - 1}` }] : null;
    return [release, [{ put: `/v1/hosts/vm-${n}-${owner}`, value: host }]];
  }

  /** Sends a batch to all these nodes at once. Resolves at the first acknowledgment, and leaves the rest to `#reads`. */
  async #write(operations: object[], nodes: readonly number[], hasKey: boolean): Promise<void> {
    const headers = hasKey ? { 'Idempotency-Key': randomUUID() } : {};
    const request = { method: 'POST', path: '/v1/batch', headers, body: JSON.stringify({ do: operations }) };
    const writes = nodes.map(async (id) => {
      const reply = await waitUntil(async () => {
        const attempt = await send({ ...request, port: this.#site.cluster.node(id).ports.manage });
        return attempt.status <= 500 && attempt;
      }, 'a write');
      if (reply.status !== 200) throw new Error(`${request.body} has failed: ${reply.text}`);
    });
    this.#reads.push(...writes);
    await Promise.race(writes);
  }

  async #read({ route, method, client }: Address, port: number, path: string, during: string): Promise<void> {
    const owner = this.#owner;
    const from = route === 'gateway' ? undefined : client;
    // A refusal or a closed connection is allowed.
    const reply = await send({ port, path, from }).catch(() => null);
    for (const [, seen] of reply?.text.matchAll(/secret of owner (\d+)\./g) ?? []) {
      if (Number(seen) >= owner) this.served.add(`${route}, ${method}`);
      else this.leaks.push(`${during}: ${route}, ${method}: owner ${owner} got ${path} of owner ${seen}`);
    }
  }

  async #untilAllKnowTheOwners(): Promise<void> {
    const site = this.#site;
    await Promise.all(this.#reads.splice(0));
    await site.heal();
    const versions = () => Promise.all(ALL.map((id) => site.cluster.version(id)));
    await waitUntil(async () => new Set(await versions()).size === 1, 'one version on all nodes');
  }

  async #inviteAgain(): Promise<void> {
    const { cluster, network } = this.#site;
    await cluster.kill9(INVITED);
    rmSync(cluster.node(INVITED).dataDir, { recursive: true });
    await startInvited(cluster, INVITED, { flags: [], network });
  }
}

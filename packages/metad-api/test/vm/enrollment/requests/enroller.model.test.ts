import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong, seeds } from '../../../../../../test/runner/effort.ts';
import type { OrphanList } from '../../../../src/client/vm/managed-hosts.ts';
import { ok } from '../../../../src/core/http/problem.ts';
import {
  type Asking,
  EnrollingCluster,
  nicOf,
  type TestVm,
  USER_DATA,
  uuidOf,
} from '../../../support/enrolling-cluster.ts';
import { NODES } from '../../../support/gateway-cluster.ts';
import { settle } from '../../../support/test-node.ts';

// Two tenants share a network. They choose the names, tags, UUIDs and MAC addresses of their VMs, and the time of each
// request. An admin gives each host secrets, and prunes. Each secret says whose it is, and no VM may see another's.
//
// A gateway knows a VM only by its MAC address and its UUID. So a tenant may copy either one from the other, but not
// both. Nor does it get the MAC address of the admin's host, which has no UUID to check.

const TENANTS = ['anna', 'bert'] as const;
type Tenant = (typeof TENANTS)[number];

const secretOf = (owner: string) => `secret-of-${owner}`;
const ADMIN = { name: 'db', uuid: uuidOf(9), nic: nicOf(9) };

const JSON_BODY = { 'content-type': 'application/json' };
const REQUESTS = {
  boot: [USER_DATA, {}],
  metaData: ['/openstack/latest/meta_data.json', {}],
  noCloud: ['/nocloud/vendor-data', {}],
  all: ['/', {}],
  self: ['/self?consistency=linearizable', {}],
  poll: ['/self?wait=true&timeout=600', {}],
  stream: ['/', { headers: { accept: 'text/event-stream' } }],
  token: ['/latest/api/token', { method: 'PUT', headers: { 'x-aws-ec2-metadata-token-ttl-seconds': '600' } }],
  report: ['/openstack/latest/password', { method: 'POST' }],
  password: ['/openstack/latest/password', {}],
  identity: ['/identity/token', { method: 'POST', headers: JSON_BODY, body: '{"audience":"vault"}' }],
} as const satisfies Record<string, readonly [string, Asking]>;

const is = fc.constant;
const tenant = fc.constantFrom(...TENANTS);
const vm = fc.record({
  type: is('create'),
  tenant,
  /** Null: the name of the newest host. */
  name: fc.constantFrom(null, 'web', ADMIN.name, '../db', '*', 'a"\ninstance-id: x'),
  uuid: fc.constantFrom(uuidOf(1), uuidOf(2), uuidOf(3), uuidOf(4), ADMIN.uuid, ''),
  nics: fc.shuffledSubarray([nicOf(1), nicOf(2), nicOf(3)], { minLength: 1, maxLength: 2 }),
  tags: fc.subarray(['web', 'unlisted', 'UNLISTED', '../unlisted', '*']),
});
const request = fc.record({
  type: is('ask'),
  vm: fc.nat(),
  kinds: fc.shuffledSubarray(Object.keys(REQUESTS) as (keyof typeof REQUESTS)[], {
    minLength: 2,
    maxLength: 5,
  }),
  at: fc.constantFrom(...NODES),
  /** Without a pause, the next step races with these requests. */
  pauses: fc.boolean(),
});
const anyStep = fc.oneof(
  { weight: 3, arbitrary: vm },
  { weight: 10, arbitrary: request },
  { weight: 3, arbitrary: fc.record({ type: is('give') }) },
  { weight: 2, arbitrary: fc.record({ type: is('delete'), vm: fc.nat() }) },
  { weight: 2, arbitrary: fc.record({ type: is('undo'), back: fc.nat(3) }) },
  fc.record({ type: is('prune') }),
  fc.record({ type: is('lag'), isOn: fc.boolean() }),
  fc.record({ type: is('set'), session: fc.constantFrom(null, 'required'), holdUnregistered: fc.boolean() }),
);
type Step = typeof anyStep extends fc.Arbitrary<infer One> ? One : never;

/** How often the check had something to check. */
interface Seen {
  own: number;
  reused: number;
  pruned: number;
}

class Story {
  readonly #cluster: EnrollingCluster;
  readonly #seen: Seen;
  #vms: (TestVm & { readonly tenant: Tenant })[] = [];
  /** The tenant that has ever had a UUID together with a MAC address. */
  readonly #pairs = new Map<string, Tenant>();
  readonly #requests: (ReturnType<EnrollingCluster['begin']> & { readonly vm: TestVm; tenant: Tenant })[] =
    [];
  /** The last session token of any VM. The tenants even share it. */
  #token = '';
  /** Nothing that came before is undone. */
  readonly #firstVersion: number;

  constructor(cluster: EnrollingCluster, seen: Seen) {
    [this.#cluster, this.#seen] = [cluster, seen];
    this.#firstVersion = cluster.replica.version() + 1;
    cluster.hypervisor.inventory = () => ({ uuids: this.#vms.flatMap(({ uuid }) => uuid || []) });
  }

  static async begin(seen: Seen): Promise<Story> {
    // An identity token shows the claim of its host.
    const sign = async ({ client }: { readonly client: string }) =>
      ok(
        cluster.replica.state.read((view) => {
          const registry = view.registry();
          return String(registry.host(registry.binding(client)?.host ?? '')?.identity?.claims);
        }),
      );
    const cluster: EnrollingCluster = await EnrollingCluster.open({ signer: { sign } });
    const secret = secretOf('admin');
    const given = { data: { secret }, cloudInit: { 'user-data': secret, 'vendor-data': secret } };
    await cluster.write('PUT', '/v1/identity', { issuer: 'https://id.example.com' });
    await cluster.write('PUT', '/v1/profiles/unlisted', given);
    await cluster.write('PUT', '/v1/data', { nodes: { web: secret }, secret });
    const host = { ...given, addresses: [], macs: [ADMIN.nic], instanceId: ADMIN.uuid };
    await cluster.write('PUT', `/v1/hosts/${ADMIN.name}`, host);
    await cluster.write('PATCH', '/v1/networks/red', { reports: true });
    return new Story(cluster, seen);
  }

  async take(step: Step): Promise<void> {
    const cluster = this.#cluster;
    const chosen = 'vm' in step ? this.#vms[step.vm % this.#vms.length] : undefined;
    if (step.type === 'create') await this.#create(step);
    else if (step.type === 'give') await this.#give();
    else if (step.type === 'prune') await this.#prune();
    else if (step.type === 'lag') cluster.replica[step.isOn ? 'holdBack' : 'publishHeldBack']();
    else if (step.type === 'set') {
      const { type: _, ...settings } = step;
      await cluster.write('PATCH', '/v1/networks/red', settings);
    } else if (step.type === 'undo') {
      const version = cluster.replica.version() - step.back;
      if (version >= this.#firstVersion)
        await cluster.manage('POST', '/v1/undo', { version, overwrite: true });
    } else if (step.type === 'delete') this.#vms = this.#vms.filter((one) => one !== chosen);
    else if (chosen !== undefined) {
      for (const kind of step.kinds) this.#ask(chosen, kind, step.at);
      if (step.pauses) await settle();
    }
  }

  async #create({ tenant, name, uuid, nics, tags }: Extract<Step, { type: 'create' }>): Promise<void> {
    const pairs = uuid === '' ? [] : nics.map((nic) => `${uuid} ${nic}`);
    if (pairs.some((pair) => (this.#pairs.get(pair) ?? tenant) !== tenant)) return;
    for (const pair of pairs) this.#pairs.set(pair, tenant);
    const hostName = name ?? (await this.#cluster.hosts()).at(-1)?.name ?? '';
    this.#vms.push({ tenant, name: hostName, uuid, nics, tags });
  }

  #ask(vm: TestVm & { readonly tenant: Tenant }, kind: keyof typeof REQUESTS, at: number): void {
    const [path, asking]: readonly [string, Asking] = REQUESTS[kind];
    const headers = { ...asking.headers, 'x-metad-token': this.#token };
    const body = kind === 'report' ? btoa(secretOf(vm.tenant)) : (asking.body ?? '');
    const sent = this.#cluster.begin(vm, path, { ...asking, at, headers, body });
    this.#requests.push({ ...sent, vm, tenant: vm.tenant });
    if (kind === 'token')
      void sent.ended.then(({ status, text }) => {
        if (status === 200) this.#token = text;
      });
  }

  async #give(): Promise<void> {
    for (const { name, enrolled, macs = [] } of await this.#cluster.hosts()) {
      if (enrolled === undefined) continue;
      const secret = secretOf(this.#pairs.get(`${enrolled.uuid} ${macs[0]}`) ?? 'nobody');
      await this.#cluster.write('PUT', `/v1/data/nodes/${name}/secret`, secret);
      await this.#cluster.write('PATCH', `/v1/hosts/${name}`, {
        cloudInit: { 'user-data': secret, 'vendor-data': secret, 'meta-data': `local-hostname: ${secret}` },
        identity: { audiences: ['vault'], claims: { secret } },
      });
    }
  }

  /** Keeps the data of the removed hosts, so that a later host could inherit them. */
  async #prune(): Promise<void> {
    const listing = this.#cluster.get<OrphanList>('/v1/orphans');
    await settle();
    await this.#cluster.pass(10_000);
    const { hosts } = await listing;
    for (const { enrolled } of hosts) expect(this.#vms.map(({ uuid }) => uuid)).not.toContain(enrolled.uuid);
    const removals = hosts.map(({ name }) => ({ delete: `/v1/hosts/${name}` }));
    if (hosts.length > 0) await this.#cluster.write('POST', '/v1/batch', { do: removals });
    this.#seen.pruned += hosts.length;
  }

  async check(): Promise<void> {
    this.#cluster.replica.publishHeldBack();
    await this.#give();
    await settle();
    for (const { answer, leave, tenant, vm } of this.#requests) {
      leave();
      const text = `${answer.text} ${Buffer.from(answer.text, 'base64')}`;
      const secrets = new Set(text.match(/secret-of-[a-z]+/g));
      this.#seen.own += Number(secrets.delete(secretOf(tenant)));
      this.#seen.reused += Number(
        answer.headers.get('x-metad-gateway-reason')?.includes('another%20VM') ?? 0,
      );
      expect([...secrets], `${tenant} with ${JSON.stringify(vm)}`).toEqual([]);
      expect(answer.text).not.toContain('not enrolled');
      expect(answer.status).not.toBe(500);
    }
    await settle();
  }
}

test.for(seeds(isLong ? 20 : 1))(
  'no tenant reads what the hosts of others were given (seed %i)',
  async (seed) => {
    const seen = { own: 0, reused: 0, pruned: 0 };
    const stories = fc.tuple(
      fc.array(vm, { minLength: 2, maxLength: 4 }),
      fc.array(anyStep, { minLength: 50, maxLength: 60 }),
    );
    const property = fc.property(stories, async (steps) => {
      const story = await Story.begin(seen);
      for (const step of steps.flat()) await story.take(step);
      await story.check();
    });
    await fc.assert(property, { seed, numRuns: 20, endOnFailure: true });
    expect(Math.min(...Object.values(seen)), JSON.stringify(seen)).toBeGreaterThan(0);
  },
);

import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { seeded } from '../../packages/kv-store/test/support/random-log.ts';
import { sendAsGateway } from '../../packages/metad-api/test/support/gateway-cluster.ts';
import { newGatewayKey } from '../../packages/metad-api/test/support/gateway-node.ts';
import { viaProxy } from '../../packages/metad-api/test/support/tenant-node.ts';
import { settle, TestNode } from '../../packages/metad-api/test/support/test-node.ts';
import { isLong, seeds } from '../runner/effort.ts';

// Three tenants write hosts, profiles, ranges and grants under the same few names, and try to read each other. Each has a
// network of its own, and puts its name into every key, value and boot file. So the test needs no model of the rule: a
// response must not contain the name of another tenant, unless that tenant was exposed to the guest.

const TENANTS = ['red', 'blue', 'green'];
const NAMES = ['db', 'web', 'app'];
const PROXY = '192.0.2.1';
const MAC = '52:54:00:00:00:01';
const ADDRESSES = ['10.0.0.1', '10.0.0.2', MAC];
/** The last address is never registered, so a range may serve it. */
const GUESTS = TENANTS.flatMap((tenant) =>
  [...ADDRESSES, '10.0.0.9'].map((address) => ({ tenant, address })),
);
/** Only this guest gets exposures. */
const MONITOR = { tenant: 'blue', address: '10.0.0.7' };
const TARGETS = [
  '/',
  '/nodes',
  '/profiles',
  ...NAMES.flatMap((one) => [`/nodes/${one}`, `/profiles/${one}`]),
];
const JSON_TYPE = { accept: 'application/json' };
const GATEWAY = { ...newGatewayKey(), address: '10.9.9.9' };
const ROUNDS = isLong ? 200 : 25;

type Guest = (typeof GUESTS)[number];
type Request = readonly [method: string, path: string, body?: unknown];

class World {
  node = new TestNode();
  readonly log: string[] = [];
  /** How often a guest has got its own tenant's data, and the monitor those of another tenant. */
  readonly seen = { own: 0, exposed: 0 };
  readonly #below: (limit: number) => number;
  /** Writes that a node has checked and proposed, but that are not in the log yet. */
  #proposed: (() => void)[] = [];
  #pending: Promise<unknown>[] = [];
  #undoable: number[] = [];
  #exposed: readonly string[] = [];
  /** The tenant of the network `spare`, which changes hands. No guest reads there. */
  #spare = 'red';
  #count = 0;

  constructor(seed: number) {
    this.#below = seeded(seed);
  }

  async start(): Promise<void> {
    const { node } = this;
    node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    for (const tenant of TENANTS)
      await node.write('PUT', `/v1/networks/${tenant}`, { tenant, proxies: [PROXY] });
    await node.write('PUT', '/v1/networks/spare', { tenant: this.#spare });
    await node.write('PUT', '/v1/gateways/hv', { networks: TENANTS, publicKey: GATEWAY.publicKey });
    await this.#send(['POST', '/v1/batch', { do: [this.#monitor(), ...this.#exposure([])] }]);
    this.#undoable = [];
  }

  /** Sends several writes at once. Their node checks them on one state, and some reach the log only rounds later. */
  async writeConcurrently(): Promise<void> {
    const { replica } = this.node;
    const propose = replica.propose.bind(replica);
    replica.propose = (write) => new Promise((resolve) => this.#proposed.push(() => resolve(propose(write))));
    for (let left = 1 + this.#below(4); left > 0; left -= 1) this.#pending.push(this.#send(this.#request()));
    await settle();
    replica.propose = propose;
    while (this.#proposed.length > this.#below(3))
      this.#proposed.splice(this.#below(this.#proposed.length), 1)[0]?.();
    await settle();
  }

  /** Makes a change that the test must know to be complete. */
  async writeAlone(): Promise<void> {
    await this.finish();
    const kind = this.#below(4);
    if (kind === 0) {
      this.#exposed = TENANTS.filter(() => this.#below(3) === 0);
      await this.#send(['POST', '/v1/batch', { do: this.#exposure(this.#exposed) }], false);
    } else if (kind === 1) {
      this.#spare = this.#pick(TENANTS);
      await this.#send(['PATCH', '/v1/networks/spare', { tenant: this.#spare }], false);
    } else if (kind === 2) {
      const addresses = [`10.1.0.${this.#count++ % 250}@spare`];
      await this.#send([
        'PUT',
        `/v1/hosts/${this.#pick(NAMES)}`,
        { addresses, data: this.#secret(this.#spare) },
      ]);
    } else {
      this.log.push('restore');
      this.node = new TestNode({}, { stored: this.node.replica.stored() });
    }
  }

  async finish(): Promise<void> {
    for (const apply of this.#proposed.splice(0)) apply();
    await Promise.all(this.#pending.splice(0));
  }

  async read({ tenant, address }: Guest, path: string, signal?: AbortSignal): Promise<string> {
    if (address === MAC) {
      const headers = { ...JSON_TYPE, ':path': path, 'x-metad-gateway-nic': `${MAC}@${tenant}` };
      return (
        await sendAsGateway(this.node.apps, { key: GATEWAY.fingerprint, address: GATEWAY.address }, headers)
          .ended
      ).text;
    }
    const sent = viaProxy(tenant, address, PROXY);
    const headers = { ...sent.headers, ...JSON_TYPE };
    return (await this.node.metadata(path, { ...sent, headers, ...(signal && { signal }) })).text();
  }

  expectNoLeak(guest: Guest, what: string, text: string, alsoExposed: readonly string[] = []): void {
    const allowed = [guest.tenant, ...(guest === MONITOR ? [...this.#exposed, ...alsoExposed] : [])];
    const owners = [...text.matchAll(/of-([a-z]+)/g)].map(([, owner = '']) => owner);
    this.seen.own += Number(owners.includes(guest.tenant));
    this.seen.exposed += Number(owners.some((one) => one !== guest.tenant));
    const message = `${guest.address}@${guest.tenant} got ${what} ${text} after\n${this.log.join('\n')}`;
    expect(
      owners.filter((one) => !allowed.includes(one)),
      message,
    ).toEqual([]);
  }

  get exposed(): readonly string[] {
    return this.#exposed;
  }

  pickGuests(count: number): Guest[] {
    return [MONITOR, ...new Set(Array.from({ length: count }, () => this.#pick(GUESTS)))];
  }

  async #send([method, path, body]: Request, isUndoable = true): Promise<void> {
    const response = await this.node.manage(method, path, body);
    const version = Number(response.headers.get('x-metad-version'));
    this.log.push(
      `${method} ${path} ${JSON.stringify(body)} → ${response.status} ${response.ok ? version : ''}`,
    );
    expect(response.status, await response.text()).toBeLessThan(500);
    if (response.ok && isUndoable && !response.headers.has('x-metad-changed')) this.#undoable.push(version);
  }

  #monitor() {
    const value = {
      addresses: [`${MONITOR.address}@blue`],
      tenant: 'blue',
      mapping: { all: '/nodes', shared: '/profiles' },
    };
    return { put: '/v1/hosts/monitor', value };
  }

  #exposure(tenants: readonly string[]) {
    return [{ put: '/v1/exposures/monitor', value: { paths: { '/nodes': tenants, '/profiles': tenants } } }];
  }

  #request(): Request {
    const [tenant, name] = [this.#pick(TENANTS), this.#pick(NAMES)];
    const client = `${this.#pick(ADDRESSES)}@${tenant}`;
    const cloudInit = { 'user-data': `#cloud-config\nsecret: of-${tenant}\n` };
    const content = this.#below(4) === 0 ? {} : { data: this.#secret(tenant), cloudInit };
    // With an empty exposure, the cluster accepts any grant.
    const granting = (reader: string, operation: object): Request => [
      'POST',
      '/v1/batch',
      {
        literal: true,
        do: [operation, ...(this.#below(2) === 0 ? [{ delete: `/v1/exposures/${reader}` }] : [])],
      },
    ];
    const host = (): Request =>
      granting(name, {
        put: `/v1/hosts/${name}`,
        value: {
          ...(client.startsWith(MAC) ? { addresses: [], macs: [client] } : { addresses: [client], macs: [] }),
          ...(this.#below(2) === 0 && { tenant }),
          ...(this.#below(3) === 0 && { profiles: [this.#pick(NAMES)] }),
          ...(this.#below(2) === 0 && this.#grant()),
          ...content,
          takeOver: true,
        },
      });
    const undo = (): Request => [
      'POST',
      '/v1/undo',
      { version: this.#undoable.at(-1 - this.#below(6)) ?? 1e6, overwrite: this.#below(2) === 0 },
    ];
    const range = `10.0.0.0/24@${tenant}`;
    return this.#pick<() => Request>([
      host,
      host,
      host,
      undo,
      undo,
      () => ['PUT', `/v1/profiles/${name}`, { tenant, ...content }],
      () => ['DELETE', `/v1/${this.#pick(['hosts', 'hosts', 'profiles'])}/${name}`],
      () => ['DELETE', `/v1/data/${this.#pick(['nodes', 'profiles'])}/${name}`],
      () => granting(range, { put: `/v1/ranges/${range}`, value: this.#grant() }),
      () => granting(client, { put: `/v1/mapping/${client}`, value: this.#grant().mapping }),
      () => granting(client, { put: '/v1/rule', value: { [client]: this.#rules() } }),
      () =>
        this.#pick<Request>([
          ['DELETE', `/v1/rule?hosts=${client}`],
          ['DELETE', `/v1/mapping/${client}`],
        ]),
    ])();
  }

  #grant() {
    const layers = [this.#pick(TARGETS), this.#pick(TARGETS)];
    const mapping = {
      [this.#pick(['node', 'peer'])]: this.#pick(TARGETS),
      ...(layers[0] !== layers[1] && { layers }),
    };
    return { mapping, rules: this.#below(3) === 0 ? this.#rules() : null };
  }

  #rules() {
    return [{ path: this.#pick([...TARGETS, '/*/db', '/nodes/*']), mode: 1 }];
  }

  #secret(tenant: string) {
    return { [`key-of-${tenant}`]: { [this.#pick(['a', 'b'])]: `${this.#count++}-of-${tenant}` } };
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)] as Item;
  }
}

/** The paths of the values in a document. */
function leavesOf(document: unknown, path = ''): string[] {
  if (typeof document === 'string') return [path];
  return Object.entries(document ?? {}).flatMap(([name, child]) => leavesOf(child, `${path}/${name}`));
}

function patched(document: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null) return patch;
  const result = typeof document === 'object' ? ({ ...document } as Record<string, unknown>) : {};
  for (const [name, child] of Object.entries(patch))
    if (child === null) delete result[name];
    else result[name] = patched(result[name], child);
  return result;
}

/** Checks the reads of a guest, and that `explain` and the list of readers agree with them. */
async function checkReads(world: World, guest: Guest): Promise<void> {
  for (const path of ['/self', '/nodes', '/nodes/db', '/nocloud/user-data'])
    world.expectNoLeak(guest, path, await world.read(guest, path));
  const text = await world.read(guest, '/');
  world.expectNoLeak(guest, '/', text);
  const document = JSON.parse(text);
  const shown = document.code === 404 ? [] : leavesOf(document);
  const client = `${guest.address}@${guest.tenant}`;
  const get = async (path: string) =>
    JSON.parse(await (await world.node.manage('GET', path, undefined, { headers: JSON_TYPE })).text());
  const { branches, range } = await get(`/v1/explain?ip=${client}`);
  const explained = branches.flatMap(({ leaves }: { leaves: { path: string; visible: boolean }[] }) =>
    leaves.flatMap(({ path, visible }) => (visible ? path : [])),
  );
  expect(explained.toSorted(), world.log.join('\n')).toEqual(shown.toSorted());
  const { readers } = await get('/v1/readers/nodes/db');
  const isListed = readers.some(
    (one: { address: string; range: string; value: string | null }) =>
      one.value !== null && (range ? one.range === range : one.address === client),
  );
  expect(isListed, `${client}\n${world.log.join('\n')}`).toBe(
    shown.some((path) => path.startsWith('/nodes/db/')),
  );
}

test.for(seeds(isLong ? 40 : 4))(
  'no guest gets data of another tenant, whatever the order of writes: seed %i',
  { timeout: 600_000 },
  async (seed) => {
    const world = new World(seed);
    await world.start();
    for (let round = 0; round < ROUNDS; round += 1) {
      if (round % 3 === 2) await world.writeAlone();
      const [guests, stop, exposedBefore] = [world.pickGuests(4), new AbortController(), world.exposed];
      const polls = [];
      for (const guest of guests) {
        const path = round % 2 === 0 ? '/' : '/self';
        const copy = JSON.parse(await world.read(guest, `${path}?patch=true`));
        const poll = { guest, path, copy, text: '' };
        if (copy.cursor === undefined) continue;
        polls.push(poll);
        if (guest.address !== MAC)
          void world.read(guest, `${path}?patch=true&wait=true&base=${copy.cursor}`, stop.signal).then(
            (text) => Object.assign(poll, { text }),
            () => null,
          );
      }
      await world.writeConcurrently();
      for (const { guest, path, copy, text } of polls) {
        const now = JSON.parse(await world.read(guest, `${path}?patch=true`));
        const later = await world.read(guest, `${path}?patch=true&base=${copy.cursor}`);
        for (const one of [text, later]) world.expectNoLeak(guest, `a patch of ${path}`, one, exposedBefore);
        const { patch, value } = JSON.parse(later);
        const message = `${guest.address}@${guest.tenant} at ${path} after\n${world.log.join('\n')}`;
        expect(patch === undefined ? value : patched(copy.value, patch), message).toEqual(now.value);
        if (text === '' && guest.address !== MAC)
          expect(now.value, `no wake-up of ${message}`).toEqual(copy.value);
      }
      stop.abort();
      for (const guest of guests) await checkReads(world, guest);
    }
    await world.finish();
    expect(world.seen.own).toBeGreaterThan(0);
  },
);

import { isDeepStrictEqual } from 'node:util';
import { writeOf } from '@metad/kv-store';
import { isMacClient } from '@metad/kv-store/internal';
import { allAddressesOf } from '@metad/kv-store/internal/vm';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong, seeds } from '../../../../../../test/runner/effort.ts';
import { Followers, KINDS } from '../../../support/followers.ts';
import { ManagePort } from '../../../support/manage-port.ts';
import { naiveView } from '../../../support/naive-view.ts';
import { withNetworks } from '../../../support/network-clients.ts';
import { addGateway } from '../../../support/test-gateway.ts';
import { askMetadata, JSON_TYPE } from '../../../support/test-node.ts';

// Random calls of /v1/hosts, /v1/profiles, the Metad API, batches and undo, on so few names that they collide all the time.

const BARE = ['10.0.0.1', '10.0.0.2'];
const RED = ['10.0.0.1@red'];
const MACS = ['52:54:00:00:00:01', '52:54:00:00:00:01@red'];
const ADDRESSES = [...BARE, ...RED, ...MACS];

interface Grant {
  readonly mapping: object;
  readonly rules: unknown;
}

interface Host extends Grant {
  readonly name: string;
  readonly id: string;
  readonly addresses: readonly string[];
  readonly macs?: readonly string[];
  readonly profiles?: readonly string[];
  readonly differs: Readonly<Record<string, Grant>>;
  readonly macsDiffer?: Readonly<Record<string, Grant>>;
}

interface State {
  readonly profiles: readonly { readonly name: string; readonly hosts: number; readonly files: string[] }[];
  readonly hosts: readonly Host[];
  /** The hosts that a call of `/v1/hosts` has written. */
  readonly registered: readonly Host[];
  /** By address, from `/v1/mapping` and `/v1/rule`. */
  readonly grants: Readonly<Record<string, Grant>>;
}

interface Call {
  readonly line: string;
  readonly body?: unknown;
  /** It may change only these addresses, and those of `host`. */
  readonly names: readonly string[];
  readonly host?: string;
  /** The addresses that it asks for without a takeover. */
  readonly requested?: readonly string[];
  /** The list that it gives `host`. */
  readonly profiles?: readonly string[];
}

const NONE: Grant = { mapping: {}, rules: null };

const name = fc.constantFrom('a', 'b');
const address = fc.constantFrom(...ADDRESSES);
const mapping = fc.constantFrom<object>(
  { node: '/nodes/a' },
  { node: '/nodes/b' },
  { k: ['/x', '/y'] },
  { k: { g: '/x' } },
  { node: { g: '/y' } },
  {},
);
const rules = fc.constantFrom<object>([], [{ path: '/x', mode: 1 }]);
const hostBody = fc.record(
  {
    addresses: fc.shuffledSubarray([...BARE, ...RED], { maxLength: 2 }),
    macs: fc.subarray(MACS),
    mapping,
    rules: fc.option(rules),
    takeOver: fc.boolean(),
  },
  { requiredKeys: ['addresses'] },
);

/** Calls without a query, which a batch takes too. */
const plainCall = fc
  .tuple(name, address, hostBody, mapping, rules, fc.nat(11))
  .map(([host, one, body, keys, list, i]): Call => {
    const [names, at] = [[one], `/v1/hosts/${host}`];
    const calls: Call[] = [
      { line: `PATCH ${at}`, body: { mapping: keys, rules: body.rules }, host, names: [] },
      { line: `DELETE ${at}`, host, names: [] },
      { line: `DELETE ${at}/addresses/${one}`, names },
      { line: `PUT ${at}/addresses/${one}`, body: {}, host, names, requested: names },
      { line: `PUT /v1/mapping/${one}`, body: keys, names },
      { line: `POST /v1/mapping/${one}`, body: keys, names },
      { line: `DELETE /v1/mapping/${one}`, names },
      { line: 'PUT /v1/rule', body: { [one]: list }, names },
    ];
    return (
      calls[i] ?? {
        line: `PUT ${at}`,
        body,
        host,
        names: allAddressesOf(body),
        requested: body.takeOver ? [] : allAddressesOf(body),
      }
    );
  });
const profile = fc.constantFrom('p', 'q');
const cloudInit = fc.constantFrom(
  {},
  { 'user-data': 'one' },
  { 'user-data': 'two' },
  { 'vendor-data': 'one' },
);
const listCall = fc.tuple(name, fc.shuffledSubarray(['p', 'q'])).map(
  ([host, profiles]): Call => ({
    line: `PATCH /v1/hosts/${host}`,
    body: { profiles },
    host,
    names: [],
    profiles,
  }),
);
const profileCall = fc.oneof(
  { weight: 3, arbitrary: listCall },
  fc
    .tuple(profile, fc.record({ cloudInit, data: fc.record({ v: name }) }))
    .map(([one, body]): Call => ({ line: `PUT /v1/profiles/${one}`, body, names: [] })),
  profile.map((one): Call => ({ line: `DELETE /v1/profiles/${one}`, names: [] })),
);
const otherCall = fc.oneof(
  address.map((one): Call => ({ line: `DELETE /v1/rule?hosts=${one}`, names: [one] })),
  fc.tuple(name, address).map(
    ([host, one]): Call => ({
      line: `PUT /v1/hosts/${host}/addresses/${one}?take_over=true`,
      names: [one],
    }),
  ),
  mapping.map((keys): Call => ({ line: 'POST /v1/mapping', body: { '10.0.0.2': keys }, names: BARE })),
  fc.constant<Call>({ line: 'DELETE /v1/mapping?network=red', names: RED }),
  fc.array(plainCall, { minLength: 2, maxLength: 3 }).map(batchOf),
);
/** Counts back from the newest version. */
const undo = fc.record({ back: fc.nat(6), overwrite: fc.boolean() });
/** Each story ends with undos of old versions, whose addresses have had time to change owners. */
const LATE_UNDOS = [8, 7, 6, 5, 4, 3].map((back) => ({ back, overwrite: true }));
const steps = fc
  .array(fc.oneof(plainCall, plainCall, otherCall, profileCall, undo), { maxLength: 40, size: 'max' })
  .map((story) => [...story, ...LATE_UNDOS]);

function batchOf(calls: readonly Call[]): Call {
  const items = calls.map(({ line, body }) => {
    const [method = '', target] = line.split(' ');
    return { [method.toLowerCase()]: target, value: body };
  });
  const names = calls.flatMap((call) => (call.host === undefined ? call.names : ADDRESSES));
  return { line: 'POST /v1/batch', body: { do: items }, names };
}

// These answers depend on the history, or on earlier items. Each status must come with its reason.
const FORCED_UNDO =
  /^(?:200 |409 .*(?:never takes an address|its addresses changed|has the profile|no profile is called)|410 .*no longer kept)/;
const UNDO = new RegExp(`${FORCED_UNDO.source}|^412 .*after this version`);
const BATCH = /^(?:200 |404 .*no host is called|409 .*take it over)/;

/** The status of a single call. */
function statusOf({ line, host, requested = [], profiles = [] }: Call, before: State): number {
  const [, patched, bound] = /^PATCH \/v1\/hosts\/(\w+)|^PUT \/v1\/hosts\/(\w+)\/addresses/.exec(line) ?? [];
  const needed = patched ?? bound;
  if (needed !== undefined && !before.hosts.some(({ name }) => name === needed)) return 404;
  if (profiles.some((one) => !before.profiles.some(({ name }) => name === one))) return 409;
  if (before.hosts.some((one) => one.profiles?.some((name) => line === `DELETE /v1/profiles/${name}`)))
    return 409;
  const isTaken = (one: string): boolean => {
    const owner = ownerOf(before, one);
    return owner === undefined ? !isDeepStrictEqual(before.grants[one], NONE) : owner.name !== host;
  };
  return requested.some(isTaken) ? 409 : 200;
}

const SEEDS = seeds(isLong ? 10 : 1);

test.for(SEEDS)('both APIs agree after any calls (seed %i)', async (seed) => {
  const property = fc.property(steps, async (all) => {
    const port = ManagePort.open();
    const followers = await followAll(port);
    let before = await readState(port);
    /** By version. */
    const states = [before, before, before];
    for (const step of all) {
      const newest = states.length - 1;
      const undone = 'back' in step ? Math.max(3, newest - step.back) : 0;
      const { status, version, text } = await ('back' in step
        ? port.ask('POST /v1/undo', { version: undone, overwrite: step.overwrite, expose: true })
        : port.ask(step.line, step.body));
      const after = await readState(port);
      if ('back' in step) expect(`${status} ${text}`).toMatch(step.overwrite ? FORCED_UNDO : UNDO);
      else if (step.line === 'POST /v1/batch') expect(`${status} ${text}`).toMatch(BATCH);
      else expect(status, text).toBe(statusOf(step, before));
      if (status !== 200 || version === newest) expect([version, after]).toEqual([newest, before]);
      else if ('back' in step) checkUndo(states.slice(undone - 1), after, step.overwrite);
      else checkCall(step, before, after);
      states[version] = before = after;
      await followers.check();
    }
    await followers.stop();
  });
  await fc.assert(property, { seed, numRuns: 20 });
});

/** Makes the versions 1 and 2, in which an address without a host sees other data than any host. Each kind of client follows each address. */
async function followAll(port: ManagePort): Promise<Followers> {
  const ranges = ['10.0.0.0/24', '10.0.0.0/24@red'].map((range) => ({
    put: `/v1/ranges/${range}`,
    value: { mapping: { k: '/y' } },
  }));
  const data = { put: '/v1/data', value: { nodes: { a: 'a', b: 'b' }, x: 'x', y: 'y' } };
  const profiles = ['p', 'q'].map((one) => ({
    put: `/v1/profiles/${one}`,
    value: { data: { v: one }, cloudInit: { 'user-data': one } },
  }));
  await port.must('POST /v1/batch', { do: [data, ...ranges, ...profiles] });
  port.node.replica.applyAll([writeOf([addGateway('default', 'red')])]);
  const followers = new Followers({ apps: withNetworks(port.node.apps) });
  for (const client of ADDRESSES) for (const kind of KINDS) followers.add(kind, '/self', { client });
  await followers.check();
  return followers;
}

/** Reads both APIs, and compares them. */
async function readState(port: ManagePort): Promise<State> {
  const both = async (path: string) => ({
    ...(await port.get(path)),
    ...(await port.get(`${path}?network=red`)),
  });
  const [mappings, lists] = [await both('/v1/mapping'), await both('/v1/rule')];
  // The whole collections have only IP addresses, so the rows of MAC addresses are read by name.
  expect(Object.keys({ ...mappings, ...lists }).filter(isMacClient)).toEqual([]);
  Object.assign(lists, await port.get(`/v1/rule?hosts=${MACS.join()}`));
  for (const mac of MACS) {
    const { status, text } = await port.ask(`GET /v1/mapping/${mac}`);
    if (status === 200) mappings[mac] = JSON.parse(text);
  }
  const grants = Object.fromEntries(
    ADDRESSES.map((one) => [one, { mapping: mappings[one] ?? {}, rules: lists[one] ?? null }]),
  );
  const { hosts } = await port.get<{ hosts: Host[] }>('/v1/hosts');
  const { clients } = await port.get<{ clients: (Grant & { address: string })[] }>('/v1/clients?macs=true');
  for (const one of ADDRESSES) {
    const owners = hosts.filter((host) => allAddressesOf(host).includes(one));
    const shown = [
      ...owners.map((host) => host.differs[one] ?? host.macsDiffer?.[one] ?? host),
      ...clients.filter((client) => client.address === one),
    ];
    const [{ mapping, rules } = NONE, ...more] = shown;
    expect([one, { mapping, rules }, more]).toEqual([one, grants[one], []]);
    expect((await port.get(`/v1/hosts?address=${one}`)).hosts).toEqual(owners);
  }
  const registered = port.node.replica.state.read((view) =>
    hosts.filter((host) => view.registry().host(host.name)?.isRegistered),
  );
  const { profiles } = await port.get<Pick<State, 'profiles'>>('/v1/profiles');
  expect(profiles.flatMap(({ name, hosts }) => Array(hosts).fill(name))).toEqual(
    hosts.flatMap((host) => host.profiles ?? []).sort(),
  );
  for (const client of BARE) {
    const naive = port.node.replica.state.read((view) => naiveView(view, client));
    const ask = (path: string) => askMetadata(port.node.apps, path, { client, headers: JSON_TYPE });
    expect(await (await ask('/self/profile')).json()).toEqual(naive.at('/self/profile'));
    const file = await ask('/latest/user-data');
    expect(file.ok && (await file.text())).toBe(naive.hasFiles && naive.at('/latest/user-data'));
  }
  return { hosts, registered, grants, profiles };
}

function ownerOf(state: State | undefined, one: string): Host | undefined {
  return state?.hosts.find((host) => allAddressesOf(host).includes(one));
}

function checkCall({ names, host, requested = [], profiles }: Call, before: State, after: State): void {
  // Only a call that names the list changes it.
  for (const { name, id, profiles: list = [] } of after.hosts) {
    const old = before.hosts.find((one) => one.id === id)?.profiles ?? [];
    expect([name, list]).toEqual([name, name === host ? (profiles ?? old) : old]);
  }
  for (const one of ADDRESSES) {
    const owner = ownerOf(before, one);
    if (owner !== undefined && owner.name === host) continue;
    if (requested.includes(one))
      expect([one, owner, before.grants[one], ownerOf(after, one)?.name]).toEqual([
        one,
        undefined,
        NONE,
        host,
      ]);
    if (!names.includes(one))
      expect([one, ownerOf(after, one)?.id, after.grants[one]]).toEqual([one, owner?.id, before.grants[one]]);
  }
}

/** `states` begins right before the undone version, and ends right before the undo. */
function checkUndo(states: readonly State[], after: State, overwrites: boolean): void {
  const [original, made, before] = [states[0], states[1], states.at(-1)];
  if (made === before) expect(after.profiles).toEqual(original?.profiles);
  for (const one of ADDRESSES) {
    const owner = ownerOf(before, one);
    if (made === before) expect([one, after.grants[one]]).toEqual([one, original?.grants[one]]);
    const isNewOwner =
      owner !== undefined && ![original, made].some((state) => ownerOf(state, one)?.name === owner.name);
    // With this flag, a host that the version changed goes back to the addresses that it had then.
    const [was, became] = [original, made].map((state) => state?.hosts.find(({ id }) => id === owner?.id));
    const isReverted = overwrites && !isDeepStrictEqual(was, became);
    if (!isNewOwner || isReverted) continue;
    // A host that only a mapping made has the undo of the Metad API: key by key, and the flag overwrites `node` too.
    const isRegistered = before?.registered.includes(owner);
    if (isRegistered || !overwrites) expect([one, ownerOf(after, one)?.id]).toEqual([one, owner.id]);
    if (isRegistered) expect([one, after.grants[one]]).toEqual([one, before?.grants[one]]);
  }
}

test('an undo spares an earlier life of its host that has come back', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/hosts/a', { addresses: BARE });
  const removed = await port.must('DELETE /v1/hosts/a');
  const second = await port.must('PUT /v1/hosts/a', { addresses: RED });
  await port.must('DELETE /v1/hosts/a');
  await port.must('POST /v1/undo', { version: removed.version, overwrite: true });
  expect(await port.status('POST /v1/undo', { version: second.version, overwrite: true })).toBe(409);
});

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { buildAgent, missingGo } from '../../harness/agent.ts';
import type { Guest } from '../../harness/agent-guest.ts';
import { useCluster } from '../../harness/cluster.ts';
import { GroupGuests } from '../../harness/group-guests.ts';
import { send } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import type { Program } from '../../harness/script-process.ts';
import { LINUX_ONLY, skipFor } from '../../runner/skips.ts';

// The tests build on each other. The time to live is so long that only "down" removes a member.

const [RELAYS, MAY_NOT_RELAY] = [11, 12];
const PATIENTLY = { timeout: 60_000 };
const ALL = ['web-1', 'web-2', 'web-3'];

const cluster = useCluster();
let group: GroupGuests;
const agents = new Map<Guest, Program>();
const manage = () => cluster.client([1]);
const ctl = (...args: string[]) => metadctlOk(...args, ...cluster.endpoints(1));
const release = async (name: string) => (await manage().data.merge('/shop', { release: name })).version;
const guestOf = (host: string | undefined) => group.guests[ALL.indexOf(host ?? '')] as Guest;
const holders = async () => (await manage().groups.page()).items[0]?.holders.map(({ host }) => host);
const untilPresent = (hosts: readonly string[]) =>
  expect
    .poll(async () => (await ctl('group', 'show', 'shop', '-o', 'value')).trim(), PATIENTLY)
    .toBe(hosts.join('\n'));
const start = async (guest: Guest, ...flags: string[]) =>
  agents.set(guest, await group.start(guest, '-watch', ...flags));

async function untilApplied(version: number, hosts = 3): Promise<string> {
  const output = await ctl('rollout', String(version), '--wait', '--min-applied', String(hosts));
  await expect.poll(holders, PATIENTLY).toEqual([]);
  return output;
}

describe('a group of agents', { ...LINUX_ONLY, ...skipFor(missingGo) }, () => {
  beforeAll(async () => {
    await Promise.all([buildAgent(), cluster.form(3)]);
    group = new GroupGuests(cluster);
    const folder = cluster.scratch('files');
    for (const name of ['data/_metad/groups', 'profiles']) mkdirSync(join(folder, name), { recursive: true });
    const settings = 'profile: shop\npresence: /shop/live\nttl: 600\nslots: 1\nslotTimeout: 600\n';
    writeFileSync(join(folder, 'data/_metad/groups/shop.yaml'), settings);
    writeFileSync(join(folder, 'data/shop.yaml'), 'release: first\n');
    writeFileSync(join(folder, 'profiles/shop.yaml'), '{}\n');
    await ctl('apply', folder, '--yes');
    for (const id of [RELAYS, MAY_NOT_RELAY]) {
      await cluster.addInvited(id, (await manage().cluster.invite({ reports: id === RELAYS })).invitation);
      await cluster.start(id);
    }
    for (const nodes of [[1, 2, 3], [MAY_NOT_RELAY, 2], [RELAYS]]) await group.add(nodes);
  });
  beforeEach(() => group.logFailure());
  afterAll(() => group.close());

  const put = (id: number, path: string, from: string) =>
    send({ port: cluster.node(id).ports.metadata, method: 'PUT', path, from });

  test('a first boot needs no slot, and an agent returns a slot that it does not use', async () => {
    await expect
      .poll(async () => (await put(1, '/group/take', guestOf('web-1').address)).status, PATIENTLY)
      .toBe(200);
    for (const guest of group.guests.slice(1)) await start(guest);
    await expect.poll(() => group.releases, PATIENTLY).toEqual([null, 'first', 'first']);
    expect(await holders()).toEqual(['web-1']);
    await start(guestOf('web-1'));
    await untilPresent(ALL);
    await expect.poll(holders, PATIENTLY).toEqual([]);
    for (const guest of group.guests)
      await expect.poll(() => existsSync(guest.path('state')) && guest.log, PATIENTLY).toContain('reloaded');
  });

  test('a learner passes on nothing unless its invitation allows reports', async () => {
    for (const path of ['/group/down', '/group/take'])
      await expect
        .poll(async () => (await put(MAY_NOT_RELAY, path, guestOf('web-2').address)).text, PATIENTLY)
        .toContain('not allowed');
    await untilPresent(ALL);
    expect(await holders()).toEqual([]);
  });

  test('export omits the presence, and apply does not prune it', async () => {
    const folder = cluster.scratch('export');
    await ctl('export', folder);
    expect(readFileSync(join(folder, 'data/shop.yaml'), 'utf8')).not.toContain('live');
    const before = await cluster.version(1);
    await ctl('apply', folder, '--prune', '/', '--yes');
    expect(await cluster.version(1)).toBe(before);
  });

  test('a value outside a group that looks like presence is ordinary data', async () => {
    await ctl('put', '/notes/ann', 'present since 2020-01-01T00:00:00Z');
    const folder = cluster.scratch('notes');
    await ctl('export', folder);
    const file = join(folder, 'data/notes.yaml');
    expect(readFileSync(file, 'utf8')).toContain('present since');
    rmSync(file);
    await ctl('apply', folder, '--prune', '/notes', '--yes');
    expect((await cluster.manage(1, 'GET', '/v1/data/notes')).status).toBe(404);
  });

  test('the members reload one at a time', async () => {
    const from = group.reloads.length;
    await untilApplied(await release('second'));
    expect([group.reloads.length - from, group.mostAtOnce(from)]).toEqual([6, 1]);
  });

  test('a failed reload keeps its slot, also across a restart, until an operator frees it or a fix arrives', async () => {
    const version = await release('bad');
    const { code, output } = await metadctl(
      'rollout',
      String(version),
      '--applied',
      '--wait',
      ...cluster.endpoints(1),
    );
    const [holder] = (await holders()) ?? [];
    expect([code, output]).toEqual([1, expect.stringContaining(`group shop are held by ${holder}`)]);
    await guestOf(holder).kill();
    await start(guestOf(holder));
    await expect.poll(() => guestOf(holder).log, PATIENTLY).toContain('reload failed');
    expect(group.releases.toSorted()).toEqual(['bad', 'second', 'second']);
    expect(await ctl('group', 'list')).toMatch(
      new RegExp(`shop +profile shop +/shop/live +600s +1 +${holder}`),
    );

    await ctl('group', 'free', holder ?? '', '--yes');
    await expect.poll(() => group.releases.toSorted(), PATIENTLY).toEqual(['bad', 'bad', 'second']);
    await untilApplied(await release('third'));
  });

  test('a member whose check fails is absent, and does not keep a slot', async () => {
    writeFileSync(guestOf('web-3').path('sick'), '');
    await untilPresent(['web-1', 'web-2']);
    await untilApplied(await release('fourth'));
    rmSync(guestOf('web-3').path('sick'));
    await untilPresent(ALL);
  });

  test('a stopped member is absent, and a rollout does not wait for it', async () => {
    await agents.get(guestOf('web-2'))?.end('SIGTERM');
    await untilPresent(['web-1', 'web-3']);
    expect(await untilApplied(await release('fifth'), 2)).toMatch(
      /^absent +web-2 .*absent from the group shop/m,
    );
  });

  test('-once takes a slot too, and gives up if it gets none', async () => {
    const guest = guestOf('web-2');
    await agents.get(guestOf('web-1'))?.end('SIGTERM');
    await expect
      .poll(async () => (await put(1, '/group/take', guestOf('web-1').address)).status, PATIENTLY)
      .toBe(200);
    expect(await (await group.start(guest, '-once', '-retry-for', '0s')).exited).toMatchObject({ code: 1 });
    expect([guest.read('release'), guest.log]).toEqual([
      'fourth',
      expect.stringContaining('not given this machine'),
    ]);
    await ctl('group', 'free', 'web-1', '--yes');
    expect(await (await group.start(guest, '-once')).exited).toMatchObject({ code: 0 });
    expect([guest.read('release'), await holders()]).toEqual(['fifth', []]);
  });
});

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MetadClient, MetadManageClient } from '@metad/metad-api/client';
import { send } from '../../../examples/learner-capacity/fleet.ts';
import { CpuClock } from '../cpu-clock.ts';
import { FleetNode, urlOf } from '../fleet/servers.ts';

/** The address of the host `big`, which has many rules and sees every shape. */
export const GUEST = '10.200.0.1';
/** The usual input. Each shape has this many items, times the site's factor. */
const USUAL = { hosts: 1000, values: 2000, depth: 5, versions: 500, rules: 50, records: 20 };
const CONCURRENT_WRITES = 50;

export const listOf = <T>(length: number, item: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => item(i));
export const treeOf = <T>(length: number, value: (i: number) => T): Record<string, T> =>
  Object.fromEntries(listOf(length, (i) => [`k${i}`, value(i)]));

export type Site = Awaited<ReturnType<typeof startSite>>;

/** Starts a node with many hosts, a wide branch, a deep tree, a long history, many rules, and wildcards. */
export async function startSite(dir: string, factor: number, scale: number) {
  const size = (name: keyof typeof USUAL): number => factor * Math.max(2, Math.ceil(USUAL[name] * scale));
  mkdirSync(dir, { recursive: true });
  const node = await FleetNode.start(dir);
  const put = (path: string, value: unknown) => send('PUT', `${urlOf(node.manage)}/v1/${path}`, value);
  const wide = (mark: unknown) => treeOf(size('values'), (i) => `value-${i}-${mark}`);
  const deep = (mark: unknown) =>
    listOf(size('depth'), String).reduce<object>((below) => ({ ...treeOf(40, () => `${mark}`), below }), {});
  const rules = [
    ...['/wide', '/deep', '/long', '/nodes/*/ip'].map((path) => ({ path, mode: 1 as const })),
    ...listOf(size('rules'), (i) => ({ path: i % 2 ? `/wide/k${i}` : `/nodes/*/k${i}`, mode: 0 as const })),
  ];
  const mapping = { wide: '/wide', deep: '/deep', nodes: '/nodes', layers: ['/wide', '/long'] };
  await node.register({ from: 0, count: size('hosts') });
  await put('data', { wide: wide(0), deep: deep(0) });
  const cloudInit = { 'user-data': `#cloud-config\n${'# a comment\n'.repeat(size('values'))}` };
  await put('hosts/big', { addresses: [GUEST], mapping, rules, cloudInit });
  for (let i = 0; i < size('records'); i += 1) {
    await put(`profiles/p${i}`, { cloudInit: i === 0 ? cloudInit : {} });
    await put(`networks/n${i}`, {});
    await put(`ranges/${encodeURIComponent(`10.201.${i}.0/24`)}`, { mapping: { wide: '/wide' } });
  }
  const client = new MetadClient({ endpoints: [urlOf(node.port)], headers: { 'X-Forwarded-For': GUEST } });
  const manage = new MetadManageClient({ endpoints: [urlOf(node.manage)] });
  const { version: from } = await manage.data.merge('/long/first', '1');
  for (let done = 0; done < size('versions'); done += CONCURRENT_WRITES)
    await Promise.all(
      listOf(Math.min(CONCURRENT_WRITES, size('versions') - done), (i) =>
        put(`data/long/k${(done + i) % (size('versions') / 2)}`, `${done + i}`),
      ),
    );
  const site = {
    ...{ node, client, manage, size, wide, deep, rules, mapping, cloudInit, dir },
    clock: new CpuClock(node.child),
    /** The version before the long history. */
    from,
    /** Changes with each run, so that every write changes something. */
    run: 0,
    /** Writes a wide branch, and returns the version. */
    writeWide: async () => (await manage.data.merge('/scratch', wide(`w${site.run}`))).version,
    /** Returns the path of a new file with this content. */
    file(name: string, text: string): string {
      writeFileSync(join(dir, name), text);
      return join(dir, name);
    },
  };
  return site;
}

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

/** Keys in the layout of the original Metad, with the prefix `/prod` and the groups `default` and `blue`. */
export const ETCD_KEYS: Readonly<Record<string, string>> = {
  '/_metad/mapping/blue/10.0.1.5/host': '/vms/b',
  '/_metad/mapping/default/10.0.1.5/host': '/vms/a',
  '/_metad/rule/default/10.0.1.5': '[{"path":"/vms/a","mode":1},{"path":"/vms/a/key","mode":0}]',
  '/prod/vms/a/key': 'secret',
  '/prod/vms/a/zone': 'a',
  '/prod/vms/b/zone': 'b',
  '/prod2/vms/a/zone': 'other',
};

const METAD: Readonly<Record<string, object>> = {
  '/v1/data': { vms: { c: { zone: 'c' } } },
  '/v1/mapping': { '10.0.1.6': { host: '/vms/c' } },
  '/v1/rule': {},
};

interface RangeRequest {
  readonly key: string;
  readonly range_end: string;
}

/** Pages have two keys, so that a reader must continue. */
function rangeOf({ key, range_end }: RangeRequest): object {
  const [from = '', to = ''] = [key, range_end].map((text) => Buffer.from(text, 'base64').toString());
  const found = Object.entries(ETCD_KEYS).filter(([name]) => name >= from && (to === '\0' || name < to));
  const kvs = found.slice(0, 2).map(([name, value]) => ({ key: btoa(name), value: btoa(value) }));
  return { header: { revision: '8' }, kvs, more: found.length > 2, count: String(found.length) };
}

/** Answers on one loopback port like the manage port of the original Metad, and like the JSON gateway of etcd. */
export async function serveOtherStores(): Promise<{ readonly address: string; readonly close: () => void }> {
  const server = createServer(async (request, response) => {
    const { url = '' } = request;
    const document = url === '/v3/kv/range' ? rangeOf((await json(request)) as RangeRequest) : METAD[url];
    response.writeHead(document === undefined ? 404 : 200).end(JSON.stringify(document));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => server.close() };
}

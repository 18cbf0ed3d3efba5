import type { Cluster } from '../harness/cluster.ts';
import { send } from '../harness/http.ts';

/** The addresses of the hosts in `releases/0.2.0/hosts.tar.gz`, an address with only a mapping, and an unknown one. */
const CLIENTS = [
  '10.0.0.1',
  '10.0.0.2',
  'fd00::2',
  '10.0.0.3',
  '10.0.0.4',
  '10.0.0.5',
  '10.0.0.8',
  '10.0.0.9',
];
const PATHS = [
  ...['/', '/self', '/self/node/key', '/nodes/split', '/roles'],
  ...['user-data', 'meta-data/', 'meta-data/instance-id', 'meta-data/public-keys/'].map(
    (name) => `/latest/${name}`,
  ),
  ...['/nocloud/meta-data', '/nocloud/vendor-data', '/nocloud/network-config'],
  ...['/openstack/latest/meta_data.json', '/openstack/latest/network_data.json'],
];

/**
 * Requests each path as each client: without a session token, and with a token in two formats. For an error it returns
 * only the status, because messages may be reworded.
 */
export async function readResponses(cluster: Cluster, id: number): Promise<Record<string, string>> {
  const responses: Record<string, string> = {};
  for (const client of CLIENTS) {
    const session = await send({
      port: cluster.node(id).ports.metadata,
      method: 'PUT',
      path: '/latest/api/token',
      headers: { 'X-Forwarded-For': client, 'X-Metad-Token-TTL-Seconds': 3600 },
    });
    const token = { 'X-Metad-Token': session.text };
    for (const [kind, sent] of Object.entries({
      'no token': {},
      json: token,
      text: { ...token, Accept: '*/*' },
    }))
      for (const path of PATHS) {
        const { status, headers, text } = await cluster.metadata(id, path, client, sent);
        responses[`${client} ${path} (${kind})`] =
          status === 200 ? `200 ${headers['content-type']} ${text}` : `${status}`;
      }
  }
  return responses;
}

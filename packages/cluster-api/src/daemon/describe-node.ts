import type { NodeIdentity } from '@metad/kv-store';
import { readIdentity } from '@metad/kv-store/internal';
import type { NodeConfig } from '../config/node-config.ts';
import type { TlsMode } from '../config/tls.ts';
import { firstVoterList } from '../invited-learners/learner-files.ts';
import { refuseExistingData, refuseQuarantined } from '../node/membership/data-directory.ts';
import {
  describeStart,
  foundingMembers,
  refuseOtherNode,
  waitsToBeAdded,
} from '../node/membership/identity.ts';
import { formatAddress, localAddress } from '../user-input/address.ts';

/**
 * Describes what a node would do with this configuration, for `metad --check`. Changes nothing. Throws the error that would end
 * the start if the data directory can't be used.
 */
export function describeNode(config: NodeConfig, warnings: readonly string[]): string {
  const { dataDir, listen, listenManage, listenCluster, manageTokens, clusterTokens, tls } = config;
  const { ports } = tls;
  const rows = [
    ['start', planOf(config)],
    ['data', dataDir],
    ['metadata port', `${formatAddress(listen)}, ${TLS[ports.metadata.mode]}`],
    ...(config.networkListen ?? []).map(({ network, address }) => [
      'metadata port',
      `${formatAddress(address)}, for the network ${network}`,
    ]),
    ...(config.start.type === 'invited'
      ? [
          [
            'manage port',
            `${formatAddress(listenManage)}, only probes and metrics, ${TLS[ports.manage.mode]}`,
          ],
        ]
      : [
          [
            'manage port',
            `${formatAddress(listenManage)}, ${tokenText(manageTokens)}, ${TLS[ports.manage.mode]}`,
          ],
          [
            'cluster port',
            `${formatAddress(listenCluster)}, ${tokenText(clusterTokens)}, ${TLS[ports.cluster.mode]}`,
          ],
        ]),
    ...warnings.map((warning) => ['warning', warning]),
  ];
  return rows.map(([name = '', text]) => `${name.padEnd(15)}${text}\n`).join('');
}

const TLS: Readonly<Record<TlsMode, string>> = {
  off: 'no TLS',
  both: 'with and without TLS',
  links: 'TLS between nodes',
  only: 'only TLS',
};

function tokenText(tokens: readonly string[]): string {
  return tokens.length > 0 ? 'with a token' : 'no token';
}

/**
 * Describes how the node would start: from a backup, as an invited learner, in its cluster, by bootstrapping a cluster,
 * or by waiting to be added.
 */
function planOf(config: NodeConfig): string {
  const { id, dataDir, restore, start } = config;
  refuseQuarantined(dataDir);
  if (restore !== null) {
    refuseExistingData(dataDir);
    return `node ${id} restores ${restore.file} to a new cluster`;
  }
  const savedIdentity = readIdentity(dataDir);
  if (start.type === 'invited') {
    const { voters, cluster } = firstVoterList(dataDir, start.invitation, savedIdentity?.cluster ?? null);
    const addresses = voters.map(({ addr }) => addr).join(', ');
    return savedIdentity?.cluster
      ? `node ${savedIdentity.node} continues in the cluster ${cluster} as an invited learner; it connects to the voters at ${addresses}`
      : `this node joins the cluster ${cluster} as an invited learner; it connects to the voters at ${addresses}`;
  }
  const identity = savedIdentity ?? { node: id, instance: '', cluster: null };
  refuseOtherNode(identity, config);
  const advertise = config.advertiseCluster ?? localAddress(config.listenCluster);
  const isRemembered = savedIdentity !== null || waitsToBeAdded(start);
  const founders = foundingMembers(identity, config, { isRemembered, advertise });
  const plan = describeStart(identity, start, founders !== null);
  if (identity.cluster !== null) return `${plan}, ${identity.cluster}`;
  if (founders !== null) return `${plan}; ${foundingText(founders, identity, config)}`;
  return start.type === 'join' ? `${plan}; it sends a join request to ${start.members.join(' and ')}` : plan;
}

function foundingText(
  founders: ReadonlyMap<number, string>,
  { proposal }: NodeIdentity,
  { mayFound }: NodeConfig,
): string {
  const members = [...founders].map(([node, addr]) => `${node}=${addr}`).join(',');
  return mayFound || proposal !== undefined
    ? `it starts a new cluster with the members ${members}`
    : `after you run metadctl member bootstrap, it starts a new cluster with the members ${members}`;
}

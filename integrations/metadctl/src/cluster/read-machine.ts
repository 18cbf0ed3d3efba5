import { isIP } from 'node:net';
import {
  isWildcard,
  parseAddress,
  parseDialAddress,
  readCertificates,
  unlessFailed,
} from '@metad/cluster-api/internal';
import { z } from 'zod';
import { printable } from '../../../operator-shared/src/text.ts';
import { ADDRESS, type RecordedNode } from '../access/cluster-record.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import type { KeyDirectory } from '../setup/key-directory.ts';
import { sharesClusterToken } from '../setup/node-file.ts';
import { addressIn, MANAGE_PORT, SETTINGS_DIR } from '../setup/node-settings.ts';
import type { InstalledNode } from './installed-node.ts';
import type { NodeFacts } from './plans/facts.ts';

// Turns the output of survey.sh into facts. Unexpected output is treated as unknown, and never as "no data".

const MAX_FAULT_CHARS = 1_000;
const CLUSTER = z.string().regex(/^[\w-]{1,64}$/);
const MEMBERSHIP = z.object({
  configs: z.array(z.array(z.int())),
  nodes: z.record(z.string(), z.object({ addr: z.string(), invitation: z.unknown().optional() })),
});
const STATUS = z.object({
  id: z.int(),
  state: z.string(),
  cluster: CLUSTER.nullable(),
  version: z.int().nullable(),
  last_log_term: z.int().optional(),
  last_log_index: z.int().optional(),
  last_applied: z.object({ index: z.int() }).nullish(),
  membership_config: z.object({ membership: MEMBERSHIP }),
  links: z.record(z.string(), z.boolean()),
  invited: z.record(z.string(), z.unknown()).nullish(),
  sync_fault: z.string().nullish(),
});
const DATA = z.object({
  cluster: CLUSTER,
  version: z.int(),
  unapplied: z.int(),
  lastTerm: z.int().optional(),
  membership: MEMBERSHIP,
});
const REPORT = z.object({
  status: z.unknown().optional(),
  data: z.union([DATA.nullable(), z.literal('unreadable')]).catch('unreadable'),
  successor: z
    .object({ cluster: CLUSTER, voters: z.array(ADDRESS).max(100) })
    .nullable()
    .catch(null),
  names: z.array(z.string()),
});

/** A node of which nothing is known, except that it is the operator's. */
export const BLANK: Omit<NodeFacts, 'address' | 'id'> = {
  isLearner: false,
  hasToken: true,
  hasAuthority: true,
  runs: false,
  isEnabled: true,
  links: null,
  data: null,
  isUnreadable: false,
  isBarred: false,
  successor: null,
  staged: [],
  fault: null,
  needsCertificate: false,
  portFault: null,
  isHeld: false,
  boundAddress: null,
};

/** Queries a machine about its node. With `folder`, it reads the data there instead of the node's data. */
export async function readMachine(
  node: InstalledNode,
  keys: KeyDirectory,
  folder?: string,
): Promise<NodeFacts> {
  const { address } = node.machine;
  const fact = await runSurvey(node, folder);
  const bound = addressIn(node.settings) ?? '';
  node.pair = { certificate: `${fact.get('certificate') ?? ''}\n`, key: `${fact.get('key') ?? ''}\n` };
  const common = {
    ...BLANK,
    address,
    id: node.id,
    runs: fact.has('active'),
    isEnabled: fact.has('enabled'),
    isHeld: fact.get('selection') === 'hold',
    fault: printable(fact.get('fault')?.replace(/\s+/g, ' ').slice(0, MAX_FAULT_CHARS) ?? '') || null,
    needsCertificate: !node.isBroken && !keys.accepts(node.pair),
    boundAddress: isIP(bound) !== 0 && fact.get('addresses')?.split(/\s+/).includes(bound) ? bound : null,
  };
  const hasToken = sharesClusterToken(keys.path, fact.get('tokens'));
  // A learner can fake its settings, but not the token of a voter.
  if (node.isLearner || (!hasToken && keys.has(`learner-${address}.key`))) {
    const isKnown = keys.addressOfLearner(node.pair.key) !== undefined;
    return { ...common, isLearner: true, hasToken: isKnown, hasAuthority: isKnown };
  }
  const { status, data, successor, names } = parseReport(fact.get('node') ?? '');
  const stored = data === 'unreadable' ? null : data;
  // The key directory may be older than a rotation of the CA. It would then issue certificates that no node trusts.
  const [authority] = keys.authorities();
  const trusted = readCertificates(fact.get('authorities') ?? '').certificates;
  const isBarred = names.includes('quarantined.txt');
  const told = factsInStatus(status);
  const hasOtherData = told?.data && !names.includes('log.db');
  return {
    ...common,
    ...(hasOtherData && {
      fault:
        common.fault ??
        `data_dir: ${node.dataDir} does not contain the data of the running node; if the data is lost, stop the node`,
    }),
    machine: fact.get('machine'),
    hasToken,
    hasAuthority: trusted.some(({ raw }) => authority?.raw.equals(raw)),
    data: stored && { ...stored, ...membersIn(stored.membership) },
    // Broken settings may hide where the data are.
    isUnreadable: data === 'unreadable' || (data === null && (node.isBroken || status instanceof Object)),
    isBarred,
    successor: isBarred ? successor : null,
    staged: names.includes('restored')
      ? 'moving'
      : names.flatMap((one) => /^restoring-(.+)/.exec(one)?.[1] ?? []),
    ...told,
  };
}

/** What a node's own status says. Undefined if this is none. */
export function factsInStatus(answer: unknown): (Partial<NodeFacts> & { readonly id: number }) | undefined {
  const { data: status } = STATUS.safeParse(answer);
  if (status === undefined) return undefined;
  const { id, cluster, version, links, membership_config, invited } = status;
  const members = membersIn(membership_config.membership, invited ?? {});
  const lastTerm = status.last_log_term;
  // The entries that wait on a node without a quorum may have been acknowledged.
  const unapplied = (status.last_log_index ?? 0) - (status.last_applied?.index ?? Infinity);
  return {
    id,
    runs: status.state !== 'Shutdown' && !status.sync_fault,
    links: Object.keys(links).flatMap((peer) => (links[peer] ? Number(peer) : [])),
    data:
      cluster === null
        ? null
        : { cluster, version: version ?? 0, unapplied: Math.max(unapplied, 0), lastTerm, ...members },
    isUnreadable: cluster !== null && version === null,
  };
}

/** Leaves out the invited learners, because each chooses the text that stands for its address. */
export function membersIn(
  { configs, nodes }: z.output<typeof MEMBERSHIP>,
  invited: Readonly<Record<string, unknown>> = {},
) {
  const members = Object.entries(nodes).flatMap(([id, { addr, invitation }]): RecordedNode[] => {
    const { data: address } = ADDRESS.safeParse(parseDialAddress(addr)?.host);
    return address === undefined || (invitation ?? invited[id]) !== undefined
      ? []
      : [{ id: Number(id), address }];
  });
  return { configs, members };
}

function parseReport(text: string): z.output<typeof REPORT> {
  const report = unlessFailed(() => REPORT.parse(JSON.parse(text)));
  return report ?? { data: 'unreadable', successor: null, names: [] };
}

async function runSurvey(node: InstalledNode, folder: string | undefined): Promise<Map<string, string>> {
  const { machine, settings } = node;
  const manage = parseAddress(String(settings.get('listen_manage'))) ?? {
    host: machine.address,
    port: MANAGE_PORT,
  };
  const values = {
    DATA: folder ?? node.dataDir,
    HOST: manage.host === null || isWildcard(manage) ? '127.0.0.1' : manage.host,
    PORT: manage.port,
    MANAGE_TOKEN:
      folder === undefined ? node.pathOf('manage_token_file', `${SETTINGS_DIR}/manage-token`) : '',
    CLUSTER_TOKEN: node.pathOf('cluster_token_file', `${SETTINGS_DIR}/cluster-token`),
    CA: node.pathOf('tls_ca', `${SETTINGS_DIR}/ca.crt`),
    CERTIFICATE: node.pairFiles.certificate,
    KEY: node.pairFiles.key,
  };
  const lines = (await machine.run(SCRIPTS.survey, values, SCRIPTS.readNode)).split('\n');
  const pairs = lines.map((line) => line.split(' '));
  return new Map(
    pairs.map(([name = '', value = '']) => [name, Buffer.from(value, 'base64').toString().trim()]),
  );
}

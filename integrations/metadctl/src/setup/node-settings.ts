import { isIP } from 'node:net';
import { formatAddress, parseAddress, parseConfigFile } from '@metad/cluster-api/internal';
import { isMap, isNode, parseDocument } from 'yaml';
import { type ClusterRecord, type RecordedNode, votersOf } from '../access/cluster-record.ts';
import { CommandError } from '../framework/command-error.ts';

// The paths, ports and settings of a node that `init` creates.

export const SETTINGS_DIR = '/etc/metad';
export const SETTINGS_FILE = `${SETTINGS_DIR}/metad.yaml`;
/** Where `setup` without a file keeps the keys. */
export const OWN_KEYS = `${SETTINGS_DIR}/pki`;
export const DATA_DIR = '/var/lib/metad';
export const CLUSTER_PORT = 21_001;
export const MANAGE_PORT = 9611;

type Addressed = Pick<RecordedNode, 'address'>;
export type Settings = ReadonlyMap<string, unknown>;

export function endpointOf({ address }: Addressed): string {
  return `https://${formatAddress({ host: address, port: MANAGE_PORT })}`;
}

export function clusterAddressOf({ address }: Addressed): string {
  return formatAddress({ host: address, port: CLUSTER_PORT });
}

/** Debian resolves a machine's own name to 127.0.1.1, so a node with a name listens on all addresses. */
function listening({ address }: Addressed, port: number): string {
  return `"${formatAddress({ host: isIP(address) === 0 ? null : address, port })}"`;
}

function addressesOf(node: Addressed) {
  return {
    listen_cluster: listening(node, CLUSTER_PORT),
    advertise_cluster: isIP(node.address) === 0 ? clusterAddressOf(node) : undefined,
    listen_manage: listening(node, MANAGE_PORT),
  };
}

function foundersOf(record: ClusterRecord): string {
  return votersOf(record)
    .map((one) => `${one.id}=${clusterAddressOf(one)}`)
    .join();
}

export const OWN_SETTINGS_ADVICE = `If you have added settings to ${SETTINGS_FILE}, add them on each new machine too.`;

const HEADER = '# Settings of this node. `metad --help` lists all of them.\n';

/** The text of metad.yaml. If the cluster exists, the node waits to be added. */
export function settingsOf(node: RecordedNode, record: ClusterRecord): string {
  return withSettings(HEADER, {
    id: node.id,
    ...(record.cluster === undefined ? { initial_cluster: foundersOf(record) } : { standby: true }),
    data_dir: DATA_DIR,
    listen: record.listen && `"${record.listen}"`,
    ...addressesOf(node),
    cluster_token_file: `${SETTINGS_DIR}/cluster-token`,
    manage_token_file: `${SETTINGS_DIR}/manage-token`,
    tls_cert: `${SETTINGS_DIR}/node-${node.id}.crt`,
    tls_key: `${SETTINGS_DIR}/node-${node.id}.key`,
    tls_ca: `${SETTINGS_DIR}/ca.crt`,
  });
}

/** The text of an invited learner's metad.yaml, with what the operator has added to `present`. */
export function learnerSettingsOf(learner: Addressed, record: ClusterRecord, present?: string): string {
  const { listen } = record;
  const start = withSettings(HEADER, { data_dir: DATA_DIR, listen: listen && `"${listen}"` });
  return withSettings(present ?? start, {
    invitation_file: `${SETTINGS_DIR}/invitation`,
    join: `"${votersOf(record).map(clusterAddressOf).join()}"`,
    listen_manage: listening(learner, MANAGE_PORT),
    tls_manage_cert: `${SETTINGS_DIR}/learner.crt`,
    tls_manage_key: `${SETTINGS_DIR}/learner.key`,
  });
}

/** Gives the text of a node's settings the addresses of `node` and of the voters, and keeps all else. */
export function movedSettings(text: string, node: RecordedNode, record: ClusterRecord): string {
  const settings = settingsIn(text, `the settings of node ${node.id}`);
  const old = addressIn(settings);
  const changes: Record<string, unknown> = {};
  if (old !== node.address) {
    // A node behind NAT advertises an address that it can't listen on. Then only the settings that have the old address
    // change.
    const listensElsewhere = old !== null && isIP(old) !== 0 && hostOf(settings, 'listen_cluster') !== old;
    Object.assign(changes, listensElsewhere ? {} : addressesOf(node));
    for (const name of ['listen', 'listen_manage', 'advertise_cluster', 'advertise_manage']) {
      const found = parseAddress(String(settings.get(name)));
      if (found?.host === old && !(name in changes))
        changes[name] = `"${formatAddress({ ...found, host: node.address })}"`;
    }
  }
  if (settings.has('initial_cluster')) {
    const isVoter = votersOf(record).some(({ id }) => id === node.id);
    Object.assign(changes, isVoter ? { initial_cluster: foundersOf(record) } : STANDBY);
  }
  return withSettings(text, changes);
}

const STANDBY = { initial_cluster: undefined, standby: true };

/** Replaces or appends settings, whose values are YAML texts. Undefined removes one. All other lines stay as they are. */
export function withSettings(text: string, changes: Readonly<Record<string, unknown>>): string {
  let result = withPlainLayout(text).replace(/\n?$/, '\n');
  for (const [name, value] of Object.entries(changes)) {
    const line = value === undefined ? '' : `${name}: ${value}\n`;
    const { contents } = parseDocument(result);
    const entry = isMap(contents)
      ? contents.items.find(({ key }) => String(key).replaceAll('-', '_') === name)
      : undefined;
    const start = entry?.key.range[0] ?? result.length;
    const valueEnd = (isNode(entry?.value) ? entry.value : entry?.key)?.range[1] ?? result.length;
    result = result.slice(0, start) + line + result.slice(result.indexOf('\n', valueEnd - 1) + 1);
  }
  return result;
}

/** Rewrites JSON, indented settings or an end marker, so that each setting begins a line and a new one can follow. */
function withPlainLayout(text: string): string {
  const document = parseDocument(text);
  const { contents, directives } = document;
  if (!isMap(contents) || document.errors.length > 0) return text;
  const isIndented = text[contents.range[0] - 1] === ' ';
  if (!contents.flow && !isIndented && !directives.docEnd) return text;
  contents.flow = false;
  directives.docEnd = false;
  return document.toString({ lineWidth: 0 });
}

export function settingsIn(text: string, name: string): Settings {
  const { given, errors } = parseConfigFile(name, text);
  if (errors.length > 0) throw new CommandError(errors.join('\n'));
  return new Map([...given].map(([setting, { value }]) => [setting, value]));
}

/** Whether these are only the package's sample, which in every release sets just the data directory. */
export function isSample(settings: Settings): boolean {
  return [...settings].every(([name, value]) => name === 'data_dir' && value === DATA_DIR);
}

export function idIn(settings: Settings): number {
  return Number(settings.get('id') ?? 1);
}

/** The address by which the others know the node. */
export function addressIn(settings: Settings): string | null {
  return hostOf(settings, 'advertise_cluster') ?? hostOf(settings, 'listen_cluster');
}

export function hostOf(settings: Settings, name: string): string | null {
  return parseAddress(String(settings.get(name)))?.host ?? null;
}

// A new node on Proxmox leaves port 80 free. Proxmox binds it only while it renews its certificate, so the check for a busy
// port would pass.

export const PROXMOX_FOLDER = '/etc/pve';
const PROXMOX_LISTEN = ':8080';
export const PROXMOX_NOTE = `the metadata port is ${PROXMOX_LISTEN}, because Proxmox needs port 80 for ACME`;

export function withProxmoxPort(settings: string): string {
  return withSettings(settings, { listen: `"${PROXMOX_LISTEN}"` });
}

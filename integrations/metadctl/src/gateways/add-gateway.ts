import { createPublicKey, generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readUserText, reasonOf } from '@metad/cluster-api/internal';
import { removeDurably, writeDurably } from '@metad/kv-store/internal';
import { networkNameOf } from '@metad/kv-store/internal/portable';
import type { ManagedGatewayKey } from '@metad/metad-api/client';
import { load } from 'js-yaml';
import { z } from 'zod';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError, conflict, onStatus } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';

/** Says which NICs of a hypervisor are in a network. Without a bridge, `metad-gateway setup` fills it in. */
export interface BridgedNetwork {
  readonly network: string;
  readonly bridge?: string | undefined;
  readonly vlan?: number | undefined;
}

export interface GatewayPlan {
  readonly name: string;
  readonly networks: readonly BridgedNetwork[];
  /** Patterns of the bridges on which the cluster may assign networks. */
  readonly managedBridges?: readonly string[] | undefined;
  /** The manage ports, as `https://HOST:PORT`. */
  readonly nodes: readonly string[];
  /** The manage ports that the gateway uses first while they are current. */
  readonly prefer?: readonly string[] | undefined;
  /** Whether the gateway learns no members, and keeps to its file. */
  readonly hasFixedNodes?: boolean | undefined;
  /** The authorities of the nodes' certificates, as PEM. Null: those of the hypervisor's system. */
  readonly ca: string | null;
  readonly file: string;
  readonly expires?: string | undefined;
  /** If the file exists, registers the key in it instead of failing. This completes a call that was interrupted. */
  readonly resumes?: boolean;
}

export interface AddedGateway extends ManagedGatewayKey {
  readonly file: string;
  /** The networks that were unused, and have got the setting `holdUnregistered`. */
  readonly createdNetworks: readonly string[];
}

/** A key stores no more. A longer file works all the same. */
const MAX_SEGMENTS = 256;

type Session = Pick<ManageSession, 'client' | 'signal'>;

/**
 * Makes a key, writes the gateway's file, and registers the public key. The private key never leaves this machine. The
 * file comes first, so no interruption leaves a registered key that nobody has. Throws a CommandError or a MetadError.
 */
export async function addGateway(plan: GatewayPlan, session: Session): Promise<AddedGateway> {
  const { name, file, managedBridges, expires = null } = plan;
  const segments = plan.networks
    .flatMap(({ bridge, ...rest }) => (bridge ? { ...rest, bridge } : []))
    .slice(0, MAX_SEGMENTS);
  const isResumed = plan.resumes === true && existsSync(file);
  const publicKey = isResumed ? readPublicKey(plan) : writeNewFile(plan);
  const networks = [...new Set(plan.networks.map(({ network }) => network))];
  const { client, signal } = session;
  const gateway = await client.gateways
    .add(
      name,
      {
        networks,
        publicKey,
        expires,
        ...(segments.length > 0 && { segments }),
        ...(managedBridges && { managedBridges }),
      },
      { signal },
    )
    .catch((error: unknown) => {
      // The key may be registered all the same. Without the file it is useless, and the command can be repeated.
      if (!plan.resumes) removeDurably(file);
      throw error;
    });
  return { ...gateway, file, createdNetworks: await createNetworks(networks, `${file} is ready`, session) };
}

export function describeCreated(network: string): string {
  return `created the network ${network}, in which a VM waits at boot until it is registered as a host`;
}

/** Returns the networks that were unused, and have got settings. `done` begins the message of a failure. */
export async function createNetworks(
  networks: Iterable<string>,
  done: string,
  session: Session,
): Promise<string[]> {
  const createdNetworks: string[] = [];
  for (const network of networks) {
    const isCreated = await maybeCreateNetwork(network, session).catch((error: unknown) => {
      const advice = `if the network is new, run metadctl network set ${network} --hold-unregistered true`;
      const message = `${done}, but the settings of the network ${network} could not be created: ${reasonOf(error)}; ${advice}`;
      throw new CommandError(printable(message));
    });
    if (isCreated) createdNetworks.push(network);
  }
  return createdNetworks;
}

/** The commands that turn enrollment on. */
export function enrollmentSteps(networks: readonly string[]): string[] {
  const settings = networks.map((network) => `  metadctl network set ${network} --enroll base`);
  return ['  metadctl profile set base --cloud-init FILE', ...settings];
}

/** Returns the public key. */
function writeNewFile(plan: GatewayPlan): string {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519', {
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  const { file } = plan;
  try {
    writeDurably(file, formatFile(plan, privateKey), {
      replaces: false,
      part: `${file}.${randomUUID()}.part`,
    });
  } catch (error) {
    if (!existsSync(file)) throw new CommandError(`cannot write ${file}: ${reasonOf(error)}`);
    throw conflict(`${file} exists; remove it, or name another file with --out`);
  }
  return publicKey;
}

function formatFile(plan: GatewayPlan, privateKey: string): string {
  const { name, nodes, prefer = [], hasFixedNodes, networks, managedBridges, ca } = plan;
  // Quotes keep a name such as `10` or `no` a string.
  const quote = JSON.stringify;
  const block = (pem: string): string =>
    `|\n${pem
      .trim()
      .replace(/\r/g, '')
      .replace(/^[ \t]*/gm, '  ')}`;
  const entries = networks.map(({ network, bridge, vlan }) => {
    const fields = Object.entries({ network, bridge, vlan }).filter(([, value]) => value !== undefined);
    return `  - { ${fields.map(([field, value]) => `${field}: ${quote(value)}`).join(', ')} }`;
  });
  const lines = [
    '# The settings and the private key of one gateway. Keep this file secret.',
    '# To install it on the hypervisor: metad-gateway setup FILE',
    `name: ${quote(name)}`,
    `nodes: [${nodes.map((node) => quote(node)).join(', ')}]`,
    ...(prefer.length > 0 ? [`prefer: [${prefer.map((node) => quote(node)).join(', ')}]`] : []),
    ...(hasFixedNodes ? ['fixed_nodes: true'] : []),
    ...(managedBridges ? [`managed_bridges: [${managedBridges.map((one) => quote(one)).join(', ')}]`] : []),
    entries.length > 0 ? 'networks:' : 'networks: []',
    ...entries,
    ...(ca === null ? [] : [`ca: ${block(ca)}`]),
    `key: ${block(privateKey)}`,
  ];
  return `${lines.join('\n')}\n`;
}

function readPublicKey({ file, name }: GatewayPlan): string {
  try {
    const { key } = z.object({ name: z.literal(name), key: z.string() }).parse(load(readUserText(file)));
    return createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString();
  } catch {
    // The reason could quote the private key.
    throw conflict(`${file} is not the configuration file of the gateway ${name}; move it away`);
  }
}

/**
 * Makes early guests of an unused network wait for their registration. A network that has settings or clients stays as
 * it is, because its unregistered guests may rely on the 404.
 */
async function maybeCreateNetwork(network: string, { client, signal }: Session): Promise<boolean> {
  if ((await client.networks.get(network, { signal })).found) return false;
  for (const records of [client.hosts, client.ranges])
    if ((await records.page({ network, pageSize: 1, signal })).items.length > 0) return false;
  for await (const { address } of client.clients.list({ signal }))
    if (networkNameOf(address) === network) return false;
  // After a 412, somebody else has just given the network settings.
  return await client.networks
    .put(network, { holdUnregistered: true }, { onlyIf: 'absent', signal })
    .then(() => true, onStatus(412, false));
}

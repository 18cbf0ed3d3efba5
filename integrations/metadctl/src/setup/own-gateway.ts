import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { readUserText } from '@metad/cluster-api/internal';
import { load } from 'js-yaml';
import { z } from 'zod';
import { conflict, usageError } from '../framework/command-error.ts';
import { withConnection } from '../framework/manage-command.ts';
import { addGateway } from '../gateways/add-gateway.ts';
import { connectionTo } from './form-cluster.ts';
import type { Job } from './init.ts';
import type { KeyDirectory } from './key-directory.ts';
import { withSettings } from './node-settings.ts';
import { interfaceNames } from './own-address.ts';
import { run, runOrFail } from './run-program.ts';

// The gateway of `metadctl setup --bridge`, on the machine of the node.

const INSTALLED = '/etc/metad-gateway/gateway.yaml';

const GATEWAY_FILE = z.object({
  key: z.string(),
  networks: z.array(z.object({ network: z.string(), bridge: z.string().optional() })),
});

export interface Bridged {
  readonly bridge: string;
  readonly network: string;
}

/** Throws a CommandError if this machine can't have such a gateway. Changes nothing. */
export async function checkGateway(wanted: Bridged, { keys, options }: Job): Promise<void> {
  const names = interfaceNames();
  if (!names.includes(wanted.bridge))
    throw usageError(
      `--bridge: this machine has no network interface ${wanted.bridge}, only ${names.join(', ')}`,
    );
  const failure = '--bridge needs the package metad-gateway';
  await runOrFail(['metad-gateway', '--version'], { signal: options.interruption(), failure });
  const own = readGatewayFile(fileIn(keys));
  const installed = readGatewayFile(INSTALLED);
  if (installed !== null && installed.key.trim() !== own?.key.trim())
    throw conflict(
      `this machine has a gateway already; leave out --bridge to keep that gateway, or move ${INSTALLED} away to replace it`,
    );
  const isWanted = ({ network, bridge = wanted.bridge }: { network: string; bridge?: string | undefined }) =>
    network === wanted.network && bridge === wanted.bridge;
  if ((installed ?? own)?.networks.some(isWanted) === false)
    throw conflict(
      'the gateway on this machine is configured for another bridge or network; to change that, run metadctl gateway add and metad-gateway setup',
    );
}

/**
 * `metad-gateway setup FILE` replaces the installed file, which the operator may have changed. So if one is installed,
 * that one is passed as FILE.
 */
export async function installGateway({ bridge, network }: Bridged, job: Job): Promise<void> {
  const { options } = job;
  const signal = options.interruption();
  const [isInstalled, file] = [existsSync(INSTALLED), fileIn(job.keys)];
  await registerOwnGateway(job, network);
  if (isInstalled && (await run('systemctl', ['is-active', 'metad-gateway'], { signal })).code === 0)
    return options.print('the gateway runs');
  const command = ['metad-gateway', 'setup', isInstalled ? INSTALLED : file, '--bridge', bridge] as const;
  options.print(
    await runOrFail(command, { signal, failure: 'the node is running, but the gateway is not set up' }),
  );
}

/**
 * Writes the current nodes into the gateway's file in the key directory, and registers its key, which a restored
 * cluster may not have. A missing file is created only if `network` is given. The file does not specify a bridge, so
 * that the next run can correct a wrong `--bridge`.
 */
export async function registerOwnGateway(
  { keys, context, options }: Omit<Job, 'installer' | 'choices'>,
  network?: string,
): Promise<void> {
  const [nodes, file] = [context.endpoints, fileIn(keys)];
  const networks = readGatewayFile(file)?.networks ?? (network && [{ network }]);
  if (!networks) return;
  if (existsSync(file))
    keys.write(basename(file), withSettings(readUserText(file), { nodes: JSON.stringify(nodes) }));
  const plan = { name: gatewayName(), networks, nodes, ca: keys.read('ca.crt'), file, resumes: true };
  await withConnection(connectionTo(nodes, keys), options, (session) => addGateway(plan, session));
}

function fileIn({ path }: KeyDirectory): string {
  return join(path, `${gatewayName()}.gateway.yaml`);
}

function gatewayName(): string {
  return /^[a-z\d][\w-]{0,63}/i.exec(hostname())?.[0] ?? 'hypervisor';
}

/** Null if the file does not exist. */
function readGatewayFile(file: string): z.output<typeof GATEWAY_FILE> | null {
  if (!existsSync(file)) return null;
  const text = readUserText(file);
  try {
    return GATEWAY_FILE.parse(load(text));
  } catch {
    // The reason could quote the private key.
    throw conflict(`${file} is not a valid gateway configuration file; correct it, or move it away`);
  }
}

import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { load } from 'js-yaml';
import { z } from 'zod';
import { readUserText } from '../../../common/files/user-file.ts';
import { CommandError, conflict, EXIT } from '../framework/command-error.ts';
import { withConnection } from '../framework/manage-command.ts';
import { addGateway } from '../gateways/add-gateway.ts';
import { connectionTo } from './form-cluster.ts';
import type { Job } from './init.ts';
import type { KeyDirectory } from './key-directory.ts';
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
    throw new CommandError(
      `--bridge: this machine has no ${wanted.bridge}, only ${names.join(', ')}`,
      EXIT.usage,
    );
  const failure = '--bridge needs the package metad-gateway';
  await runOrFail(['metad-gateway', '--version'], { signal: options.interruption(), failure });
  const own = readGatewayFile(fileIn(keys));
  const installed = readGatewayFile(INSTALLED);
  if (installed !== null && installed.key.trim() !== own?.key.trim())
    throw conflict(`this machine has a gateway already; leave out --bridge, or move ${INSTALLED} away`);
  const isWanted = ({ network, bridge = wanted.bridge }: { network: string; bridge?: string | undefined }) =>
    network === wanted.network && bridge === wanted.bridge;
  if ((installed ?? own)?.networks.some(isWanted) === false)
    throw conflict(
      'the gateway is for another bridge or network; to change that, run metadctl gateway add and metad-gateway setup',
    );
}

/** `metad-gateway setup` replaces the installed file, which the operator may have changed. So that file wins. */
export async function installGateway(
  { bridge, network }: Bridged,
  { keys, context, options }: Job,
): Promise<void> {
  const signal = options.interruption();
  const isInstalled = existsSync(INSTALLED);
  if (isInstalled && (await run('systemctl', ['is-active', 'metad-gateway'], { signal })).code === 0)
    return options.print('the gateway runs');
  const [nodes, file] = [context.endpoints, fileIn(keys)];
  // The file names no bridge, so that a wrong one can be corrected by the next run.
  const plan = {
    name: gatewayName(),
    networks: [{ network }],
    nodes,
    ca: readUserText(keys.authorityFile),
    file,
  };
  if (!isInstalled)
    await withConnection(connectionTo(nodes, keys), options, (session) =>
      addGateway({ ...plan, resumes: true }, session),
    );
  const command = ['metad-gateway', 'setup', isInstalled ? INSTALLED : file, '--bridge', bridge] as const;
  options.print(
    await runOrFail(command, { signal, failure: 'the node runs, but the gateway is not set up' }),
  );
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
    throw conflict(`${file} is not the file of a gateway; correct it, or move it away`);
  }
}

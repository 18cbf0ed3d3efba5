import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { load } from 'js-yaml';
import { z } from 'zod';
import { readUserText } from '../../../common/files/user-file.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { withConnection } from '../framework/manage-command.ts';
import { addGateway } from '../gateways/add-gateway.ts';
import { connectionTo } from './form-cluster.ts';
import type { Job } from './init.ts';
import { interfaceNames } from './own-address.ts';
import { runOrFail } from './run-program.ts';

// The gateway of `metadctl setup --bridge`, on the machine of the node.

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
  const file = join(keys.path, `${gatewayName()}.gateway.yaml`);
  if (existsSync(file) && !isFor(wanted, readUserText(file)))
    throw new CommandError(
      `${file} is for another bridge or network; repeat the earlier options, or move the file away`,
      EXIT.conflict,
    );
}

export async function installGateway(wanted: Bridged, { keys, context, options }: Job): Promise<void> {
  const name = gatewayName();
  const file = join(keys.path, `${name}.gateway.yaml`);
  const nodes = context.endpoints;
  const plan = { name, networks: [wanted], nodes, ca: readUserText(keys.authorityFile), file, resumes: true };
  await withConnection(connectionTo(nodes, keys), options, (session) => addGateway(plan, session));
  const failure = 'the node runs, but the gateway is not set up';
  options.print(
    await runOrFail(['metad-gateway', 'setup', file], { signal: options.interruption(), failure }),
  );
}

function gatewayName(): string {
  return /^[a-z\d][\w-]{0,63}/i.exec(hostname())?.[0] ?? 'hypervisor';
}

function isFor({ bridge, network }: Bridged, text: string): boolean {
  const entry = z.object({ bridge: z.literal(bridge), network: z.literal(network) });
  try {
    return z.object({ networks: z.tuple([entry]) }).safeParse(load(text)).success;
  } catch {
    // The reason could quote the private key.
    return false;
  }
}

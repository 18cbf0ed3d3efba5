import { readRecord } from '../access/cluster-record.ts';
import { type CommandError, usageError } from '../framework/command-error.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import { enrollmentSteps } from '../gateways/add-gateway.ts';
import { ClusterContext } from './cluster-context.ts';
import { withLock } from './directory-lock.ts';
import { describeAccess, makeCluster } from './init.ts';
import type { Installer } from './installer.ts';
import { KeyDirectory } from './key-directory.ts';
import { NAME_OF_STDIN, readWholeNodeFile } from './node-file.ts';
import { OWN_KEYS, SETTINGS_DIR } from './node-settings.ts';
import { findOwnAddress } from './own-address.ts';
import { checkGateway, installGateway } from './own-gateway.ts';
import {
  checkMachine,
  expectOwnAddress,
  expectPackage,
  installNode,
  refuseUsedMachine,
} from './this-machine.ts';

export interface SetupFlags {
  readonly dry_run?: true;
  readonly address?: string;
  readonly listen?: string;
  readonly bridge?: string;
  readonly network?: string;
  readonly context?: string;
}

export async function setup(
  path: string | undefined,
  flags: SetupFlags,
  options: ProgramOptions,
): Promise<void> {
  const { dry_run: isDryRun, ...others } = flags;
  const [other] = Object.keys(others);
  if (path !== undefined && other !== undefined)
    throw usage(`--${other} is only for setup without a file, which creates a single-node cluster`);
  if (path === undefined && isDryRun) throw usage('--dry-run needs a node setup file');
  if (flags.network !== undefined && flags.bridge === undefined) throw usage('--network needs --bridge');
  if (path === undefined) {
    const signal = options.interruption();
    // `init --add` locks the key directory, and then runs `setup`, which locks the settings. The same order here
    // prevents a deadlock.
    return await withLock(OWN_KEYS, signal, () =>
      withLock(SETTINGS_DIR, signal, () => setUpAlone(flags, options)),
    );
  }
  const file = readWholeNodeFile(path);
  const signal = options.interruption();
  await expectPackage(signal);
  await withLock(SETTINGS_DIR, signal, async () => {
    await checkMachine(file, signal, path === '-' ? NAME_OF_STDIN : path);
    if (isDryRun) options.print('this machine can be set up from the setup file; nothing was changed');
    else await installNode(file, signal, options.print);
  });
}

/** Does what `init` does, for a cluster of only this machine. So the node has TLS and tokens, and `init --add` can grow it. */
async function setUpAlone(flags: SetupFlags, options: ProgramOptions): Promise<void> {
  const { bridge, listen, network = 'lan' } = flags;
  const { print } = options;
  const signal = options.interruption();
  await expectPackage(signal);
  const keys = new KeyDirectory(OWN_KEYS);
  const context = new ClusterContext(keys, flags.context);
  context.refuseLostKeys();
  const record = readRecord(keys.path);
  if (record === null) refuseUsedMachine();
  const address = flags.address ?? record?.nodes[0]?.address ?? findOwnAddress(bridge);
  const installer: Installer = {
    prepare: () => expectOwnAddress(address),
    check: (node, file) => checkMachine(file, signal, keys.fileOf(node)),
    install: (_, file) => installNode(file, signal, print),
  };
  const job = { keys, options, installer, context, choices: { ...(listen && { listen }) } };
  if (bridge !== undefined) await checkGateway({ bridge, network }, job);
  await makeCluster([address], job);
  if (bridge !== undefined) await installGateway({ bridge, network }, job);
  print(describeAccess({ address }, job));
  print(
    bridge === undefined
      ? 'Next, as root: metadctl host add NAME ADDRESS --cloud-init FILE'
      : [
          'Next, as root, to register each new VM as a host automatically:',
          ...enrollmentSteps([network]),
        ].join('\n'),
  );
}

function usage(text: string): CommandError {
  return usageError(text);
}

import { once } from 'node:events';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import {
  formatAddress,
  type ListenAddress,
  parseAddress,
  readUserText,
  reasonOf,
} from '@metad/cluster-api/internal';
import { readIdentity, renameDurably, syncDirectory } from '@metad/kv-store/internal';
import { CommandError, conflict, usageError } from '../framework/command-error.ts';
import { waitUntil } from '../framework/progress.ts';
import { writeIfMissing } from './new-file.ts';
import { MAX_NODE_FILE_BYTES, type NodeFile, sharesClusterToken } from './node-file.ts';
import {
  DATA_DIR,
  idIn,
  isSample,
  PROXMOX_FOLDER,
  PROXMOX_NOTE,
  SETTINGS_DIR,
  SETTINGS_FILE,
  type Settings,
  settingsIn,
  withProxmoxPort,
} from './node-settings.ts';
import { run, runOrFail } from './run-program.ts';

// Installs a node's file on the machine that metadctl runs on.
//
// The cluster token says whose machine this is, so it is written first. Until it is there, anything else that exists is
// another node's, and is refused. Afterwards a file that differs is the operator's work, such as a renewed certificate,
// and is kept. The settings are written last, and only if `metad --check` accepts them.

const START_PATIENCE_MS = 60_000;
/** `systemctl enable` creates a link here, but does not sync it. */
const ENABLED_UNITS = '/etc/systemd/system/multi-user.target.wants';
const SEE_LOG = 'to see why, run journalctl --unit metad';

/** Throws a CommandError unless this is root, on a machine with the Debian package. */
export async function expectPackage(signal: AbortSignal): Promise<void> {
  if (process.getuid?.() !== 0) throw new CommandError('setup needs root; run it with sudo');
  const failure = 'setup needs systemd and the Debian package of metad';
  await runOrFail(['systemctl', 'cat', 'metad.service'], { signal, failure });
}

/** Throws a CommandError if the machine has any keys, settings or data of a node. */
export function refuseUsedMachine(): void {
  refuseOtherNode(
    { settings: '', files: { 'cluster-token': '', 'manage-token': '', 'ca.crt': '' } },
    new Map(),
  );
}

export async function expectOwnAddress(host: string): Promise<void> {
  if ((await findListenFault({ host, port: 0 })) !== null)
    throw usageError(
      `this machine does not have the address ${host}; if the address of the machine has changed, run metadctl cluster move NEW_ADDRESS`,
    );
}

/** Throws a CommandError if the machine can't become this node. Changes nothing. `name` is that of the file, for messages. */
export async function checkMachine(file: NodeFile, signal: AbortSignal, name: string): Promise<void> {
  const wanted = settingsIn(file.settings, `"settings" of ${name}`);
  const present = presentSettings();
  if (!sharesClusterToken(SETTINGS_DIR, file.files['cluster-token'])) refuseOtherNode(file, wanted);
  else if (present !== null && idIn(present) !== idIn(wanted))
    throw conflict(
      `this machine is node ${idIn(present)} of the cluster, but the file is for node ${idIn(wanted)}`,
    );
  if (await isActive(signal)) return;
  const settings = present ?? settingsIn(ownSettings(file), name);
  for (const port of ['listen_cluster', 'listen_manage', 'listen'] as const) {
    const address = addressIn(settings, port);
    const fault = address && (await findListenFault(address));
    if (!address || !fault) continue;
    // `init` looks for the nodes at the addresses and ports that it has written, so these two must stay.
    const forNewNode =
      port === 'listen' ? `pass another port to metadctl init or setup, as in --listen :8080` : null;
    const change = present === null ? forNewNode : `set "${port}" in ${SETTINGS_FILE}`;
    throw new CommandError(`the node can't listen on ${formatAddress(address)}: ${explain(fault, change)}`);
  }
}

/** Installs the file on a machine that has passed {@link checkMachine}, and waits until the node listens. */
export async function installNode(
  file: NodeFile,
  signal: AbortSignal,
  print: (text: string) => void,
): Promise<void> {
  const owner = { uid: await idOfMetad('-u', signal), gid: await idOfMetad('-g', signal) };
  for (const [name, text] of Object.entries({ 'cluster-token': '', ...file.files }))
    writeIfMissing(join(SETTINGS_DIR, name), text, { mode: name.endsWith('.crt') ? 0o644 : 0o600, owner });
  const own = ownSettings(file);
  if (presentSettings() === null) {
    if (own !== file.settings) print(PROXMOX_NOTE);
    const draft = `${SETTINGS_FILE}.new`;
    rmSync(draft, { force: true });
    writeIfMissing(draft, own, { mode: 0o640, owner: { ...owner, uid: 0 } });
    await checkSettings(draft, signal);
    renameDurably(draft, SETTINGS_FILE);
  } else await checkSettings(SETTINGS_FILE, signal);
  const kept = differingFiles({ ...file.files, 'metad.yaml': own });
  for (const path of kept) print(`kept ${path}, which differs from the copy in the setup file`);
  if (kept.some((path) => /node-\d+\.crt$/.test(path)))
    print('to replace the certificate, run metadctl cluster renew');

  await runOrFail(['systemctl', 'enable', '--now', 'metad'], { signal, failure: 'cannot start the service' });
  if (existsSync(ENABLED_UNITS)) syncDirectory(ENABLED_UNITS);
  const settings = presentSettings() ?? new Map();
  const manage = addressIn(settings, 'listen_manage');
  if (manage !== null) await waitForPort(manage, signal);
  print(`node ${idIn(settings)} runs`);
}

/** The file's settings, as this machine gets them. A node that already has the default port keeps it. */
function ownSettings({ settings }: NodeFile): string {
  const hasPort =
    settingsIn(settings, SETTINGS_FILE).has('listen') || presentSettings()?.has('listen') === false;
  return !hasPort && existsSync(PROXMOX_FOLDER) ? withProxmoxPort(settings) : settings;
}

/** Null if there are none but the package's sample. */
function presentSettings(): Settings | null {
  if (!existsSync(SETTINGS_FILE)) return null;
  const settings = settingsIn(readUserText(SETTINGS_FILE, MAX_NODE_FILE_BYTES), SETTINGS_FILE);
  return isSample(settings) ? null : settings;
}

const DEFAULT_ADDRESSES = {
  listen: ':80',
  listen_manage: '127.0.0.1:9611',
  listen_cluster: '127.0.0.1:21001',
};

/** Null if it is invalid, which `metad --check` then explains. */
function addressIn(settings: Settings, name: keyof typeof DEFAULT_ADDRESSES): ListenAddress | null {
  return parseAddress(String(settings.get(name) ?? DEFAULT_ADDRESSES[name]));
}

function refuseOtherNode(file: NodeFile, wanted: Settings): void {
  const dataDir = String(wanted.get('data_dir') ?? DATA_DIR);
  const found = [...differingFiles(file.files), ...(presentSettings() === null ? [] : [SETTINGS_FILE])];
  if (existsSync(dataDir) && readdirSync(dataDir).some((name) => name !== 'lost+found')) {
    const identity = readIdentity(dataDir);
    if (identity === null || identity.cluster !== file.cluster || identity.node !== idIn(wanted))
      found.push(dataDir);
  }
  if (found.length === 0) return;
  throw conflict(
    `this machine has the keys, settings or data of another node: ${found.join(', ')}. ` +
      'If you still need that node, use the keys of its cluster, or set up another machine. If you no longer need that node, stop it and move the listed files away',
  );
}

function differingFiles(files: NodeFile['files']): string[] {
  return Object.entries(files)
    .map(([name, text]) => ({ path: join(SETTINGS_DIR, name), text }))
    .filter(({ path, text }) => existsSync(path) && readUserText(path, MAX_NODE_FILE_BYTES) !== text)
    .map(({ path }) => path);
}

function explain(fault: NodeJS.ErrnoException, change: string | null): string {
  if (fault.code === 'EADDRINUSE')
    return `another program uses this port. Stop it${change ? `, or ${change}` : ''}`;
  const cause = fault.code === 'EADDRNOTAVAIL' ? 'this machine has no such address' : reasonOf(fault);
  if (change !== null) return `${cause}; ${change}`;
  return `${cause}. Use the setup file that was created for this machine. If the machine is behind NAT, give metadctl init a host name for it`;
}

async function findListenFault({ host, port }: ListenAddress): Promise<NodeJS.ErrnoException | null> {
  const server = createServer((socket) => socket.destroy()).listen(port, host ?? undefined);
  try {
    await once(server, 'listening');
  } catch (error) {
    return error instanceof Error ? error : new Error(reasonOf(error));
  }
  await once(server.close(), 'close');
  return null;
}

async function idOfMetad(flag: '-u' | '-g', signal: AbortSignal): Promise<number> {
  return Number(
    await runOrFail(['id', flag, 'metad'], {
      signal,
      failure: 'cannot find the user metad, which the Debian package should have created',
    }),
  );
}

async function checkSettings(path: string, signal: AbortSignal): Promise<void> {
  const asMetad = ['runuser', '-u', 'metad', '--'] as const;
  await runOrFail([...asMetad, 'metad', '--config', path, '--check'], {
    signal,
    failure: 'the node would not start with these settings',
  });
}

async function isActive(signal: AbortSignal): Promise<boolean> {
  return (await run('systemctl', ['is-active', 'metad'], { signal })).code === 0;
}

async function waitForPort({ host, port }: ListenAddress, signal: AbortSignal): Promise<void> {
  const findObstacle = async (): Promise<string | null> => {
    const socket = connect({ host: host ?? '127.0.0.1', port });
    const [outcome] = await Promise.allSettled([once(socket, 'connect', { signal })]);
    socket.destroy();
    if (outcome.status === 'fulfilled') return null;
    if (await isActive(signal)) return 'waiting for the node to start';
    throw new CommandError(`the node has stopped; ${SEE_LOG}`);
  };
  const giveUp = () => new CommandError(`the node has not opened its manage port; ${SEE_LOG}`);
  await waitUntil(findObstacle, (obstacle) => obstacle, { signal, patienceMs: START_PATIENCE_MS, giveUp });
}

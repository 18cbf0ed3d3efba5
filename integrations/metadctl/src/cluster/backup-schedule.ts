import { join } from 'node:path';
import { createDirectory } from '@metad/kv-store/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import { type RecordedNode, votersOf } from '../access/cluster-record.ts';
import { isUrl } from '../backup-targets/backup-target.ts';
import { encrypterFor, recipientsOf } from '../backups/age-encryption.ts';
import { backUp } from '../backups/backup-to-file.ts';
import { CommandError, statusOf, usageError } from '../framework/command-error.ts';
import { withConnection } from '../framework/manage-command.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import { connectionTo } from '../setup/form-cluster.ts';
import { type Machine, NODE_SECRET } from '../setup/machine.ts';
import { endpointOf, SETTINGS_DIR } from '../setup/node-settings.ts';
import type { KnownCluster } from './known-cluster.ts';
import { expectNode } from './plans/plan.ts';
import { planSchedule } from './plans/upkeep-plans.ts';
import { bucketFor, bucketIn, ENV, findSchedule, format, KEY, type Schedule } from './schedule-file.ts';
import { surveyWithQuorum } from './survey.ts';

// Sets up the timer `metad-backup`. New settings replace the present ones only after they have stored a backup.

/** A node must not be able to read or change the settings of the backups. */
const ROOT_SECRET = ['root:root', '600'] as const;
const TOKEN = 'backup-token';
/** The sandbox of metad-backup.service makes these folders read-only, inaccessible or temporary. */
const HIDDEN_FOLDER = /^\/(home|root|tmp|var\/tmp|usr|etc|boot|var\/lib\/metad)(\/|$)/;

export interface ScheduleFlags {
  readonly recipient?: string;
  readonly identity?: readonly string[];
  readonly every?: string;
  readonly keep?: string;
}

/** `cluster schedule-backups`. What it is not given stays as it was. */
export async function scheduleBackups(
  named: string | undefined,
  flags: ScheduleFlags,
  cluster: KnownCluster,
): Promise<void> {
  const { keys } = cluster;
  const { machines: survey } = await surveyWithQuorum(() => [], cluster);
  const voters = votersOf(cluster.record);
  for (const { address } of voters) expectNode(survey, address, { leavesProcess: true });
  const machines = voters.map(({ address }) => survey.at(address).machine);
  const before = (await findSchedule(machines, cluster)) ?? {};
  const target = named ?? before.TARGET;
  if (target === undefined)
    throw usageError('no backup schedule exists yet; specify s3://BUCKET/PREFIX or a folder for the backups');
  if (HIDDEN_FOLDER.test(folderOf(target)))
    throw usageError(
      `the sandboxed metad-backup service can't write to ${target}; choose a folder such as /srv/metad`,
    );
  const wanted: Schedule = {
    TARGET: target,
    EVERY: flags.every ?? before.EVERY ?? '1d',
    KEEP: flags.keep ?? before.KEEP ?? 'all',
    ...(isUrl(target) && (named === undefined ? bucketIn(before) : bucketFor(process.env, before))),
  };
  if (wanted.AWS_SESSION_TOKEN)
    cluster.warn(
      'AWS_SESSION_TOKEN belongs to a temporary key, and the backups will stop when it expires; use a permanent key',
    );
  const recipient = flags.recipient ?? before.RECIPIENT;
  if (recipient !== undefined) await encrypterFor([recipient]);
  const ownKey = keys.has(KEY) ? [join(keys.path, KEY)] : [];
  const isOwn = recipient === undefined || (await opens(ownKey, recipient));
  const planned = isOwn || (await opens(flags.identity ?? [], recipient));
  if (flags.identity && !planned)
    throw usageError('--identity: none of these keys could decrypt the backups; check --recipient');
  for (const machine of machines)
    await machine.run(SCRIPTS.trySchedule, { ACTION: 'check', FOLDER: folderOf(target) }, format(wanted, ''));
  const losesKey = !planned && (await opens(ownKey, before.RECIPIENT));
  if (!(await cluster.agreesTo(planSchedule(survey, cluster.record, target, losesKey), survey))) return;

  const schedule = { ...wanted, RECIPIENT: recipient ?? (await ownRecipient(cluster)) };
  await cluster.save();
  if (ownKey.length === 0 && keys.has(KEY))
    cluster.print(`wrote the decryption key for the backups to ${keys.shown(KEY)}`);
  await installSchedule(schedule, voters, cluster);
  cluster.print(
    `Keep a copy of ${keys.shown()} at another site: a restore needs this directory${isOwn ? '' : ' and your private key'}.`,
  );
}

/** Empty for a bucket. */
function folderOf(target: string): string {
  if (isUrl(target)) return '';
  if (/^(\/[\w.+@:-]+)+\/?$/.test(target)) return target;
  throw usageError(`expected an absolute path of letters, digits and ._+@:-, not ${JSON.stringify(target)}`);
}

async function opens(files: readonly string[], recipients = ''): Promise<boolean> {
  return (await recipientsOf(files)).some((one) => recipients.split(/[\s,]+/).includes(one));
}

async function ownRecipient({ keys }: KnownCluster): Promise<string> {
  const age = await import('age-encryption');
  // The library's default is a post-quantum key, which Debian 12's age program cannot use.
  if (!keys.has(KEY)) keys.write(KEY, `${await age.generateX25519Identity()}\n`);
  const [recipient] = await recipientsOf([join(keys.path, KEY)]);
  if (recipient !== undefined) return recipient;
  throw new CommandError(`${keys.shown(KEY)} has no key from age-keygen; pass --recipient`);
}

/** Stores a backup with the schedule. Only then does it give the voters the schedule, and run the timer's service once on each. */
export async function installSchedule(
  schedule: Schedule,
  voters: readonly RecordedNode[],
  cluster: KnownCluster,
): Promise<void> {
  const token = await workingToken(cluster);
  const FOLDER = folderOf(schedule.TARGET ?? '');
  // The token comes first on all, because the present schedule needs it too if it is new.
  for (const { address } of voters) {
    const machine = await cluster.machineAt(address);
    await machine.write(`${SETTINGS_DIR}/${TOKEN}`, token, NODE_SECRET);
    if (FOLDER)
      await machine.run('[ -e "$FOLDER" ] || install -d -o metad -g metad -m 700 "$FOLDER"', { FOLDER });
  }
  for (const node of voters) {
    const machine = await cluster.machineAt(node.address);
    const settings = {
      ...schedule,
      METADCTL_ENDPOINTS: endpointOf(node),
      METADCTL_CA: `${SETTINGS_DIR}/ca.crt`,
      METADCTL_TOKEN_FILE: `${SETTINGS_DIR}/${TOKEN}`,
    };
    if (node === voters[0]) await storeFirstBackup(settings, machine, cluster);
    await machine.write(`${SETTINGS_DIR}/${ENV}.next`, format(settings), ROOT_SECRET);
    await machine.run(SCRIPTS.swapSchedule);
    if (node === voters[0]) cluster.keys.write(ENV, format(schedule));
    cluster.print(
      `${node.address}: backs up to ${printable(`${schedule.TARGET} every ${schedule.EVERY ?? '1d'}`)}`,
    );
  }
}

async function storeFirstBackup(settings: Schedule, machine: Machine, cluster: KnownCluster): Promise<void> {
  const startedMs = performance.now();
  // With a period, the cluster watches the place at once. But nothing is stored if that period has a backup already.
  for (const PERIOD of [settings.EVERY ?? '1d', '']) {
    await machine
      .run(SCRIPTS.trySchedule, { ACTION: 'store', PERIOD }, format(settings, ''))
      .catch((error: unknown) => {
        if (error instanceof CommandError)
          error.message += '\nThe backup has failed, so no schedule was changed.';
        throw error;
      });
    const view = await cluster.waitFor(({ leader }) => (leader ? null : 'the cluster has no leader'));
    const last = view.leader?.last_backup;
    if (last && last.age_ms <= performance.now() - startedMs)
      return cluster.print(printable(`wrote ${last.location}, with the checksum ${last.checksum}`));
  }
  throw new CommandError(
    'the cluster did not record the test backup, so no schedule was changed; to check that the nodes have the same data, run metadctl check data',
  );
}

/** After a move, the timer finds its node at the new address. */
export async function moveSchedule(node: RecordedNode, machine: Machine): Promise<void> {
  const path = `${SETTINGS_DIR}/${ENV}`;
  const text = await machine.read(path);
  const moved = text.replace(/^METADCTL_ENDPOINTS=.*/m, `METADCTL_ENDPOINTS='${endpointOf(node)}'`);
  if (text !== '') await machine.write(path, moved, ROOT_SECRET);
}

/** Returns the token of the backups. Creates a new token if it is missing or refused, as it is after a restore. */
async function workingToken(cluster: KnownCluster): Promise<string> {
  const { keys, options, record } = cluster;
  const connection = {
    ...connectionTo(record.nodes.map(endpointOf), keys),
    token_file: join(keys.path, TOKEN),
  };
  const works = () =>
    withConnection(connection, options, ({ client, signal }) =>
      client.cluster.lastBackup({ signal }).then(
        () => true,
        (error: unknown) => (statusOf(error) === 401 ? false : Promise.reject(error)),
      ),
    );
  if (!keys.has(TOKEN) || !(await works())) {
    const wanted = { scopes: { backup: true }, expires: null, certificate: false } as const;
    const { token } = await cluster.withSession(({ client, signal }) =>
      client.credentials.make('backup', wanted, { signal }),
    );
    keys.write(TOKEN, `${token}\n`);
  }
  return keys.read(TOKEN);
}

/** Takes a backup into the folder `backups` of the key directory. */
export async function backUpBesideKeys(occasion: string, cluster: KnownCluster): Promise<void> {
  const folder = cluster.keys.shown('backups');
  createDirectory(folder, 'the folder');
  const file = join(
    folder,
    `${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}-${occasion.replaceAll('/', '')}.backup`,
  );
  const print = (text: string) => cluster.print(text.split('\n')[0] ?? '');
  await cluster.withSession(({ client, signal, warn }) =>
    backUp(client.cluster, { file, replaces: true, local: false, signal, print, warn }),
  );
}

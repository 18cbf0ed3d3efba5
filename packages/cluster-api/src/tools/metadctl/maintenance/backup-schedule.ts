import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { readUserText } from '../../../common/files/user-file.ts';
import { printable } from '../../shared/text.ts';
import { isUrl } from '../backup-targets/backup-target.ts';
import { encrypterFor } from '../backups/age-encryption.ts';
import { backUp } from '../backups/backup-to-file.ts';
import { connectionTo } from '../bootstrap/form-cluster.ts';
import { type Machine, NODE_SECRET, word } from '../bootstrap/machine.ts';
import { endpointOf, SETTINGS_DIR } from '../bootstrap/node-settings.ts';
import { CommandError, EXIT, statusOf } from '../framework/command-error.ts';
import { withConnection } from '../framework/manage-command.ts';
import { type RecordedNode, votersOf } from '../setup/cluster-record.ts';
import { InstalledNode } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';

// The settings and the credential of the timer `metad-backup`. Each voter has them, and asks its own node. The key directory
// has a copy, for the day when all machines are lost.

/** The variables of backup.env, without those that say how to reach the node. */
export type Schedule = Readonly<Record<string, string>>;

const ENV = 'backup.env';
/** A node must not be able to read or change the settings of the backups. */
const ROOT_SECRET = ['root:root', '600'] as const;
const TOKEN = 'backup-token';
export const KEY = 'backup.key';
const OF_BUCKET = /^(AWS_(?!PROFILE|DEFAULT_PROFILE|PAGER)\w+|(HTTPS?|NO)_PROXY)$/i;
/** The sandbox of metad-backup.service makes these folders read-only, inaccessible or temporary. */
const HIDDEN_FOLDER = /^\/(home|root|tmp|var\/tmp|usr|etc|boot|var\/lib\/metad)(\/|$)/;

export interface ScheduleFlags {
  readonly recipient?: string;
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
  await cluster.refreshWithQuorum();
  const voters = votersOf(cluster.record);
  const machines: Machine[] = [];
  for (const { address } of voters) machines.push((await InstalledNode.expect(address, cluster)).machine);
  const before = (await findSchedule(machines, cluster)) ?? {};
  const target = named ?? before.TARGET;
  if (target === undefined) throw new CommandError('name a bucket or a folder', EXIT.usage);
  if (!isUrl(target) && HIDDEN_FOLDER.test(word(target)))
    throw new CommandError(
      `the timer can't write to ${target}; choose a folder such as /srv/metad`,
      EXIT.usage,
    );
  const bucket = bucketIn(named !== undefined && process.env.AWS_ACCESS_KEY_ID ? process.env : before);
  const hadKey = keys.has(KEY);
  const schedule = await keys.tentatively(async () => {
    const wanted = {
      TARGET: target,
      RECIPIENT: flags.recipient ?? before.RECIPIENT ?? (await ownRecipient(cluster)),
      EVERY: flags.every ?? before.EVERY ?? '1d',
      KEEP: flags.keep ?? before.KEEP ?? 'all',
      ...(isUrl(target) && bucket),
    };
    await encrypterFor([wanted.RECIPIENT]);
    for (const machine of machines) await checkTarget(wanted, machine);
    return wanted;
  });
  await cluster.save();
  if (!hadKey && keys.has(KEY)) cluster.print(`wrote the key of the backups to ${keys.shown(KEY)}`);
  await installSchedule(schedule, voters, cluster);
  cluster.print(
    `Keep a copy of ${keys.shown()} at another site: a restore needs it${keys.has(KEY) ? '' : ', and your private key'}.`,
  );
}

export function bucketIn(variables: Readonly<Record<string, string | undefined>>): Schedule {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => OF_BUCKET.test(name))) as Schedule;
}

async function ownRecipient({ keys }: KnownCluster): Promise<string> {
  const age = await import('age-encryption');
  if (!keys.has(KEY)) keys.write(KEY, `${await age.generateIdentity()}\n`);
  return age.identityToRecipient(/^AGE-SECRET-KEY-\S+/m.exec(keys.read(KEY))?.[0] ?? '').catch(() => {
    throw new CommandError(`${keys.shown(KEY)} has no key from age-keygen; pass --recipient`);
  });
}

/** The variables travel on standard input, because every user of a machine can read a command line. */
async function checkTarget(schedule: Schedule, machine: Machine): Promise<void> {
  const folder = isUrl(schedule.TARGET ?? '') ? null : '"$TARGET"';
  const check =
    folder === null
      ? 'runuser -u metad -- metadctl backups "$TARGET" > /dev/null'
      : `[ ! -e ${folder} ] || runuser -u metad -- test -d ${folder} -a -w ${folder} || { echo "the user metad must be able to write in $TARGET" >&2; exit 1; }`;
  await machine.run(
    ['cd /', 'while IFS= read -r line; do export "$line"; done', check],
    format(schedule, ''),
  );
}

/**
 * Reads the backup.env of the first machine that has one, because the operator may have edited it there. Otherwise it
 * reads the one in the key directory, or the one beside `pki`, where the guide of release 0.6.0 put it.
 */
export async function findSchedule(
  machines: readonly Machine[],
  { keys }: KnownCluster,
): Promise<Schedule | null> {
  for (const machine of machines) {
    const schedule = parse(await machine.read(`${SETTINGS_DIR}/${ENV}`));
    if (schedule !== null) return schedule;
  }
  const file = [join(keys.path, ENV), keys.path.replace(/(?<=\/)pki$/, ENV)].find(
    (path) => path.endsWith(ENV) && existsSync(path),
  );
  return file === undefined ? null : parse(readUserText(file));
}

/** Gives the voters the schedule, runs the timer's service once on each, and makes sure of a new backup. */
export async function installSchedule(
  schedule: Schedule,
  voters: readonly RecordedNode[],
  cluster: KnownCluster,
): Promise<void> {
  const token = await workingToken(cluster);
  const startedMs = performance.now();
  cluster.keys.write(ENV, format(schedule));
  for (const node of voters) {
    const machine = await cluster.machineAt(node.address);
    const folder = isUrl(schedule.TARGET ?? '') ? null : word(schedule.TARGET ?? '');
    if (folder !== null)
      await machine.run([`[ -e ${folder} ] || install -d -o metad -g metad -m 700 ${folder}`]);
    await machine.write(`${SETTINGS_DIR}/${TOKEN}`, token, NODE_SECRET);
    const connection = {
      METADCTL_ENDPOINTS: endpointOf(node),
      METADCTL_CA: `${SETTINGS_DIR}/ca.crt`,
      METADCTL_TOKEN_FILE: `${SETTINGS_DIR}/${TOKEN}`,
    };
    await machine.write(`${SETTINGS_DIR}/${ENV}`, format({ ...schedule, ...connection }), ROOT_SECRET);
    await machine.run([
      'systemctl start metad-backup.timer',
      'systemctl start metad-backup 2> /dev/null || { echo "the backup has failed:"; journalctl -q -o cat -n 3 -t metad-backup; exit 1; }',
    ]);
    cluster.print(
      `${node.address}: backs up to ${printable(`${schedule.TARGET} every ${schedule.EVERY ?? '1d'}`)}`,
    );
  }
  const findNew = async () => {
    const last = (await cluster.waitFor(({ leader }) => (leader ? null : 'the cluster has no leader'))).leader
      ?.last_backup;
    return last && last.age_ms <= performance.now() - startedMs ? last : null;
  };
  // The service does nothing if this period has a backup already. But that one may be encrypted for another key.
  if ((await findNew()) === null) await (await cluster.machineAt(voters[0]?.address ?? '')).run(BACK_UP_NOW);
  const last = await findNew();
  if (last === null) throw new CommandError('the cluster has recorded no backup; run metadctl check data');
  cluster.print(printable(`wrote ${last.location}, with the checksum ${last.checksum}`));
}

const BACK_UP_NOW = [
  `cd /; set -a; . ${SETTINGS_DIR}/${ENV}; TMPDIR=/var/tmp`,
  'runuser -u metad -- metadctl backup "$TARGET" --recipient "$RECIPIENT" > /dev/null',
];

/** After a move, the timer finds its node at the new address. */
export async function moveSchedule(node: RecordedNode, machine: Machine): Promise<void> {
  const path = `${SETTINGS_DIR}/${ENV}`;
  const text = await machine.read(path);
  const moved = text.replace(/^METADCTL_ENDPOINTS=.*/m, `METADCTL_ENDPOINTS='${endpointOf(node)}'`);
  if (text !== '') await machine.write(path, moved, ROOT_SECRET);
}

/** Returns the token of the backups. Makes a new one if it is missing or refused, as it is after a restore. */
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
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const file = join(
    folder,
    `${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}-${occasion.replaceAll('/', '')}.backup`,
  );
  const print = (text: string) => cluster.print(text.split('\n')[0] ?? '');
  await cluster.withSession(({ client, signal, warn }) =>
    backUp(client.cluster, { file, replaces: true, local: false, signal, print, warn }),
  );
}

function parse(text: string): Schedule | null {
  const lines = [...text.matchAll(/^[ \t]*(?!METADCTL_)(\w+)=[ \t]*(["']?)(.*?)\2[ \t\r]*$/gm)];
  const schedule = Object.fromEntries(lines.map(([, name, , value]) => [name, value]));
  return schedule.TARGET ? schedule : null;
}

/** systemd and the shell read single quotes alike. */
function format(schedule: Schedule, quote = "'"): string {
  const lines = Object.entries(schedule).map(([name, value]) => {
    if (/^[^\p{C}']{0,8192}$/u.test(value)) return `${name}=${quote}${value}${quote}\n`;
    throw new CommandError(
      `${name}: expected up to 8192 printable characters, without a single quote`,
      EXIT.usage,
    );
  });
  return lines.join('');
}

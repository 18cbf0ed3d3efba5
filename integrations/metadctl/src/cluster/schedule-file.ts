import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readUserText } from '@metad/cluster-api/internal';
import { usageError } from '../framework/command-error.ts';
import type { Machine } from '../setup/machine.ts';
import { SETTINGS_DIR } from '../setup/node-settings.ts';
import type { KnownCluster } from './known-cluster.ts';

// backup.env: the settings of the timer `metad-backup`. Each voter has them, and backs up through its own node. The key
// directory has a copy, for the day when all machines are lost.

/** The variables of backup.env, without those that say how to reach the node. */
export type Schedule = Readonly<Record<string, string>>;

type Variables = Readonly<Record<string, string | undefined>>;

export const ENV = 'backup.env';
export const KEY = 'backup.key';

const CREDENTIALS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];
/** The other documented variables of a bucket. Those in one list form one setting. */
const SETTINGS = [
  ['AWS_ENDPOINT_URL', 'AWS_ENDPOINT_URL_S3'],
  ['AWS_REGION', 'AWS_DEFAULT_REGION'],
  ['AWS_CA_BUNDLE'],
  ['AWS_S3_ADDRESSING_STYLE'],
  ['AWS_S3_SSE', 'AWS_S3_SSE_KMS_KEY_ID'],
  ['HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy'],
  ['NO_PROXY', 'no_proxy'],
];

export function bucketIn(variables: Variables, names = [...CREDENTIALS, ...SETTINGS.flat()]): Schedule {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => names.includes(name))) as Schedule;
}

/**
 * With an access key, only the operator's own variables apply. Without one, `saved` gives the key, and each setting
 * that `own` does not have.
 */
export function bucketFor(own: Variables, saved: Schedule): Schedule {
  if (own.AWS_ACCESS_KEY_ID) return bucketIn(own);
  const settings = SETTINGS.map((names) => bucketIn(names.some((name) => name in own) ? own : saved, names));
  return Object.assign(bucketIn(saved, CREDENTIALS), ...settings);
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

function parse(text: string): Schedule | null {
  const lines = [...text.matchAll(/^[ \t]*(?!METADCTL_)(\w+)=[ \t]*(["']?)(.*?)\2[ \t\r]*$/gm)];
  const schedule = Object.fromEntries(lines.map(([, name, , value]) => [name, value]));
  // Release 0.7.0 has saved every AWS_ variable of the operator's shell.
  const others = Object.keys(schedule).filter((name) => !name.startsWith('AWS_'));
  return schedule.TARGET ? { ...bucketIn(schedule, others), ...bucketIn(schedule) } : null;
}

/** systemd and the shell read single quotes alike. */
export function format(schedule: Schedule, quote = "'"): string {
  const lines = Object.entries(schedule).map(([name, value]) => {
    if (/^[^\p{C}']{0,8192}$/u.test(value)) return `${name}=${quote}${value}${quote}\n`;
    throw usageError(`${name}: expected up to 8192 printable characters, without a single quote`);
  });
  return lines.join('');
}

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { reasonOf } from '../../common/process/reason.ts';
import { type Invitation, MAX_INVITATION_BYTES, parseInvitation } from '../invitations/invitation-text.ts';
import type { Start } from './node-config.ts';
import { describeOpenFile } from './secrets.ts';
import type { SettingsCheck } from './settings-check.ts';

/** The file with an invited learner's private key. Its presence marks the data directory as an invited learner's. */
export const LEARNER_KEY_FILE = 'learner-key';

/**
 * The settings that an invited learner rejects. They would have no effect there, and some are secrets that must not be
 * on an untrusted machine.
 */
const TRUSTED_NODE_SETTINGS = [
  'id',
  'standby',
  'initial_cluster',
  'found',
  'restore',
  'advertise_cluster',
  'cluster_token',
  'cluster_token_file',
  'manage_token',
  'manage_token_file',
  'tls_ca',
  'tls_cluster',
] as const;

/**
 * Returns how an invited learner starts, or null for any other node. A node is an invited learner if it has an
 * `invitation_file`, or a learner key from an earlier start.
 */
export function chooseInvitedStart(check: SettingsCheck): Start | null {
  const { settings, named, originOf, fail, warn } = check;
  const { invitation_file: file, data_dir: dataDir } = settings;
  const hasKey = existsSync(join(dataDir, LEARNER_KEY_FILE));
  if (file === null && !hasKey) {
    if (settings.leave_on_stop)
      fail(`${named('leave_on_stop')}: only an invited learner can leave by itself`);
    return null;
  }
  if (!hasKey && existsSync(join(dataDir, 'log.db')))
    fail(`${named('invitation_file')}: ${dataDir} has the data of another node; use an empty data_dir`);
  const why = file === null ? `${dataDir} belongs to one` : `${named('invitation_file')} makes this node one`;
  for (const name of TRUSTED_NODE_SETTINGS) {
    if (originOf(name) !== 'default' && settings[name] !== false)
      fail(`${named(name)}: an invited learner does not take this setting, and ${why}`);
  }
  // A restart needs no invitation, so its file may be gone.
  const read = file === null || (hasKey && !existsSync(file)) ? null : readInvitation(file);
  if (typeof read === 'string') (hasKey ? warn : fail)(`${named('invitation_file')}: ${read}`);
  const invitation = typeof read === 'string' ? null : read;
  const open = invitation && describeOpenFile(file ?? '');
  if (open) warn(`${named('invitation_file')}: ${open}`);
  return {
    type: 'invited',
    invitation,
    addresses: settings.join ?? [],
    leavesOnStop: settings.leave_on_stop,
  };
}

/** Returns the invitation in the file, or an error message. */
function readInvitation(file: string): Invitation | string {
  try {
    const stats = statSync(file);
    if (!stats.isFile() || stats.size > MAX_INVITATION_BYTES)
      return `expected ${file} to be a file of at most ${MAX_INVITATION_BYTES} bytes`;
    return parseInvitation(readFileSync(file, 'utf8'));
  } catch (error) {
    return `cannot read the file: ${reasonOf(error)}`;
  }
}
